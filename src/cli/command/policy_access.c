/* SPDX-License-Identifier: Apache-2.0 */
/* policy_access.c — `coffer policy explain`, `who-can`, `holders` and `diff`. */
#include <stdio.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/command/entity_lookup.h"
#include "cli/command/policy.h"
#include "cli/data_args.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/printable.h"

#define EXIT_WOULD_BE_REFUSED 3
#define HIGHEST_LIMIT         20000

const struct option_def policy_explain_options[] = {
    {"accessor", OPTION_TEXT, "Ask about the token with this accessor.", NULL, NULL},
    {"entity", OPTION_TEXT, "Ask about a token of the entity with this ID, name or alias.", NULL, NULL},
    {"policy", OPTION_LIST, "Ask about a token with this policy. Can be repeated, and combined with -entity.", NULL,
     NULL},
    {"draft", OPTION_MAP, "NAME=FILE: use this file instead of the stored policy. Can be repeated.", NULL, NULL},
    {"remote-address", OPTION_TEXT, "With -accessor: the IP address that the request comes from.", NULL, NULL},
    {0},
};

const struct option_def policy_limit_option[] = {
    {"limit", OPTION_NUMBER, "How many of each type to list, up to 20000. The default is 1000.", NULL, NULL},
    {0},
};

const struct option_def policy_diff_options[] = {
    {"delete", OPTION_FLAG, "Show the effect of deleting the policy.", NULL, NULL},
    {0},
};

typedef void printer(struct cli *cli, const json_t *data);

/* Borrows the body. */
static int query_and_print(struct cli *cli, const char *route, json_t *body, printer *print)
{
    json_t *reply;
    api_stop_wrapping(cli);
    if (api_call(cli, "POST", cli_printf(cli, "sys/policies/%s", route), NULL, json_incref(body), &reply) != OK)
        return cli_fail(cli, "Error evaluating policies");
    const json_t *data = json_map_at(reply, "data");
    if (data == NULL)
        return cli_refuse("Error evaluating policies: the response has no data");
    output_warnings(reply);
    if (json_str(body, "policy", NULL) != NULL)
        policy_print_lint(cli, json_str(body, "policy", ""), json_list_at(data, "findings"));
    int code = EXIT_OK;
    if (cli->format == FORMAT_TABLE || cli->format == FORMAT_CSV)
        print(cli, data);
    else
        code = output_value(cli, data);
    return json_flag(data, "allowed", true) ? code : EXIT_WOULD_BE_REFUSED;
}

static const char *append_item(struct cli *cli, const char *list, const char *item)
{
    return *list != '\0' ? cli_printf(cli, "%s, %s", list, item) : item;
}

static const char *join_member(struct cli *cli, const json_t *object, const char *key)
{
    const json_t *list = json_list_at(object, key);
    const char *text = "";
    for (size_t i = 0; i < json_array_size(list); i++)
        text = append_item(cli, text, cli_text(json_array_get(list, i)));
    return text;
}

/* An argument that is not UTF-8 becomes empty, which the server refuses. */
static json_t *text_value(const char *text)
{
    json_t *value = json_string(text);
    return value != NULL ? value : json_string("");
}

static json_t *request_body(struct cli *cli)
{
    return cli_keep(cli,
                    json_pack("{s:o, s:o}", "operation", text_value(cli->argv[0]), "path", text_value(cli->argv[1])));
}

static json_t *name_body(struct cli *cli)
{
    return cli_keep(cli, json_pack("{s:o}", "name", text_value(policy_name_argument(cli))));
}

/* ---- explain ---- */

static void print_explanation(struct cli *cli, const json_t *data)
{
    struct table table;
    const json_t *rule;
    size_t i;
    table_init(&table, &cli->arena, 2);
    const char *verdict = json_str_is(data, "reason", "needs_approval") ? "Needs approval" : "Refused";
    table_row(&table, json_flag(data, "allowed", false) ? "Allowed" : verdict, json_str(data, "message", ""));
    if (json_list_at(data, "capabilities") != NULL)
        table_row(&table, "Rule",
                  cli_printf(cli, "%s [%s]", json_str(data, "rule", ""), join_member(cli, data, "capabilities")));
    table_row_if_set(&table, "Login", json_str(data, "login", ""));
    if (json_list_at(data, "policies") != NULL)
        table_row(&table, "Policies", join_member(cli, data, "policies"));
    json_array_foreach(json_list_at(data, "overridden"), i, rule) {
        table_row(&table, "Overrides",
                  cli_printf(cli, "%s [%s] of the policy %s", json_str(rule, "rule", ""),
                             join_member(cli, rule, "capabilities"), json_str(rule, "policy", "")));
    }
    output_table(&table);
}

/* Returns the only entity that is shown as "CLAIM (login)", or NULL. */
static json_t *only_shown_with(struct cli *cli, const char *claim, json_t *entities)
{
    const char *start = cli_printf(cli, "%s (", claim), *id;
    json_t *entity, *found = NULL;
    json_object_foreach(entities, id, entity) {
        if (strncasecmp(json_str(entity, "person_name", ""), start, strlen(start)) != 0)
            continue;
        if (found != NULL)
            return NULL;
        found = entity;
    }
    return found;
}

/* People may choose their claims, so whoever is found by one is named in full. */
static int add_entity_by_login(struct cli *cli, const char *name, json_t *body)
{
    json_t *found, *entity = NULL;
    bool is_missing = cli->status == 404;
    if (entity_lookup(cli, name, NULL, &found) != OK && !(is_missing && cli->status == 403))
        return cli_fail(cli, "Error reading the entity");
    if (json_object_size(json_map_at(found, "entities")) == 0)
        entity = only_shown_with(cli, name, json_map_at(found, "related"));
    if (entity != NULL)
        fprintf(stderr, "For %s:\n", printable_line(cli, json_str(entity, "person_name", "")));
    int code = entity != NULL ? EXIT_OK : entity_choose(cli, name, found, &entity);
    json_object_set(body, "entity_id", json_object_get(entity, "entity_id"));
    return code;
}

/* Tries the entity's name before its aliases, since that lookup needs fewer permissions. */
static int add_entity(struct cli *cli, json_t *body)
{
    const char *entity = option_text(cli, "entity");
    json_t *reply = NULL;
    if (entity == NULL)
        return EXIT_OK;
    if (!entity_is_id(entity) && api_preflight(cli, cli_printf(cli, "identity/entity/name/%s", entity), &reply) != OK)
        return add_entity_by_login(cli, entity, body);
    json_object_set_new(body, "entity_id", text_value(json_str(json_map_at(reply, "data"), "id", entity)));
    return EXIT_OK;
}

static int add_drafts(struct cli *cli, json_t *body)
{
    json_t *drafts = cli_keep(cli, json_object()), *file;
    const char *name;
    json_object_foreach(option_map(cli, "draft"), name, file) {
        json_t *text = policy_read_file(cli, cli_text(file));
        if (text == NULL)
            return EXIT_LOCAL;
        json_object_set(drafts, arena_lower(&cli->arena, name), text);
    }
    if (json_object_size(drafts) > 0)
        json_object_set(body, "drafts", drafts);
    return EXIT_OK;
}

int policy_explain(struct cli *cli)
{
    bool is_self = !option_is_set(cli, "accessor") && !option_is_set(cli, "entity") && !option_is_set(cli, "policy");
    json_t *body = request_body(cli), *data;
    if (is_self && option_is_set(cli, "draft"))
        return cli_mistake("-draft needs -accessor, -entity or -policy");
    if (option_is_set(cli, "remote-address") && !option_is_set(cli, "accessor"))
        return cli_mistake("-remote-address needs -accessor");
    if (!data_args_take(cli, 2, &data))
        return EXIT_LOCAL;
    json_object_set_new(body, "data", data);
    option_into(cli, "accessor", body, NULL);
    option_into(cli, "policy", body, "policies");
    option_into(cli, "remote-address", body, NULL);
    option_into(cli, "wrap-ttl", body, NULL);
    int code = add_drafts(cli, body);
    if (code == EXIT_OK)
        code = add_entity(cli, body);
    return code == EXIT_OK && !cli->is_dry_run
               ? query_and_print(cli, is_self ? "explain-self" : "explain", body, print_explanation)
               : code;
}

/* ---- who-can and holders ---- */

/* Formats the counts, as in "2 entities, 1 group". */
static const char *format_counts(struct cli *cli, const json_t *roster)
{
    static const char *const types[][2] = {
        {"entity", "entities"}, {"group", "groups"}, {"role", "roles"}, {"token", "tokens"}};
    const char *text = "";
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        long long n = json_int(json_map_at(roster, "counts"), types[i][0], 0);
        if (n > 0)
            text = append_item(cli, text, cli_printf(cli, "%lld %s", n, types[i][n > 1]));
    }
    return *text != '\0' ? text : "nobody";
}

static const char *name_of(struct cli *cli, const json_t *principal)
{
    const char *name = json_str(principal, "name", ""), *logins = join_member(cli, principal, "logins");
    const char *namespace = json_str(principal, "namespace", "");
    if (json_str_is(principal, "type", "entity"))
        name = json_str(principal, "person_name", name);
    else if (json_str(principal, "person_name", NULL) != NULL)
        name = cli_printf(cli, "%s of %s", name, json_str(principal, "person_name", ""));
    if (*logins != '\0' && strchr(name, '(') == NULL)
        name = cli_printf(cli, "%s (%s)", name, logins);
    return *namespace != '\0' ? cli_printf(cli, "%s in %s", name, namespace) : name;
}

static const char *rule_of(struct cli *cli, const json_t *principal)
{
    const char *rule = json_str(principal, "rule", ""), *condition = json_str(principal, "condition", NULL);
    const json_t *second = json_map_at(principal, "second_path");
    if (second != NULL)
        rule =
            cli_printf(cli, "%s, by %s on %s", rule, json_str(second, "operation", ""), json_str(second, "path", ""));
    if (json_object_get(principal, "approval") != NULL)
        rule = cli_printf(cli, "%s, after approval by %s", rule, json_str(principal, "approval", ""));
    if (condition == NULL)
        return rule;
    return cli_printf(cli, "%s (%s)", rule,
                      strcmp(condition, "identity") == 0 ? "depends on who logs in" : "restricted");
}

static void print_unknown(struct cli *cli, const json_t *data)
{
    const json_t *unknown = json_list_at(data, "unknown");
    puts("\nNot covered:");
    for (size_t i = 0; i < json_array_size(unknown); i++)
        printf("  - %s\n", printable_line(cli, cli_text(json_array_get(unknown, i))));
}

void policy_print_summary(struct cli *cli, const json_t *data)
{
    printf("Found %s.%s\n", format_counts(cli, data),
           json_flag(data, "truncated", false) ? " Not all are listed: see -limit." : "");
    print_unknown(cli, data);
}

static void print_roster(struct cli *cli, const json_t *data, size_t columns)
{
    struct table table;
    const json_t *rows = json_list_at(data, "principals"), *row;
    size_t i;
    table_init(&table, &cli->arena, columns);
    table_header(&table, "Type", "Name", "ID or accessor", "Policies", "Rule");
    json_array_foreach(rows, i, row) {
        table_row(&table, json_str(row, "type", ""), name_of(cli, row), json_str(row, "id", ""),
                  join_member(cli, row, "policies"), rule_of(cli, row));
    }
    if (json_array_size(rows) > 0) {
        output_table(&table);
        putchar('\n');
    }
    policy_print_summary(cli, data);
}

static void print_who_can(struct cli *cli, const json_t *data)
{
    if (json_flag(data, "unauthenticated", false))
        puts("Anybody: policies do not apply to this path.");
    else
        print_roster(cli, data, 5);
}

static void print_holders(struct cli *cli, const json_t *data)
{
    print_roster(cli, data, 3);
}

/* The path of a list ends in a slash without being meant as a folder. */
static bool is_one_request(const struct cli *cli)
{
    if (cli->argc != 2 || strpbrk(cli->argv[0], "/,") != NULL)
        return false;
    const char *slash = strrchr(cli->argv[1], '/');
    bool is_folder = slash != NULL && (slash[1] == '\0' || strcmp(slash, "/*") == 0);
    return !is_folder || (slash[1] == '\0' && (strcmp(cli->argv[0], "list") == 0 || strcmp(cli->argv[0], "scan") == 0));
}

/* The first argument names operations, unless it has a slash. */
static json_t *folders_body(struct cli *cli)
{
    json_t *paths = json_array(), *body = cli_keep(cli, json_pack("{s:o}", "paths", paths));
    bool has_operations = strchr(cli->argv[0], '/') == NULL;
    if (has_operations)
        json_object_set_new(body, "operations", text_value(cli->argv[0]));
    for (int i = has_operations; i < cli->argc; i++)
        json_array_append_new(paths, text_value(is_one_request(cli) ? cli_trim_path(cli, cli->argv[i]) : cli->argv[i]));
    if (cli->format == FORMAT_CSV)
        json_object_set_new(body, "limit", json_integer(HIGHEST_LIMIT));
    return body;
}

int policy_who_can(struct cli *cli)
{
    if (cli->argc == 1 && strchr(cli->argv[0], '/') == NULL)
        return cli_mistake("Give a PATH, or a folder such as secret/prod/");
    bool is_brief = is_one_request(cli) && cli->format != FORMAT_CSV;
    json_t *body = is_brief ? request_body(cli) : folders_body(cli);
    option_into(cli, "limit", body, NULL);
    return query_and_print(cli, "who-can", body, is_brief ? print_who_can : policy_print_folders);
}

int policy_holders(struct cli *cli)
{
    json_t *body = name_body(cli);
    option_into(cli, "limit", body, NULL);
    return query_and_print(cli, "holders", body, print_holders);
}

/* ---- diff ---- */

static const char *approval_text(struct cli *cli, const json_t *change, const char *when)
{
    const char *needs = json_str(change, when, NULL);
    return needs != NULL ? cli_printf(cli, "after approval by %s", needs) : "without approval";
}

static void add_approval_rows(struct cli *cli, const json_t *change, struct table *table)
{
    const char *capability;
    json_t *approvers;
    json_object_foreach(json_map_at(change, "approvals"), capability, approvers) {
        const char *text = cli_printf(cli, "%s %s", capability, approval_text(cli, approvers, "after"));
        if (!json_list_has(json_list_at(change, "gained"), capability))
            text = cli_printf(cli, "%s; until now %s", text, approval_text(cli, approvers, "before"));
        table_row(table, "Approval", text);
    }
}

static void print_change(struct cli *cli, const json_t *change)
{
    struct table table;
    const json_t *row;
    size_t i;
    table_init(&table, &cli->arena, 2);
    table_row(&table, "Path", json_str(change, "path", ""));
    if (json_array_size(json_list_at(change, "gained")) > 0)
        table_row(&table, "Gained", join_member(cli, change, "gained"));
    if (json_array_size(json_list_at(change, "lost")) > 0)
        table_row(&table, "Lost", join_member(cli, change, "lost"));
    if (json_flag(change, "restrictions_changed", false))
        table_row(&table, "Changed", "restrictions on requests");
    add_approval_rows(cli, change, &table);
    table_row(
        &table, "Affects",
        cli_printf(cli, "%s%s", format_counts(cli, change), json_flag(change, "truncated", false) ? ", such as" : ""));
    json_array_foreach(json_list_at(change, "principals"), i, row) {
        table_row(&table, cli_printf(cli, "- %s", json_str(row, "type", "")), name_of(cli, row));
    }
    output_table(&table);
    putchar('\n');
}

static void print_diff(struct cli *cli, const json_t *data)
{
    const json_t *changes = json_list_at(data, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++)
        print_change(cli, json_array_get(changes, i));
    if (json_flag(data, "changes_truncated", false))
        puts("There are more changes than can be listed.");
    printf("%sThe policy is held by %s.\n", json_array_size(changes) == 0 ? "No change of access was found. " : "",
           format_counts(cli, data));
    print_unknown(cli, data);
}

int policy_diff(struct cli *cli)
{
    json_t *body = name_body(cli);
    if (option_flag(cli, "delete") == (cli->argc == 2))
        return cli_mistake("Give either FILE or -delete");
    if (cli->argc == 2) {
        json_t *text = policy_read_file(cli, cli->argv[1]);
        if (text == NULL)
            return EXIT_LOCAL;
        json_object_set(body, "policy", text);
    }
    return query_and_print(cli, "diff", body, print_diff);
}
