/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/upload.h"

#include <string.h>

#include "api/gateway/call_request.h"
#include "core/context/core.h"
#include "core/engine/request.h"
#include "core/node/snapshot/snapshot.h"
#include "core/pipeline/pipeline.h"
#include "snapshot_store/snapshot_store.h"

static enum operation operation_of(const struct http_call *head)
{
    return strcmp(head->method, "PATCH") == 0 ? OP_PATCH : OP_UPDATE;
}

int upload_ask(struct core *core, const struct http_call *head, size_t size, struct arena *arena,
               const char **ret_location)
{
    bool is_write = strcmp(head->method, "POST") == 0 || strcmp(head->method, "PUT") == 0;
    const char *token = call_token(head);
    if (!is_write || strncmp(head->path, "/v1/", 4) != 0 || !call_has_raw_body(head->path + 4) || token == NULL)
        return 413;
    const char *namespace = call_namespace(http_call_header(head, "x-vault-namespace"), arena);
    int status =
        request_preview(core, OP_UPDATE, namespace, head->path + 4, token, head->remote_addr, arena, ret_location);
    if (status != 0)
        return status;
    /* The next room that is made for a body is as large as all before. */
    return snapshot_check_room(core_options(core)->data_dir, size, NULL) == OK ? 0 : 503;
}

int upload_ask_large(struct core *core, const struct http_call *head)
{
    const char *token = call_token(head);
    if (strncmp(head->path, "/v1/", 4) != 0 || token == NULL)
        return 413;
    struct arena arena;
    arena_init(&arena);
    const char *namespace = call_namespace(http_call_header(head, "x-vault-namespace"), &arena);
    int status = request_preview_asker(core, operation_of(head), namespace, head->path + 4, token, head->remote_addr);
    arena_close(&arena);
    return status;
}
