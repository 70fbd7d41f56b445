/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/files.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/file.h"

static bool is_writable_tmpfs(const char *path)
{
    struct statfs status;
    return path != NULL && *path == '/' && statfs(path, &status) == 0 &&
           (status.f_type == TMPFS_MAGIC || status.f_type == RAMFS_MAGIC) && access(path, W_OK | X_OK) == 0;
}

static int find_tmpfs(const char **ret_path, struct err *err)
{
    const char *const paths[] = {getenv("XDG_RUNTIME_DIR"), "/dev/shm", getenv("TMPDIR")};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        if (is_writable_tmpfs(paths[i])) {
            *ret_path = paths[i];
            return OK;
        }
    }
    return err_set(err, ERR_UNAVAILABLE, "none of $XDG_RUNTIME_DIR, /dev/shm and $TMPDIR is a writable tmpfs");
}

static int make_dir(struct cli *cli, struct files *files, struct err *err)
{
    const char *parent = NULL;
    int rc = find_tmpfs(&parent, err);
    if (rc != OK)
        return rc;
    char *path = cli_printf(cli, "%s/coffer-run.XXXXXX", parent);
    if (mkdtemp(path) == NULL)
        return err_set(err, ERR_IO, "cannot create a directory in %s: %s", parent, strerror(errno));
    files->dir = must_have(strdup(path));
    return OK;
}

int files_write(struct cli *cli, struct files *files, struct environment *environment)
{
    struct err err = {0};
    const char *name;
    json_t *content;
    json_object_foreach(environment->files, name, content)
    {
        if (files->dir == NULL && make_dir(cli, files, &err) != OK)
            return cli_mistake("coffer run: no place for secret files: %s", err_text(&err));
        const char *path = cli_printf(cli, "%s/%s", files->dir, name);
        if (file_replace(path, json_string_value(content), json_string_length(content), 0600, &err) != OK)
            return cli_mistake("coffer run: %s", err_text(&err));
        environment_set(environment, name, path);
    }
    return EXIT_OK;
}

void files_remove(struct files *files)
{
    struct err err = {0};
    if (files->dir != NULL && file_remove_tree(files->dir, &err) != OK)
        cli_mistake("coffer run: %s", err_text(&err));
    free(files->dir);
    files->dir = NULL;
}
