/* SPDX-License-Identifier: Apache-2.0 */
/* problems.c — what would hinder a promotion. The messages name no mount, namespace or path: they need no token. */
#include <string.h>

#include "core/node/site/site_private.h"

#define PROBLEMS_MAX 32
#define LAG_MAX_MS   10000
#define SKEW_MAX_MS  5000

void problems_add(json_t *problems, const char *kind, const char *fmt, ...)
{
    struct err text = {0}; /* bounds the length, and keeps it UTF-8 */
    va_list args;
    va_start(args, fmt);
    err_vset(&text, ERR_INVALID, fmt, args);
    va_end(args);
    if (json_array_size(problems) < PROBLEMS_MAX)
        json_array_append_new(problems, json_pack("{s:s, s:s}", "kind", kind, "message", text.text));
}

json_t *problems_read(const json_t *untrusted)
{
    json_t *problems = json_array(), *problem;
    size_t i;
    json_array_foreach(untrusted, i, problem)
    {
        problems_add(problems, site_word(problem, "kind", SITE_ID_SIZE), "%s", json_str(problem, "message", ""));
    }
    return problems;
}

static void add_link_problem(json_t *problems, const json_t *site, const struct err *failure)
{
    const char *kind = failure->code == ERR_CONFLICT      ? "diverged"
                       : failure->code == ERR_UNSUPPORTED ? "format"
                                                          : "link";
    if (site_upstream_id(site) == NULL)
        problems_add(problems, "link", "this site follows no primary");
    else if (failure->code != OK)
        problems_add(problems, kind, "%s", err_text(failure));
}

json_t *problems_of_secondary(struct core *core, const struct site_records *records, const struct upstream *upstream)
{
    json_t *problems = json_array();
    int64_t lag_ms = upstream_lag_ms(core, upstream, &records->position), skew_ms = upstream->heartbeat.skew_ms;
    if (records->position.index == 0)
        problems_add(problems, "copy", "the first copy is not complete");
    if (!records->position.is_final)
        add_link_problem(problems, records->site, &upstream->failure);
    if (lag_ms > LAG_MAX_MS)
        problems_add(problems, "lag", "the data is %lld s old", (long long)(lag_ms / 1000));
    if (skew_ms > SKEW_MAX_MS)
        problems_add(problems, "clock", "the site's time is %lld s ahead of the primary's, so leases would end early",
                     (long long)(skew_ms / 1000));
    if (json_flag(records->site, "differs", false))
        problems_add(problems, "digest", "the data differs from the primary's. Join the primary again for a new copy");
    if (barrier_is_sealed(core->barrier))
        problems_add(problems, "sealed", "the site is sealed");
    return problems;
}
