/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/files.h"

#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "cli/tmpfs.h"

static int make_dir(struct cli *cli, struct files *files, struct err *err)
{
    const char *path = NULL;
    int rc = tmpfs_make_dir(&cli->arena, "coffer-run", &path, err);
    if (rc == OK)
        files->dir = must_have(strdup(path));
    return rc;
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
