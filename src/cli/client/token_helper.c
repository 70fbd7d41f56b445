/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/token_helper.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/env.h"
#include "base/file.h"
#include "cli/client/api.h"
#include "cli/home.h"
#include "cli/program.h"
#include "config/hcl.h"

#define TOKEN_BYTES_MAX 65536

/* ---- A program of the user's ---- */

static int read_config(struct cli *cli, const char *path, const char **ret_program, struct err *err)
{
    struct buf text = BUF_INIT;
    struct hcl *hcl = NULL;
    int rc = file_read(path, HCL_SIZE_MAX, &text, err);
    if (rc == OK && hcl_parse(buf_str(&text), text.len, &hcl, err))
        rc = err_wrap(err, "%s (set COFFER_CONFIG_PATH to use another file)", path);
    const struct hcl_item *item = rc == OK ? hcl_find(hcl_root(hcl), "token_helper") : NULL;
    if (item != NULL)
        *ret_program = arena_strdup(&cli->arena, cli_text(item->value));
    hcl_free(hcl);
    buf_close(&text);
    return rc;
}

/* On a server's machine CONFIG_PATH may be for the server, and name a directory. */
static bool is_file(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && !S_ISDIR(status.st_mode);
}

/* "" when a file keeps the token. */
static int find_program(struct cli *cli, const char **ret_program, struct err *err)
{
    const char *named = env_get("CONFIG_PATH"), *const usual[] = {"~/.vault", "~/.bao", NULL};
    const char *const only[] = {named, NULL}, *const *places = named != NULL ? only : usual;
    int rc = OK;
    *ret_program = "";
    for (; rc == OK && *places != NULL && **ret_program == '\0'; places++) {
        const char *path = home_path(cli, *places);
        if (is_file(path))
            rc = read_config(cli, path, ret_program, err);
    }
    if (rc == OK && **ret_program != '\0' && **ret_program != '/')
        return err_set(err, ERR_INVALID, "token_helper must be an absolute path: %s", *ret_program);
    return rc;
}

/* Tells it for which server: it may have a token for each. */
static void tell_address(struct cli *cli)
{
    setenv("VAULT_ADDR", api_address(cli), 1);
    setenv("BAO_ADDR", api_address(cli), 1);
}

static int get_from(struct cli *cli, const char *program, struct buf *token, struct err *err)
{
    const char *const args[] = {program, "get", NULL};
    tell_address(cli);
    int code = program_read(args, false, token);
    return code == 0 ? OK : err_set(err, ERR_UNAVAILABLE, "\"%s get\" exited with code %d", program, code);
}

static int feed(struct cli *cli, const char *program, const char *action, const char *token, struct err *err)
{
    const char *const args[] = {program, action, NULL};
    tell_address(cli);
    int code = program_feed(args, token);
    return code == 0 ? OK : err_set(err, ERR_UNAVAILABLE, "\"%s %s\" exited with code %d", program, action, code);
}

/* ---- Whoever keeps it ---- */

static const char *token_path(struct cli *cli)
{
    const char *path = env_get("TOKEN_PATH");
    return path != NULL ? path : home_path(cli, "~/.vault-token");
}

int token_helper_load(struct cli *cli, const char **ret_token, struct err *err)
{
    struct buf text = BUF_INIT;
    const char *program;
    int rc = find_program(cli, &program, err);
    if (rc == OK && *program)
        rc = get_from(cli, program, &text, err);
    else if (rc == OK && file_read(token_path(cli), TOKEN_BYTES_MAX, &text, NULL))
        buf_clear(&text);
    if (rc == OK) {
        char *token = arena_strdup(&cli->arena, buf_str(&text));
        token += strspn(token, " \t\r\n");
        token[strcspn(token, " \t\r\n")] = '\0';
        *ret_token = token;
    }
    buf_close(&text);
    return rc;
}

int token_helper_store(struct cli *cli, const char *token, struct err *err)
{
    const char *program;
    int rc = find_program(cli, &program, err);
    if (rc != OK)
        return rc;
    return *program ? feed(cli, program, "store", token, err)
                    : file_replace(token_path(cli), token, strlen(token), 0600, err);
}

int token_helper_erase(struct cli *cli, struct err *err)
{
    const char *program;
    int rc = find_program(cli, &program, err);
    if (rc != OK || *program)
        return rc != OK ? rc : feed(cli, program, "erase", "", err);
    if (unlink(token_path(cli)) != 0 && errno != ENOENT)
        return err_set(err, ERR_IO, "cannot remove %s: %s", token_path(cli), strerror(errno));
    return OK;
}
