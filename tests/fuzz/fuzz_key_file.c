/* SPDX-License-Identifier: Apache-2.0 */
/* The key of a static seal, as it lies in a file, and the unseal key that was stored under one: both may be anything.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "seal/seal_type.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char path[] = "/tmp/fuzz-key-XXXXXX";
static int fd;

static void clean_up(void)
{
    unlink(path);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    json_setup();
    fd = mkstemp(path);
    if (fd < 0 || atexit(clean_up) != 0)
        abort();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    unsigned char unseal_key[BARRIER_KEY_SIZE] = {1}, opened[BARRIER_KEY_SIZE];
    struct err err = {0};
    json_t *stored;
    bool is_old;
    char *text = strndup((const char *)data, size);
    json_t *settings = json_pack("{s:s, s:s+}", "current_key_id", "a", "current_key", "file://", path);
    if (pwrite(fd, data, size, 0) != (ssize_t)size || ftruncate(fd, (off_t)size) != 0)
        abort();
    if (seal_static.check(settings, &err) == OK) {
        assert(seal_static.encrypt(settings, unseal_key, &stored, &err) == OK);
        assert(seal_static.decrypt(settings, stored, opened, &is_old, &err) == OK);
        assert(memcmp(unseal_key, opened, sizeof opened) == 0);
        json_decref(stored);
    }
    stored = json_pack("{s:s, s:s#}", "key_id", "a", "unseal_key", text, (int)strlen(text));
    assert(stored == NULL || seal_static.decrypt(settings, stored, opened, &is_old, &err) != OK);
    json_decref(stored);
    json_decref(settings);
    free(text);
    return 0;
}
