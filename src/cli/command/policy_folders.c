/* SPDX-License-Identifier: Apache-2.0 */
/* policy_folders.c — prints what `coffer policy who-can` has found in folders: a row for each principal and place. */
#include <stdio.h>
#include <string.h>

#include "cli/command/policy.h"
#include "cli/output/csv.h"
#include "cli/output/output.h"

enum column {
    TYPE,
    NAME,
    ID,
    NAMESPACE,
    ENTITY,
    LOGINS,
    OPERATIONS,
    WHERE,
    EXCEPT,
    CONDITIONS,
    RULE,
    POLICIES,
    THROUGH,
    NOTE,
    COLUMNS
};

static const char *const header[COLUMNS] = {"type",   "name",       "id",      "namespace", "entity",
                                            "logins", "operations", "where",   "except",    "conditions",
                                            "rule",   "policies",   "through", "note"};

static const char *joined(struct cli *cli, const json_t *object, const char *key)
{
    return cli_join(cli, json_list_at(object, key), ", ");
}

static const char *append(struct cli *cli, const char *list, const char *item)
{
    return *list != '\0' ? cli_printf(cli, "%s, %s", list, item) : item;
}

static const char *conditions_of(struct cli *cli, const json_t *entry)
{
    const char *text = "";
    if (json_str(entry, "approval", NULL) != NULL)
        text = cli_printf(cli, "after approval by %s", json_str(entry, "approval", ""));
    if (json_str(entry, "condition", NULL) != NULL)
        text = append(cli, text, json_str_is(entry, "condition", "identity") ? "depends on who logs in" : "restricted");
    return json_flag(entry, "is_second_path", false) ? append(cli, text, "a second path") : text;
}

/* As in "group staff via ops". Only `default` has no origin: a login adds it. */
static const char *origins_of(struct cli *cli, const json_t *principal, const char *policy)
{
    const json_t *origins = json_list_at(json_map_at(principal, "through"), policy), *origin;
    const char *text = "";
    size_t i;
    json_array_foreach(origins, i, origin) {
        const char *via = json_str(origin, "via", NULL);
        text = append(cli, text,
                      cli_printf(cli, "%s %s%s%s", json_str(origin, "type", ""), json_str(origin, "name", ""),
                                 via != NULL ? " via " : "", via != NULL ? via : ""));
    }
    return *text != '\0' ? text : "any login";
}

/* With several policies, each origin names its own. */
static const char *through_of(struct cli *cli, const json_t *principal, const json_t *entry)
{
    const json_t *policies = json_list_at(entry, "policies");
    const char *text = "";
    for (size_t i = 0; i < json_array_size(policies); i++) {
        const char *policy = cli_text(json_array_get(policies, i)), *origins = origins_of(cli, principal, policy);
        text = append(cli, text, json_array_size(policies) > 1 ? cli_printf(cli, "%s (%s)", origins, policy) : origins);
    }
    return text;
}

static void find_cells(struct cli *cli, const json_t *principal, const json_t *entry, const char *ret_cells[COLUMNS])
{
    const char *const cells[COLUMNS] = {
        [TYPE] = json_str(principal, "type", ""),
        [NAME] = json_str(principal, "name", ""),
        [ID] = json_str(principal, "id", ""),
        [NAMESPACE] = json_str(principal, "namespace", ""),
        [ENTITY] = json_str(principal, "person_name", ""),
        [LOGINS] = joined(cli, principal, "logins"),
        [OPERATIONS] = joined(cli, entry, "operations"),
        [WHERE] = json_str(entry, "where", ""),
        [EXCEPT] = joined(cli, entry, "except"),
        [CONDITIONS] = conditions_of(cli, entry),
        [RULE] = json_str(entry, "rule", ""),
        [POLICIES] = joined(cli, entry, "policies"),
        [THROUGH] = through_of(cli, principal, entry),
    };
    memcpy(ret_cells, cells, sizeof cells);
}

/* ---- CSV ---- */

/* What is not covered comes first, so that nobody takes the file for more than it is. */
static void print_csv(struct cli *cli, const json_t *data)
{
    const json_t *item, *entry;
    const char *cells[COLUMNS];
    size_t i, k;
    csv_print_header(header, COLUMNS);
    json_array_foreach(json_list_at(data, "unknown"), i, item)
        csv_print_row((const char *[COLUMNS]){[TYPE] = "not covered", [NOTE] = cli_text(item)}, COLUMNS);
    const char *operations = strchr(cli->argv[0], '/') == NULL ? cli->argv[0] : "all";
    const char *paths = joined(cli, data, "paths");
    csv_print_row((const char *[COLUMNS]){[TYPE] = "question", [OPERATIONS] = operations, [WHERE] = paths}, COLUMNS);
    json_array_foreach(json_list_at(data, "principals"), i, item) {
        json_array_foreach(json_list_at(item, "access"), k, entry) {
            find_cells(cli, item, entry, cells);
            csv_print_row(cells, COLUMNS);
        }
    }
}

/* ---- The table ---- */

static const char *with(struct cli *cli, const char *text, const char *before, const char *more, const char *after)
{
    return *more != '\0' ? cli_printf(cli, "%s%s%s%s", text, before, more, after) : text;
}

static void add_table_row(struct cli *cli, struct table *table, const char *const cells[COLUMNS])
{
    const char *name = strcmp(cells[TYPE], "entity") == 0 && *cells[ENTITY] != '\0' ? cells[ENTITY] : cells[NAME];
    const char *who = cli_printf(cli, "%s %s", cells[TYPE], name);
    if (strchr(name, '(') == NULL)
        who = with(cli, who, " (", cells[LOGINS], ")");
    if (strcmp(cells[TYPE], "token") == 0)
        who = with(cli, who, " (", cells[ID], ")");
    if (strcmp(cells[TYPE], "entity") != 0)
        who = with(cli, who, " of ", cells[ENTITY], "");
    table_row(table, with(cli, who, " in ", cells[NAMESPACE], ""),
              with(cli, cells[OPERATIONS], " (", cells[CONDITIONS], ")"),
              with(cli, cells[WHERE], " except ", cells[EXCEPT], ""), with(cli, cells[POLICIES], ": ", cells[RULE], ""),
              cells[THROUGH]);
}

static void print_table(struct cli *cli, const json_t *data)
{
    const json_t *principals = json_list_at(data, "principals"), *principal, *entry;
    const char *cells[COLUMNS];
    struct table table;
    size_t i, k;
    table_init(&table, &cli->arena, 5);
    table_header(&table, "Who", "May", "Where", "Policy and rule", "Through");
    json_array_foreach(principals, i, principal) {
        json_array_foreach(json_list_at(principal, "access"), k, entry) {
            find_cells(cli, principal, entry, cells);
            add_table_row(cli, &table, cells);
        }
    }
    if (json_array_size(principals) > 0) {
        output_table(&table);
        putchar('\n');
    }
    policy_print_summary(cli, data);
}

void policy_print_folders(struct cli *cli, const json_t *data)
{
    if (cli->format == FORMAT_CSV)
        print_csv(cli, data);
    else
        print_table(cli, data);
}
