/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sts.c — temporary credentials. Nothing is left in AWS that could be removed: they end by themselves, and their
 * lease only says when. So there is no intent, and revoking is nothing.
 */
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/template.h"
#include "core/engine/lease.h"
#include "core/engine/request.h"
#include "secrets/aws/aws_private.h"

#define TTL_DEFAULT_S       3600
#define FEDERATION_NAME_MAX 32
#define SESSION_NAME_MIN    2
#define SESSION_NAME_MAX    64

struct sts_call {
    const char *action;
    const char *result; /* the element of the answer that holds everything */
    const char *arn;    /* below it; or NULL */
    const char *doing;
    bool wants_user; /* AWS gives it to the key of an IAM user alone */
    bool is_limited; /* by the role's policies */
    int64_t ttl_s;   /* that is asked for */
    struct aws_params params;
};

static int64_t wanted_ttl_s(struct request *req, const json_t *role)
{
    int64_t fallback = json_int(role, "default_sts_ttl", 0), most = json_int(role, "max_sts_ttl", 0);
    int64_t ttl = field_int(req, "ttl", fallback > 0 ? fallback : TTL_DEFAULT_S);
    if (most <= 0)
        most = mount_max_ttl_s(req, req->mount);
    return ttl > most ? most : ttl;
}

static int limit_session(struct request *req, struct aws_client *client, const json_t *role, struct sts_call *call)
{
    if (json_array_size(json_list_at(role, "iam_groups")) > 0)
        return aws_sts_limit_by_groups(req, client, role, &call->params);
    aws_param(&call->params, "Policy", json_str(role, "policy_document", ""));
    aws_param_list(&call->params, "PolicyArns", json_list_at(role, "policy_arns"), ".arn");
    return OK;
}

/* The session's name is all that AWS's records say of who asked, so by default it is as long and telling as a user's.
 */
static int name_session(struct request *req, const json_t *config, const char *name, const char **ret_session)
{
    const char *given = field_str(req, "role_session_name", "");
    if (given[0] == '\0')
        return aws_name_for(req, config, name, "IAM", ret_session);
    if (strlen(given) < SESSION_NAME_MIN || strlen(given) > SESSION_NAME_MAX)
        return fail(req, ERR_INVALID, "role_session_name must have %d to %d characters", SESSION_NAME_MIN,
                    SESSION_NAME_MAX);
    *ret_session = template_clean_name(&req->arena, given);
    return OK;
}

static int choose_arn(struct request *req, const char *name, const json_t *role, const char **ret_arn)
{
    const json_t *arns = json_list_at(role, "role_arns");
    const char *arn = field_str(req, "role_arn", "");
    if (json_array_size(arns) == 0)
        return fail(req, ERR_INVALID, "role \"%s\" has no role_arns: nothing can be assumed with it", name);
    if (*arn == '\0' && json_array_size(arns) != 1)
        return fail(req, ERR_INVALID, "role \"%s\" has several role_arns; say which one with role_arn", name);
    if (*arn != '\0' && !json_list_has(arns, arn))
        return fail(req, ERR_INVALID, "role_arn \"%s\" is not among the role_arns of role \"%s\"", arn, name);
    *ret_arn = *arn != '\0' ? arn : json_string_value(json_array_get(arns, 0));
    return OK;
}

static int fill_assume_role(struct request *req, const char *name, const json_t *role, const json_t *config,
                            struct sts_call *call)
{
    const char *arn = NULL, *session = NULL;
    int rc = choose_arn(req, name, role, &arn);
    if (rc == OK)
        rc = name_session(req, config, name, &session);
    if (rc != OK)
        return rc;
    call->action = "AssumeRole";
    call->result = "AssumeRoleResult";
    call->arn = "AssumedRoleUser/Arn";
    call->doing = "assuming role";
    aws_param(&call->params, "RoleArn", arn);
    aws_param(&call->params, "RoleSessionName", session);
    aws_param(&call->params, "ExternalId", json_str(role, "external_id", ""));
    aws_param_tags(&call->params, "Tags", json_map_at(role, "session_tags"));
    call->is_limited = true;
    return OK;
}

static int fill_federation_token(struct request *req, const char *name, const json_t *role, const json_t *config,
                                 struct sts_call *call)
{
    const char *session;
    (void)role;
    int rc = aws_name_for(req, config, name, "STS", &session);
    if (rc != OK)
        return rc;
    if (strlen(session) > FEDERATION_NAME_MAX)
        return fail(req, ERR_INVALID, "the username template makes a name of %zu characters; %d are allowed here",
                    strlen(session), FEDERATION_NAME_MAX);
    call->action = "GetFederationToken";
    call->result = "GetFederationTokenResult";
    call->arn = "FederatedUser/Arn";
    call->wants_user = true;
    call->doing = "generating STS keys";
    aws_param(&call->params, "Name", session);
    call->is_limited = true;
    return OK;
}

static int fill_session_token(struct request *req, const char *name, const json_t *role, const json_t *config,
                              struct sts_call *call)
{
    const char *serial = json_str(role, "mfa_serial_number", ""), *code = field_str(req, "mfa_code", "");
    (void)config;
    if (*serial != '\0' && *code == '\0')
        return fail(req, ERR_INVALID, "role \"%s\" has an MFA device; give its mfa_code", name);
    call->action = "GetSessionToken";
    call->result = "GetSessionTokenResult";
    call->wants_user = true;
    call->doing = "generating STS keys";
    aws_param(&call->params, "SerialNumber", serial);
    aws_param(&call->params, "TokenCode", *serial != '\0' ? code : "");
    return OK;
}

static const char *at(struct request *req, const struct aws_answer *answer, const char *result, const char *path)
{
    return aws_xml_text(answer->xml, arena_printf(&req->arena, "%s/%s", result, path));
}

/* AWS's clock may be ahead of ours, but no session lasts longer than was asked for. */
static int64_t given_ttl_s(struct request *req, const struct sts_call *call, int64_t end_ns)
{
    int64_t ttl_s = end_ns / 1000000000 - request_time_s(req);
    return ttl_s < call->ttl_s ? ttl_s : call->ttl_s;
}

static int reply_session(struct request *req, const struct sts_call *call, const struct aws_answer *answer)
{
    const char *token = at(req, answer, call->result, "Credentials/SessionToken");
    int64_t end_ns = clock_parse_rfc3339(at(req, answer, call->result, "Credentials/Expiration"));
    int64_t ttl_s = given_ttl_s(req, call, end_ns);
    if (end_ns < 0 || ttl_s <= 0)
        return fail(req, ERR_UPSTREAM, "Error %s: the response does not say how long the credentials are valid",
                    call->doing);
    struct lease_terms terms = {.renewable = false, .event_type = "aws/creds-create"};
    int rc = lease_begin(req, &terms, json_pack("{s:s}", "type", "sts"));
    if (rc != OK)
        return rc;
    lease_set_ttl(req, ttl_s);
    rc = lease_activate(req);
    if (rc == OK)
        reply_data(req, json_pack("{s:s, s:s, s:s, s:s, s:s, s:I}", "access_key",
                                  at(req, answer, call->result, "Credentials/AccessKeyId"), "secret_key",
                                  at(req, answer, call->result, "Credentials/SecretAccessKey"), "security_token", token,
                                  "session_token", token, "arn",
                                  call->arn != NULL ? at(req, answer, call->result, call->arn) : "", "ttl",
                                  (json_int_t)ttl_s));
    return rc;
}

static int ask(struct request *req, struct aws_client *client, const struct sts_call *call)
{
    struct aws_answer answer;
    struct err err = {0};
    int rc = aws_call(client, AWS_STS, call->action, &call->params, 0, &answer, &err);
    rc = rc == OK ? reply_session(req, call, &answer) : aws_fail(req, call->doing, &err);
    aws_answer_close(&answer);
    return rc;
}

static int send(struct request *req, const json_t *config, const json_t *role, struct sts_call *call)
{
    struct aws_client *client;
    int rc = aws_client_open(req, config, &client);
    if (rc != OK)
        return rc;
    if (call->wants_user && aws_client_is_temporary(client))
        rc = fail(req, ERR_INVALID,
                  "Error %s: sts:%s needs the key of an IAM user, and this server has that of a role: write one to "
                  "config/root",
                  call->doing, call->action);
    if (rc == OK && call->is_limited)
        rc = limit_session(req, client, role, call);
    if (rc == OK)
        rc = ask(req, client, call);
    aws_client_free(client);
    return rc;
}

static int fill(struct request *req, const char *name, const json_t *role, const char *credential_type,
                const json_t *config, struct sts_call *call)
{
    static const struct {
        const char *type;
        int (*fill)(struct request *req, const char *name, const json_t *role, const json_t *config,
                    struct sts_call *call);
    } kinds[] = {{"assumed_role", fill_assume_role},
                 {"federation_token", fill_federation_token},
                 {"session_token", fill_session_token}};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (credential_type != NULL && strcmp(kinds[i].type, credential_type) == 0)
            return kinds[i].fill(req, name, role, config, call);
    }
    return fail(req, ERR_INVALID, "role \"%s\" has no credential_type", name);
}

int aws_sts_issue(struct request *req, const char *name, const json_t *role, const char *credential_type)
{
    struct sts_call call = {.params = AWS_PARAMS_INIT, .ttl_s = wanted_ttl_s(req, role)};
    json_t *config;
    int rc = aws_config_get(req, &config);
    if (rc == OK)
        rc = fill(req, name, role, credential_type, config, &call);
    if (rc == OK) {
        aws_param(&call.params, "DurationSeconds", arena_printf(&req->arena, "%lld", (long long)call.ttl_s));
        rc = send(req, config, role, &call);
    }
    aws_params_close(&call.params);
    return rc;
}
