/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command/entity_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "cli/command/credentials.h"
#include "cli/command/entity_lookup.h"
#include "cli/options.h"
#include "cli/output/output.h"

#define ROWS_MAX 50

static json_t *with_outcome(struct cli *cli, const json_t *credentials, const char *outcome)
{
    json_t *chosen = cli_keep(cli, json_array()), *credential;
    size_t i;
    json_array_foreach(credentials, i, credential)
    {
        if (strcmp(json_str(credential, "outcome", ""), outcome) == 0)
            json_array_append(chosen, credential);
    }
    return chosen;
}

static const char *mount_of(struct cli *cli, const json_t *credential)
{
    return cli_printf(cli, "%s%s", json_str(credential, "namespace", ""), json_str(credential, "mount", ""));
}

static void print_counts(struct cli *cli, const json_t *credentials)
{
    json_t *counts = cli_keep(cli, json_object()), *credential;
    size_t i;
    json_array_foreach(credentials, i, credential)
    {
        const char *key = cli_printf(cli, "%s (%s)", mount_of(cli, credential), json_str(credential, "type", ""));
        json_object_set_new(counts, key, json_integer(json_int(counts, key, 0) + 1));
    }
    const char **keys = text_keys(counts, NULL);
    for (const char **key = keys; *key != NULL; key++)
        printf("%7lld  %s\n", (long long)json_int(counts, *key, 0), credential_printable(cli, *key));
    free((void *)keys);
}

/* The last column has a heading and a member of its own. */
static void print_rows(struct cli *cli, const json_t *credentials, const char *heading, const char *member)
{
    size_t n = json_array_size(credentials);
    struct table table;
    table_init(&table, &cli->arena, 4);
    table_header(&table, "Type", "Mount", "Credential", heading);
    for (size_t i = 0; i < n && i < ROWS_MAX; i++) {
        const json_t *credential = json_array_get(credentials, i);
        const char *name = cli_text(json_array_get(json_list_at(credential, "names"), 0));
        table_row(&table, json_str(credential, "type", ""), mount_of(cli, credential),
                  *name != '\0' ? name : json_str(credential, "id", ""), json_str(credential, member, "never"));
    }
    output_table(&table);
    if (n > ROWS_MAX)
        printf("... and %zu more; -format=json lists all.\n", n - ROWS_MAX);
}

static void print_lists(struct cli *cli, const json_t *report)
{
    static const struct {
        const char *outcome, *title, *heading, *member;
    } lists[] = {
        {"would_revoke", "Would be revoked", "Expires", "expire_time"},
        {"unconfirmed", "NOT REVOKED YET; the server keeps trying", "Error", "revoke_error"},
        {"outlives_lease", "STILL WORKING, because revoking the lease does not end them", "Lease expiry",
         "expire_time"},
        {"kept", "Created by this entity; revoked only with -created", "Expires", "expire_time"},
    };
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const json_t *credentials = with_outcome(cli, json_list_at(report, "credentials"), lists[i].outcome);
        if (json_array_size(credentials) == 0)
            continue;
        printf("\n%s (%zu):\n\n", lists[i].title, json_array_size(credentials));
        print_rows(cli, credentials, lists[i].heading, lists[i].member);
    }
}

static void print_paragraph(const char *text)
{
    putchar('\n');
    text_print_wrapped(stdout, text, strlen(text), 0);
}

static void print_warnings(struct cli *cli, const json_t *report)
{
    const char *text;
    json_t *until;
    json_object_foreach(json_map_at(report, "revoke_warnings"), text, until)
    {
        char time[40] = "";
        if (json_integer_value(until) > 0)
            clock_format_rfc3339(clock_ns_of_s(json_integer_value(until)), time, sizeof time);
        print_paragraph(
            cli_printf(cli, "WARNING! %s%s%s.", credential_printable(cli, text), *time != '\0' ? " until " : "", time));
    }
    if (json_int(report, "unattributed", 0) > 0)
        print_paragraph(cli_printf(cli,
                                   "WARNING! Leases without a recorded holder: %lld. An earlier version issued them to "
                                   "batch tokens, possibly to this entity's.",
                                   (long long)json_int(report, "unattributed", 0)));
}

static void print_summary(struct cli *cli, const json_t *report)
{
    bool is_dry_run = json_flag(report, "dry_run", false);
    const json_t *ended =
        with_outcome(cli, json_list_at(report, "credentials"), is_dry_run ? "would_revoke" : "revoked");
    const char *name = credential_printable(cli, json_str(report, "entity_name", "")),
               *id = json_str(report, "entity_id", "");
    if (*name == '\0')
        printf("The entity %s does not exist. If it was deleted, its logins still work.\n", id);
    else
        printf("The entity %s (%s) %s disabled.\n", name, id, is_dry_run ? "would be" : "is");
    printf("%s %zu credential%s, and any batch tokens.\n", is_dry_run ? "Dry run: would revoke" : "Revoked",
           json_array_size(ended), json_array_size(ended) == 1 ? "" : "s");
    print_counts(cli, ended);
    for (size_t i = 1; i < json_array_size(json_list_at(report, "entity_ids")); i++)
        printf("This includes its former entity %s.\n",
               cli_text(json_array_get(json_list_at(report, "entity_ids"), i)));
    if (!is_dry_run && json_object_size(json_map_at(report, "revoke_warnings")) > 0)
        puts("Some may still work: see the warnings below.");
}

/* ---- What still works ---- */

json_t *entity_report_unrevoked(struct cli *cli, const json_t *listing)
{
    json_t *unrevoked = cli_keep(cli, json_object()), *entity;
    const char *id;
    json_object_foreach(json_map_at(listing, "related"), id, entity)
    {
        if (!json_flag(entity, "entity_revoked", false))
            json_object_set(unrevoked, id, entity);
    }
    return unrevoked;
}

void entity_report_others(struct cli *cli, FILE *out, const char *title, json_t *entities)
{
    const char *id;
    json_t *entity;
    if (json_object_size(entities) > 0)
        fprintf(out, "\n%s (%zu):\n", title, json_object_size(entities));
    json_object_foreach(entities, id, entity)
    {
        fprintf(out, "\n  %s%s\n    coffer entity revoke%s%s%s%s %s\n", entity_title(cli, entity),
                strcmp(json_str(entity, "reason", ""), "same_login") == 0 ? ", which has had the same login" : "",
                credential_namespace_flag(cli, json_str(entity, "entity_namespace", NULL)),
                option_flag(cli, "created") ? " -created" : "", option_flag(cli, "secret-ids") ? " -secret-ids" : "",
                option_flag(cli, "dry-run") ? " -dry-run" : "", credential_shell_word(cli, id));
    }
}

static void print_secret_ids(struct cli *cli, const json_t *report, bool are_uncertain, const char *title)
{
    json_t *kept = with_outcome(cli, json_list_at(report, "secret_ids"), "kept");
    for (size_t i = json_array_size(kept); i > 0; i--)
        if (json_flag(json_array_get(kept, i - 1), "uncertain", false) != are_uncertain)
            json_array_remove(kept, i - 1);
    size_t n = json_array_size(kept);
    if (n > 0)
        printf("\n%s (%zu):\n", title, n);
    for (size_t i = 0; i < n && i < ROWS_MAX; i++) {
        const json_t *one = json_array_get(kept, i);
        printf("\n  issued %s, expires %s\n    %s\n", json_str(one, "issue_time", "at an unknown time"),
               json_str(one, "expire_time", "never"), credential_revoke_command(cli, one));
    }
    if (n > ROWS_MAX)
        printf("... and %zu more; -format=json lists all.\n", n - ROWS_MAX);
}

static void print_former_creators(struct cli *cli, const json_t *report)
{
    const json_t *ids = json_list_at(report, "former_entity_ids");
    if (json_array_size(ids) == 0 || !option_flag(cli, "created"))
        return;
    puts("\nNOT REVOKED: a former entity of this login may have been somebody else's.\n"
         "To revoke the credentials and batch tokens that it created:\n");
    for (size_t i = 0; i < json_array_size(ids); i++)
        printf("    coffer entity revoke%s -created%s %s\n", credential_namespace_flag(cli, NULL),
               option_flag(cli, "dry-run") ? " -dry-run" : "",
               credential_shell_word(cli, cli_text(json_array_get(ids, i))));
}

static void print_not_covered(struct cli *cli, const json_t *report)
{
    const json_t *login;
    size_t i;
    puts("\nNot covered:");
    json_array_foreach(json_list_at(report, "logins"), i, login)
    {
        if (json_flag(login, "former", false)) /* a warning or a related entity names it */
            continue;
        printf("  - The login %s at %s%s, once the entity is enabled, merged or deleted.\n",
               credential_printable(cli, json_str(login, "name", "")), json_str(report, "entity_namespace", ""),
               credential_printable(cli, json_str(login, "mount", "")));
    }
    if (json_flag(report, "related_partial", false))
        puts("  - Their entities in namespaces that are sealed or very large, or that you may not search.");
    if (!option_flag(cli, "created"))
        puts("  - Without -created: batch tokens that it created for others.");
    puts("  - Logins under another name, also with a password or secret ID that it created.\n"
         "  - Accounts with which they have never logged in.\n"
         "  - Logins whose alias was deleted under 2.2.0 or earlier.\n"
         "  - Until you revoke them: tokens, secret IDs and leases that it has unwrapped.\n"
         "  - Until they expire: AWS sessions whose lease had ended, SSH and no_store\n"
         "    certificates, identity tokens, and wrapped responses.\n"
         "  - Until you rotate them: the static secrets that it has seen.\n\n"
         "The audit log has the last three:");
    printf("\n    coffer audit search%s -entity=%s -to-rotate FILE...\n", credential_namespace_flag(cli, NULL),
           json_str(report, "entity_id", ""));
}

int entity_report_print(struct cli *cli, const json_t *report)
{
    if (json_map_at(report, "related") == NULL)
        fputs("WARNING! This server is too old to find the person's other entities, or their secret IDs.\n", stderr);
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, report);
    print_summary(cli, report);
    print_lists(cli, report);
    print_warnings(cli, report);
    entity_report_others(cli, stdout, "NOT REVOKED; run the command for each that is the same person",
                         entity_report_unrevoked(cli, report));
    print_former_creators(cli, report);
    print_secret_ids(cli, report, false, "Secret IDs that LOG IN AGAIN once it is enabled; -secret-ids destroys all");
    print_secret_ids(cli, report, true, "Secret IDs of a former role that STILL LOG IN; destroy them if it is theirs");
    print_not_covered(cli, report);
    return EXIT_OK;
}
