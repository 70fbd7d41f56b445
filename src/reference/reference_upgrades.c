/* SPDX-License-Identifier: Apache-2.0 */
/* reference_upgrades.c — the page of what an upgrade changes, from the rules of the upgrade check. */
#include "cli/upgrade/rules.h"
#include "reference/page.h"

static const char introduction[] =
    "# What an upgrade changes\n\n"
    "Where this version behaves differently from earlier releases. Two of them report the same version, so releases "
    "are named by their commits. `coffer operator upgrade-check` tells which one you run. For the rules marked "
    "*checked*, it also names what is affected; check the others yourself. "
    "The steps are in [the how-to](../operating/how-to/upgrading.md).\n\n"
    "| release | version |\n|---|---|\n";

static void put_rule(struct buf *page, const struct upgrade_rule *rule)
{
    buf_printf(page, "| `%s`%s |", rule->id, rule->mount != NULL ? " *checked*" : "");
    for (const struct upgrade_release *release = upgrade_releases; release->commit != NULL; release++)
        if ((rule->from & release->bit) != 0)
            buf_printf(page, " %s", release->commit);
    buf_puts(page, " | ");
    page_put_cell(page, rule->change);
    if (rule->page != NULL)
        buf_printf(page, " [Details](../%s)", rule->page);
    buf_puts(page, " | ");
    page_put_cell(page, rule->advice != NULL ? rule->advice : "");
    buf_puts(page, " |\n");
}

static void put_rules(struct buf *page, const char *title, bool needs_action)
{
    buf_printf(page, "\n## %s\n\n| rule | upgrading from | change | what to do |\n|---|---|---|---|\n", title);
    for (const struct upgrade_rule *rule = upgrade_rules(); rule->id != NULL; rule++)
        if (rule->needs_action == needs_action)
            put_rule(page, rule);
}

void reference_upgrades(struct buf *page)
{
    buf_puts(page, introduction);
    for (const struct upgrade_release *release = upgrade_releases; release->commit != NULL; release++)
        buf_printf(page, "| %s | %s |\n", release->commit, release->version);
    put_rules(page, "Changes that can need action", true);
    put_rules(page, "Other changes", false);
}
