/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A report is a numbered list of remaining tasks, followed by the result. Caveats that always apply are in the
 * command's help.
 */
#include "cli/command/entity_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "cli/command/credentials.h"
#include "cli/command/entity_lookup.h"
#include "cli/options.h"
#include "cli/output/output.h"

#define ROWS_MAX       50
#define ALIKE_ROWS_MAX 3 /* rows per mount and label, so that 200 tokens do not hide a certificate */

struct report {
    struct cli *cli;
    const json_t *data;
    bool is_dry_run;
    int n_steps;
};

static json_t *with_outcome(const struct report *report, const char *list, const char *outcome)
{
    json_t *chosen = cli_keep(report->cli, json_array()), *credential;
    size_t i;
    json_array_foreach(json_list_at(report->data, list), i, credential) {
        if (json_str_is(credential, "outcome", outcome))
            json_array_append(chosen, credential);
    }
    return chosen;
}

static const char *mount_of(struct cli *cli, const json_t *credential)
{
    return cli_printf(cli, "%s%s", json_str(credential, "namespace", ""), json_str(credential, "mount", ""));
}

/* Increments the counter for `key`, and returns its new value. */
static int64_t increment_count(json_t *counts, const char *key)
{
    json_object_set_new(counts, key, json_integer(json_int(counts, key, 0) + 1));
    return json_int(counts, key, 0);
}

static void print_rest(size_t n, size_t n_shown)
{
    if (n > n_shown)
        printf("... and %zu more; -format=json lists all.\n", n - n_shown);
}

/* The last column has the title `heading`, and shows the field `member` of each credential. */
static void print_rows(struct cli *cli, const json_t *credentials, const char *heading, const char *member)
{
    json_t *alike = cli_keep(cli, json_object());
    size_t n = json_array_size(credentials), n_shown = 0;
    struct table table;
    table_init(&table, &cli->arena, 5);
    table_header(&table, "Type", "Mount", "Name", "ID", heading);
    for (size_t i = 0; i < n && n_shown < ROWS_MAX; i++) {
        const json_t *credential = json_array_get(credentials, i);
        const char *id = cli_text(json_array_get(json_list_at(credential, "names"), 0)),
                   *mount = mount_of(cli, credential), *label = json_str(credential, "label", "");
        if (*label != '\0' && increment_count(alike, cli_printf(cli, "%s %s", mount, label)) > ALIKE_ROWS_MAX)
            continue;
        table_row(&table, json_str(credential, "type", ""), mount, label,
                  *id != '\0' ? id : json_str(credential, "id", ""), json_str(credential, member, "never"));
        n_shown++;
    }
    putchar('\n');
    output_table(&table);
    print_rest(n, n_shown);
}

static void print_step(struct report *report, const char *text)
{
    const char *line = cli_printf(report->cli, "%d. %s", ++report->n_steps, text);
    putchar('\n');
    text_print_wrapped(stdout, line, strlen(line), 0);
}

/* A step that consists of a title, a table of credentials, and what to do about them. */
struct list_step {
    const char *title;
    const char *heading, *member; /* of the last column: see print_rows() */
    const char *advice;
};

static void print_list(struct report *report, const json_t *credentials, const struct list_step *step)
{
    if (json_array_size(credentials) == 0)
        return;
    print_step(report, cli_printf(report->cli, "%s (%zu):", step->title, json_array_size(credentials)));
    print_rows(report->cli, credentials, step->heading, step->member);
    putchar('\n');
    text_print_wrapped(stdout, step->advice, strlen(step->advice), 0);
}

/* ---- The steps ---- */

static const struct list_step held_step = {"Held by this entity", "Expires", "expire_time",
                                           "Run this without -dry-run, to disable the entity and revoke these."};
static const struct list_step unconfirmed_step = {
    "NOT REVOKED YET", "Error", "revoke_error", "Do what the errors say, and run this again. The server keeps trying."};
static const struct list_step created_step = {
    "Created by this entity", "Expires", "expire_time",
    "Replace those that others depend on. Then add -created to revoke them all. To revoke only one, run "
    "\"coffer lease find ID\", which prints the command."};
static const struct list_step secret_id_logins_step = {
    "From logins with a secret ID or certificate that this entity created", "Expires", "expire_time",
    "-created does not revoke these, because an application may be using them. "
    "Revoke each that is not an application's: \"coffer lease find ID\" prints the command."};

static void print_held(struct report *report)
{
    const json_t *targets = with_outcome(report, "credentials", "would_revoke");
    if (report->is_dry_run && json_array_size(targets) == 0)
        print_step(report, "Run this without -dry-run, to disable the entity.");
    print_list(report, targets, &held_step);
    print_list(report, with_outcome(report, "credentials", "unconfirmed"), &unconfirmed_step);
}

/* Other servers know nothing of a revocation until they load the new CRL. */
static void print_crls(struct report *report)
{
    const json_t *ended = with_outcome(report, "credentials", report->is_dry_run ? "would_revoke" : "revoked"), *one;
    json_t *mounts = cli_keep(report->cli, json_array());
    size_t i;
    json_array_foreach(ended, i, one) {
        bool is_certificate = json_str_is(one, "type", "certificate") || json_flag(one, "certificate", false);
        if (is_certificate && !json_list_has(mounts, mount_of(report->cli, one)))
            json_array_append_new(mounts, json_string(mount_of(report->cli, one)));
    }
    if (json_array_size(mounts) > 0)
        print_step(report, cli_printf(report->cli, "Give the new CRL of %s to the servers that trust it.",
                                      credential_printable(report->cli, cli_join(report->cli, mounts, ", "))));
}

/* Prints each note on what no revocation can end, once for all credentials. */
static void print_notes(struct report *report)
{
    const json_t *ended = with_outcome(report, "credentials", report->is_dry_run ? "would_revoke" : "revoked"), *one;
    json_t *notes = cli_keep(report->cli, json_array());
    size_t i;
    json_array_foreach(ended, i, one) {
        const char *note = json_str(one, "revoke_note", NULL);
        if (note != NULL && !json_list_has(notes, note)) {
            json_array_append_new(notes, json_string(note));
            puts(credential_printable(report->cli, note));
        }
    }
}

/* Returns whether it printed a warning. */
static bool print_warnings(struct report *report)
{
    struct cli *cli = report->cli;
    int n_before = report->n_steps;
    const char *text;
    json_t *until;
    json_object_foreach(json_map_at(report->data, "revoke_warnings"), text, until) {
        char time[40] = "";
        if (json_integer_value(until) > 0)
            clock_format_rfc3339(clock_ns_of_s(json_integer_value(until)), time, sizeof time);
        print_step(report, cli_printf(cli, "WARNING! %s%s%s.", credential_printable(cli, text),
                                      *time != '\0' ? " until " : "", time));
    }
    if (json_int(report->data, "unattributed", 0) > 0)
        print_step(report,
                   cli_printf(cli,
                              "WARNING! Leases without a recorded holder: %lld. An earlier version issued them to "
                              "batch tokens, possibly to this entity's.",
                              (long long)json_int(report->data, "unattributed", 0)));
    return report->n_steps > n_before;
}

json_t *entity_report_unrevoked(struct cli *cli, const json_t *listing)
{
    json_t *unrevoked = cli_keep(cli, json_object()), *entity;
    const char *id;
    json_object_foreach(json_map_at(listing, "related"), id, entity) {
        if (!json_flag(entity, "entity_revoked", false))
            json_object_set(unrevoked, id, entity);
    }
    return unrevoked;
}

static const char *reason_note(struct cli *cli, const json_t *entity)
{
    const char *matched = json_str(entity, "matched", NULL);
    if (matched != NULL)
        return cli_printf(cli, ", because of the metadata %s", credential_printable(cli, matched));
    if (json_str_is(entity, "reason", "same_name"))
        return ", which has the same name";
    return json_str_is(entity, "reason", "same_login") ? ", which has had the same login" : "";
}

/* An entity with the same name may be another person, so the command suggested for it has -dry-run. */
void entity_report_others(struct cli *cli, FILE *out, json_t *entities)
{
    const char *id;
    json_t *entity;
    json_object_foreach(entities, id, entity) {
        bool is_dry_run = option_flag(cli, "dry-run") || json_str_is(entity, "reason", "same_name");
        fprintf(out, "  %s%s\n    coffer entity revoke%s%s%s%s %s\n", entity_title(cli, entity),
                reason_note(cli, entity), credential_namespace_flag(cli, json_str(entity, "entity_namespace", NULL)),
                option_flag(cli, "created") ? " -created" : "", option_flag(cli, "secret-ids") ? " -secret-ids" : "",
                is_dry_run ? " -dry-run" : "", credential_shell_word(cli, id));
    }
}

static void print_related(struct report *report)
{
    json_t *others = entity_report_unrevoked(report->cli, report->data);
    if (json_object_size(others) > 0)
        print_step(report, "Revoke each of these that is the same person. They are NOT REVOKED:");
    entity_report_others(report->cli, stdout, others);
    if (json_flag(report->data, "related_partial", false))
        print_step(report, "Look for them in the namespaces that are sealed or closed to you.");
}

static void print_former_creators(struct report *report)
{
    struct cli *cli = report->cli;
    const json_t *ids = json_list_at(report->data, "former_entity_ids");
    if (json_array_size(ids) == 0 || !option_flag(cli, "created"))
        return;
    print_step(report,
               "Revoke what a former entity of this login created, unless that was somebody else. NOT REVOKED:");
    for (size_t i = 0; i < json_array_size(ids); i++)
        printf("    coffer entity revoke%s -created%s %s\n", credential_namespace_flag(cli, NULL),
               report->is_dry_run ? " -dry-run" : "", credential_shell_word(cli, cli_text(json_array_get(ids, i))));
}

static void print_created(struct report *report)
{
    print_list(report, with_outcome(report, "credentials", "kept"), &created_step);
    print_list(report, json_list_at(report->data, "secret_id_logins"), &secret_id_logins_step);
    print_former_creators(report);
}

static void print_secret_ids(struct report *report, bool are_uncertain, const char *step)
{
    json_t *kept = with_outcome(report, "secret_ids", "kept");
    for (size_t i = json_array_size(kept); i > 0; i--)
        if (json_flag(json_array_get(kept, i - 1), "uncertain", false) != are_uncertain)
            json_array_remove(kept, i - 1);
    size_t n = json_array_size(kept);
    if (n > 0)
        print_step(report, cli_printf(report->cli, "%s (%zu):", step, n));
    for (size_t i = 0; i < n && i < ROWS_MAX; i++) {
        const json_t *one = json_array_get(kept, i);
        printf("  issued %s, expires %s\n    %s\n", json_str(one, "issue_time", "at an unknown time"),
               json_str(one, "expire_time", "never"), credential_revoke_command(report->cli, one));
    }
    print_rest(n, ROWS_MAX);
}

/*
 * Skips former logins, which a warning or a related entity already covers, and AppRole logins, which are ended by
 * destroying their secret IDs.
 */
static void print_logins(struct report *report)
{
    const json_t *login;
    size_t i, n = 0;
    json_array_foreach(json_list_at(report->data, "logins"), i, login) {
        if (json_flag(login, "former", false) || json_str_is(login, "type", "approle"))
            continue;
        if (n++ == 0)
            print_step(report, "Remove or reset these logins, which only the disabled entity blocks:");
        printf("  %s\n", entity_login_title(report->cli, report->data, login));
    }
    print_secret_ids(report, false, "Add -secret-ids to destroy the secret IDs that LOG IN AGAIN once it is enabled");
    print_secret_ids(report, true, "If the former role is theirs, destroy its secret IDs, which STILL LOG IN");
}

static void print_search(struct report *report)
{
    print_step(report, "Rotate what they have seen. Give this the audit files of all nodes:");
    printf("    coffer audit search%s -entity=%s -to-rotate FILE...\n", credential_namespace_flag(report->cli, NULL),
           json_str(report->data, "entity_id", ""));
}

/* ---- The result ---- */

static void print_counts(struct cli *cli, const json_t *credentials)
{
    json_t *counts = cli_keep(cli, json_object()), *credential;
    size_t i;
    json_array_foreach(credentials, i, credential) {
        increment_count(counts,
                        cli_printf(cli, "%s (%s)", mount_of(cli, credential), json_str(credential, "type", "")));
    }
    const char **keys = text_keys(counts, NULL);
    for (const char **key = keys; *key != NULL; key++)
        printf("%7lld  %s\n", (long long)json_int(counts, *key, 0), credential_printable(cli, *key));
    free((void *)keys);
}

static void print_result(struct report *report, bool has_warnings)
{
    const json_t *ended = with_outcome(report, "credentials", report->is_dry_run ? "would_revoke" : "revoked"),
                 *ids = json_list_at(report->data, "entity_ids");
    const char *id = json_str(report->data, "entity_id", "");
    if (json_str_is(report->data, "entity_name", ""))
        printf("\nThe entity %s does not exist. If it was deleted, its logins still work.\n", id);
    else
        printf("\nThe entity %s %s disabled.\n", id, report->is_dry_run ? "would be" : "is");
    for (size_t i = 1; i < json_array_size(ids); i++)
        printf("This includes its former entity %s.\n", cli_text(json_array_get(ids, i)));
    printf("%s %zu credential%s, and its own batch tokens.%s\n",
           report->is_dry_run ? "Dry run: would revoke" : "Revoked", json_array_size(ended),
           json_array_size(ended) == 1 ? "" : "s",
           has_warnings && !report->is_dry_run ? " Some may still work: see the warnings." : "");
    print_counts(report->cli, ended);
    print_notes(report);
    puts("A person may have access that the server does not know of: see -help.");
}

int entity_report_print(struct cli *cli, const json_t *data)
{
    struct report report = {.cli = cli, .data = data, .is_dry_run = json_flag(data, "dry_run", false)};
    size_t n_others = json_object_size(entity_report_unrevoked(cli, data));
    if (cli->format != FORMAT_TABLE && n_others > 0)
        fprintf(stderr, "WARNING! Entities in \"related\" that may be the same person, and are not revoked: %zu.\n",
                n_others);
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, data);
    printf("To do for %s:\n", entity_title(cli, data));
    print_held(&report);
    bool has_warnings = print_warnings(&report);
    print_crls(&report);
    print_related(&report);
    print_created(&report);
    print_logins(&report);
    print_search(&report);
    print_result(&report, has_warnings);
    return EXIT_OK;
}
