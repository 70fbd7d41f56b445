/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/txn/path_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

#define SETS         512
#define WAYS         2   /* with one, a token and its policy in the same set would evict each other at each request */
#define KEPT_LEN_MAX 104 /* the longest of a token, a policy or a version */

struct place {
    unsigned char key[STORE_KEY_SIZE];
    uint16_t dir_len, len; /* 0: nothing */
    char path[KEPT_LEN_MAX];
};

struct path_keys {
    struct place places[SETS][WAYS]; /* in each set, the newest first */
};

struct path_keys *path_keys_new(void)
{
    return must_have(calloc(1, sizeof(struct path_keys)));
}

void path_keys_free(struct path_keys *keys)
{
    free(keys);
}

bool path_keys_get(const struct path_keys *keys, const char *path, size_t dir_len, size_t name_len,
                   unsigned char ret_key[STORE_KEY_SIZE])
{
    size_t len = dir_len + name_len;
    const struct place *set = keys->places[hash_quickly(path, len) % SETS];
    for (const struct place *place = set; len > 0 && place < set + WAYS; place++)
        if (place->len == len && place->dir_len == dir_len && memcmp(place->path, path, len) == 0) {
            memcpy(ret_key, place->key, STORE_KEY_SIZE);
            return true;
        }
    return false;
}

void path_keys_put(struct path_keys *keys, const char *path, size_t dir_len, size_t name_len,
                   const unsigned char key[STORE_KEY_SIZE])
{
    size_t len = dir_len + name_len;
    struct place *place = keys->places[hash_quickly(path, len) % SETS];
    if (len > KEPT_LEN_MAX)
        return;
    memmove(place + 1, place, (WAYS - 1) * sizeof *place);
    place->dir_len = (uint16_t)dir_len;
    place->len = (uint16_t)len;
    memcpy(place->path, path, len);
    memcpy(place->key, key, STORE_KEY_SIZE);
}
