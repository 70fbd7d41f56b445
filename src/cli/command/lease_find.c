/* SPDX-License-Identifier: Apache-2.0 */
/* lease_find.c — `coffer lease find`. */
#include <stdio.h>
#include <string.h>

#include "base/secret.h"
#include "cli/client/api.h"
#include "cli/command/credentials.h"
#include "cli/command/lease.h"
#include "cli/output/field.h"
#include "cli/output/output.h"

#define VALUE_MAX 8192

static void add_origin(struct cli *cli, struct table *table, const json_t *credential, const char *name)
{
    static const char *const members[] = {"login_path", "role", "accessor", "entity_id", "entity_name"};
    const json_t *origin = json_map_at(credential, name);
    table_row_if_set(table, name, json_str(origin, "person_name", json_str(origin, "display_name", "")));
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        table_row_if_set(table, cli_printf(cli, "%s_%s", name, members[i]), json_str(origin, members[i], ""));
}

static void print_facts(struct cli *cli, const json_t *credential)
{
    static const char *const members[] = {"type",  "label",        "id",         "namespace",
                                          "state", "revoke_error", "issue_time", "expire_time"};
    struct table table;
    table_init_key_value(&table, &cli->arena);
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        table_row_if_set(&table, members[i], json_str(credential, members[i], ""));
    table_row_if_set(&table, "outlives_token", json_flag(credential, "outlives_token", false) ? "true" : "");
    table_row_if_set(&table, "names", cli_join(cli, json_list_at(credential, "names"), ", "));
    if (json_map_at(credential, "holder") == NULL && json_map_at(credential, "created_by") == NULL)
        table_row_if_set(&table, "holder", "not recorded, or in a parent namespace: see the audit log");
    add_origin(cli, &table, credential, "holder");
    add_origin(cli, &table, credential, "created_by");
    output_table(&table);
}

static void suggest_revoking(struct cli *cli, const json_t *credential)
{
    const json_t *holder = json_map_at(credential, "holder");
    const char *accessor = json_str(holder, "accessor", "");
    if (json_flag(credential, "locked_out", false))
        fputs("\nIt is revoked, and no longer works.\n", stdout);
    else
        printf("\nTo revoke it:\n\n    %s\n", credential_revoke_command(cli, credential));
    if (json_str_is(credential, "type", "token"))
        fputs("\nThat ends its leases too, except those of roles with outlives_token.\n", stdout);
    if (*accessor != '\0' && json_str_is(credential, "type", "lease"))
        printf(
            "\nTo revoke its token, with that token's children and leases:\n\n    coffer token revoke%s -accessor %s\n",
            credential_namespace_flag(cli, json_str(holder, "token_namespace", "")),
            credential_shell_word(cli, accessor));
}

static void suggest_entity(struct cli *cli, const json_t *origin, const char *purpose, const char *words)
{
    if (*json_str(origin, "entity_id", "") != '\0')
        printf("\n%s:\n\n    coffer entity %s%s %s\n", purpose, words,
               credential_namespace_flag(cli, json_str(origin, "entity_namespace", "")),
               credential_shell_word(cli, json_str(origin, "entity_id", "")));
}

static int print_found(struct cli *cli, const json_t *found)
{
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, found);
    for (size_t i = 0; i < json_array_size(found); i++) {
        const json_t *credential = json_array_get(found, i);
        fputs(i > 0 ? "\n" : "", stdout);
        print_facts(cli, credential);
        suggest_revoking(cli, credential);
        suggest_entity(cli, json_map_at(credential, "holder"), "To revoke everything that its holder has",
                       json_str_is(credential, "type", "secret_id") ? "revoke -secret-ids" : "revoke");
        suggest_entity(cli, json_map_at(credential, "created_by"), "To see what else its creator has",
                       "revoke -dry-run");
    }
    return EXIT_OK;
}

/* A certificate with a lease is found twice: first as its lease, and then as its certificate record. */
static bool is_leased_certificate(const json_t *found)
{
    const json_t *lease = json_array_get(found, 0), *record = json_array_get(found, 1);
    return json_array_size(found) == 2 && json_str_is(lease, "type", "lease") &&
           json_str_is(record, "type", "certificate") &&
           json_equal(json_object_get(lease, "namespace"), json_object_get(record, "namespace")) &&
           json_equal(json_object_get(lease, "mount"), json_object_get(record, "mount"));
}

/*
 * Prints a field of the credential or of its holder. Refuses multiple matches, so that a script never acts on a guess.
 */
static int print_field(struct cli *cli, const json_t *found, const char *name)
{
    json_t *fields = cli_keep(cli, json_copy(json_array_get(found, 0)));
    if (json_array_size(found) > 1 && !is_leased_certificate(found))
        return cli_refuse("%zu credentials match. Leave out -field to see them.", json_array_size(found));
    json_object_update_missing(fields, json_map_at(fields, "holder"));
    return field_print(cli, fields, name, "credential");
}

/* Returns the value to search for, or NULL if it is empty or not UTF-8. */
static const char *read_value(struct cli *cli)
{
    char line[VALUE_MAX + 2] = "";
    const char *given = strcmp(cli->argv[0], "-") == 0 ? fgets(line, sizeof line, stdin) : cli->argv[0];
    json_t *value = json_string(cli_trim(cli, given != NULL ? given : "", ""));
    secret_wipe(line, sizeof line);
    return value != NULL && json_string_length(cli_keep(cli, value)) > 0 ? json_string_value(value) : NULL;
}

/* On standard error, so that a script gets only the credentials that work. */
static void report_revocations(struct cli *cli, const json_t *revocations)
{
    const json_t *revocation;
    size_t i;
    json_array_foreach(revocations, i, revocation) {
        const char *text = cli_printf(cli, "The %s %s of %s%s was revoked at %s.", json_str(revocation, "type", ""),
                                      json_str(revocation, "id", ""), json_str(revocation, "namespace", ""),
                                      json_str(revocation, "mount", ""), json_str(revocation, "revoke_time", ""));
        fprintf(stderr, "%s\n", credential_printable(cli, text));
    }
}

int lease_find(struct cli *cli)
{
    const char *value = read_value(cli), *field = output_wanted_field(cli);
    json_t *all;
    if (value == NULL)
        return cli_mistake("The value must be UTF-8, and not empty");
    api_stop_wrapping(cli);
    if (credentials_fetch(cli, "sys/leases/find", value, &all) != OK)
        return cli_fail(cli, "Error searching for the credential");
    const json_t *found = json_list_at(cli_keep(cli, all), "credentials");
    const json_t *revocations = json_list_at(all, "revocations");
    credentials_warn_of_unread(cli, all);
    report_revocations(cli, revocations);
    if (json_array_size(found) > 0)
        return field != NULL ? print_field(cli, found, field) : print_found(cli, found);
    if (field == NULL)
        print_found(cli, found);
    if (json_array_size(revocations) > 0)
        return EXIT_REMOTE;
    return cli_refuse(
        "No credential matches in the namespaces that you may search. Revoked and expired ones are not listed.\n"
        "Static roles, batch tokens and some AWS sessions cannot be found this way, even if they work. To see who\n"
        "received it:\n\n"
        "    coffer audit search -value=VALUE FILE...");
}
