/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/txn/path_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

#define PLACES       1024
#define KEPT_LEN_MAX 104 /* the longest of a token, a policy or a version */

struct place {
    unsigned char key[STORE_KEY_SIZE];
    uint16_t dir_len, len; /* 0: nothing */
    char path[KEPT_LEN_MAX];
};

struct path_keys {
    struct place places[PLACES];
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
    const struct place *place = &keys->places[hash_quickly(path, len) % PLACES];
    if (len == 0 || place->len != len || place->dir_len != dir_len || memcmp(place->path, path, len) != 0)
        return false;
    memcpy(ret_key, place->key, STORE_KEY_SIZE);
    return true;
}

void path_keys_put(struct path_keys *keys, const char *path, size_t dir_len, size_t name_len,
                   const unsigned char key[STORE_KEY_SIZE])
{
    size_t len = dir_len + name_len;
    struct place *place = &keys->places[hash_quickly(path, len) % PLACES];
    if (len > KEPT_LEN_MAX)
        return;
    place->dir_len = (uint16_t)dir_len;
    place->len = (uint16_t)len;
    memcpy(place->path, path, len);
    memcpy(place->key, key, STORE_KEY_SIZE);
}
