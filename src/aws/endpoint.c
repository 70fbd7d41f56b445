/* SPDX-License-Identifier: Apache-2.0 */
/*
 * endpoint.c — where a call goes, and for which region it is signed.
 *
 * IAM is one service for a whole partition of AWS, signed for the region that stands for it; the others are one a
 * region, and STS has an old global one besides. https://docs.aws.amazon.com/general/latest/gr/iam-service.html and
 * …/sts.html
 */
#include <stdio.h>
#include <string.h>

#include "aws/client_private.h"
#include "aws/partition.h"

#define LETTERS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define HOST_MAX   255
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
    snprintf(ret->url, sizeof ret->url, "%s%s", url, url[len - 1] == '/' ? "" : "/");
}

/* "eu-north-1", "us-gov-west-1". Other services with IAM's API have region names of their own. */
static bool is_of_aws(const char *region)
{
    const char *last = strrchr(region, '-');
    return last != strchr(region, '-') && last[1] != '\0' && last[1 + strspn(last + 1, "0123456789")] == '\0';
}

/* Behind a proxy or a private endpoint, too, IAM accepts only the signature of its partition's home region. */
static void target_iam(const struct aws_account *account, const char *region, struct aws_target *ret)
{
    const struct aws_partition *partition = aws_partition_of(region);
    const char *endpoint = first_of(account->iam_endpoint, NULL, NULL);
    char url[HOST_MAX];
    if (partition->iam_host != NULL)
        snprintf(url, sizeof url, "https://%s", partition->iam_host);
    else
        snprintf(url, sizeof url, "https://iam.%s.%s", partition->home, partition->domain);
    put_url(endpoint != NULL ? endpoint : url, ret);
    snprintf(ret->signing, sizeof ret->signing, "aws:amz:%s:iam",
             endpoint == NULL || is_of_aws(region) ? partition->home : region);
}

/* One that each region has. */
static void target_regional(const char *service, const char *endpoint, const char *region, struct aws_target *ret)
{
    char url[HOST_MAX];
    snprintf(url, sizeof url, "https://%s.%s.%s", service, region, aws_partition_of(region)->domain);
    put_url(first_of(endpoint, NULL, url), ret);
    snprintf(ret->signing, sizeof ret->signing, "aws:amz:%s:%s", region, service);
}

int aws_target_of(const struct aws_account *account, enum aws_service service, struct aws_target *ret, struct err *err)
{
    const struct {
        const char *name, *endpoint, *setting;
    } all[] = {[AWS_IAM] = {"iam", account->iam_endpoint, "iam_endpoint"},
               [AWS_STS] = {"sts", account->sts_endpoint, "sts_endpoint"},
               [AWS_EC2] = {"ec2", account->ec2_endpoint, "endpoint"}};
    const char *endpoint = first_of(all[service].endpoint, NULL, "");
    const char *region = first_of(service == AWS_STS ? account->sts_region : NULL, account->region, REGION_ANY);
    if (*endpoint != '\0' && !is_endpoint(endpoint))
        return err_set(err, ERR_INVALID, "%s must be http:// or https:// with a host, and maybe a port and a path",
                       all[service].setting);
    if (!is_region(region))
        return err_set(err, ERR_INVALID, "the region is not an AWS region's name");
    if (service == AWS_IAM)
        target_iam(account, region, ret);
    else
        target_regional(all[service].name, endpoint, region, ret);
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
