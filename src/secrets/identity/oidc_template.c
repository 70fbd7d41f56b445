/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_template.c — claims: a JSON text with templates in it, each of which becomes a JSON value.
 */
#include <string.h>

#include "base/duration.h"
#include "base/json.h"
#include "core/records/identity/holder.h"
#include "core/engine/template.h"
#include "secrets/identity/oidc_private.h"

struct who {
    struct request *req;
    struct template_subject subject;
};

/* Claims that only the server makes. */
static const char *const reserved_claims[] = {"iat",   "aud",       "exp",     "iss",    "sub", "namespace",
                                              "nonce", "auth_time", "at_hash", "c_hash", NULL};

/* "time.now", "time.now.plus.1h", "time.now.minus.30m"; NULL for what is none. */
static const char *time_text(struct request *req, const char *name)
{
    static const struct {
        const char *prefix;
        int sign;
    } shifts[] = {{"time.now.plus.", 1}, {"time.now.minus.", -1}};
    int64_t now_s = request_clock_s(req), by_s;
    if (strcmp(name, "time.now") == 0)
        return arena_printf(&req->arena, "%lld", (long long)now_s);
    for (size_t i = 0; i < sizeof shifts / sizeof shifts[0]; i++) {
        size_t len = strlen(shifts[i].prefix);
        if (strncmp(name, shifts[i].prefix, len) == 0 && duration_parse_s(name + len, &by_s) == OK)
            return arena_printf(&req->arena, "%lld", (long long)(now_s + shifts[i].sign * by_s));
    }
    return NULL;
}

/* What stands for what an entity does not have, so that one template does for all. */
static const char *nothing_for(const char *name)
{
    size_t len = strlen(name);
    if (strncmp(name, "identity.entity.groups.", 23) == 0)
        return "[]";
    return len > 8 && strcmp(name + len - 8, "metadata") == 0 ? "{}" : "\"\"";
}

static int claim_text(void *arg, const char *name, const char **ret_text)
{
    const struct who *who = arg;
    const json_t *value;
    *ret_text = time_text(who->req, name);
    if (*ret_text != NULL || strncmp(name, "identity.", 9) != 0)
        return OK;
    int rc = holder_value(who->req, who->subject, name, &value);
    if (rc != OK)
        return rc;
    if (value == NULL) {
        *ret_text = nothing_for(name);
        return OK;
    }
    char *text = json_format(value);
    *ret_text = arena_strdup(&who->req->arena, text);
    json_text_free(text);
    return OK;
}

static int check_claims(struct request *req, const json_t *claims)
{
    for (const char *const *name = reserved_claims; *name != NULL; name++)
        if (json_object_get(claims, *name) != NULL)
            return fail(req, ERR_INVALID,
                        "top level key \"%s\" not allowed. Restricted keys: iat, aud, exp, iss, sub, namespace, nonce, "
                        "auth_time, at_hash, c_hash",
                        *name);
    return OK;
}

int oidc_claims(struct request *req, const char *template, struct template_subject subject, json_t **ret_claims)
{
    struct who who = {req, subject};
    struct err err = {0};
    const char *text;
    json_t *claims;
    int rc = template_fill(&req->arena, template, claim_text, &who, &text);
    if (rc != OK)
        return rc;
    if (text == NULL)
        return fail(req, ERR_INVALID,
                    "error parsing template: no value could be found for one of the template directives");
    if (json_parse(text, strlen(text), &claims, &err) != OK)
        return fail(req, ERR_INVALID, "error parsing template JSON: %s", err_text(&err));
    request_own(req, claims);
    if (!json_is_object(claims))
        return fail(req, ERR_INVALID, "error parsing template JSON: it is not an object");
    *ret_claims = claims;
    return check_claims(req, claims);
}
