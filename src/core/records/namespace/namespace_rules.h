/* SPDX-License-Identifier: Apache-2.0 */
/*
 * namespace_rules.h — what the server's configuration allows the request's namespace.
 *
 * core_options.namespaces has the settings of the `namespace` blocks by path ("team/") or "*", each completed with what
 * it inherits. Refusals are ERR_INVALID, with a message.
 */
#ifndef COFFER_CORE_NAMESPACE_RULES_H
#define COFFER_CORE_NAMESPACE_RULES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct request;

/* Whether it may get a mount of this type. */
int namespace_check_mount_type(struct request *req, bool is_auth, const char *type) MUST_CHECK;
/* Whether it may get one more child. */
int namespace_check_room(struct request *req) MUST_CHECK;

/* A positive number to compare two sites' blocks by. It ignores the addresses in them, which differ between regions. */
int64_t namespace_rules_digest(const json_t *blocks);

#endif
