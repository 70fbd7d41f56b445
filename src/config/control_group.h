/* SPDX-License-Identifier: Apache-2.0 */
/*
 * control_group.h — the `control_group` of a policy rule, parsed into a list of factors that each stand alone:
 *
 *   name, group_names, group_ids, approvals
 *   capabilities       the operations that it controls, and "subscribe"; never empty
 *   ttl                in seconds, within max_ttl
 *   self_auth_allowed
 *
 * So the control groups of several rules combine by joining their lists.
 */
#ifndef COFFER_CONFIG_CONTROL_GROUP_H
#define COFFER_CONFIG_CONTROL_GROUP_H

#include <jansson.h>
#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"

#define CONTROL_GROUP_TTL_DEFAULT_S 86400
#define CONTROL_GROUP_APPROVALS_MAX 100

/* Appends to the array `factors`. value: as hcl_item_json() returns it. ERR_INVALID. */
int control_group_parse(json_t *value, json_t *factors, struct err *err) MUST_CHECK;
/* The factors that control a capability, without duplicates: a new array. */
json_t *control_group_select(const json_t *factors, const char *capability);
/* "2 of security or leads, and 1 of ops"; owned by the arena. */
const char *control_group_describe(struct arena *arena, const json_t *factors);

#endif
