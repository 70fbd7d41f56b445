/* SPDX-License-Identifier: Apache-2.0 */
/* check.c — `coffer operator upgrade-check`: scans the server and prints the report. */
#include <string.h>

#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/upgrade/release.h"
#include "cli/upgrade/scan.h"

#define EXIT_ACTION_NEEDED 3

static json_t *describe_rule(const struct upgrade_rule *rule, json_t *affected)
{
    return json_pack("{s:s, s:b, s:s, s:s?, s:o}", "id", rule->id, "needs_action", rule->needs_action, "change",
                     rule->change, "advice", rule->advice, "affected",
                     affected != NULL ? json_incref(affected) : json_array());
}

static json_t *build_report(const struct upgrade_scan *scan, bool is_upgraded)
{
    json_t *actions = json_array(), *notices = json_array(), *unaffected = json_array();
    for (const struct upgrade_rule *rule = upgrade_rules; !is_upgraded && rule->id != NULL; rule++) {
        json_t *affected = json_object_get(scan->affected, rule->id);
        json_t *list = rule->needs_action ? actions : notices;
        json_array_append_new(affected != NULL ? list : unaffected, describe_rule(rule, affected));
    }
    return json_pack("{s:s, s:s?, s:s, s:o, s:o, s:o, s:O, s:O}", "from_version",
                     is_upgraded ? COFFER_VERSION : PREVIOUS_VERSION, "from_release",
                     is_upgraded ? NULL : PREVIOUS_COMMIT, "to_version", COFFER_VERSION, "actions", actions, "notices",
                     notices, "unaffected", unaffected, "unread", scan->unread, "skipped", scan->skipped);
}

static const char *describe_place(struct cli *cli, const json_t *place)
{
    const json_t *names = json_list_at(place, "names");
    const char *text = cli_printf(cli, "- %s%s", json_str(place, "namespace", ""), json_str(place, "path", ""));
    for (size_t i = 0; i < json_array_size(names); i++)
        text = cli_printf(cli, "%s%s %s", text, i == 0 ? ":" : ",", cli_text(json_array_get(names, i)));
    return text;
}

static void print_paths(struct cli *cli, const json_t *places, bool has_errors)
{
    struct table table;
    table_init(&table, &cli->arena, has_errors ? 2 : 1);
    for (size_t i = 0; i < json_array_size(places); i++) {
        const json_t *place = json_array_get(places, i);
        table_row(&table, describe_place(cli, place), json_str(place, "error", ""));
    }
    if (json_array_size(places) > 0)
        output_table(&table);
}

static void print_paragraph(const char *text)
{
    text_print_wrapped(stdout, text, strlen(text), 2);
}

static void print_changes(struct cli *cli, const char *label, const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        printf("\n%s: %s\n", label, json_str(change, "id", ""));
        print_paragraph(json_str(change, "change", ""));
        if (json_str(change, "advice", NULL) != NULL)
            print_paragraph(cli_printf(cli, "What to do: %s", json_str(change, "advice", "")));
        print_paths(cli, json_list_at(change, "affected"), false);
    }
}

static size_t count_in_report(const json_t *report, const char *list)
{
    return json_array_size(json_list_at(report, list));
}

static int print_report(struct cli *cli, const json_t *report)
{
    if (json_str_is(report, "from_version", COFFER_VERSION))
        return cli_success(cli, "The server already runs %s.", COFFER_VERSION);
    printf("Upgrade from %s (%s) to %s\n", PREVIOUS_VERSION, PREVIOUS_COMMIT, COFFER_VERSION);
    print_changes(cli, "Action needed", json_list_at(report, "actions"));
    print_changes(cli, "Notice", json_list_at(report, "notices"));
    if (option_flag(cli, "all"))
        print_changes(cli, "Nothing found", json_list_at(report, "unaffected"));
    if (count_in_report(report, "unread") > 0)
        printf("\nThe check is incomplete. These paths could not be read:\n");
    print_paths(cli, json_list_at(report, "unread"), true);
    if (count_in_report(report, "skipped") > 0)
        printf("\nWARNING! These paths were refused, so what they hold is not checked:\n");
    print_paths(cli, json_list_at(report, "skipped"), true);
    printf("\nActions needed: %zu. Notices: %zu. Unread paths: %zu.\n", count_in_report(report, "actions"),
           count_in_report(report, "notices"), count_in_report(report, "unread"));
    printf("The check cannot see clients or configuration files, so also read CHANGELOG.md.\n");
    return EXIT_OK;
}

static int scan_and_report(struct cli *cli, bool is_upgraded)
{
    struct upgrade_scan scan = {cli, cli_keep(cli, json_object()), cli_keep(cli, json_array()),
                                cli_keep(cli, json_array())};
    if (!is_upgraded)
        upgrade_scan_run(&scan);
    const json_t *report = cli_keep(cli, build_report(&scan, is_upgraded));
    int code = cli->format == FORMAT_TABLE ? print_report(cli, report) : output_value(cli, report);
    if (code != EXIT_OK)
        return code;
    return count_in_report(report, "unread") > 0    ? EXIT_REMOTE
           : count_in_report(report, "actions") > 0 ? EXIT_ACTION_NEEDED
                                                    : EXIT_OK;
}

static int upgrade_check(struct cli *cli)
{
    bool is_upgraded = false;
    if (option_flag(cli, "output-curl-string") || option_flag(cli, "output-policy"))
        return cli_mistake("The requests of this command depend on the server's responses, and cannot be printed");
    api_stop_wrapping(cli);
    int code = upgrade_release_check(cli, &is_upgraded);
    return code == EXIT_OK ? scan_and_report(cli, is_upgraded) : code;
}

static const struct option_def options[] = {
    {"all", OPTION_FLAG, "Also list the changes for which nothing affected was found.", NULL, NULL},
    {"from", OPTION_TEXT,
     "The version or commit of the previous release, for a check after the upgrade. Default: detected.", NULL, NULL},
    {0},
};

const struct command upgrade_commands[] = {
    {"operator upgrade-check", upgrade_check, "Show what an upgrade to this version will change", "",
     "Run the new program against a server of the previous release, " PREVIOUS_VERSION ". It names the affected "
     "policies, roles, connections, mounts and nodes in the namespace and all below it, and says what to do. It "
     "changes "
     "nothing and reads no secret values. Changes for clients and configuration files are only in CHANGELOG.md.\n\n"
     "The exit code is 2 if the server is older or something could not be read, otherwise 3 if something needs action, "
     "otherwise 0. Refused paths below sys/storage/raft are only a warning.\n\n"
     "$ coffer operator upgrade-check\n",
     options, 0, 0, COMMAND_FORMAT | COMMAND_NO_HOLD},
    {0},
};
