/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/login_lookup.h"

#include "base/log.h"
#include "core/engine/request.h"

/* The reason may quote the other service, so replace control characters: they could forge a log line. */
void login_log_unknown(struct request *req, const char *reason)
{
    char *line = arena_strdup(&req->arena, reason);
    for (char *at = line; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = ' ';
    log_warn("auth", "a lookup of %s has no reliable answer: %s", req->mount->accessor, line);
}

void login_log_upstream_error(struct request *req, int rc)
{
    if (rc == ERR_UPSTREAM || rc == ERR_UPSTREAM_BUSY)
        login_log_unknown(req, req->err.text[0] != '\0' ? req->err.text : err_default_text(rc));
}

struct group_lookup groups_found(struct request *req, json_t *names)
{
    request_own(req, names);
    return (struct group_lookup){.result = GROUPS_FOUND, .names = names};
}

int groups_unknown(struct request *req, const char *reason)
{
    int rc = fail(req, ERR_INVALID, "failed to fetch groups: %s", reason);
    login_log_unknown(req, req->err.text);
    return rc;
}

int groups_incomplete(struct request *req, struct group_lookup *lookup, const json_t *is_required, const char *reason)
{
    if (json_is_true(is_required)) {
        lookup->result = GROUPS_UNKNOWN;
        return groups_unknown(req, reason);
    }
    lookup->result = json_is_false(is_required) ? GROUPS_WAIVED : GROUPS_INCOMPLETE;
    lookup->gap = arena_strdup(&req->arena, reason);
    return OK;
}

int groups_accept(struct request *req, const struct group_lookup *lookup)
{
    if (lookup->result != GROUPS_FOUND && lookup->result != GROUPS_UNCHANGED)
        return groups_unknown(req, "the auth method has not looked them up");
    if (lookup->gap != NULL) {
        const char *warning = arena_join(&req->arena, "groups may be missing: ", lookup->gap, NULL);
        login_log_unknown(req, warning);
        reply_warn(req, "%s", warning);
    }
    return OK;
}
