/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/report.h"

#include <inttypes.h>

#include "base/clock.h"
#include "cli/output/output.h"

#define ENTRY_COLUMNS  "%-20s  %-24s  %-15s  %-9s  %s"
#define GAPS_SHOWN_MAX 20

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

/* The client of an unwrap is often the wrapping token, which has the sender's name. */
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

void log_report_entry(const struct log_entry *entry, const char *path, bool is_first)
{
    const char *outcome = *entry->error != '\0' ? entry->error : entry->lease_id;
    const char *note = strcmp(entry->type, "request") == 0 ? "request" : outcome;
    struct arena arena = {0};
    char time[40];
    if (is_first) {
        print_line(stdout, ENTRY_COLUMNS, "Time", "Client", "Address", "Operation", "Path");
        print_line(stdout, ENTRY_COLUMNS, "----", "------", "-------", "---------", "----");
    }
    clock_format_rfc3339(entry->time_ns - entry->time_ns % 1000000000, time, sizeof time);
    print_line(stdout, ENTRY_COLUMNS "%s%s%s%s", time, or_none(entry->display_name), or_none(entry->address),
               entry->operation, path, *note != '\0' ? "  (" : "", note, *note != '\0' ? ")" : "",
               recipient_note(&arena, entry));
    arena_close(&arena);
}

static const char *in_seconds(struct cli *cli, const char *time)
{
    return *time != '\0' ? cli_printf(cli, "%.19sZ", time) : "";
}

static const char *fields_of(struct cli *cli, const json_t *secret)
{
    struct buf list = BUF_INIT;
    if (json_array_size(json_list_at(secret, "fields")) > 0)
        text_put_quoted_list(&list, json_list_at(secret, "fields"));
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
    json_array_foreach(secrets, i, secret)
    {
        table_row(&table, json_str(secret, "path", ""), json_str(secret, "state", ""),
                  in_seconds(cli, json_str(secret, "last_seen", "")), fields_of(cli, secret));
        n_changed += strcmp(json_str(secret, "state", ""), "changed") == 0;
    }
    if (i > 0)
        output_table(&table);
    printf("%sSecrets to rotate: %zu\n", i > 0 ? "\n" : "", i);
    if (n_changed > 0)
        printf("Of these, changed since: %zu. Check that each was rotated, and not only edited.\n", n_changed);
}

static void print_copies(struct cli *cli, const json_t *copies)
{
    struct table table;
    json_t *copy;
    size_t i;
    puts("\nValues that they saw, or later versions of them, were also stored in:\n");
    table_init(&table, &cli->arena, 2);
    table_header(&table, "Secret", "Fields");
    json_array_foreach(copies, i, copy) table_row(&table, json_str(copy, "path", ""), fields_of(cli, copy));
    output_table(&table);
}

static void print_unexpired(struct cli *cli, const json_t *rows)
{
    struct table table;
    json_t *row;
    size_t i;
    puts("\nSTILL WORKING, unless they were revoked where they are used:\n");
    table_init(&table, &cli->arena, 4);
    table_header(&table, "Issued By", "Type", "Count", "Until");
    json_array_foreach(rows, i, row)
    {
        const char *until = in_seconds(cli, json_str(row, "expire_time", ""));
        table_row(&table, json_str(row, "path", ""), json_str(row, "type", ""), cli_int_text(cli, row, "count"),
                  *until != '\0' ? until : "the role's max_ttl");
    }
    output_table(&table);
}

static void print_independent(struct cli *cli, const json_t *rows)
{
    struct table table;
    json_t *row;
    size_t i;
    puts("\nMAY STILL WORK: what they unwrapped, and tokens that may be orphans, with their leases.\n"
         "Revoke or rotate each, unless you have. For a hashed accessor, see docs/operating/audit.md.\n");
    table_init(&table, &cli->arena, 4);
    table_header(&table, "Issued By", "Type", "Issued", "Lease Or Accessor");
    json_array_foreach(rows, i, row)
    {
        table_row(&table, json_str(row, "path", ""), json_str(row, "type", ""),
                  in_seconds(cli, json_str(row, "issue_time", "")), json_str(row, "id", ""));
    }
    output_table(&table);
}

void log_report_exposed(struct cli *cli, const json_t *report)
{
    print_secrets(cli, json_list_at(report, "secrets"));
    if (json_array_size(json_list_at(report, "copies")) > 0)
        print_copies(cli, json_list_at(report, "copies"));
    if (json_array_size(json_list_at(report, "unexpired")) > 0)
        print_unexpired(cli, json_list_at(report, "unexpired"));
    if (json_array_size(json_list_at(report, "independent")) > 0)
        print_independent(cli, json_list_at(report, "independent"));
}

void log_report_unused(struct cli *cli, const json_t *report)
{
    const json_t *secrets = json_list_at(report, "secrets");
    struct table table;
    json_t *secret;
    size_t i;
    table_init(&table, &cli->arena, 2);
    table_header(&table, "Secret", "Last Written");
    json_array_foreach(secrets, i, secret)
    {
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
        print_line(stderr, "Gaps: none found");
}

void log_report_coverage(const json_t *coverage, const char *namespace, int64_t matches)
{
    int64_t unnumbered = json_int(coverage, "unnumbered_entries", 0), skipped = json_int(coverage, "skipped_lines", 0);
    json_t *item;
    size_t i;
    fflush(stdout);
    fprintf(stderr, "\nEntries: %" PRId64 " searched, %" PRId64 " selected%s%s\n", json_int(coverage, "entries", 0),
            matches, *namespace != '\0' ? " in the namespace " : "", namespace);
    print_line(stderr, "Period: %.19sZ to %.19sZ", json_str(coverage, "from", ""), json_str(coverage, "to", ""));
    print_gaps(json_list_at(coverage, "gaps"));
    if (unnumbered > 0)
        print_line(stderr, "Entries without sequence numbers, among which a loss would not show: %" PRId64, unnumbered);
    if (skipped > 0)
        print_line(stderr, "Skipped lines: %" PRId64, skipped);
    json_array_foreach(json_list_at(coverage, "warnings"), i, item) print_line(stderr, "Warning: %s", cli_text(item));
}
