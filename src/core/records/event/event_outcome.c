/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/event_outcome.h"

#include "core/engine/event.h"
#include "core/engine/request.h"
#include "target/target.h"

int event_if_ok(struct request *req, int rc, const char *type, const char *dir, const char *name)
{
    if (rc == OK)
        event_add(req, &(struct event_draft){.type = type,
                                             .path = arena_join(&req->arena, dir, name, NULL),
                                             .modified = true,
                                             .fields = EVENT_FIELDS({"name", name})});
    return rc;
}

static bool will_run_again(const struct request *req, int rc)
{
    return !req->has_committed && (rc == ERR_CONFLICT || (req->caller != NULL && target_must_park(req->caller)));
}

int event_if_failed(struct request *req, int rc, const char *type, const char *dir, const char *name)
{
    if (rc != OK && !will_run_again(req, rc))
        event_send(req, &(struct event_draft){.type = arena_join(&req->arena, type, "-fail", NULL),
                                              .path = arena_join(&req->arena, dir, name, NULL),
                                              .fields = EVENT_FIELDS({"name", name})});
    return rc;
}
