/* SPDX-License-Identifier: Apache-2.0 */
/* tools.h — random bytes and hashes for clients: handlers that sys/tools has, and transit too. */
#ifndef COFFER_CORE_TOOLS_H
#define COFFER_CORE_TOOLS_H

#include <openssl/types.h>

#include "core/engine/engine.h"

/* Take `urlbytes` and `source`, or `urlalgorithm`, from the path, if it has them. */
int tools_random(struct request *req);
int tools_hash(struct request *req);
extern const struct field tools_random_fields[], tools_hash_fields[];

/* "sha2-256", "sha3-512", …; NULL when there is none of that name. */
const EVP_MD *tools_digest(const char *name);

#endif
