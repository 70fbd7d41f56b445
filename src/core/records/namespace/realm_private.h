/* SPDX-License-Identifier: Apache-2.0 */
/* realm_private.h — between realm*.c. */
#ifndef COFFER_CORE_REALM_PRIVATE_H
#define COFFER_CORE_REALM_PRIVATE_H

#include "core/records/namespace/realm.h"

#define REALM_RECORDS "/core/realm/"

/* What the state says of a realm, which is the request's; NULL when there is none. */
int realm_read_record(struct request *req, const char *realm, const json_t **ret_record) MUST_CHECK;
/* usage: its figures (realm_usage.h), or NULL. */
int realm_put_record(struct request *req, const char *realm, const char *parent, bool is_sealed,
                     json_t *usage) MUST_CHECK;
/* The ids of the realms that there are, as an array that is the request's. */
int realm_list(struct request *req, json_t **ret_realms) MUST_CHECK;
/* For all nodes: nobody may have its keys any more. */
int realm_note_sealed(struct request *req, const char *realm) MUST_CHECK;
/* Whether one is another, or within it at any depth. */
int realm_is_within(struct request *req, const char *realm, const char *above, bool *ret_is) MUST_CHECK;

#endif
