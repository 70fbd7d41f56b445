/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file is open only while the merge is within the period that it covers, so years of rotated files need no more
 * memory than a single file.
 */
#include "cli/audit/merge.h"

#include "cli/audit/lines.h"

/* Concurrent requests are logged slightly out of order. */
#define DISORDER_NS_MAX   (5 * INT64_C(1000000000))
#define BACKWARD_LEAD_MAX 16

struct source {
    const char *path;
    struct lines *lines; /* NULL: not open */
    struct log_entry entry;
    int64_t line, reported_line;
    int64_t next_ns;       /* time of the next entry; 0 at the end of the file */
    int64_t backward_lead; /* steps back in time minus steps forward, between consecutive entries */
    bool needs_order, has_jumped;
};

static bool close_source(struct source *source)
{
    bool is_whole = source->lines == NULL || lines_close(source->lines);
    log_entry_close(&source->entry);
    source->lines = NULL;
    source->line = 0;
    return is_whole;
}

/* Returns whether the line has an entry. Damage is reported once, even if the file is opened again. */
static bool parse_line(struct source *source, const char *line, size_t len, struct coverage *coverage)
{
    bool is_entry = log_entry_parse(&source->entry, line, len), is_empty = len == 0 || (len == 1 && *line == '\r');
    if (source->line > source->reported_line && (is_entry ? source->entry.follows_torn : !is_empty)) {
        coverage_skip_line(coverage, source->path, source->line);
        source->reported_line = source->line;
    }
    return is_entry;
}

static void read_next_entry(struct source *source, struct coverage *coverage)
{
    const char *line;
    size_t len;
    while (lines_next(source->lines, &line, &len)) {
        source->line++;
        if (log_entry_skim(&source->entry, line, len) || parse_line(source, line, len, coverage)) {
            source->next_ns = source->entry.time_ns;
            return;
        }
    }
    source->next_ns = 0;
    if (!close_source(source))
        coverage_warn(coverage, "%s is cut off or damaged, and was not read to its end", source->path);
}

/* A single jump back in time is only a warning: a clock was adjusted, or files were concatenated. */
static int advance_in_order(struct source *source, struct coverage *coverage, struct err *err)
{
    int64_t before_ns = source->next_ns;
    read_next_entry(source, coverage);
    int64_t back_ns = source->next_ns != 0 ? before_ns - source->next_ns : 0;
    source->backward_lead += (back_ns > 0) - (back_ns < 0);
    bool is_reversed = source->backward_lead > (source->next_ns != 0 ? BACKWARD_LEAD_MAX : 1);
    bool jumps = is_reversed || back_ns > DISORDER_NS_MAX;
    if (is_reversed && source->needs_order)
        return err_set(err, ERR_INVALID, "time runs backwards in %s. Put the oldest line first, as with tac",
                       source->path);
    if (jumps && !source->has_jumped)
        coverage_warn(coverage,
                      "%s:%lld: time jumps back, so states, moves and created tokens may be wrong. Put the oldest "
                      "line first, and name files separately instead of joining them",
                      source->path, (long long)source->line);
    source->has_jumped |= jumps;
    return OK;
}

static int open_source(struct source *source, struct coverage *coverage, struct err *err)
{
    int64_t expected_ns = source->next_ns;
    int rc = lines_open(source->path, &source->lines, err);
    if (rc != OK)
        return rc;
    read_next_entry(source, coverage);
    if (expected_ns != 0 && source->next_ns != expected_ns)
        return err_set(err, ERR_IO, "%s was rotated during the search; run it again", source->path);
    return OK;
}

/* Returns the source with the oldest next entry, or NULL. *ret_until_ns is the earliest next entry of the others. */
static struct source *oldest_source(struct source *sources, size_t n, int64_t *ret_until_ns)
{
    struct source *best = NULL;
    *ret_until_ns = INT64_MAX;
    for (struct source *source = sources; source < sources + n; source++)
        if (source->next_ns != 0 && (best == NULL || source->next_ns < best->next_ns))
            best = source;
    for (struct source *source = sources; source < sources + n; source++)
        if (source->next_ns != 0 && source != best && source->next_ns < *ret_until_ns)
            *ret_until_ns = source->next_ns;
    return best;
}

/* Returns false to stop the merge. What the visitor needs depends on the entries before, so it is asked only now. */
static bool offer_entry(struct source *source, struct coverage *coverage, const struct merge_visitor *visitor)
{
    struct log_entry *entry = &source->entry;
    bool is_needed = !entry->is_skimmed || visitor->needs(entry, visitor->arg);
    if (is_needed && entry->is_skimmed && !parse_line(source, entry->text.text, entry->text.len, coverage))
        return true;
    return !coverage_add(coverage, entry, source->path) || !is_needed || visitor->visit(entry, visitor->arg);
}

static int merge_sources(struct source *sources, size_t n, struct coverage *coverage,
                         const struct merge_visitor *visitor, struct err *err)
{
    int64_t until_ns;
    for (struct source *source; (source = oldest_source(sources, n, &until_ns)) != NULL;) {
        int rc = source->lines == NULL ? open_source(source, coverage, err) : OK;
        while (rc == OK && source->next_ns != 0 && source->next_ns <= until_ns) {
            if (!offer_entry(source, coverage, visitor))
                return OK;
            rc = advance_in_order(source, coverage, err);
        }
        if (rc != OK)
            return rc;
    }
    return OK;
}

int merge_logs(char *const *paths, size_t n, bool needs_order, struct coverage *coverage,
               const struct merge_visitor *visitor, struct err *err)
{
    struct source *sources = must_have(calloc(n, sizeof *sources));
    int rc = OK;
    for (size_t i = 0; rc == OK && i < n; i++) {
        sources[i] = (struct source){.path = paths[i], .needs_order = needs_order};
        rc = open_source(&sources[i], coverage, err);
        if (sources[i].lines != NULL && lines_can_reopen(sources[i].lines))
            close_source(&sources[i]);
    }
    if (rc == OK)
        rc = merge_sources(sources, n, coverage, visitor, err);
    for (size_t i = 0; i < n; i++)
        close_source(&sources[i]);
    free(sources);
    return rc;
}
