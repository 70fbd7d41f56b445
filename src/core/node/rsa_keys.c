/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/rsa_keys.h"

#include "crypto/rsa_pool.h"

void rsa_keys_start(void)
{
    rsa_pool_start();
}

void rsa_keys_stop(void)
{
    rsa_pool_stop();
}

uint64_t rsa_keys_ready(void)
{
    return rsa_pool_stats().ready;
}

uint64_t rsa_keys_taken(void)
{
    return rsa_pool_stats().taken;
}
