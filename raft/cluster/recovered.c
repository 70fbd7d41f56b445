/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/recovered.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"

#define PATH_SIZE 4200
#define TEXT_MAX  4096

static void find_path(const char *dir, char ret[PATH_SIZE])
{
    snprintf(ret, PATH_SIZE, "%s/raft/recovered", dir);
}

int recovered_write(const char *dir, uint64_t last_index, struct err *err)
{
    char path[PATH_SIZE], text[24];
    find_path(dir, path);
    int len = snprintf(text, sizeof text, "%llu\n", (unsigned long long)last_index);
    return file_replace(path, text, (size_t)len, 0600, err);
}

int recovered_read(const char *dir, uint64_t *ret_last_index, struct err *err)
{
    char path[PATH_SIZE], *end;
    struct buf text = BUF_INIT;
    find_path(dir, path);
    int rc = file_read(path, TEXT_MAX, &text, err);
    if (rc == OK) {
        uint64_t index = strtoull(buf_str(&text), &end, 10);
        *ret_last_index = *end == '\n' && index > 0 ? index : UINT64_MAX;
    }
    buf_close(&text);
    return rc;
}

void recovered_remove(const char *dir)
{
    char path[PATH_SIZE];
    find_path(dir, path);
    (void)unlink(path);
}
