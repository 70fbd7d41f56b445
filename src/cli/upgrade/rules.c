/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/rules.h"

#include "base/buf.h"

const struct upgrade_release upgrade_releases[] = {
    {"58f3790", "2.0.0", FROM_58F3790, NULL},
    {"a75b8110", "2.1.0", FROM_A75B8110, NULL},
    {"a63f8f64", "2.1.0", FROM_A63F8F64, "sys/kv/move"},
    {"a40ff679", "2.2.0", FROM_A40FF679, NULL},
    {0},
};

static const struct upgrade_rule *const areas[] = {
    upgrade_namespace_rules, upgrade_access_rules,  upgrade_database_rules, upgrade_aws_rules,
    upgrade_engine_rules,    upgrade_command_rules, upgrade_server_rules,
};

const struct upgrade_rule *upgrade_rules(void)
{
    static struct buf all;
    if (all.len == 0) {
        for (size_t i = 0; i < sizeof areas / sizeof areas[0]; i++)
            for (const struct upgrade_rule *rule = areas[i]; rule->id != NULL; rule++)
                buf_put(&all, rule, sizeof *rule);
        buf_put(&all, &(struct upgrade_rule){0}, sizeof(struct upgrade_rule));
    }
    return (const void *)all.data;
}
