/* SPDX-License-Identifier: Apache-2.0 */
/* reports.h — the last note of a kind that each member has sent about itself, this node too. Threads: any. */
#ifndef COFFER_CORE_NODE_CLUSTER_REPORTS_H
#define COFFER_CORE_NODE_CLUSTER_REPORTS_H

#include <jansson.h>

#include "base/buf.h"
#include "core/context/note.h"

struct core;

/* Tells all members. Takes over the body. */
void report_send_json(struct core *core, enum note_kind kind, json_t *body);
/* Appends the note without its first byte, unless there is none or it is too old. */
void report_get(struct core *core, enum note_kind kind, const char *node_id, int64_t max_age_ms, struct buf *ret);
/* A new reference, or NULL. */
json_t *report_get_json(struct core *core, enum note_kind kind, const char *node_id, int64_t max_age_ms);

#endif
