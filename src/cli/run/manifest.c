/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/manifest.h"

#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/data/dotenv.h"
#include "cli/options.h"
#include "cli/run/env_file.h"
#include "cli/run/environment.h"
#include "cli/run/expand.h"
#include "cli/run/template.h"

#define DEFAULT_FILE       "coffer.env"
#define TEMPLATE_BYTES_MAX (1u << 20)

struct loader {
    struct cli *cli;
    struct manifest manifest;
    struct env_files files;
    json_t *inherited;
    json_t *templates; /* name → path; templates are read last, as they may use any variable */
    const char *dir;   /* directory of the file being read, with a trailing slash; or "" */
    struct err err;
};

typedef int add_one(struct loader *loader, const char *text);

static int add_whole(struct loader *loader, const char *text)
{
    struct arena *arena = &loader->cli->arena;
    int rc = loader->files.expands ? expand_source(arena, &text, loader->inherited, &loader->err)
                                   : reference_parse_source(arena, text, &text, &loader->err);
    if (rc == OK)
        json_array_append_new(loader->manifest.whole, json_string(text));
    return rc;
}

/* Replaces any earlier variable of that name, whose secret is then not read. */
static int put_variable(struct loader *loader, struct variable variable)
{
    struct variable **link = &loader->manifest.variables;
    const char *name = variable.name;
    if (*name == '\0' || (variable.file_name != NULL && dotenv_variable_length(name) != strlen(name)))
        return err_set(&loader->err, ERR_INVALID, "\"%s\" is not the name of a variable", name);
    while (*link != NULL && strcmp((*link)->name, name) != 0)
        link = &(*link)->next;
    variable.next = *link != NULL ? (*link)->next : NULL;
    *link = arena_dup(&loader->cli->arena, &variable, sizeof variable);
    return OK;
}

/* Removes a "| file" that follows text with references. */
static bool take_file_filter(struct cli *cli, struct segment *first)
{
    struct segment *last = first;
    while (last->next != NULL)
        last = last->next;
    const char *bar = strrchr(last->text, '|');
    if (last == first || last->source != NULL || bar == NULL || bar == last->text || bar[-1] != ' ' ||
        strcmp(cli_trim(cli, bar + 1, ""), "file") != 0)
        return (first->filters & FILTER_FILE) != 0;
    last->text = arena_strndup(&cli->arena, last->text, (size_t)(bar - 1 - last->text));
    return true;
}

static int add_variable(struct loader *loader, const char *name, const char *text, bool is_file)
{
    struct arena *arena = &loader->cli->arena;
    struct segment *value;
    if (is_file && text[0] == '@' && file_exists(text + 1))
        cli_mistake("coffer run: -file passes %s as text; for the file's content, use -template=%s=%s", text, name,
                    text + 1);
    if (reference_parse_value(arena, text, &value, &loader->err) != OK ||
        (loader->files.expands && expand_references(arena, value, loader->inherited, &loader->err) != OK))
        return err_wrap(&loader->err, "%s", name);
    name = arena_strdup(arena, name);
    json_object_del(loader->templates, name);
    return put_variable(loader,
                        (struct variable){.name = name,
                                          .value = value,
                                          .file_name = take_file_filter(loader->cli, value) || is_file ? name : NULL,
                                          .has_placeholders = loader->files.expands});
}

/* The variables that are known before any secret is read. */
static json_t *literal_variables(struct loader *loader)
{
    json_t *values = cli_keep(loader->cli, json_object());
    for (const struct variable *variable = loader->manifest.variables; variable != NULL; variable = variable->next) {
        struct buf text = BUF_INIT;
        if (variable->file_name == NULL && variable->value->source == NULL &&
            expand_text(&text, variable->value->text, loader->inherited, NULL) == OK)
            json_object_set_new(values, variable->name, json_string(buf_str(&text)));
        buf_close(&text);
    }
    return values;
}

/* ---- Templates ---- */

/* `text` has the form NAME=FILE. */
static int note_template(struct loader *loader, const char *text)
{
    size_t len = dotenv_variable_length(text);
    struct buf path = BUF_INIT;
    if (len == 0 || text[len] != '=')
        return err_set(&loader->err, ERR_INVALID,
                       "a template is given as NAME=FILE; the program finds the result in $NAME");
    int rc = expand_text(&path, text + len + 1, loader->inherited, &loader->err);
    const char *dir = *buf_str(&path) == '/' ? "" : loader->dir;
    json_object_setn_new(loader->templates, text, len,
                         json_string_nocheck(cli_printf(loader->cli, "%s%s", dir, buf_str(&path))));
    buf_close(&path);
    return rc;
}

static int add_template(struct loader *loader, const char *name, const char *path, const json_t *variables)
{
    struct arena *arena = &loader->cli->arena;
    struct buf text = BUF_INIT;
    struct segment *value = NULL;
    int rc = file_read(path, TEMPLATE_BYTES_MAX, &text, &loader->err);
    if (rc == OK && (template_file_parse(arena, buf_str(&text), text.len, &value, &loader->err) != OK ||
                     expand_references(arena, value, variables, &loader->err) != OK))
        rc = err_wrap(&loader->err, "%s", path);
    buf_close(&text);
    const struct variable variable = {.name = name,
                                      .value = value,
                                      .file_name = arena_join(arena, name, template_file_extension(arena, path), NULL),
                                      .is_template = true,
                                      .has_placeholders = true};
    return rc != OK ? rc : put_variable(loader, variable);
}

static int add_templates(struct loader *loader)
{
    json_t *variables = literal_variables(loader), *path;
    const char *name;
    json_object_update_missing(variables, loader->inherited);
    json_object_foreach(loader->templates, name, path) {
        int rc = add_template(loader, name, cli_text(path), variables);
        if (rc != OK)
            return rc;
    }
    return OK;
}

/* ---- Files and options ---- */

static int add_list(struct loader *loader, const char *name, const char *list, add_one *add)
{
    static const char separators[] = ", \t\n";
    int rc = OK;
    for (list += strspn(list, separators); *list != '\0' && rc == OK; list += strspn(list, separators)) {
        size_t len = strcspn(list, separators);
        rc = add(loader, arena_strndup(&loader->cli->arena, list, len));
        list += len;
    }
    return rc != OK ? err_wrap(&loader->err, "%s", name) : OK;
}

static int add_variables(struct loader *loader, json_t *values, bool is_file)
{
    const char *name;
    json_t *value;
    json_object_foreach(values, name, value) {
        add_one *add = strcmp(name, ENV_FILE_SECRETS) == 0     ? add_whole
                       : strcmp(name, ENV_FILE_TEMPLATES) == 0 ? note_template
                                                               : NULL;
        int rc = add != NULL ? add_list(loader, name, cli_text(value), add)
                             : add_variable(loader, name, cli_text(value), is_file);
        if (rc != OK)
            return rc;
    }
    return OK;
}

static int add_env_file(struct loader *loader, const char *path)
{
    const char *slash = strrchr(path, '/');
    json_t *values;
    loader->dir = arena_strndup(&loader->cli->arena, path, slash != NULL ? (size_t)(slash + 1 - path) : 0);
    int rc = env_file_read(&loader->files, path, &values, &loader->err);
    if (rc == OK && add_variables(loader, values, false) != OK)
        rc = err_wrap(&loader->err, "%s", path);
    loader->dir = "";
    loader->files.expands = false;
    return rc;
}

/* Only with -resolve-env: an inherited variable may hold untrusted text, such as the title of a pull request. */
static int add_inherited(struct loader *loader)
{
    int rc = OK;
    for (char **entry = environ; *entry != NULL && rc == OK && option_flag(loader->cli, "resolve-env"); entry++) {
        const char *equals = strchr(*entry, '=');
        if (equals != NULL && reference_is_in(equals + 1))
            rc = add_variable(loader, arena_strndup(&loader->cli->arena, *entry, (size_t)(equals - *entry)), equals + 1,
                              false);
    }
    return rc;
}

static int add_each(struct loader *loader, const char *option, add_one *add)
{
    const json_t *list = option_list(loader->cli, option);
    int rc = OK;
    for (size_t i = 0; i < json_array_size(list) && rc == OK; i++)
        rc = add(loader, cli_text(json_array_get(list, i)));
    return rc;
}

static int add_default_file(struct loader *loader)
{
    static const char *const options[] = {"secret", "env", "file", "resolve-env", NULL};
    struct cli *cli = loader->cli;
    const char *const *option = options;
    while (*option != NULL && !option_is_set(cli, *option))
        option++;
    if (option_is_set(cli, "env-file"))
        return OK;
    if (file_exists(DEFAULT_FILE) && *option == NULL)
        return add_env_file(loader, DEFAULT_FILE);
    if (file_exists(DEFAULT_FILE))
        cli_mistake("coffer run: with -%s, " DEFAULT_FILE " is not read; add -env-file=" DEFAULT_FILE " for both",
                    *option);
    if (*option != NULL || option_flag(cli, "pass-token") || option_is_set(cli, "template"))
        return OK;
    return err_set(&loader->err, ERR_INVALID,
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

static int load_manifest(struct loader *loader)
{
    struct cli *cli = loader->cli;
    if (add_inherited(loader) || add_default_file(loader) || add_each(loader, "env-file", add_env_file))
        return ERR_INVALID;
    const json_t *settings = literal_variables(loader);
    if (add_each(loader, "secret", add_whole) || add_variables(loader, option_map(cli, "env"), false) ||
        add_variables(loader, option_map(cli, "file"), true) || add_each(loader, "template", note_template) ||
        add_templates(loader))
        return ERR_INVALID;
    list_sources(&loader->manifest);
    return env_file_apply_settings(&loader->files, settings, &loader->err);
}

int manifest_load(struct cli *cli, struct manifest *ret)
{
    json_t *unexpanded = cli_keep(cli, json_object());
    struct loader loader = {
        .cli = cli,
        .manifest = {.whole = cli_keep(cli, json_array()),
                     .sources = cli_keep(cli, json_array()),
                     .unexpanded = unexpanded},
        .files = {.cli = cli, .earlier = cli_keep(cli, json_object()), .unexpanded = unexpanded},
        .inherited = environment_inherited(cli),
        .templates = cli_keep(cli, json_object()),
        .dir = "",
    };
    if (load_manifest(&loader) != OK)
        return cli_mistake("coffer run: %s", err_text(&loader.err));
    *ret = loader.manifest;
    return EXIT_OK;
}

bool manifest_puts_in_variable(const struct manifest *manifest, const char *source)
{
    for (const struct variable *variable = manifest->variables; variable != NULL; variable = variable->next) {
        for (const struct segment *segment = variable->value; segment != NULL; segment = segment->next) {
            if (variable->file_name == NULL && segment->source != NULL && strcmp(segment->source, source) == 0)
                return true;
        }
    }
    return json_list_has(manifest->whole, source);
}
