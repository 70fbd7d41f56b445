/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/env_file.h"

#include <string.h>
#include <strings.h>

#include "base/file.h"
#include "cli/client/api.h"
#include "cli/data/dotenv.h"
#include "cli/options.h"
#include "cli/run/expand.h"

#define EXPAND         "COFFER_EXPAND"
#define NAMESPACE      "COFFER_NAMESPACE"
#define FILE_BYTES_MAX (1u << 20)

static bool asks_to_expand(const json_t *values)
{
    const char *text = json_str(values, EXPAND, "");
    return strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0;
}

static bool expand_variable(void *arg, const json_t *values, const char *name, const char *fallback, struct buf *out)
{
    struct env_files *files = arg;
    const char *given = json_str(option_map(files->cli, "env"), name, NULL), *own = json_str(values, name, NULL);
    if (!asks_to_expand(values)) {
        if (own == NULL || (given != NULL && strcmp(given, own) != 0))
            json_object_set_new(files->unexpanded, name,
                                json_string(own != NULL        ? own
                                            : fallback != NULL ? fallback
                                                               : ""));
        return false;
    }
    const char *known = given != NULL ? given : own != NULL ? own : json_str(files->earlier, name, NULL);
    if (known != NULL)
        buf_puts(out, *known == '\0' && fallback != NULL ? fallback : known);
    else
        expand_put_placeholder(out, name, fallback);
    files->expands = true;
    return true;
}

/*
 * True if a repeated line extends the list instead of replacing it. COFFER_TEMPLATES always does. COFFER_SECRETS does
 * only with COFFER_EXPAND. In other files, a line that drops the secrets of an earlier one is ambiguous, and refused.
 */
static bool appends_to_list(void *arg, const json_t *values, const char *name, const char *text)
{
    struct env_files *files = arg;
    if (strcmp(name, ENV_FILE_SECRETS) != 0)
        return strcmp(name, ENV_FILE_TEMPLATES) == 0;
    if (!asks_to_expand(values) && strstr(text, json_str(values, name, "")) == NULL)
        files->drops_secrets = true;
    return asks_to_expand(values);
}

static int take_values(struct env_files *files, json_t *values, struct err *err)
{
    const char *expand = json_str(values, EXPAND, "false");
    if (!asks_to_expand(values) && strcasecmp(expand, "false") != 0 && strcmp(expand, "0") != 0)
        return err_set(err, ERR_INVALID, EXPAND " must be true or false");
    if (files->drops_secrets)
        return err_set(err, ERR_INVALID,
                       "it has several " ENV_FILE_SECRETS
                       " lines. Join them with commas, or begin the file with " EXPAND "=true");
    if (json_object_get(values, NAMESPACE) != NULL)
        files->sets_namespace = asks_to_expand(values);
    json_object_del(values, EXPAND);
    json_object_update(files->earlier, values);
    /* A failed export leaves an empty file, and the program would start without its secrets. */
    return json_object_size(values) > 0 ? OK : err_set(err, ERR_INVALID, "it contains no variables");
}

int env_file_read(struct env_files *files, const char *path, json_t **ret_values, struct err *err)
{
    const struct dotenv_dialect dialect = {.appends = appends_to_list,
                                           .expand = expand_variable,
                                           .arg = files,
                                           .unset_message =
                                               "${NAME} refers to a name that no earlier line sets; to take it from "
                                               "the environment, begin the file with " EXPAND "=true"};
    struct buf text = BUF_INIT;
    files->expands = false;
    int rc = file_read(path, FILE_BYTES_MAX, &text, err);
    if (rc == OK && (dotenv_parse_dialect(&dialect, buf_str(&text), text.len, ret_values, err) != OK ||
                     take_values(files, cli_keep(files->cli, *ret_values), err) != OK))
        rc = err_wrap(err, "%s", path);
    buf_close(&text);
    return rc;
}

static void warn_if_ignored(struct cli *cli, const json_t *values, const char *setting, const char *option,
                            const char *used)
{
    static const char *const prefixes[] = {"COFFER_", "BAO_", "VAULT_"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
        const char *name = cli_printf(cli, "%s%s", prefixes[i], setting);
        if (strcmp(cli_trim_path(cli, json_str(values, name, used)), cli_trim_path(cli, used)) != 0)
            cli_mistake("coffer run: the line %s is only for the program; secrets are read with -%s=%s", name, option,
                        used);
    }
}

/* The server address is never taken from the file: a file in a repository must not decide where the token is sent. */
int env_file_apply_settings(const struct env_files *files, const json_t *values, struct err *err)
{
    struct cli *cli = files->cli;
    const char *namespace = option_is_set(cli, "namespace") ? NULL : json_str(values, NAMESPACE, NULL);
    if (namespace != NULL && files->sets_namespace)
        json_object_set_new(cli->options, "namespace", json_string(namespace));
    else if (namespace != NULL && *cli_trim_path(cli, namespace) != '\0')
        return err_set(err, ERR_INVALID,
                       "to read secrets in the namespace of the line " NAMESPACE ", begin the file with " EXPAND
                       "=true. If the line is only for the program, add -namespace=/");
    warn_if_ignored(cli, values, "NAMESPACE", "namespace", json_str(cli->options, "namespace", "/"));
    warn_if_ignored(cli, values, "ADDR", "address", api_address(cli));
    return OK;
}
