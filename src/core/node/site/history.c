/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/site/history.h"

#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "base/secret.h"

/*
 * A new history's start also marks the end of the previous one. When a demoted site is promoted again, that must be the
 * index of the demotion, not the current index. Otherwise, if this site was rolled back, the old history would cover
 * reused indexes, and a secondary that holds the lost writes at those indexes would be accepted.
 */
void history_begin(struct site_records *records, const struct site_position *fork)
{
    char id[SITE_ID_SIZE];
    random_base62(id, sizeof id - 1);
    bool was_demoted = fork != NULL && json_array_size(records->histories) > 0;
    uint64_t index = was_demoted ? fork->index : records->state.index;
    int64_t time_ms = was_demoted ? fork->time_ms : records->state.time_ms;
    json_t *history = json_pack("{s:s, s:I, s:I, s:o*}", "id", id, "index", (json_int_t)index, "time_ms",
                                (json_int_t)time_ms, "fork", fork != NULL ? site_position_json(fork) : NULL);
    json_object_set_new(history, "watched", json_true()); /* or members of 2.6.0 would overlook an outage */
    json_array_append_new(records->histories, history);
    if (json_array_size(records->histories) > HISTORIES_MAX)
        json_array_remove(records->histories, 0);
}

static struct site_position start_of(const json_t *history)
{
    struct site_position start = site_position_read(history);
    snprintf(start.history, sizeof start.history, "%s", site_word(history, "id", SITE_ID_SIZE));
    return start;
}

void history_label(const struct site_records *records, struct site_position *position)
{
    size_t n = json_array_size(records->histories);
    while (n > 1 && start_of(json_array_get(records->histories, n - 1)).index >= position->index)
        n--;
    const struct site_position start = start_of(n > 0 ? json_array_get(records->histories, n - 1) : NULL);
    memcpy(position->history, start.history, sizeof start.history);
}

struct site_position history_end(const struct site_records *records)
{
    struct site_position end = {.index = records->state.index, .time_ms = records->state.time_ms};
    if (site_mode_of(records->site) == SITE_SECONDARY) {
        end.index = records->position.index;
        end.time_ms = records->position.time_ms;
    }
    history_label(records, &end);
    return end;
}

/*
 * True if the position lies within the i-th history. The index alone is not enough: after a rollback, election entries
 * reuse the indexes of lost writes. A secondary that holds those writes has a later time than the history's end.
 */
static bool history_contains(const struct site_records *records, size_t i, const struct site_position *position)
{
    const json_t *next = json_array_get(records->histories, i + 1);
    const struct site_position start = start_of(json_array_get(records->histories, i));
    const struct site_position end = next != NULL ? start_of(next) : history_end(records);
    return strcmp(position->history, start.history) == 0 && position->index >= start.index &&
           position->index <= end.index && position->time_ms <= end.time_ms;
}

static bool forks_at(const json_t *history, const struct site_position *position)
{
    const struct site_position fork = site_position_read(json_map_at(history, "fork"));
    return strcmp(fork.history, position->history) == 0 && fork.index == position->index &&
           fork.time_ms == position->time_ms;
}

bool history_locate(const struct site_records *records, struct site_position *position)
{
    for (size_t i = json_array_size(records->histories); i-- > 0 && position->history[0] != '\0';) {
        const json_t *history = json_array_get(records->histories, i);
        if (history_contains(records, i, position))
            return true;
        if (forks_at(history, position)) {
            *position = start_of(history);
            return true;
        }
    }
    return false;
}
