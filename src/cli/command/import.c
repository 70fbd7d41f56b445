/* SPDX-License-Identifier: Apache-2.0 */
/* operator import: migrates the data of an OpenBao or Vault server into Coffer. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "base/url.h"
#include "cli/client/api.h"
#include "cli/command/import_seal.h"
#include "cli/command/send_file.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/text.h"
#include "cli/prompt.h"
#include "base/file.h"

#define KEY_HEADER     "X-Coffer-Import-Key"
#define ACCEPT_HEADER  "X-Coffer-Import-Accept"
#define EXAMPLES_SHOWN 20
#define KEY_FILE_MAX   (1u << 20)
#define BLANKS         " \t\r"

/* ---- The keys ---- */

static int ask_for_keys(struct cli *cli, const json_t *seal, struct buf *ret_keys)
{
    int threshold = (int)json_int(seal, "secret_threshold", 1), shares = (int)json_int(seal, "secret_shares", 1);
    fprintf(stderr, "Decrypting the snapshot takes %d of the %d unseal keys of its server.\n", threshold, shares);
    for (int i = 0; i < threshold; i++) {
        struct err err = {0};
        const char *key;
        if (prompt_secret(cli, cli_printf(cli, "Unseal Key %d (will be hidden): ", i + 1), &key, &err))
            return cli_mistake("Cannot prompt for the unseal keys: %s.\n"
                               "Run the command on a terminal, or give each key with -unseal-key.",
                               err_text(&err));
        buf_printf(ret_keys, "%s%s", i > 0 ? "," : "", cli_trim(cli, key, ""));
    }
    return EXIT_OK;
}

static int add_server_keys(struct cli *cli, struct buf *keys)
{
    json_t *seal, *given = option_list(cli, "unseal-key"), *key;
    size_t i;
    int code = import_read_seal(cli, cli->argv[0], &seal);
    if (code || strcmp(json_str(seal, "type", "shamir"), "shamir") != 0) /* auto-unseal needs no keys */
        return code;
    json_array_foreach(given, i, key)
        buf_printf(keys, "%s%s", i > 0 ? "," : "", cli_text(key));
    return json_array_size(given) == 0 ? ask_for_keys(cli, seal, keys) : EXIT_OK;
}

static void add_namespace_key(const char *path, const char *key, struct buf *keys)
{
    buf_puts(keys, keys->len > 0 ? "," : "");
    url_put_escaped(keys, path, "/");
    buf_printf(keys, ":%s", key);
}

/* The key threshold is encrypted in the snapshot, so this prompts until an empty line is entered. */
static int ask_for_namespace_keys(struct cli *cli, const char *path, struct buf *keys)
{
    fprintf(stderr, "Enter the unseal keys of the namespace %s, and then an empty line.\n", path);
    for (int i = 1;; i++) {
        struct err err = {0};
        const char *key;
        if (prompt_secret(cli, cli_printf(cli, "Unseal Key %d of %s (will be hidden): ", i, path), &key, &err))
            return cli_mistake("Cannot prompt for the unseal keys: %s.\n"
                               "Run the command on a terminal, or give a file with -namespace-keys.",
                               err_text(&err));
        key = cli_trim(cli, key, "");
        if (*key == '\0')
            return EXIT_OK;
        add_namespace_key(path, key, keys);
    }
}

/* Errors give only the line number, because the line may contain a key. */
static int add_key_lines(const char *file, char *text, struct buf *keys)
{
    char *line, *rest;
    for (int number = 1; (line = strsep(&text, "\n")) != NULL; number++) {
        const char *path = strtok_r(line, BLANKS, &rest), *key = path != NULL ? strtok_r(NULL, BLANKS, &rest) : NULL;
        if (path == NULL)
            continue;
        if (key == NULL || strtok_r(NULL, BLANKS, &rest) != NULL)
            return cli_mistake("%s, line %d: expected the path of a namespace and one unseal key.", file, number);
        add_namespace_key(path, key, keys);
    }
    return EXIT_OK;
}

static int add_key_file(const char *file, struct buf *keys)
{
    struct buf text = BUF_INIT;
    struct err err = {0};
    int code = file_read(file, KEY_FILE_MAX, &text, &err) == OK ? add_key_lines(file, buf_str(&text), keys)
                                                                : cli_mistake("%s", err_text(&err));
    buf_close(&text);
    return code;
}

static int give_keys(struct cli *cli)
{
    const json_t *files = option_list(cli, "namespace-keys"), *paths = option_list(cli, "unseal-namespace");
    struct buf keys = BUF_INIT;
    int code = add_server_keys(cli, &keys);
    for (size_t i = 0; !code && i < json_array_size(files); i++)
        code = add_key_file(cli_text(json_array_get(files, i)), &keys);
    for (size_t i = 0; !code && i < json_array_size(paths); i++)
        code = ask_for_namespace_keys(cli, cli_text(json_array_get(paths, i)), &keys);
    if (keys.len > 0)
        api_set_header(cli, KEY_HEADER, buf_str(&keys));
    buf_close(&keys);
    return code;
}

static void give_accepted(struct cli *cli)
{
    struct buf names = BUF_INIT;
    json_t *name;
    size_t i;
    json_array_foreach(option_list(cli, "accept"), i, name) {
        buf_puts(&names, i > 0 ? "," : "");
        url_put_escaped(&names, cli_text(name), "/");
    }
    if (names.len > 0)
        api_set_header(cli, ACCEPT_HEADER, buf_str(&names));
    buf_close(&names);
}

/* ---- An uninitialized server ---- */

#define START_S 30

static int wait_active(struct cli *cli)
{
    json_t *health;
    for (int i = 0; i < 5 * START_S; i++, usleep(200000))
        if (api_call(cli, "GET", "sys/health", NULL, NULL, &health) == OK)
            return EXIT_OK;
    return cli_fail(cli, "Error initializing");
}

/*
 * Initializes and unseals the server if necessary, with a single key. The import replaces that key with the old
 * server's keys, if there are any. *ret_init_reply is the response of sys/init, or NULL if the server was already
 * initialized.
 */
static int initialize_if_needed(struct cli *cli, json_t **ret_init_reply)
{
    json_t *status, *reply;
    *ret_init_reply = NULL;
    if (api_call(cli, "GET", "sys/seal-status", NULL, NULL, &status))
        return cli_fail(cli, "Error checking seal status");
    if (json_flag(status, "initialized", true))
        return EXIT_OK;
    if (option_flag(cli, "check"))
        return cli_mistake(
            "The server is not initialized. Initialize it first (\"coffer operator init\"), as -check changes "
            "nothing.");
    bool is_auto = json_flag(status, "recovery_seal", false);
    json_t *init_request = json_pack("{s:i, s:i}", is_auto ? "recovery_shares" : "secret_shares", 1,
                                     is_auto ? "recovery_threshold" : "secret_threshold", 1);
    if (api_call(cli, "PUT", "sys/init", NULL, init_request, ret_init_reply))
        return cli_fail(cli, "Error initializing");
    api_set_token(cli, json_str(*ret_init_reply, "root_token", ""));
    const char *key = json_string_value(json_array_get(json_list_at(*ret_init_reply, "keys_base64"), 0));
    if (key != NULL && api_call(cli, "PUT", "sys/unseal", NULL, json_pack("{s:s}", "key", key), &reply))
        return cli_fail(cli, "Error unsealing");
    return wait_active(cli);
}

/* The unseal key, or the recovery key of an automatic seal. */
static const char *key_of(const json_t *init_reply)
{
    const json_t *keys = json_list_at(init_reply, "keys_base64");
    return cli_text(
        json_array_get(json_array_size(keys) > 0 ? keys : json_list_at(init_reply, "recovery_keys_base64"), 0));
}

/*
 * After a failed import, prints the key and root token from initialize_if_needed(). Without them the server could never
 * be unsealed or used.
 */
static int print_init_keys(const json_t *init_reply, int code)
{
    if (init_reply == NULL)
        return code;
    fprintf(stderr, "\nThe server is initialized now, and empty. Repeat the command with this token, or keep both:\n");
    fprintf(stderr, "Unseal Key: %s\n", key_of(init_reply));
    fprintf(stderr, "Root Token: %s\n", json_str(init_reply, "root_token", ""));
    return code;
}

/* ---- The report ---- */

static const char *counts_of(struct cli *cli, const json_t *row)
{
    const char *text = "", *what;
    json_t *n;
    json_object_foreach(json_map_at(row, "counts"), what, n) {
        text = cli_printf(cli, "%s%s%s: %lld", text, *text ? ", " : "", what, (long long)json_integer_value(n));
    }
    return *text ? text : "nothing in it";
}

static void print_row(const json_t *row)
{
    const char *path = json_str(row, "path", "");
    const json_t *examples = json_list_at(row, "examples");
    size_t shown = json_array_size(examples) < EXAMPLES_SHOWN ? json_array_size(examples) : EXAMPLES_SHOWN;
    long long more = json_int(row, "count", 0) - (long long)shown;
    printf("\n%s: %s\n", *path ? path : "the server's own data", json_str(row, "reason", ""));
    if (json_object_get(row, "advice") != NULL)
        printf("    %s\n", json_str(row, "advice", ""));
    for (size_t i = 0; i < shown; i++)
        printf("    - %s\n", cli_text(json_array_get(examples, i)));
    if (more > 0 && shown > 0)
        printf("    and %lld more%s\n", more, shown < json_array_size(examples) ? "; see -format=json" : "");
}

static void print_rows(const char *heading, const json_t *rows)
{
    if (json_array_size(rows) > 0)
        printf("\n%s:\n", heading);
    for (size_t i = 0; i < json_array_size(rows); i++)
        print_row(json_array_get(rows, i));
}

static void print_restrictions(const json_t *rows)
{
    if (json_array_size(rows) > 0)
        printf("\nRestrictions that cannot be imported. Without them, more may be allowed than before:\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        printf("\n%s%s\n    %s\n    %s\n", json_str(row, "name", ""),
               json_flag(row, "accepted", false) ? " (accepted)" : "", json_str(row, "reason", ""),
               json_str(row, "advice", ""));
    }
}

static void print_failed_plugins(const json_t *rows)
{
    if (json_array_size(rows) > 0)
        printf("\nPlugins that do not run. Until they do, these mounts cannot serve requests or revoke leases:\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        printf("\n%s: %s\n", json_str(row, "path", ""), json_str(row, "reason", ""));
    }
}

static void print_report(struct cli *cli, const json_t *report)
{
    json_t *row;
    struct table table;
    size_t i;
    table_init(&table, &cli->arena, 3);
    table_header(&table, "Path", "Type", "Imported");
    json_array_foreach(json_list_at(report, "imported"), i, row) {
        const char *path = json_str(row, "path", "");
        table_row(&table, *path ? path : "-", *path ? json_str(row, "type", "") : "server", counts_of(cli, row));
    }
    output_table(&table);
    print_rows("Not imported", json_list_at(report, "left_out"));
    print_rows("Imported with warnings", json_list_at(report, "warnings"));
    print_restrictions(json_list_at(report, "lost_restrictions"));
    print_failed_plugins(json_list_at(report, "failed_plugins"));
}

static int conclude_check(struct cli *cli, const json_t *report)
{
    const json_t *rows = json_list_at(report, "lost_restrictions");
    size_t open = 0;
    for (size_t i = 0; i < json_array_size(rows); i++)
        open += !json_flag(json_array_get(rows, i), "accepted", false);
    if (open == 0)
        return cli_success(cli, "Nothing was changed. Without -check, this is what the import does.");
    return cli_success(cli,
                       "Nothing was changed. The import would be refused: restrictions that are not accepted: %zu.\n"
                       "Change each on the old server, or accept its loss with -accept=NAME.",
                       open);
}

/*
 * Adds the root token from initialize_if_needed() to the report, and the unseal key if it is still valid. Nobody else
 * has them.
 */
static void add_credentials(const json_t *init_reply, json_t *report)
{
    json_object_set_new(report, "root_token", json_string(json_str(init_reply, "root_token", "")));
    if (!json_flag(report, "has_unseal_keys", true))
        json_object_set_new(report, "unseal_key", json_string(key_of(init_reply)));
}

static int conclude_import(struct cli *cli, const json_t *report)
{
    if (json_object_get(report, "unseal_key") != NULL)
        cli_success(cli, "Unseal Key: %s\nKeep it: it is this server's only key, and is not shown again.\n",
                    json_str(report, "unseal_key", ""));
    if (json_object_get(report, "root_token") != NULL)
        cli_success(cli, "Root token for what is left to do: %s\nRevoke it afterwards.\n",
                    json_str(report, "root_token", ""));
    cli_success(cli, "A quarantine holds rotations, and the imported leases as they expire. Once the other server has "
                     "stopped for good, end it with \"coffer operator raft quarantine extend\".\n");
    if (!json_flag(report, "has_unseal_keys", true))
        return cli_success(cli, "Success! The data was imported, with the tokens of the other server. That had no "
                                "recovery keys, so this one keeps its own keys.");
    return cli_success(cli, "Success! The data was imported. The unseal keys and the tokens of the other server are "
                            "now those of this one.");
}

static int show_report(struct cli *cli, json_t *report, bool only_checks)
{
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, report);
    print_report(cli, report);
    printf("\n");
    return only_checks ? conclude_check(cli, report) : conclude_import(cli, report);
}

/* This warning is printed last, and in every output format. */
static void warn_of_auditing(const json_t *report, bool only_checks)
{
    if (!json_flag(report, "auditing_off", false))
        return;
    fflush(stdout);
    fprintf(
        stderr,
        "\nWARNING! Auditing %s OFF: no audit device of the old server works here, and the report says why. Correct "
        "that%s before you let clients in.\n",
        only_checks ? "would be" : "is", only_checks ? "" : ", and run \"coffer audit enable\"");
}

/*
 * Refuses a data directory given in place of a file. Call it first, so that the user is not prompted for keys, and no
 * server is initialized, in vain.
 */
static int check_not_data_directory(struct cli *cli, const char *path)
{
    if (file_exists(cli_printf(cli, "%s/vault.db", path)))
        return cli_mistake("%s is not a regular file.\n\nHint: stop the old server, and import the vault.db in it.",
                           path);
    if (file_exists(cli_printf(cli, "%s/core", path)))
        return cli_mistake(
            "%s is not a regular file.\n\nHint: for file storage, stop the old server, copy its data to Raft with its "
            "\"operator migrate\", and import the resulting vault.db (docs/operating/migrating.md).",
            path);
    return EXIT_OK;
}

static int operator_import(struct cli *cli)
{
    bool only_checks = option_flag(cli, "check");
    const char *path = only_checks                 ? "sys/storage/raft/snapshot-import-check"
                       : option_flag(cli, "force") ? "sys/storage/raft/snapshot-import-force"
                                                   : "sys/storage/raft/snapshot-import";
    json_t *init_reply = NULL;
    int code = check_not_data_directory(cli, cli->argv[0]);
    if (!code)
        code = give_keys(cli);
    give_accepted(cli);
    if (!code)
        code = initialize_if_needed(cli, &init_reply);
    if (!code)
        code = send_file(cli, path, "Importing", "Error importing the snapshot");
    if (code)
        return print_init_keys(init_reply, code);
    json_t *reply = cli_keep(cli, json_read(cli->body.data, cli->body.len)), *report = json_map_at(reply, "data");
    if (init_reply != NULL)
        add_credentials(init_reply, report);
    code = show_report(cli, report, only_checks);
    warn_of_auditing(report, only_checks);
    if (!code && only_checks && json_array_size(json_list_at(report, "failed_plugins")) > 0)
        return cli_refuse("Some plugins do not run. Correct that before the import.");
    return code;
}

static const struct option_def import_options[] = {
    {"accept", OPTION_LIST,
     "Import although this restriction cannot be imported, so that more may be allowed than before. -check lists "
     "their names.",
     NULL, NULL},
    {"check", OPTION_FLAG, "Only show what would be imported and what would not. Changes nothing.", NULL, NULL},
    {"force", OPTION_FLAG, "Also import into a cluster that is in use. All of its data is replaced.", NULL, NULL},
    {"namespace-keys", OPTION_LIST,
     "A file with unseal keys of namespaces that have their own seal. Each line has a namespace's path, a space and "
     "one key.",
     NULL, NULL},
    {"unseal-key", OPTION_LIST,
     "An unseal key of the other server, instead of a prompt. Other users of this machine may see it.", NULL, NULL},
    {"unseal-namespace", OPTION_LIST, "The path of a namespace that has its own seal. Prompts for its unseal keys.",
     NULL, NULL},
    {0},
};

const struct command import_commands[] = {
    {"operator import", operator_import, "Import all data of OpenBao or Vault", "FILE",
     "Imports the data of an OpenBao or Vault server from a Raft snapshot, into a new cluster. Clients keep their "
     "tokens, "
     "and people their unseal keys.\n\n"
     "$ bao operator raft snapshot save old.snap\n"
     "$ coffer operator import -check old.snap\n"
     "$ coffer operator import old.snap\n",
     import_options, 1, 1, COMMAND_FORMAT},
    {0},
};
