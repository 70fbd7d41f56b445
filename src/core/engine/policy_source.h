/* SPDX-License-Identifier: Apache-2.0 */
/* policy_source.h — where an auth method stores the policies that its logins get, for `coffer policy who-can`. */
#ifndef COFFER_CORE_ENGINE_POLICY_SOURCE_H
#define COFFER_CORE_ENGINE_POLICY_SOURCE_H

#include <stdbool.h>

struct policy_source {
    const char *storage; /* a directory ("user/") or one record ("config") in the mount's storage; NULL ends a table */
    const char *route;   /* the matching API path: "users/" */
    const char *member;  /* the member with the policies (list or comma-separated); NULL: "token_policies" */
    const char *base;    /* a record whose token settings apply as well; or NULL */
    bool is_group;       /* each record is for a group that the method looks up */
    /* The next two members apply if all logins through one record get the same alias. */
    bool name_is_alias;
    const char *alias_member;  /* the member with the alias, which is a credential and is never shown */
    const char *role_metadata; /* for other methods: the alias metadata key that names the record of the last login */
};

#define POLICY_SOURCES(...) ((const struct policy_source[]){__VA_ARGS__, {0}})

#endif
