/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user_lease.c — ends or extends the lease of an IAM user. Its data:
 *
 *   "user"            the name
 *   "given"           see aws_user_clean_up()
 *   "key"             the ID of its access key; missing in a lease that never became active, or is of an older version
 *   "expires_in_aws"  whether it has AWS_EXPIRY_POLICY
 */
#include "base/failpoint.h"
#include "base/json.h"
#include "core/engine/lease.h"
#include "secrets/aws/aws_private.h"

static int open_client(struct request *req, struct aws_client **ret_client)
{
    json_t *config;
    int rc = aws_config_get(req, &config);
    return rc == OK ? aws_client_open(req, config, ret_client) : rc;
}

/* A user that is not found may be one that IAM does not show yet. */
static int deletion_result(struct request *req, int rc, const struct err *err)
{
    if (rc == ERR_NOTFOUND)
        lease_not_there(req);
    return rc == OK || rc == ERR_NOTFOUND ? OK : aws_fail(req, "deleting IAM user", err);
}

int aws_user_lease_revoke(struct request *req, const json_t *data)
{
    struct aws_client *client;
    struct err err = {0};
    int rc = open_client(req, &client);
    if (rc != OK)
        return rc;
    rc = aws_user_delete_keys(client, json_str(data, "user", ""), json_str(data, "key", NULL), &err);
    aws_client_free(client);
    if (rc == OK) {
        (void)failpoint("revoke.after_delete_keys");
        lease_needs_cleanup(req);
    }
    return deletion_result(req, rc, &err);
}

int aws_user_lease_clean_up(struct request *req, const json_t *data)
{
    struct aws_client *client;
    struct err err = {0};
    int rc = open_client(req, &client);
    if (rc != OK)
        return rc;
    rc = aws_user_clean_up(client, json_str(data, "user", ""), json_object_get(data, "given"), &err);
    aws_client_free(client);
    return deletion_result(req, rc, &err);
}

int aws_user_lease_extend(struct request *req, const json_t *data, int64_t until_s)
{
    struct aws_client *client;
    struct err err = {0};
    if (!json_flag(data, "expires_in_aws", false))
        return OK;
    int rc = request_waits_outside(req);
    if (rc == OK)
        rc = open_client(req, &client);
    if (rc != OK)
        return rc;
    rc = aws_user_deny_after(client, json_str(data, "user", ""), until_s, &err);
    aws_client_free(client);
    return rc == OK ? OK : aws_fail(req, "moving the end of the IAM user's rights", &err);
}
