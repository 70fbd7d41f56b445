/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pipeline.h — how a front, such as the HTTP gateway, runs a request: it fills in a new one, starts it, and takes
 * the answer in `done`.
 */
#ifndef COFFER_CORE_PIPELINE_PIPELINE_H
#define COFFER_CORE_PIPELINE_PIPELINE_H

#include "core/engine/request.h"

struct request *request_new(struct core *core);
void request_free(struct request *req);

/* Runs the pipeline; `done` is called now or later, exactly once. */
void request_start(struct request *req);
/* Goes on with the step that is next: for `resume`. */
void request_run(struct request *req);

/* The body of the answer as text (json_text_free() it), or NULL for none; and its status. */
char *request_body(struct request *req, int *ret_status);

/* Every 503 after which something may have come of the request says so with these words; without them nothing has. */
#define REQUEST_UNCERTAIN "this request may have been done, or not"
/*
 * Of a request that is done: whether it was refused only because this node does not serve, and nothing of it was done,
 * so that another node may be asked. Never of what is about this node, as sealing it is.
 */
bool request_was_untouched(const struct request *req);
/* Before request_start(). gave_up() is called on any thread, when a login has waited for its turn. */
void request_watch_client(struct request *req, bool (*gave_up)(const struct request *req));
/*
 * Whether executing it changes nothing, by its route and its token in this node's state; false in doubt. For a request
 * that is filled in and will not be started. Works on a standby.
 */
bool request_is_repeatable(struct request *req);
/*
 * Whether a request would get as far as its handler: 0, or the status of its refusal; with 307, where to go instead (of
 * the arena). Leaves nothing behind; a token's use is not counted.
 */
int request_preview(struct core *core, enum operation operation, const char *namespace, const char *path,
                    const char *token, const char *remote_addr, struct arena *arena, const char **ret_location);
/*
 * The same as far as the token is looked up: 0, or the status of its refusal; 413 where none is needed, so that anybody
 * might ask. 0 also where this node does not serve: whoever does finds out.
 */
int request_preview_asker(struct core *core, enum operation operation, const char *namespace, const char *path,
                          const char *token, const char *remote_addr);

#endif
