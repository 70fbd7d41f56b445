/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/rules.h"

#include "base/buf.h"

static const struct upgrade_rule *const areas[] = {
    upgrade_namespace_rules, upgrade_access_rules,   upgrade_login_rules,    upgrade_database_rules,
    upgrade_aws_rules,       upgrade_engine_rules,   upgrade_ssh_rules,      upgrade_command_rules,
    upgrade_server_rules,    upgrade_approval_rules, upgrade_provider_rules,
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
