/* SPDX-License-Identifier: Apache-2.0 */
/* sts_caller.c — identifies the caller in the session of an assumed role: session name, source identity and tags. */
#include <string.h>

#include "base/json.h"
#include "base/template.h"
#include "core/engine/identity.h"
#include "core/engine/template.h"
#include "secrets/aws/aws_private.h"

#define SESSION_NAME_MIN 2
#define SESSION_NAME_MAX 64

/* ---- The name ---- */

static int choose_name(struct request *req, const struct aws_session_order *order, const char **ret_name)
{
    const char *given = field_str(req, "role_session_name", "");
    const char *type = json_str_is(order->config, "session_name_type", "STS") ? "STS" : "IAM";
    if (*given == '\0')
        return aws_name_for(req, order->config, order->role_name, type, ret_name);
    if (strlen(given) < SESSION_NAME_MIN || strlen(given) > SESSION_NAME_MAX)
        return fail(req, ERR_INVALID, "role_session_name must have %d to %d characters", SESSION_NAME_MIN,
                    SESSION_NAME_MAX);
    *ret_name = template_clean_name(&req->arena, given);
    return OK;
}

static int add_name(struct request *req, const struct aws_session_order *order, struct aws_params *params)
{
    const char *name = NULL;
    int rc = choose_name(req, order, &name);
    if (rc != OK)
        return rc;
    if (*order->suffix != '\0')
        name = arena_printf(&req->arena, "%.*s-%s", SESSION_NAME_MAX - 1 - AWS_SUFFIX_LEN, name, order->suffix);
    aws_param(params, "RoleSessionName", name);
    return OK;
}

/* ---- Identity templates ---- */

static bool is_template(const char *text)
{
    return strstr(text, "{{") != NULL;
}

static int any_identity_value(void *arg, const char *name, const char **ret_text)
{
    (void)arg;
    if (strncmp(name, "identity.", strlen("identity.")) == 0)
        *ret_text = "x";
    return OK;
}

static int check_template(struct request *req, const char *field, const char *text)
{
    const char *filled;
    if (!is_template(text))
        return OK;
    int rc = template_fill(&req->arena, text, any_identity_value, NULL, &filled);
    if (rc == OK && filled == NULL)
        return fail(req, ERR_INVALID, "%s: \"%.200s\" is not an identity template, such as {{identity.entity.name}}",
                    field, text);
    return rc;
}

int aws_session_check_templates(struct request *req)
{
    const char *key;
    json_t *value;
    int rc = check_template(req, "source_identity", field_str(req, "source_identity", ""));
    json_object_foreach(field_json(req, "session_tags"), key, value) {
        if (rc == OK)
            rc = check_template(req, "session_tags", json_string_value(value));
    }
    return rc;
}

/*
 * Fills in an identity template for the caller. Characters that AWS refuses are left in, because removing them could
 * give two callers the same value.
 */
static int fill_identity_template(struct request *req, const char *field, const char *text, const char **ret_filled)
{
    *ret_filled = text;
    if (!is_template(text))
        return OK;
    int rc = holder_fill(req, text, "", ret_filled);
    if (rc == OK && (*ret_filled == NULL || **ret_filled == '\0'))
        return fail(req, ERR_INVALID, "the role's %s needs \"%.200s\", for which this token's identity has no value",
                    field, text);
    return rc;
}

static int add_tags(struct request *req, const json_t *role, struct aws_params *params)
{
    const char *key, *filled;
    json_t *tags = json_object(), *value;
    request_own(req, tags);
    json_object_foreach(json_map_at(role, "session_tags"), key, value) {
        int rc = fill_identity_template(req, "session_tags", json_string_value(value), &filled);
        if (rc != OK)
            return rc;
        json_object_set_new(tags, key, json_string(filled));
    }
    aws_param_tags(params, "Tags", tags);
    return OK;
}

int aws_session_add_caller(struct request *req, const struct aws_session_order *order, struct aws_params *params)
{
    const char *source;
    int rc = fill_identity_template(req, "source_identity", json_str(order->role, "source_identity", ""), &source);
    if (rc != OK)
        return rc;
    aws_param(params, "SourceIdentity", source);
    rc = add_name(req, order, params);
    return rc == OK ? add_tags(req, order->role, params) : rc;
}
