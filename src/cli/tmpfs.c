/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/tmpfs.h"

#include <linux/magic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>

static bool is_tmpfs(const char *path)
{
    struct statfs status;
    return path != NULL && *path == '/' && statfs(path, &status) == 0 &&
           (status.f_type == TMPFS_MAGIC || status.f_type == RAMFS_MAGIC);
}

static bool others_can_enter(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && (status.st_mode & S_IXOTH) != 0;
}

int tmpfs_make_dir(struct arena *arena, const char *prefix, bool is_shared, const char **ret_path, struct err *err)
{
    const char *const parents[] = {getenv("XDG_RUNTIME_DIR"), "/dev/shm", getenv("TMPDIR"), "/tmp"};
    const char *path = NULL;
    for (size_t i = 0; path == NULL && i < sizeof parents / sizeof *parents; i++)
        if (is_tmpfs(parents[i]) && (!is_shared || others_can_enter(parents[i])))
            path = mkdtemp(arena_printf(arena, "%s/%s.XXXXXX", parents[i], prefix));
    if (path == NULL || (is_shared && chmod(path, 0711) != 0))
        return err_set(err, ERR_UNAVAILABLE,
                       "none of $XDG_RUNTIME_DIR, /dev/shm, $TMPDIR and /tmp is a writable tmpfs");
    *ret_path = path;
    return OK;
}
