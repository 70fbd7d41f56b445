/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/subprotocol.h"

#include <string.h>

#include "api/http/websocket.h"
#include "base/encoding.h"

#define TOKEN_PREFIX "coffer.token."
#define SEPARATORS   ", \t"

/* Finds the first name in the list that begins with the prefix. Returns the rest of it, unterminated, or NULL. */
static const char *find_in_list(const char *list, const char *prefix, size_t *ret_len)
{
    size_t prefix_len = strlen(prefix);
    for (const char *at = list; *(at += strspn(at, SEPARATORS)) != '\0'; at += strcspn(at, SEPARATORS)) {
        if (strncmp(at, prefix, prefix_len) == 0) {
            *ret_len = strcspn(at + prefix_len, SEPARATORS);
            return at + prefix_len;
        }
    }
    return NULL;
}

static const char *find_subprotocol(const struct http_call *call, const char *prefix, size_t *ret_len)
{
    const char *rest = NULL;
    for (size_t i = 0; i < call->n_headers && rest == NULL; i++)
        if (strcmp(call->headers[i].name, "sec-websocket-protocol") == 0)
            rest = find_in_list(call->headers[i].value, prefix, ret_len);
    return rest != NULL && http_websocket_is_asked(call) ? rest : NULL;
}

bool subprotocol_has_events(const struct http_call *call)
{
    size_t len;
    return find_subprotocol(call, SUBPROTOCOL_EVENTS, &len) != NULL && len == 0;
}

const char *subprotocol_token(const struct http_call *call, struct arena *arena)
{
    size_t len, size;
    const char *encoded = find_subprotocol(call, TOKEN_PREFIX, &len);
    if (encoded == NULL)
        return NULL;
    const char *token = (const char *)base64url_bytes(arena, arena_strndup(arena, encoded, len), &size);
    return token != NULL && size > 0 && strlen(token) == size ? token : NULL;
}
