/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the lines of an audit log. Reported gaps must be positive, whatever the order of the sequence numbers. */
#include "cli/audit/coverage.h"
#include "cli/audit/exposure.h"
#include "cli/audit/skim.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_gaps(struct coverage *coverage)
{
    json_t *report = must_have(coverage_report(coverage)), *gap;
    size_t i;
    json_array_foreach(json_list_at(report, "gaps"), i, gap) {
        if (json_int(gap, "missing_entries", 1) < 1)
            abort();
    }
    json_decref(report);
}

/* Skimming must not pass over a line in which parsing finds the entity. */
static void check_skimming(struct log_entry *entry, const char *line, size_t len)
{
    if (!log_entry_skim(entry, line, len))
        return;
    struct json_span text = entry->text;
    if (!log_entry_parse(entry, line, len) || *entry->entity_id == '\0')
        return;
    struct string_set set = {.members = json_object()};
    string_set_add(&set, entry->entity_id);
    if (!skim_mentions(text, &set))
        abort();
    json_decref(set.members);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct coverage *coverage = coverage_new();
    struct exposure *exposure = exposure_new();
    struct log_entry entry = {0};
    struct moves moves;
    moves_init(&moves);
    for (size_t at = 0, len; at < size; at += len + 1) {
        const uint8_t *end = memchr(data + at, '\n', size - at);
        len = (end != NULL ? (size_t)(end - data) : size) - at;
        check_skimming(&entry, (const char *)data + at, len);
        if (!log_entry_parse(&entry, (const char *)data + at, len) || !coverage_add(coverage, &entry, "file"))
            continue;
        struct kv_access access = kv_access_of(&entry);
        struct move move = moves_add(&moves, &entry, &access);
        if (move.from != NULL)
            exposure_move(exposure, &move);
        moves_fit(&moves, &entry, access.name, NULL);
        exposure_add(exposure, &entry, &access, *entry.entity_id != '\0');
    }
    check_gaps(coverage);
    json_decref(exposure_report(exposure, ""));
    moves_close(&moves);
    log_entry_close(&entry);
    exposure_free(exposure);
    coverage_free(coverage);
    return 0;
}
