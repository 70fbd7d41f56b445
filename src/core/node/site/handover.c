/* SPDX-License-Identifier: Apache-2.0 */
/*
 * handover.c — whether a promotion would lose nothing.
 *
 * A final position does not prove that: the demoted site may have been promoted again since, or have returned from
 * older disks. So it counts only while that site keeps confirming it.
 */
#include "base/clock.h"
#include "base/wait.h"
#include "core/node/site/site_private.h"

#define LAST_ENTRIES_MS 3000 /* how long a promotion waits for the last entries of a demoted primary */
#define LOOK_MS         10

static bool is_confirmed(struct core *core, const struct site_records *records, int64_t since_ms)
{
    int64_t confirmed_ms = upstream_get(core).confirmed_ms;
    bool succeeds_itself =
        json_equal(json_object_get(records->site, "successor"), json_object_get(records->site, "id"));
    return records->position.is_final && (succeeds_itself || (confirmed_ms != 0 && confirmed_ms >= since_ms));
}

void handover_verify(struct core *core, struct site_records *records, int64_t since_ms)
{
    records->position.is_final = is_confirmed(core, records, since_ms);
}

static bool should_wait(struct core *core, int64_t since_ms, bool is_urgent)
{
    struct site_records records;
    int64_t now_ms = clock_steady_ms();
    if (site_records_get(core, &records, NULL) != OK)
        return false;
    bool is_expected =
        is_confirmed(core, &records, now_ms - SITE_CONNECTED_MS) || (!is_urgent && now_ms < since_ms + LAST_ENTRIES_MS);
    bool waits = is_expected && site_upstream_id(records.site) != NULL && !is_confirmed(core, &records, since_ms);
    site_records_close(&records);
    return waits;
}

void handover_await(struct core *core, int64_t since_ms, bool is_urgent)
{
    site_wake(core);
    while (should_wait(core, since_ms, is_urgent))
        wait_pause(LOOK_MS);
}
