/* SPDX-License-Identifier: Apache-2.0 */
/*
 * member.h — who is in a group. It is written on both sides: an entity knows its groups, which each of its requests
 * asks for, and a group is a directory of its members, however many. Errors: as in registry.h.
 */
#ifndef COFFER_CORE_IDENTITY_MEMBER_H
#define COFFER_CORE_IDENTITY_MEMBER_H

#include <jansson.h>

#include "base/err.h"

struct mount;
struct request;

/* entity: a copy that may be changed; it is stored. */
int member_join(struct request *req, const char *group_id, json_t *entity) MUST_CHECK;
int member_leave(struct request *req, const char *group_id, json_t *entity) MUST_CHECK;

/*
 * What an auth method says of who logs in at its mount: names, an array of strings, is what it calls the groups that
 * the entity is in; NULL for a method that knows none. So it is in the external groups that have one of them as their
 * alias there, and in no others of that mount, nor in any of which nobody can say that it is in it: that has lost its
 * alias, or has it at a mount that is gone, or that does not know the entity. What is as it was is not written.
 */
int member_report(struct request *req, const struct mount *mount, const char *entity_id,
                  const json_t *names) MUST_CHECK;

#endif
