/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rsa_keys.h — the pool of ready RSA keys (crypto/rsa_pool.h), for the layers above the core. The lifecycle enables it
 * while the node is active. Only a server starts it, so other programs with a core have no such thread.
 */
#ifndef COFFER_CORE_NODE_RSA_KEYS_H
#define COFFER_CORE_NODE_RSA_KEYS_H

#include <stdint.h>

/* Call it before the core starts. It locks about 50 KiB of memory. */
void rsa_keys_start(void);
/* Call it after the last use of OpenSSL, whose FIPS module may not work afterwards. Also fine without a start. */
void rsa_keys_stop(void);

/* The keys that are ready now, and those that were handed out. */
uint64_t rsa_keys_ready(void);
uint64_t rsa_keys_taken(void);

#endif
