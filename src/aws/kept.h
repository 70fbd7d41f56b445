/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kept.h — keys that AWS has given for a time, by whatever name they are looked for again. Some hundreds of them, in
 * this process alone; the first to end makes room. Any thread.
 */
#ifndef COFFER_AWS_KEPT_H
#define COFFER_AWS_KEPT_H

#include "aws/keys.h"

#define AWS_KEPT_RENEW_S 300 /* before their end: AWS has others by then */

/* Copied; nothing is kept of those that do not say when they end. */
void aws_kept_put(const char *name, const struct aws_keys *keys);
/* left_s: so long they must count still. ret is the arena's. */
bool aws_kept_take(struct arena *arena, const char *name, int64_t left_s, struct aws_keys *ret) MUST_CHECK;
/* Wipes all of them. */
void aws_kept_clear(void);

#endif
