/* SPDX-License-Identifier: Apache-2.0 */
/* One pass over all files: merge → filter → print, or collect for -to-rotate or -unused. */
#include "cli/audit/search.h"

#include <stdlib.h>

#include "base/text.h"
#include "cli/audit/exposure.h"
#include "cli/audit/files.h"
#include "cli/audit/filter.h"
#include "cli/audit/merge.h"
#include "cli/audit/report.h"
#include "cli/audit/unused.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/output/output.h"

struct search {
    struct cli *cli;
    struct coverage *coverage;
    struct log_filter filter;
    struct moves moves;
    bool has_warned_of_moves;
    struct exposure *exposure; /* with -to-rotate */
    struct unused *unused;     /* with -unused */
    int64_t matches;
    int code;
};

/* Strips the command's namespace from a path, giving the form that other commands accept. */
static const char *relative_path(const struct search *search, const char *path)
{
    size_t len = strlen(search->filter.namespace);
    return strncmp(path, search->filter.namespace, len) == 0 ? path + len : path;
}

static void print_json(const char *before, const json_t *value, const char *after)
{
    char *text = json_format(value);
    printf("%s%s%s", before, text, after);
    json_text_free(text);
}

/* The JSON document is written piece by piece; it is valid YAML too. */
static void print_entry(const struct search *search, const struct log_entry *entry)
{
    if (search->cli->format == FORMAT_TABLE) {
        log_report_entry(entry, relative_path(search, entry->path), search->matches == 0);
        return;
    }
    json_t *value = log_span_parse(entry->text);
    if (value == NULL) /* damaged or nested too deeply, but the request must still be shown */
        value = json_pack("{s:s, s:s, s:o}", "time", entry->time, "type", entry->type, "unparsed_base64",
                          text_base64(entry->text.text, entry->text.len));
    print_json(search->matches == 0 ? "{\"entries\": [\n" : ",\n", value, "");
    json_decref(value);
}

static void follow_moves(struct search *search, struct log_entry *entry, const struct kv_access *access)
{
    bool has_paths = json_array_size(search->filter.patterns) > 0;
    if (!has_paths && search->exposure == NULL)
        return;
    struct move move = moves_add(&search->moves, entry, access);
    if (move.is_hashed)
        coverage_warn(search->coverage, "a mount was moved at %s; its new path is known only if it was used since",
                      entry->time);
    if (move.from != NULL && search->exposure != NULL)
        exposure_move(search->exposure, &move);
    if (move.from != NULL && has_paths && !search->moves.is_complete && !search->has_warned_of_moves) {
        coverage_warn(
            search->coverage,
            "secrets were moved, and -path finds their earlier names only in files that have the move, not in a pipe");
        search->has_warned_of_moves = true;
    }
}

/* The reports, and the moves that -path follows, also depend on entries that do not match. */
static bool needs_entry(const struct log_entry *entry, void *arg)
{
    const struct search *search = arg;
    bool follows_secrets = search->unused != NULL || json_array_size(search->filter.patterns) > 0;
    return search->exposure != NULL || (follows_secrets && log_entry_is_response(entry)) ||
           log_filter_needs(&search->filter, entry);
}

static bool search_entry(struct log_entry *entry, void *arg)
{
    struct search *search = arg;
    struct kv_access access = kv_access_of(entry);
    bool is_match;
    follow_moves(search, entry, &access);
    search->code = log_filter_test(&search->filter, entry, &access, &is_match);
    if (search->exposure != NULL)
        exposure_add(search->exposure, entry, &access, is_match);
    else if (search->unused != NULL)
        unused_add(search->unused, entry, &access, is_match);
    else if (is_match)
        print_entry(search, entry);
    search->matches += is_match;
    return search->code == EXIT_OK && !ferror(stdout);
}

static void make_relative(const struct search *search, const json_t *rows)
{
    json_t *row;
    size_t i;
    json_array_foreach(rows, i, row) {
        json_t *paths = json_list_at(row, "paths");
        if (paths == NULL)
            json_object_set_new(row, "path", json_string(relative_path(search, json_str(row, "path", ""))));
        for (size_t j = 0; j < json_array_size(paths); j++)
            json_array_set_new(paths, j, json_string(relative_path(search, cli_text(json_array_get(paths, j)))));
    }
}

static int print_secrets(const struct search *search, json_t *coverage)
{
    struct cli *cli = search->cli;
    json_t *report =
        cli_keep(cli, search->unused != NULL ? json_pack("{s:o}", "secrets", unused_report(search->unused))
                                             : exposure_report(search->exposure, search->filter.namespace));
    json_t *rows;
    const char *name;
    json_object_foreach(report, name, rows)
        make_relative(search, rows);
    json_object_set(report, "coverage", coverage);
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, report);
    (search->unused != NULL ? log_report_unused : log_report_exposed)(cli, report);
    return EXIT_OK;
}

static int search_files(struct search *search, struct err *err)
{
    struct cli *cli = search->cli;
    struct log_files files = {0};
    const struct merge_visitor visitor = {needs_entry, search_entry, search};
    int rc = OK;
    for (int i = 0; rc == OK && i < cli->argc; i++)
        rc = log_files_add(&files, cli->argv[i], &cli->arena, err);
    if (rc == OK && files.n == 0)
        rc = err_set(err, ERR_NOTFOUND, "there is no file in %s", cli->argv[0]);
    if (rc == OK && option_is_set(cli, "path"))
        moves_read_ahead(&search->moves, files.paths, files.n);
    if (rc == OK)
        rc = merge_logs(files.paths, files.n, search->exposure != NULL, search->coverage, &visitor, err);
    free(files.paths);
    return rc;
}

static int run_search(struct search *search)
{
    struct cli *cli = search->cli;
    struct err err = {0};
    if (search_files(search, &err) != OK)
        return cli_mistake("Error reading the audit log: %s", err_text(&err));
    if (search->code != EXIT_OK || ferror(stdout))
        return search->code;
    log_client_warn(&search->filter.client);
    json_t *coverage = cli_keep(cli, coverage_report(search->coverage));
    if (json_int(coverage, "entries", 0) == 0)
        return cli_mistake("The files have no audit entries as the server writes them: one JSON object a line, in "
                           "UTF-8, with its times and numbers unchanged");
    if (search->exposure != NULL || search->unused != NULL)
        search->code = print_secrets(search, coverage);
    else if (cli->format != FORMAT_TABLE)
        print_json(search->matches == 0 ? "{\"entries\": [], \"coverage\": " : "\n], \"coverage\": ", coverage, "}\n");
    log_report_coverage(cli, coverage, search->filter.namespace, search->matches);
    return search->code;
}

int audit_search(struct cli *cli)
{
    const char *folder = option_text(cli, "unused");
    bool to_rotate = option_flag(cli, "to-rotate");
    if (folder != NULL && (to_rotate || option_is_set(cli, "path") || option_is_set(cli, "value")))
        return cli_mistake("-unused cannot be combined with -to-rotate, -path or -value");
    struct search search = {.cli = cli, .coverage = coverage_new(), .exposure = to_rotate ? exposure_new() : NULL};
    api_stop_wrapping(cli);
    moves_init(&search.moves);
    int code = log_filter_init(&search.filter, cli, search.coverage, &search.moves);
    if (code == EXIT_OK && folder != NULL)
        code = unused_open(cli, search.filter.namespace, folder, &search.unused);
    if (code == EXIT_OK && !cli->is_dry_run)
        code = run_search(&search);
    moves_close(&search.moves);
    exposure_free(search.exposure);
    coverage_free(search.coverage);
    return code;
}

const struct option_def audit_search_options[] = {
    {"entity", OPTION_LIST,
     "Only requests of this entity (ID, name or alias), of its former entities, and of the tokens that it created. An "
     "ID works without a server, but then only for itself.",
     NULL, NULL},
    {"display-name", OPTION_LIST, "The same for a login's display name, such as userpass-alice.", NULL, NULL},
    {"path", OPTION_LIST,
     "Only this API path or kv secret, its second paths, and what is below it. It follows moves in both directions, "
     "and is relative to -namespace, which includes nested namespaces. * stands for any text.",
     NULL, NULL},
    {"since", OPTION_TEXT, "Only from this time on: 36h or 30d ago, a date in UTC, or an RFC 3339 time.", NULL, NULL},
    {"until", OPTION_TEXT, "Only up to this time, or to the end of this date.", NULL, NULL},
    {"value", OPTION_LIST,
     "Only entries with this whole value, or hash. Hashing needs update on sys/audit-hash/DEVICE in the root "
     "namespace. \"-\" reads it from standard input.",
     NULL, NULL},
    {"device", OPTION_TEXT, "The audit device that hashes -value, for entries that name none. The default is file.",
     NULL, NULL},
    {"requests", OPTION_FLAG, "Show the entries of requests too, not only those of responses.", NULL, NULL},
    {"to-rotate", OPTION_FLAG, "List the secrets that were read or written, and then all other paths that were used.",
     NULL, NULL},
    {"unused", OPTION_TEXT,
     "List the secrets of this kv engine or folder that were not read. Needs list on the folder.", NULL, NULL},
    {0},
};
