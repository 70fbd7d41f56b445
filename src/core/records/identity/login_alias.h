/* SPDX-License-Identifier: Apache-2.0 */
/*
 * login_alias.h — a struct login_alias in the record of a token, or of anything that later acts for that token.
 *
 *   "alias_mount"      the accessor
 *   "alias_metadata"   left out if it equals the record's "meta", because a batch token has little room
 */
#ifndef COFFER_CORE_IDENTITY_LOGIN_ALIAS_H
#define COFFER_CORE_IDENTITY_LOGIN_ALIAS_H

#include "base/buf.h"
#include "core/records/types/token.h"

/* Borrows from the record, which may be NULL. */
struct login_alias login_alias_read(const json_t *record);
/* Call it after the record's "meta" is set. */
void login_alias_write(struct login_alias login, json_t *record);
/* Appends the login's alias to a cache key. */
void login_alias_put_key(struct login_alias login, struct buf *key);

#endif
