/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ui_headers.h — headers that operators want the pages of the user interface to be sent with: one record, an object of
 * arrays of texts, which sys/config/ui/headers writes.
 */
#ifndef COFFER_CORE_UI_HEADERS_H
#define COFFER_CORE_UI_HEADERS_H

#include <jansson.h>

struct core;

#define UI_HEADERS_PATH "core/ui-headers"

/* A new reference; NULL when none are set, or nobody can tell since the node is sealed. Any thread. */
json_t *ui_headers(struct core *core);

#endif
