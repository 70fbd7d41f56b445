/* SPDX-License-Identifier: Apache-2.0 */
/* check.c — `coffer operator upgrade-check`: identifies the server's release, scans it, and prints the report. */
#include <string.h>

#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/upgrade/scan.h"

#define EXIT_ACTION_NEEDED 3

/* ---- The server's release ---- */

/* The versions of the node that answers and, if the token may see them, of the other members. */
static int read_versions(struct cli *cli, json_t *versions)
{
    json_t *reply;
    int rc = api_call(cli, "GET", "sys/seal-status", NULL, NULL, &reply);
    if (rc != OK)
        return rc;
    json_object_set_new(versions, json_str(reply, "version", ""), json_true());
    const json_t *nodes =
        api_read(cli, "sys/ha-status", NULL, &reply) == OK ? json_list_at(json_map_at(reply, "data"), "nodes") : NULL;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *version = json_str(json_array_get(nodes, i), "version", "");
        if (*version != '\0')
            json_object_set_new(versions, version, json_true());
    }
    return OK;
}

static bool has_path(struct cli *cli, const char *path)
{
    return api_fetch(cli, "GET", path, json_pack("{s:s}", "help", "1"), NULL) == OK;
}

/* In doubt the older one: with several versions, a newer node may answer the probe. NULL if none is known. */
static const struct upgrade_release *oldest_release(struct cli *cli, const json_t *versions)
{
    const struct upgrade_release *release = upgrade_releases;
    while (release->commit != NULL && json_object_get(versions, release->version) == NULL)
        release++;
    if (release->commit == NULL)
        return NULL;
    while (json_object_size(versions) == 1 && release[1].new_path != NULL && has_path(cli, release[1].new_path))
        release++;
    return release;
}

/* Both return an exit code. */
static int detect_release(struct cli *cli, const struct upgrade_release **ret_release)
{
    static const struct upgrade_release current = {.version = COFFER_VERSION};
    json_t *versions = cli_keep(cli, json_object());
    if (read_versions(cli, versions) != OK)
        return cli_fail(cli, "Error reading the server's version");
    const struct upgrade_release *release = oldest_release(cli, versions);
    if (release == NULL && json_object_get(versions, COFFER_VERSION) == NULL)
        return cli_refuse("The server runs no earlier release of Coffer. Use the program that you are upgrading to.");
    *ret_release = release != NULL ? release : &current;
    return EXIT_OK;
}

static int find_release(const char *commit, const struct upgrade_release **ret_release)
{
    const struct upgrade_release *release = upgrade_releases;
    while (release->commit != NULL && strcmp(release->commit, commit) != 0)
        release++;
    if (release->commit == NULL)
        return cli_mistake("-from must be the commit of a release, such as %s", release[-1].commit);
    *ret_release = release;
    return EXIT_OK;
}

/* ---- The report ---- */

static json_t *build_report(const struct upgrade_scan *scan, const struct upgrade_release *release)
{
    json_t *actions = json_array(), *notices = json_array(), *undetectable = json_array();
    for (const struct upgrade_rule *rule = upgrade_rules(); rule->id != NULL; rule++) {
        json_t *affected = json_object_get(scan->affected, rule->id);
        if ((rule->from & release->bit) == 0 || (rule->mount != NULL && affected == NULL))
            continue;
        json_array_append_new(affected == NULL     ? undetectable
                              : rule->needs_action ? actions
                                                   : notices,
                              json_pack("{s:s, s:s, s:s?, s:O*}", "id", rule->id, "change", rule->change, "advice",
                                        rule->advice, "affected", affected));
    }
    return json_pack("{s:s, s:s?, s:s, s:o, s:o, s:o, s:O}", "from_version", release->version, "from_release",
                     release->commit, "to_version", COFFER_VERSION, "actions", actions, "notices", notices,
                     "undetectable", undetectable, "unread", scan->unread);
}

static void print_paths(struct cli *cli, const json_t *places, bool has_errors)
{
    struct table table;
    table_init(&table, &cli->arena, has_errors ? 2 : 1);
    for (size_t i = 0; i < json_array_size(places); i++) {
        const json_t *place = json_array_get(places, i);
        table_row(&table, cli_printf(cli, "- %s%s", json_str(place, "namespace", ""), json_str(place, "path", "")),
                  json_str(place, "error", ""));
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

static size_t count(const json_t *report, const char *list)
{
    return json_array_size(json_list_at(report, list));
}

static int print_report(struct cli *cli, const json_t *report, const struct upgrade_release *release)
{
    if (release->commit == NULL)
        return cli_success(cli, "The server already runs %s.", COFFER_VERSION);
    printf("Upgrade from %s (%s) to %s\n", release->version, release->commit, COFFER_VERSION);
    print_changes(cli, "Action needed", json_list_at(report, "actions"));
    print_changes(cli, "Notice", json_list_at(report, "notices"));
    if (option_flag(cli, "all"))
        print_changes(cli, "Not detectable", json_list_at(report, "undetectable"));
    if (count(report, "unread") > 0)
        printf("\nThe check is incomplete. These paths could not be read:\n");
    print_paths(cli, json_list_at(report, "unread"), true);
    printf("\nActions needed: %zu. Notices: %zu. Unread paths: %zu.\n", count(report, "actions"),
           count(report, "notices"), count(report, "unread"));
    if (!option_flag(cli, "all"))
        printf("Changes that no stored record shows: %zu. Add -all to list them.\n", count(report, "undetectable"));
    return EXIT_OK;
}

static int check_release(struct cli *cli, const struct upgrade_release *release)
{
    struct upgrade_scan scan = {cli, release->bit, cli_keep(cli, json_object()), cli_keep(cli, json_array())};
    if (release->commit != NULL)
        upgrade_scan_run(&scan);
    const json_t *report = cli_keep(cli, build_report(&scan, release));
    int code = cli->format == FORMAT_TABLE ? print_report(cli, report, release) : output_value(cli, report);
    if (code != EXIT_OK)
        return code;
    return count(report, "unread") > 0 ? EXIT_REMOTE : count(report, "actions") > 0 ? EXIT_ACTION_NEEDED : EXIT_OK;
}

static int upgrade_check(struct cli *cli)
{
    const struct upgrade_release *release = NULL;
    const char *from = option_text(cli, "from");
    if (option_flag(cli, "output-curl-string") || option_flag(cli, "output-policy"))
        return cli_mistake("The requests of this command depend on the server's responses, and cannot be printed");
    api_stop_wrapping(cli);
    int code = from != NULL ? find_release(from, &release) : detect_release(cli, &release);
    return release != NULL ? check_release(cli, release) : code;
}

static const struct option_def options[] = {
    {"all", OPTION_FLAG, "Also list the changes that no stored record shows, such as those for clients.", NULL, NULL},
    {"from", OPTION_TEXT,
     "The commit of the earlier release, for a check during or after the upgrade. Default: detected.", NULL, NULL},
    {0},
};

const struct command upgrade_commands[] = {
    {"operator upgrade-check", upgrade_check, "Show what an upgrade to this version will change", "",
     "Run the new program against a server of an earlier release. It names the affected secrets, roles, policies and "
     "mounts in the namespace and all below it, and says what to do. It changes nothing and reads no secret values.\n\n"
     "The exit code is 2 if something could not be read, otherwise 3 if action is needed, otherwise 0.\n\n"
     "$ coffer operator upgrade-check\n",
     options, 0, 0, COMMAND_FORMAT},
    {0},
};
