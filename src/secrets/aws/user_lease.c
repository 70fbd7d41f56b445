/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user_lease.c — ends or extends the lease of an IAM user. The lease's data is:
 *
 *   "user"            the user's name
 *   "account"         its AWS account, or "" if that is not known; missing if an older version created the lease
 *   "given"           see aws_user_clean_up()
 *   "key"             the access key ID; missing if the lease never became active, or an older version created it
 *   "ttl", "max_ttl"  the role's TTLs at that time, if it had any
 *   "expires_in_aws"  whether the user has AWS_EXPIRY_POLICY
 */
#include <string.h>
#include <sys/param.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "core/engine/lease.h"
#include "core/engine/record.h"
#include "secrets/aws/aws_private.h"

/*
 * The user's access key ID is the best evidence of its account. A lease with neither a key nor an account is older than
 * any change of account.
 */
static int open_client(struct request *req, const json_t *data, struct aws_client **ret_client)
{
    const char *account = aws_account_of_key(req, json_str(data, "key", ""));
    return aws_client_for_user(req, *account != '\0' ? account : json_str(data, "account", NULL), ret_client);
}

/* "Not found" is reported separately from success: IAM is eventually consistent, so the user may still appear. */
static struct revoke_result deletion_result(struct request *req, int rc, const struct err *err)
{
    if (rc == ERR_NOTFOUND)
        return (struct revoke_result){.outcome = REVOKE_NOT_FOUND};
    return revoke_result_of(rc == OK ? OK : aws_fail(req, "deleting IAM user", err));
}

struct revoke_result aws_user_lease_revoke(struct request *req, const struct ended_lease *lease)
{
    struct aws_client *client;
    struct err err = {0};
    int rc = open_client(req, lease->data, &client);
    if (rc != OK)
        return revoke_result_of(rc);
    rc = aws_user_delete_keys(client, json_str(lease->data, "user", ""), json_str(lease->data, "key", NULL), &err);
    aws_client_free(client);
    if (rc != OK)
        return deletion_result(req, rc, &err);
    (void)failpoint("revoke.after_delete_keys");
    /* Deleting the key may not end all access: the user may have created another key, or a session. */
    return (struct revoke_result){.outcome = REVOKE_NEEDS_CLEANUP, .access = ACCESS_POSSIBLE};
}

struct revoke_result aws_user_lease_clean_up(struct request *req, const struct ended_lease *lease)
{
    const json_t *data = lease->data;
    struct aws_client *client;
    struct err err = {0};
    int rc = open_client(req, data, &client);
    if (rc != OK)
        return revoke_result_of(rc);
    bool is_denied;
    rc = aws_user_clean_up(client, json_str(data, "user", ""), json_object_get(data, "given"), &is_denied, &err);
    aws_client_free(client);
    struct revoke_result result = deletion_result(req, rc, &err);
    result.access = is_denied ? ACCESS_ENDED : ACCESS_POSSIBLE;
    return result;
}

int aws_user_lease_extend(struct request *req, const json_t *data, int64_t until_s)
{
    struct aws_client *client;
    struct err err = {0};
    if (!json_flag(data, "expires_in_aws", false))
        return OK;
    int rc = request_waits_outside(req);
    if (rc == OK)
        rc = open_client(req, data, &client);
    if (rc != OK)
        return rc;
    rc = aws_user_deny_after(client, json_str(data, "user", ""), until_s, &err);
    aws_client_free(client);
    return rc == OK ? OK : aws_fail(req, "moving the end of the IAM user's rights", &err);
}

int aws_user_lease_terms(struct request *req, const json_t *own, int64_t *ret_ttl_s, int64_t *ret_max_ttl_s)
{
    int64_t ttl_s = json_int(own, "ttl", 0), max_s = json_int(own, "max_ttl", 0);
    int rc = aws_config_terms(req, ret_ttl_s, ret_max_ttl_s);
    if (ttl_s > 0)
        *ret_ttl_s = ttl_s;
    if (max_s > 0 && (*ret_max_ttl_s == 0 || max_s < *ret_max_ttl_s))
        *ret_max_ttl_s = max_s;
    return rc;
}

/* A lease's ID ends in "creds/<role>/<random>", whichever version or product has issued it. */
static int load_role_of(struct request *req, const char *lease_id, json_t **ret_role)
{
    char *path = arena_strdup(&req->arena, lease_id);
    *strrchr(path, '/') = '\0';
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    int rc = record_load(req, &aws_role_records, name, ret_role);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "error during renew: could not find role with name \"%s\"", name)
                              : rc;
}

static void raise_if_set(json_t *role, const char *field, int64_t least_s)
{
    if (json_int(role, field, 0) > 0)
        json_object_set_new(role, field, json_integer(MAX(json_int(role, field, 0), least_s)));
}

/* The present role applies, but lowering its TTLs takes back no time that was granted. */
int aws_user_lease_renew(struct request *req, const json_t *data, struct renew_terms *renewal)
{
    int64_t ttl_s, left_s = renewal->expires_s - request_time_s(req) - 1; /* leases round the time up */
    json_t *role;
    int rc = load_role_of(req, renewal->lease_id, &role);
    if (rc != OK)
        return rc;
    raise_if_set(role, "ttl", MIN(left_s, json_int(data, "ttl", renewal->ttl_s)));
    raise_if_set(role, "max_ttl", renewal->expires_s - renewal->issued_s);
    rc = aws_user_lease_terms(req, role, &ttl_s, &renewal->max_ttl_s);
    if (rc == OK && ttl_s > 0)
        renewal->ttl_s = ttl_s;
    return rc;
}
