/* SPDX-License-Identifier: Apache-2.0 */
/* namespace_private.h — the records of the registry, between namespace*.c. */
#ifndef COFFER_CORE_NAMESPACE_PRIVATE_H
#define COFFER_CORE_NAMESPACE_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct core;
struct request;

#define REGISTRY "core/namespace/id/"

/* Whether the keys of what it has are missing here. */
bool namespace_is_closed(const struct request *req, const char *id);

/* Where it is registered: in the realm of its parent. ERR_SEALED. */
int namespace_record_path(struct request *req, const char *id, const char **ret_path) MUST_CHECK;
/* name: "" for the directory of all children. */
const char *namespace_child_path(struct request *req, const char *parent_id, const char *name);
const char *namespace_ending_path(struct request *req, const char *id);
/*
 * That there is one, by its id alone, for who cannot read the registry of the sealed realm that it is in. id: "" for
 * the directory of all.
 */
const char *namespace_below_path(struct request *req, const char *realm, const char *id);
/* What begins a path of the API, or means another namespace. */
bool namespace_name_is_reserved(const char *name, size_t len);

#endif
