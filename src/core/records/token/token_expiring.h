/* SPDX-License-Identifier: Apache-2.0 */
/* token_expiring.h — which tokens the index of what expires follows (core/engine/expiring_notice.h). */
#ifndef COFFER_CORE_RECORDS_TOKEN_TOKEN_EXPIRING_H
#define COFFER_CORE_RECORDS_TOKEN_TOKEN_EXPIRING_H

#include <sys/param.h>

#include "base/json.h"
#include "base/str.h"
#include "core/engine/expiring_notice.h"
#include "core/records/namespace/namespace.h"

/* True for a token that does not come from a login, and was issued or last renewed for more than a week. */
static inline bool token_is_followed(const json_t *record)
{
    return MAX(json_int(record, "creation_ttl", 0), json_int(record, "renewed_ttl", 0)) > EXPIRING_SHORT_LIVED_S &&
           str_starts_with(json_str(record, "path", ""), "auth/token/create") &&
           !json_list_has(json_list_at(record, "policies"), "response-wrapping");
}

static inline void token_notice(struct request *req, const char *hash, const json_t *record)
{
    if (token_is_followed(record))
        expiring_notice(req, namespace_root_of(req, hash), EXPIRING_TOKENS_KEY, hash);
}

#endif
