/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/report.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/clock.h"
#include "cli/output/output.h"

#define ENTRY_COLUMNS    "%-20s  %-24s  %-15s  %-9s  %s"
#define GAPS_SHOWN_MAX   20
#define ROWS_MAX         10 /* limit for copies, unwrapped responses, and writes in one path group */
#define COPIES_NAMED_MAX 10 /* per value */
#define FIELDS_NAMED_MAX 4  /* per row of the table of copies */
#define READ_PATHS_MAX   2  /* a group with more read paths is collapsed into one row */

PRINTF_LIKE(2, 3) static void print_line(FILE *out, const char *fmt, ...)
{
    struct arena arena = {0};
    va_list args;
    va_start(args, fmt);
    char *line = arena_vprintf(&arena, fmt, args);
    va_end(args);
    for (unsigned char *c = (unsigned char *)line; *c != '\0'; c++)
        if (*c < ' ' || *c == 0x7f)
            *c = '?';
        else if (c[0] == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0)
            c[0] = c[1] = '?';
    fprintf(out, "%s\n", line);
    arena_close(&arena);
}

static const char *or_none(const char *text)
{
    return *text != '\0' ? text : "n/a";
}

/*
 * Returns a note that names who received an unwrapped response, or "". The entry's own client is often the wrapping
 * token, which carries the sender's name.
 */
static const char *recipient_note(struct arena *arena, const struct log_entry *entry)
{
    json_t *origins = log_span_parse(entry->received_by);
    const json_t *recipient = json_array_get(origins, 0);
    const char *note = "";
    if (recipient != NULL)
        note = arena_printf(arena, "  (received by %s, entity %s)", json_str(recipient, "display_name", "n/a"),
                            json_str(recipient, "entity_id", "n/a"));
    json_decref(origins);
    return note;
}

/* Returns a note that names the approvers of an executed request, or "". */
static const char *approvers_note(struct arena *arena, const struct log_entry *entry)
{
    json_t *approvers = *entry->approval.unwrap_id != '\0' ? log_span_parse(entry->approval.approvers) : NULL;
    const char *names = "";
    for (size_t i = 0; i < json_array_size(approvers); i++) {
        const json_t *approver = json_array_get(approvers, i);
        const char *name = json_str(approver, "person_name", json_str(approver, "entity_name", ""));
        names = arena_join(arena, names, i > 0 ? ", " : "", name, NULL);
    }
    json_decref(approvers);
    return *names != '\0' ? arena_printf(arena, "  (approved by %s)", names) : "";
}

void log_report_entry(const struct log_entry *entry, const char *path, bool is_first)
{
    const char *result = log_entry_is_held(entry) ? "held for approval" : entry->lease_id;
    const char *outcome = *entry->error != '\0' ? entry->error : result;
    const char *note = strcmp(entry->type, "request") == 0 ? "request" : outcome;
    struct arena arena = {0};
    char time[40];
    if (is_first) {
        print_line(stdout, ENTRY_COLUMNS, "Time", "Client", "Address", "Operation", "Path");
        print_line(stdout, ENTRY_COLUMNS, "----", "------", "-------", "---------", "----");
    }
    clock_format_rfc3339(entry->time_ns - entry->time_ns % 1000000000, time, sizeof time);
    print_line(stdout, ENTRY_COLUMNS "%s%s%s%s%s", time, or_none(entry->display_name), or_none(entry->address),
               entry->operation, path, *note != '\0' ? "  (" : "", note, *note != '\0' ? ")" : "",
               recipient_note(&arena, entry), approvers_note(&arena, entry));
    arena_close(&arena);
}

static const char *in_seconds(struct cli *cli, const char *time)
{
    return *time != '\0' ? cli_printf(cli, "%.19sZ", time) : "";
}

static const char *quoted_list(struct cli *cli, const json_t *names)
{
    struct buf list = BUF_INIT;
    if (json_array_size(names) > 0)
        text_put_quoted_list(&list, names);
    const char *text = cli_printf(cli, "%s", buf_str(&list));
    buf_close(&list);
    return text;
}

static void print_secrets(struct cli *cli, const json_t *secrets)
{
    struct table table;
    json_t *secret;
    size_t i, n_changed = 0;
    table_init(&table, &cli->arena, 4);
    table_header(&table, "Secret", "State", "Last Seen", "Unchanged Fields");
    json_array_foreach(secrets, i, secret) {
        table_row(&table, json_str(secret, "path", ""), json_str(secret, "state", ""),
                  in_seconds(cli, json_str(secret, "last_seen", "")), quoted_list(cli, json_list_at(secret, "fields")));
        n_changed += json_str_is(secret, "state", "changed");
    }
    printf("Secrets to rotate: %zu\n%s", i, i > 0 ? "\n" : "");
    if (i > 0)
        output_table(&table);
    if (n_changed > 0)
        printf("Of these, changed since: %zu. Check that each was rotated, and not only edited.\n", n_changed);
}

/* Prints a table that holds at most ROWS_MAX of n rows, and says how many are left out. Prints nothing if n is 0. */
static void print_table(const char *title, const struct table *table, size_t n)
{
    if (n == 0)
        return;
    printf("\n%s\n\n", title);
    output_table(table);
    if (n > ROWS_MAX)
        printf("... and %zu more; -format=json lists all.\n", n - ROWS_MAX);
}

/* Joins the names. If there are more than n_max, gives only the first name and a count. */
static const char *abridged_list(struct cli *cli, const json_t *names, size_t n_max)
{
    size_t n = json_array_size(names);
    if (n <= n_max)
        return cli_join(cli, names, ", ");
    return cli_printf(cli, "%s and %zu more (-format=json)", cli_text(json_array_get(names, 0)), n - 1);
}

static void print_copies(struct cli *cli, const json_t *values)
{
    struct table table;
    table_init(&table, &cli->arena, 2);
    table_header(&table, "Fields", "Secrets");
    for (size_t i = 0; i < json_array_size(values) && i < ROWS_MAX; i++) {
        const json_t *value = json_array_get(values, i);
        table_row(&table, abridged_list(cli, json_list_at(value, "fields"), FIELDS_NAMED_MAX),
                  abridged_list(cli, json_list_at(value, "paths"), COPIES_NAMED_MAX));
    }
    print_table("Other secrets have these values too. Rotate the copies of those that are secret:", &table,
                json_array_size(values));
}

/*
 * Prints the rows that have this flag. Orphan tokens that the client created are not printed, because the server can
 * tell which of them still exist.
 */
static void print_independent(struct cli *cli, const json_t *rows, const char *flag, const char *heading)
{
    struct table table;
    json_t *row;
    size_t i, n = 0;
    table_init(&table, &cli->arena, 4);
    table_header(&table, "Issued By", "Type", "Issued", "Lease Or Accessor");
    json_array_foreach(rows, i, row) {
        if (json_flag(row, flag, false) && n++ < ROWS_MAX)
            table_row(&table, json_str(row, "path", ""), json_str(row, "type", ""),
                      in_seconds(cli, json_str(row, "issue_time", "")), json_str(row, "id", ""));
    }
    print_table(heading, &table, n);
}

static const char *expiry_text(struct cli *cli, const json_t *row)
{
    const char *until = in_seconds(cli, json_str(row, "expire_time", ""));
    if (*until != '\0')
        return until;
    return json_str_is(row, "type", "id_token") ? "within the client's id_token_ttl"
                                                : "within the role's max_ttl, or else the mount's";
}

/* Describes the credentials issued at this path that outlive their holder. Returns "" if there are none. */
static const char *expiry_note(struct cli *cli, const json_t *unexpired, const json_t *used)
{
    const json_t *row;
    size_t i;
    json_array_foreach(unexpired, i, row) {
        if (!json_same(json_object_get(row, "path"), json_object_get(used, "path")) || json_flag(used, "failed", false))
            continue;
        const char *serials = quoted_list(cli, json_list_at(row, "serial_numbers"));
        int64_t n_revoked = json_int(row, "revoked", 0);
        return cli_printf(cli, "%s%s%s, expires %s%s", json_str(row, "type", ""), *serials != '\0' ? " " : "", serials,
                          expiry_text(cli, row),
                          n_revoked > 0 ? cli_printf(cli, ", %" PRId64 " revoked", n_revoked) : "");
    }
    return "";
}

/* Returns the length in bytes of the common prefix, without splitting a UTF-8 character. */
static int common_length(const char *a, const char *b)
{
    int len = 0;
    while (a[len] != '\0' && a[len] == b[len])
        len++;
    while (len > 0 && ((unsigned char)a[len] & 0xc0) == 0x80)
        len--;
    return len;
}

static const char *outcome_note(const json_t *row)
{
    if (json_flag(row, "held", false))
        return ", held for approval";
    return json_flag(row, "failed", false) ? ", failed" : "";
}

/* Adds one row for n adjacent paths. They are sorted, so the common prefix of the first and last is common to all. */
static void add_paths(struct cli *cli, struct table *table, const json_t *report, size_t first, size_t n)
{
    const json_t *paths = json_list_at(report, "paths"), *row = json_array_get(paths, first);
    const char *path = json_str(row, "path", ""), *last = json_str(json_array_get(paths, first + n - 1), "path", "");
    const char *last_seen = "", *note = "";
    int64_t count = 0;
    for (size_t i = first; i < first + n; i++) {
        const json_t *one = json_array_get(paths, i);
        count += json_int(one, "count", 0);
        if (strcmp(json_str(one, "last_seen", ""), last_seen) > 0)
            last_seen = json_str(one, "last_seen", "");
    }
    if (n > 1)
        path = cli_printf(cli, "%.*s* (%zu paths)", common_length(path, last), path, n);
    else
        note = expiry_note(cli, json_list_at(report, "unexpired"), row);
    table_row(table, path, in_seconds(cli, last_seen),
              cli_printf(cli, "%" PRId64 " %s%s%s%s", count, json_str(row, "operation", ""), outcome_note(row),
                         *note != '\0' ? ": " : "", note));
}

/*
 * Returns how many paths share a row in the group that starts at `first`: all of them, or 1. A group that issued
 * unexpired credentials is never collapsed. *ret_end is the index after the group.
 */
static size_t paths_in_row(struct cli *cli, const json_t *report, size_t first, size_t *ret_end)
{
    const json_t *paths = json_list_at(report, "paths"), *row = json_array_get(paths, first);
    bool is_read = json_flag(row, "failed", false) || json_str_is(row, "operation", "read") ||
                   json_str_is(row, "operation", "list");
    bool has_issued = false;
    size_t end = first;
    for (; json_int(json_array_get(paths, end), "group", -1) == json_int(row, "group", 0); end++)
        has_issued |= *expiry_note(cli, json_list_at(report, "unexpired"), json_array_get(paths, end)) != '\0';
    *ret_end = end;
    return !has_issued && end - first > (is_read ? READ_PATHS_MAX : ROWS_MAX) ? end - first : 1;
}

static void print_paths(struct cli *cli, const json_t *report)
{
    size_t total = json_array_size(json_list_at(report, "paths")), end;
    struct table table;
    table_init(&table, &cli->arena, 3);
    table_header(&table, "Path", "Last Used", "Requests");
    for (size_t i = 0; i < total;)
        for (size_t n = paths_in_row(cli, report, i, &end); i < end; i += n)
            add_paths(cli, &table, report, i, n);
    print_table("Review what else they did, besides reading and writing kv secrets:", &table, MIN(total, 1));
}

void log_report_exposed(struct cli *cli, const json_t *report)
{
    print_secrets(cli, json_list_at(report, "secrets"));
    print_copies(cli, json_list_at(report, "copied_values"));
    print_independent(cli, json_list_at(report, "independent"), "unwrapped",
                      "Revoke or rotate what they have unwrapped:");
    print_independent(cli, json_list_at(report, "independent"), "outlives_token",
                      "These leases outlive their token. Revoke each, or their entity with \"coffer entity revoke\":");
    print_paths(cli, report);
}

void log_report_unused(struct cli *cli, const json_t *report)
{
    const json_t *secrets = json_list_at(report, "secrets");
    struct table table;
    json_t *secret;
    size_t i;
    table_init(&table, &cli->arena, 2);
    table_header(&table, "Secret", "Last Written");
    json_array_foreach(secrets, i, secret) {
        table_row(&table, json_str(secret, "path", ""), in_seconds(cli, json_str(secret, "last_written", "")));
    }
    if (i > 0)
        output_table(&table);
    printf("%sSecrets that were not read: %zu\n", i > 0 ? "\n" : "", i);
    if (i > 0)
        puts("An application may read a secret only when it starts. Do not delete by this list alone.");
}

static void print_gaps(const json_t *gaps)
{
    for (size_t i = 0; i < json_array_size(gaps) && i < GAPS_SHOWN_MAX; i++) {
        const json_t *gap = json_array_get(gaps, i);
        const char *from = json_str(gap, "from", ""), *to = json_str(gap, "to", ""),
                   *node = json_str(gap, "node", NULL);
        if (node != NULL)
            print_line(stderr, "Gap: %.19sZ to %.19sZ, missing entries of %s: %" PRId64, from, to, node,
                       json_int(gap, "missing_entries", 0));
        else
            print_line(stderr, "Gap: %.19sZ to %.19sZ, in no file: a failover, an idle time, or a missing file", from,
                       to);
    }
    if (json_array_size(gaps) > GAPS_SHOWN_MAX)
        print_line(stderr, "Gaps in all: %zu; -format=json lists them", json_array_size(gaps));
    if (json_array_size(gaps) == 0)
        print_line(stderr, "Gaps within this period: none found");
}

void log_report_coverage(struct cli *cli, const json_t *coverage, const char *namespace, int64_t matches)
{
    int64_t unnumbered = json_int(coverage, "unnumbered_entries", 0), skipped = json_int(coverage, "skipped_lines", 0);
    const char *nodes = cli_join(cli, json_list_at(coverage, "nodes"), ", ");
    json_t *item;
    size_t i;
    fflush(stdout);
    fprintf(stderr, "\nEntries: %" PRId64 " searched, %" PRId64 " selected%s%s\n", json_int(coverage, "entries", 0),
            matches, *namespace != '\0' ? " in the namespace " : "", namespace);
    print_line(stderr, "Period: %.19sZ to %.19sZ%s%s", json_str(coverage, "from", ""), json_str(coverage, "to", ""),
               *nodes != '\0' ? ", logged by " : "", nodes);
    print_gaps(json_list_at(coverage, "gaps"));
    print_line(stderr, "The time before and after is unknown: another node's file may have it. See -help.");
    if (unnumbered > 0)
        print_line(stderr, "Entries without sequence numbers, among which a loss would not show: %" PRId64, unnumbered);
    if (skipped > 0)
        print_line(stderr, "Skipped lines: %" PRId64, skipped);
    json_array_foreach(json_list_at(coverage, "warnings"), i, item)
        print_line(stderr, "Warning: %s", cli_text(item));
}
