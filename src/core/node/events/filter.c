/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/events/filter.h"

int event_filter_compile(const char *text, struct event_filter **ret_filter, struct err *err)
{
    (void)text, (void)ret_filter;
    return err_set(err, ERR_INVALID, "filters are not supported");
}

void event_filter_free(struct event_filter *filter)
{
    (void)filter;
}

bool event_filter_matches(const struct event_filter *filter, const struct event *event)
{
    (void)filter, (void)event;
    return false;
}

const char *event_filter_data_path_prefix(const struct event_filter *filter)
{
    (void)filter;
    return "";
}
