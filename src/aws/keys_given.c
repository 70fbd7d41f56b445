/* SPDX-License-Identifier: Apache-2.0 */
/* keys_given.c — fetches the temporary credentials that AWS issues for a role, or to a container or an instance. */
#include <string.h>

#include "aws/client.h"
#include "aws/keys_private.h"
#include "aws/metadata.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"

#define CONTAINER_MS  2000L
#define CONTAINER_URL "http://169.254.170.2"
#define ROLES         "iam/security-credentials/"

/* Parses an expiry time. Returns 0 if there is none; such credentials are not cached. */
static int64_t end_of(const char *time)
{
    int64_t end_ns = clock_parse_rfc3339(time);
    return end_ns > 0 ? end_ns / 1000000000 : 0;
}

struct aws_keys aws_keys_in(struct arena *arena, const struct aws_xml *xml, const char *path)
{
    static const char *const names[] = {"AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration"};
    const char *texts[4];
    for (size_t i = 0; i < 4; i++)
        texts[i] = arena_strdup(arena, aws_xml_text(xml, arena_join(arena, path, "/Credentials/", names[i], NULL)));
    return (struct aws_keys){texts[0], texts[1], texts[2], end_of(texts[3])};
}

/* ---- Roles ---- */

int aws_assume_role(struct arena *arena, const struct aws_account *account, const struct aws_role *role,
                    int (*may_go)(void *arg), void *arg, struct aws_keys *ret, struct err *err)
{
    const char *action = role->web_identity_token != NULL ? "AssumeRoleWithWebIdentity" : "AssumeRole";
    struct aws_account caller = *account;
    struct aws_params params = AWS_PARAMS_INIT;
    struct aws_answer answer = {0};
    struct aws_client *client = NULL;
    caller.is_unsigned = role->web_identity_token != NULL; /* the token authenticates the caller */
    aws_param(&params, "RoleArn", role->arn);
    aws_param(&params, "RoleSessionName", role->session_name);
    aws_param(&params, "WebIdentityToken", role->web_identity_token);
    aws_param(&params, "ExternalId", role->external_id);
    int rc = aws_client_new(&caller, may_go, arg, &client, err);
    if (rc == OK)
        rc = aws_call(client, AWS_STS, action, &params, 0, &answer, err);
    if (rc == OK)
        *ret = aws_keys_in(arena, answer.xml, arena_join(arena, action, "Result", NULL));
    if (rc == OK && !aws_keys_are_whole(ret)) /* with empty keys, the server's own would be used */
        rc = err_set(err, ERR_UPSTREAM, "the response contains no keys");
    aws_answer_close(&answer);
    aws_params_close(&params);
    aws_client_free(client);
    return rc;
}

static int always_may_go(void *arg)
{
    (void)arg;
    return OK;
}

static int read_token(struct arena *arena, const char *path, const char **ret_token, struct err *err)
{
    struct buf text = BUF_INIT;
    struct err why = {0};
    int rc = file_read(path, AWS_KEYS_TEXT_MAX, &text, &why);
    if (rc == OK)
        *ret_token = aws_trimmed(arena_strdup(arena, buf_str(&text)));
    buf_close(&text);
    bool is_from_env = strcmp(path, aws_env(arena, "AWS_WEB_IDENTITY_TOKEN_FILE", NULL)) == 0;
    return rc == OK ? OK
                    : err_set(err, ERR_INVALID, "%s: %s",
                              is_from_env ? "AWS_WEB_IDENTITY_TOKEN_FILE" : "web_identity_token_file", err_text(&why));
}

/* The token file is read each time, because Kubernetes rewrites it before the token expires. */
int aws_keys_of_role(struct arena *arena, const struct aws_account *sts, const struct aws_identity *identity,
                     struct aws_keys *ret, struct err *err)
{
    struct aws_role role = {.arn = identity->role_arn,
                            .session_name = aws_first_set(identity->role_session_name, "coffer")};
    const char *token_file = identity->web_identity_token_file;
    if (token_file[0] != '\0' && read_token(arena, token_file, &role.web_identity_token, err) != OK)
        return ERR_INVALID;
    int rc = aws_assume_role(arena, sts, &role, always_may_go, NULL, ret, err);
    /* ERR_NOTFOUND would make the caller try the next source of credentials, but here it means a missing role. */
    return rc == OK ? OK : (err_wrap(err, "cannot take on %s", role.arn), rc == ERR_NOTFOUND ? ERR_INVALID : rc);
}

/* ---- Local metadata services ---- */

static int read_keys(struct arena *arena, const char *text, struct aws_keys *ret, struct err *err)
{
    json_t *given = json_loads(text, 0, NULL);
    *ret =
        (struct aws_keys){arena_strdup(arena, json_str(given, "AccessKeyId", "")),
                          arena_strdup(arena, json_str(given, "SecretAccessKey", "")),
                          arena_strdup(arena, json_str(given, "Token", "")), end_of(json_str(given, "Expiration", ""))};
    json_decref(given);
    return aws_keys_are_whole(ret) ? OK : err_set(err, ERR_INVALID, "the response contains no keys");
}

int aws_keys_of_container(struct arena *arena, struct aws_keys *ret, struct err *err)
{
    const char *path = aws_env(arena, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL),
               *url = aws_env(arena, "AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL),
               *token = aws_env(arena, "AWS_CONTAINER_AUTHORIZATION_TOKEN", NULL),
               *token_file = aws_env(arena, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
    const char *keys;
    struct buf text = BUF_INIT;
    struct err why = {0};
    if (path[0] == '\0' && url[0] == '\0')
        return ERR_NOTFOUND;
    if (token_file[0] != '\0' && file_read(token_file, AWS_KEYS_TEXT_MAX, &text, &why) != OK)
        return err_set(err, ERR_INVALID, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: %s", err_text(&why));
    if (token_file[0] != '\0')
        token = aws_trimmed(arena_strdup(arena, buf_str(&text)));
    buf_close(&text);
    const struct aws_question question = {"GET", path[0] != '\0' ? arena_join(arena, CONTAINER_URL, path, NULL) : url,
                                          token[0] != '\0' ? arena_join(arena, "Authorization: ", token, NULL) : NULL,
                                          CONTAINER_MS, 3};
    int rc = aws_ask(arena, &question, &keys, err);
    if (rc == OK)
        rc = read_keys(arena, keys, ret, err);
    return rc == OK ? OK : err_wrap(err, "cannot get the role of this container");
}

int aws_keys_of_instance(struct arena *arena, struct aws_keys *ret, struct err *err)
{
    const char *pass = aws_instance_pass(arena), *role, *keys;
    if (pass == NULL)
        return ERR_NOTFOUND;
    int rc = aws_ask_instance(arena, pass, ROLES, &role, err);
    if (rc == OK)
        rc = aws_ask_instance(arena, pass, arena_join(arena, ROLES, role, NULL), &keys, err);
    if (rc == OK)
        rc = read_keys(arena, keys, ret, err);
    return rc == OK ? OK : err_wrap(err, "cannot get the role of this instance");
}
