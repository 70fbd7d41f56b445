/* SPDX-License-Identifier: Apache-2.0 */
/* A data file of LMDB's: whatever is in it, the check ends, and shows only records that are there. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "storage/lmdb/check.h"
#include "storage/lmdb/salvage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int touch(void *arg, const struct lmdb_record *record)
{
    unsigned *sum = arg;
    for (size_t i = 0; i < record->key_len; i++)
        *sum += ((const unsigned char *)record->key)[i];
    for (size_t i = 0; i < record->data_len; i++)
        *sum += ((const unsigned char *)record->data)[i];
    return OK;
}

static void touch_key(void *arg, const void *key, size_t len)
{
    touch(arg, &(struct lmdb_record){.key = key, .key_len = len});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char path[64];
    volatile unsigned sum = 0;
    uint64_t txnid;
    int fd = memfd_create("lmdb", MFD_CLOEXEC);
    if (fd < 0 || write(fd, data, size) != (ssize_t)size)
        return 0;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    (void)!lmdb_check(path, touch, (void *)&sum, &txnid, NULL);
    struct lmdb_salvage salvage = {
        .visit = touch, .skip = touch_key, .arg = (void *)&sum, .lost_branch = &(struct err){0}};
    (void)!lmdb_salvage(path, "records", &salvage, &(bool){false}, NULL);
    close(fd);
    return 0;
}
