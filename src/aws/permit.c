/* SPDX-License-Identifier: Apache-2.0 */
/* permit.c — checks which server resources an AWS account may use if it was configured in a namespace. */
#include "aws/client_private.h"
#include "http/curl.h"

typedef int check_fn(struct host_access host, const char *url, struct err *err);

/* Checks only the endpoints that are configured explicitly, not AWS's defaults. */
static int check_endpoints(const struct aws_account *account, check_fn *check, struct err *err)
{
    const char *const named[] = {account->iam_endpoint, account->sts_endpoint, account->ec2_endpoint,
                                 account->kms_endpoint, account->s3_endpoint};
    const size_t n_named = sizeof named / sizeof named[0];
    const json_t *fallbacks = account->sts_fallback_endpoints;
    int rc = OK;
    for (size_t i = 0; rc == OK && i < n_named + json_array_size(fallbacks); i++) {
        const char *url = i < n_named ? named[i] : json_string_value(json_array_get(fallbacks, i - n_named));
        if (url != NULL && url[0] != '\0')
            rc = check(account->host, url, err);
    }
    return rc;
}

/* With only half of a key pair, rotate-root would mistake the server's key for the mount's key, and delete it. */
static int check_identity(const struct aws_account *account, struct err *err)
{
    bool has_id = account->access_key[0] != '\0', has_secret = account->secret_key[0] != '\0';
    if (has_id && has_secret)
        return OK;
    if (has_id || has_secret)
        return err_set(err, ERR_INVALID, "access_key and secret_key must be given together");
    int rc = host_check_resource(account->host, HOST_AWS_IDENTITY, "calling AWS with the server's credentials", err);
    return rc == OK ? check_endpoints(account, host_check_endpoint, err) : rc;
}

int aws_account_permit(const struct aws_account *account, struct err *err)
{
    if (account->host.is_unrestricted)
        return OK;
    int rc = check_endpoints(account, curl_check_url, err);
    return rc == OK && !account->is_unsigned ? check_identity(account, err) : rc;
}
