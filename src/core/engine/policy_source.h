/* SPDX-License-Identifier: Apache-2.0 */
/* policy_source.h — where an auth method stores the policies that its logins get, for `coffer policy who-can`. */
#ifndef COFFER_CORE_ENGINE_POLICY_SOURCE_H
#define COFFER_CORE_ENGINE_POLICY_SOURCE_H

#include <stdbool.h>

struct policy_source {
    const char *storage; /* a directory ("user/") or one record ("config") in the mount's storage; NULL ends a table */
    const char *route;   /* the same in the API: "users/" */
    const char *member;  /* has the policies, as a list or separated by commas; NULL: "token_policies" */
    const char *base;    /* a record whose token settings apply as well; or NULL */
    /* If all logins with one record have the same alias: */
    bool name_is_alias;
    const char *alias_member;  /* such an alias is a credential, and is never shown */
    const char *role_metadata; /* otherwise: the metadata of an alias that names the record of its last login */
};

#define POLICY_SOURCES(...) ((const struct policy_source[]){__VA_ARGS__, {0}})

#endif
