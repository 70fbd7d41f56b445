/* SPDX-License-Identifier: Apache-2.0 */
/* lease_lockout.h — for engines whose users can create further credentials, which revoke() does not end. */
#ifndef COFFER_CORE_LEASE_LOCKOUT_H
#define COFFER_CORE_LEASE_LOCKOUT_H

#include <stdbool.h>

struct request;

/* In revoke() and clean_up(): whether a user that still needs its clean-up has lost all access. By default it has. */
void lease_set_locked_out(struct request *req, bool is_locked_out);

#endif
