/* SPDX-License-Identifier: Apache-2.0 */
/*
 * endpoint.c — where a call goes, and for which region it is signed.
 *
 * IAM is one service for a whole partition of AWS, signed for the region that stands for it; the others are one a
 * region, and STS has an old global one besides. https://docs.aws.amazon.com/general/latest/gr/iam-service.html and
 * …/sts.html
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "aws/client_private.h"
#include "aws/partition.h"

#define LETTERS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define HOST_MAX   255
#define URL_MAX    480
#define REGION_ANY "us-east-1"

static const char *first_of(const char *a, const char *b, const char *otherwise)
{
    if (a != NULL && *a != '\0')
        return a;
    return b != NULL && *b != '\0' ? b : otherwise;
}

static bool is_region(const char *region)
{
    size_t len = strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-");
    return len > 0 && len <= 40 && region[len] == '\0';
}

/* An endpoint as configured: http(s)://host[:port][/path], nothing that hides another host or adds a query. */
static bool is_endpoint(const char *url)
{
    size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : 0;
    const char *host = url + scheme, *path = host + strspn(host, LETTERS ".-_:[]");
    return scheme > 0 && strlen(url) <= 400 && path > host && (path[0] == '\0' || path[0] == '/') &&
           path[strspn(path, LETTERS "/._~-")] == '\0' && strstr(path, "/.") == NULL;
}

static void put_url(const char *url, struct aws_target *ret)
{
    size_t len = strlen(url);
    snprintf(ret->url, sizeof ret->url, "%s%s%s", strstr(url, "://") == NULL ? "https://" : "", url,
             url[len - 1] == '/' ? "" : "/");
}

static bool is_variable_on(const struct aws_account *account, const char *name)
{
    return account->uses_endpoint_variables && strcasecmp(first_of(getenv(name), NULL, ""), "true") == 0;
}

/* https://docs.aws.amazon.com/sdkref/latest/guide/feature-ss-endpoints.html */
static const char *endpoint_from_env(const struct aws_account *account, const char *variable)
{
    if (!account->uses_endpoint_variables || is_variable_on(account, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"))
        return "";
    return first_of(getenv(variable), getenv("AWS_ENDPOINT_URL"), "");
}

/* "eu-north-1", "us-gov-west-1". Other services with IAM's API have region names of their own. */
static bool is_of_aws(const char *region)
{
    const char *last = strrchr(region, '-');
    return last != strchr(region, '-') && last[1] != '\0' && last[1 + strspn(last + 1, "0123456789")] == '\0';
}

/* Behind a proxy or a private endpoint, too, IAM accepts only the signature of its partition's home region. */
static void target_iam(const char *endpoint, const char *region, struct aws_target *ret)
{
    const struct aws_partition *partition = aws_partition_of(region);
    char url[HOST_MAX];
    if (partition->iam_host != NULL)
        snprintf(url, sizeof url, "https://%s", partition->iam_host);
    else
        snprintf(url, sizeof url, "https://iam.%s.%s", partition->home, partition->domain);
    put_url(first_of(endpoint, NULL, url), ret);
    snprintf(ret->region, sizeof ret->region, "%s", *endpoint == '\0' || is_of_aws(region) ? partition->home : region);
}

/* AWS's own host of a regional service. https://docs.aws.amazon.com/sdkref/latest/guide/feature-endpoints.html */
static void put_regional_host(const struct aws_account *account, const char *service, const char *region,
                              char ret[HOST_MAX])
{
    const struct aws_partition *partition = aws_partition_of(region);
    bool is_fips = is_variable_on(account, "AWS_USE_FIPS_ENDPOINT");
    bool is_dual = is_variable_on(account, "AWS_USE_DUALSTACK_ENDPOINT"), is_s3 = strcmp(service, "s3") == 0;
    if (!is_dual && strcmp(service, "sts") == 0 && strcmp(partition->name, "aws-us-gov") == 0)
        is_fips = false; /* the ordinary host is the FIPS endpoint there */
    snprintf(ret, HOST_MAX, "%s%s%s.%s.%s", service, is_fips ? "-fips" : "", is_dual && is_s3 ? ".dualstack" : "",
             region, is_dual && !is_s3 ? partition->dual_stack_domain : partition->domain);
}

static void target_regional(const struct aws_account *account, const char *service, const char *endpoint,
                            const char *region, struct aws_target *ret)
{
    char host[HOST_MAX];
    put_regional_host(account, service, region, host);
    put_url(first_of(endpoint, NULL, host), ret);
    snprintf(ret->region, sizeof ret->region, "%s", region);
}

int aws_target_of(const struct aws_account *account, enum aws_service service, struct aws_target *ret, struct err *err)
{
    const struct {
        const char *name, *endpoint, *setting, *variable;
        bool takes_any_url; /* that libcurl takes */
    } all[] = {[AWS_IAM] = {"iam", account->iam_endpoint, "iam_endpoint", "AWS_ENDPOINT_URL_IAM", false},
               [AWS_STS] = {"sts", account->sts_endpoint, "sts_endpoint", "AWS_ENDPOINT_URL_STS", false},
               [AWS_EC2] = {"ec2", account->ec2_endpoint, "endpoint", "AWS_ENDPOINT_URL_EC2", false},
               [AWS_KMS] = {"kms", account->kms_endpoint, "endpoint", "AWS_ENDPOINT_URL_KMS", true},
               [AWS_S3] = {"s3", account->s3_endpoint, "aws_s3_endpoint", "AWS_ENDPOINT_URL_S3", true}};
    const char *endpoint = first_of(all[service].endpoint, endpoint_from_env(account, all[service].variable), "");
    const char *region = first_of(service == AWS_STS ? account->sts_region : NULL, account->region, REGION_ANY);
    if (*endpoint != '\0' && (all[service].takes_any_url ? strlen(endpoint) > URL_MAX : !is_endpoint(endpoint)))
        return err_set(err, ERR_INVALID, "%s must be http:// or https:// with a host, and maybe a port and a path",
                       all[service].setting);
    if (!is_region(region))
        return err_set(err, ERR_INVALID, "the region is not an AWS region's name");
    ret->service = all[service].name;
    if (service == AWS_IAM)
        target_iam(endpoint, region, ret);
    else
        target_regional(account, all[service].name, endpoint, region, ret);
    return OK;
}

int aws_sts_targets(const struct aws_account *account, struct aws_target ret[AWS_STS_MAX], size_t *ret_n,
                    struct err *err)
{
    const json_t *endpoints = account->sts_fallback_endpoints, *regions = account->sts_fallback_regions;
    size_t n_endpoints = json_array_size(endpoints), n_regions = json_array_size(regions);
    size_t n = n_endpoints > n_regions ? n_endpoints : n_regions;
    if (n >= AWS_STS_MAX)
        return err_set(err, ERR_INVALID, "there must be no more than %d sts_fallback_endpoints", AWS_STS_MAX - 1);
    if (n_endpoints > 0 && n_regions > 0 && n_endpoints != n_regions)
        return err_set(err, ERR_INVALID, "there must be as many sts_fallback_endpoints as sts_fallback_regions");
    int rc = aws_target_of(account, AWS_STS, &ret[0], err);
    for (size_t i = 0; rc == OK && i < n; i++) {
        struct aws_account other = *account;
        other.sts_endpoint = json_string_value(json_array_get(endpoints, i));
        other.sts_region = first_of(json_string_value(json_array_get(regions, i)), account->sts_region, NULL);
        rc = aws_target_of(&other, AWS_STS, &ret[i + 1], err);
    }
    *ret_n = n + 1;
    return rc;
}

int aws_account_check(const struct aws_account *account, struct err *err)
{
    struct aws_target iam, sts[AWS_STS_MAX];
    size_t n;
    int rc = aws_target_of(account, AWS_IAM, &iam, err);
    return rc == OK ? aws_sts_targets(account, sts, &n, err) : rc;
}
