/* SPDX-License-Identifier: Apache-2.0 */
/* hash.h — where a key has its place in a cache. Not for tables: whoever wants keys to collide can make them. */
#ifndef COFFER_BASE_HASH_H
#define COFFER_BASE_HASH_H

#include <stdint.h>
#include <string.h>

/* Eight bytes at a time. */
static inline uint32_t hash_quickly(const void *data, size_t len)
{
    const unsigned char *at = data;
    uint64_t sum = len, word;
    for (; len >= sizeof word; at += sizeof word, len -= sizeof word) {
        memcpy(&word, at, sizeof word);
        sum = (sum ^ word) * UINT64_C(0x9e3779b97f4a7c15);
        sum ^= sum >> 32;
    }
    for (word = 0; len > 0; len--)
        word = word << 8 | *at++;
    return (uint32_t)((sum ^ word) * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

#endif
