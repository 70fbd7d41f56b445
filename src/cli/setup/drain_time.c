/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of a drain_time that is too short for the load balancer. A later run keeps the files of an earlier release. */
#include <stdio.h>
#include <string.h>

#include "base/duration.h"
#include "cli/setup/setup.h"
#include "config/hcl.h"

/* False if the file does not set it. Reporting a broken file is left to `operator validate-config`. */
static bool read_drain_time(struct setup *setup, const char *path, int64_t *ret_s)
{
    struct err err = {0};
    struct hcl *hcl;
    const char *text;
    if (setup_read(setup, path, &text, &err) != OK || hcl_parse(text, strlen(text), &hcl, &err) != OK)
        return false;
    const struct hcl_item *item = hcl_find(hcl_root(hcl), "drain_time");
    const json_t *value = item != NULL ? item->value : NULL;
    if (json_is_integer(value))
        *ret_s = json_integer_value(value);
    bool is_set =
        json_is_integer(value) || (json_is_string(value) && duration_parse_s(json_string_value(value), ret_s) == OK);
    hcl_free(hcl);
    return is_set;
}

void setup_warn_of_short_drain_time(struct setup *setup)
{
    const char *needed = setup->balancer_type->drain_time;
    int64_t needed_s, actual_s;
    if (setup->balancer.name == NULL || duration_parse_s(needed, &needed_s) != OK)
        return;
    for (size_t i = 0; i < setup->n_nodes; i++) {
        const char *path = setup_node_path(setup, &setup->nodes[i], "coffer.hcl");
        if (read_drain_time(setup, path, &actual_s) && actual_s < needed_s)
            fprintf(stderr,
                    "WARNING! Set drain_time = \"%s\" in %s. With %lld s, connections can fail while that node "
                    "stops.\n",
                    needed, path, (long long)actual_s);
    }
}
