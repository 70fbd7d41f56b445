/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/manifest.h"

#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/data/dotenv.h"
#include "cli/options.h"

#define DEFAULT_FILE   "coffer.env"
#define WHOLE_SECRETS  "COFFER_SECRETS" /* in a file, what -secret is on the command line */
#define FILE_BYTES_MAX (1u << 20)

static int add_whole(struct cli *cli, struct manifest *manifest, const char *text, struct err *err)
{
    const char *source;
    int rc = reference_parse_source(&cli->arena, text, &source, err);
    if (rc == OK)
        json_array_append_new(manifest->whole, json_string(source));
    return rc;
}

static int add_whole_list(struct cli *cli, struct manifest *manifest, const char *list, struct err *err)
{
    static const char separators[] = ", \t\n";
    int rc = OK;
    for (list += strspn(list, separators); *list != '\0' && rc == OK; list += strspn(list, separators)) {
        size_t len = strcspn(list, separators);
        rc = add_whole(cli, manifest, arena_strndup(&cli->arena, list, len), err);
        list += len;
    }
    return rc != OK ? err_wrap(err, WHOLE_SECRETS) : OK;
}

/* Replaces an earlier one of that name, whose secret is then not read. */
static int add_variable(struct cli *cli, struct manifest *manifest, const char *name, const char *text, bool is_file,
                        struct err *err)
{
    struct variable **link = &manifest->variables;
    struct segment *value;
    if (reference_parse_value(&cli->arena, text, &value, err) != OK)
        return err_wrap(err, "%s", name);
    is_file = is_file || (value->filters & FILTER_FILE);
    if (*name == '\0' || (is_file && dotenv_variable_length(name) != strlen(name)))
        return err_set(err, ERR_INVALID, "\"%s\" is not the name of a variable", name);
    while (*link != NULL && strcmp((*link)->name, name) != 0)
        link = &(*link)->next;
    if (*link == NULL)
        *link = arena_alloc(&cli->arena, sizeof **link);
    **link = (struct variable){arena_strdup(&cli->arena, name), value, is_file, (*link)->next};
    return OK;
}

static int add_variables(struct cli *cli, struct manifest *manifest, json_t *values, bool is_file, struct err *err)
{
    const char *name;
    json_t *value;
    json_object_foreach(values, name, value)
    {
        int rc = strcmp(name, WHOLE_SECRETS) == 0 ? add_whole_list(cli, manifest, cli_text(value), err)
                                                  : add_variable(cli, manifest, name, cli_text(value), is_file, err);
        if (rc != OK)
            return rc;
    }
    return OK;
}

/* A failed export leaves an empty file, and the program would start without its secrets. */
static int add_file_variables(struct cli *cli, struct manifest *manifest, json_t *values, struct err *err)
{
    if (json_object_size(values) == 0)
        return err_set(err, ERR_INVALID, "it contains no variables");
    return add_variables(cli, manifest, values, false, err);
}

static int add_env_file(struct cli *cli, struct manifest *manifest, const char *path, struct err *err)
{
    struct buf text = BUF_INIT;
    json_t *values;
    int rc = file_read(path, FILE_BYTES_MAX, &text, err);
    if (rc == OK && (dotenv_parse(buf_str(&text), text.len, &values, err) != OK ||
                     add_file_variables(cli, manifest, cli_keep(cli, values), err) != OK))
        rc = err_wrap(err, "%s", path);
    buf_close(&text);
    return rc;
}

/* Only on request: an inherited variable may hold a stranger's text, such as the title of a pull request. */
static int add_inherited(struct cli *cli, struct manifest *manifest, struct err *err)
{
    int rc = OK;
    for (char **entry = environ; *entry != NULL && rc == OK && option_flag(cli, "resolve-env"); entry++) {
        const char *equals = strchr(*entry, '=');
        if (equals != NULL && reference_is_in(equals + 1))
            rc = add_variable(cli, manifest, arena_strndup(&cli->arena, *entry, (size_t)(equals - *entry)), equals + 1,
                              false, err);
    }
    return rc;
}

typedef int add_one(struct cli *cli, struct manifest *manifest, const char *text, struct err *err);

static int add_each(struct cli *cli, struct manifest *manifest, const char *option, add_one *add, struct err *err)
{
    const json_t *list = option_list(cli, option);
    int rc = OK;
    for (size_t i = 0; i < json_array_size(list) && rc == OK; i++)
        rc = add(cli, manifest, cli_text(json_array_get(list, i)), err);
    return rc;
}

static int add_default_file(struct cli *cli, struct manifest *manifest, struct err *err)
{
    static const char *const options[] = {"secret", "env", "file", "env-file", "resolve-env", NULL};
    for (int i = 0; options[i] != NULL; i++) {
        if (option_is_set(cli, options[i]))
            return OK;
    }
    if (file_exists(DEFAULT_FILE))
        return add_env_file(cli, manifest, DEFAULT_FILE, err);
    if (option_flag(cli, "pass-token"))
        return OK;
    return err_set(err, ERR_INVALID,
                   "no secret is named, and there is no file " DEFAULT_FILE " here\n\n"
                   "Hint: coffer run -secret=PATH -- COMMAND. For references in the environment, add -resolve-env.");
}

static void add_source(struct manifest *manifest, const char *source)
{
    if (source != NULL && !json_list_has(manifest->sources, source))
        json_array_append_new(manifest->sources, json_string(source));
}

static void list_sources(struct manifest *manifest)
{
    for (size_t i = 0; i < json_array_size(manifest->whole); i++)
        add_source(manifest, cli_text(json_array_get(manifest->whole, i)));
    for (const struct variable *variable = manifest->variables; variable != NULL; variable = variable->next) {
        for (const struct segment *segment = variable->value; segment != NULL; segment = segment->next)
            add_source(manifest, segment->source);
    }
}

int manifest_load(struct cli *cli, struct manifest *ret)
{
    struct manifest manifest = {.whole = cli_keep(cli, json_array()), .sources = cli_keep(cli, json_array())};
    struct err err = {0};
    if (add_inherited(cli, &manifest, &err) || add_default_file(cli, &manifest, &err) ||
        add_each(cli, &manifest, "env-file", add_env_file, &err) ||
        add_each(cli, &manifest, "secret", add_whole, &err) ||
        add_variables(cli, &manifest, option_map(cli, "env"), false, &err) ||
        add_variables(cli, &manifest, option_map(cli, "file"), true, &err))
        return cli_mistake("coffer run: %s", err_text(&err));
    list_sources(&manifest);
    *ret = manifest;
    return EXIT_OK;
}

bool manifest_puts_in_variable(const struct manifest *manifest, const char *source)
{
    for (const struct variable *variable = manifest->variables; variable != NULL; variable = variable->next) {
        for (const struct segment *segment = variable->value; segment != NULL; segment = segment->next) {
            if (!variable->is_file && segment->source != NULL && strcmp(segment->source, source) == 0)
                return true;
        }
    }
    return json_list_has(manifest->whole, source);
}
