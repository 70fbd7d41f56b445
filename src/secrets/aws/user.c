/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user.c — IAM users: made so that doing it twice is harmless. user_delete.c removes them.
 *
 * IAM is consistent only after a while: right after CreateUser, a call about the user may be told that there is none.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "secrets/aws/aws_private.h"

#define VISIBLE_MS_MAX  10000 /* by when a new user must have become visible */
#define VISIBLE_MS_STEP 500
#define KEY_TRIES       3

static int create_user(struct aws_client *client, const struct aws_user_order *order, struct aws_user_made *ret,
                       struct err *err)
{
    struct aws_params params = AWS_PARAMS_INIT;
    struct aws_answer answer;
    aws_param(&params, "UserName", order->name);
    aws_param(&params, "Path", order->path);
    aws_param(&params, "PermissionsBoundary", order->boundary_arn);
    aws_param_tags(&params, "Tags", order->tags);
    int rc = aws_call(client, AWS_IAM, "CreateUser", &params, 0, &answer, err);
    /* Ours only if it may be the work of an attempt whose answer was lost: names are random. */
    if (rc == ERR_EXISTS && answer.maybe_done)
        rc = OK;
    ret->exists = rc == OK;
    ret->may_come_later = answer.maybe_done;
    aws_answer_close(&answer);
    aws_params_close(&params);
    return rc;
}

/* Whether AWS does not see the user itself (yet), rather than the policy or group that the call is about. */
static bool is_not_visible(int rc, const char *user, const struct err *err)
{
    return rc == ERR_NOTFOUND && strstr(err_text(err), user) != NULL;
}

/* Adds UserName to the params, and closes them. */
static int call_when_visible(struct aws_client *client, const char *action, const char *user, struct aws_params *params,
                             struct err *err)
{
    int64_t until_ms = clock_steady_ms() + VISIBLE_MS_MAX;
    int rc = OK;
    aws_param(params, "UserName", user);
    while (rc == OK) {
        struct aws_answer answer;
        rc = aws_call(client, AWS_IAM, action, params, 0, &answer, err);
        aws_answer_close(&answer);
        if (!is_not_visible(rc, user, err) || clock_steady_ms() >= until_ms)
            break;
        if ((rc = aws_client_sleep(client, VISIBLE_MS_STEP)) != OK)
            err_set(err, rc, "%s", err_default_text(rc));
    }
    aws_params_close(params);
    return rc;
}

static int put_policy(struct aws_client *client, const char *user, const char *name, const char *document,
                      struct err *err)
{
    struct aws_params params = AWS_PARAMS_INIT;
    aws_param(&params, "PolicyName", name);
    aws_param(&params, "PolicyDocument", document);
    return call_when_visible(client, "PutUserPolicy", user, &params, err);
}

int aws_user_deny_after(struct aws_client *client, const char *user, int64_t until_s, struct err *err)
{
    char time[40], document[AWS_EXPIRY_POLICY_LEN + 1];
    clock_format_rfc3339(clock_ns_of_s(until_s), time, sizeof time);
    snprintf(document, sizeof document, AWS_EXPIRY_POLICY("%.20s"), time);
    return put_policy(client, user, AWS_EXPIRY_POLICY_NAME, document, err);
}

static int call_for_each(struct aws_client *client, const char *action, const char *user, const char *name,
                         const json_t *values, struct err *err)
{
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(values); i++) {
        struct aws_params params = AWS_PARAMS_INIT;
        aws_param(&params, name, json_string_value(json_array_get(values, i)));
        rc = call_when_visible(client, action, user, &params, err);
    }
    return rc;
}

static int create_key(struct aws_client *client, const char *user, struct aws_user_made *ret, bool *ret_maybe_done,
                      struct err *err)
{
    struct aws_params params = AWS_PARAMS_INIT;
    struct aws_answer answer;
    aws_param(&params, "UserName", user);
    int rc = aws_call(client, AWS_IAM, "CreateAccessKey", &params, AWS_ONCE, &answer, err);
    if (rc == OK) {
        buf_clear(&ret->access_key);
        buf_clear(&ret->secret_key);
        buf_puts(&ret->access_key, aws_xml_text(answer.xml, "CreateAccessKeyResult/AccessKey/AccessKeyId"));
        buf_puts(&ret->secret_key, aws_xml_text(answer.xml, "CreateAccessKeyResult/AccessKey/SecretAccessKey"));
        if (ret->access_key.len == 0 || ret->secret_key.len == 0)
            rc = err_set(err, ERR_UPSTREAM, "the response contains no key");
    }
    *ret_maybe_done = answer.maybe_done || (rc != OK && answer.xml != NULL);
    aws_answer_close(&answer);
    aws_params_close(&params);
    return rc;
}

int aws_key_make(struct aws_client *client, const char *user, int (*forget)(void *arg, struct err *err), void *arg,
                 struct aws_user_made *ret, struct err *err)
{
    int64_t until_ms = clock_steady_ms() + VISIBLE_MS_MAX;
    for (int lost = 0;;) {
        bool maybe_done;
        int rc = create_key(client, user, ret, &maybe_done, err);
        bool invisible = is_not_visible(rc, user, err) && clock_steady_ms() < until_ms;
        if (rc == OK || (!invisible && (!maybe_done || ++lost == KEY_TRIES)))
            return rc;
        rc = invisible ? aws_client_sleep(client, VISIBLE_MS_STEP) : forget(arg, err);
        if (rc != OK)
            return invisible ? err_set(err, rc, "%s", err_default_text(rc)) : rc;
    }
}

struct owner {
    struct aws_client *client;
    const char *user;
};

static int delete_all_keys(void *arg, struct err *err)
{
    const struct owner *owner = arg;
    return aws_user_delete_keys(owner->client, owner->user, NULL, err);
}

static int give_rights(struct aws_client *client, const struct aws_user_order *order, const char **ret_doing,
                       struct err *err)
{
    *ret_doing = "putting the user's policy";
    int rc = order->until_s != 0 ? aws_user_deny_after(client, order->name, order->until_s, err) : OK;
    if (rc == OK && *order->policy_document != '\0')
        rc = put_policy(client, order->name, order->policy_name, order->policy_document, err);
    if (rc != OK)
        return rc;
    *ret_doing = "attaching a policy to the user";
    rc = call_for_each(client, "AttachUserPolicy", order->name, "PolicyArn", order->policy_arns, err);
    if (rc != OK)
        return rc;
    *ret_doing = "adding the user to a group";
    return call_for_each(client, "AddUserToGroup", order->name, "GroupName", order->groups, err);
}

int aws_user_make(struct aws_client *client, const struct aws_user_order *order, struct aws_user_made *ret,
                  struct err *err)
{
    struct owner owner = {.client = client, .user = order->name};
    *ret = (struct aws_user_made){.doing = "creating IAM user"};
    int rc = create_user(client, order, ret, err);
    if (rc != OK)
        return rc;
    (void)failpoint("aws.after_create_user");
    rc = give_rights(client, order, &ret->doing, err);
    if (rc != OK)
        return rc;
    (void)failpoint("aws.after_policy");
    ret->doing = "creating access keys";
    rc = aws_key_make(client, order->name, delete_all_keys, &owner, ret, err);
    if (rc == OK)
        (void)failpoint("aws.after_create_key");
    return rc;
}
