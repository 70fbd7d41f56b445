/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command/credentials.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/output/output.h"

#define LOOKUP_IDS_MAX 40 /* for one request, so that its URL stays below the 8 KB that proxies allow */

/* If the same warning appears twice, keeps the later end time. */
static void merge_warnings(json_t *all, const json_t *more)
{
    const char *text;
    json_t *until;
    json_object_foreach((json_t *)more, text, until) {
        if (json_integer_value(until) > json_int(all, text, -1))
            json_object_set(all, text, until);
    }
}

/* Merges a page into `all`. The first page supplies the members, and later pages extend them. */
static void add_page(json_t *all, json_t *page)
{
    json_array_extend(json_list_at(all, "credentials"), json_list_at(page, "credentials"));
    json_array_extend(json_list_at(all, "sealed_namespaces"), json_list_at(page, "sealed_namespaces"));
    json_array_extend(json_list_at(all, "damaged"), json_list_at(page, "damaged"));
    json_array_extend(json_list_at(all, "revocations"), json_list_at(page, "revocations"));
    json_array_extend(json_list_at(all, "secret_ids"), json_list_at(page, "secret_ids"));
    json_array_extend(json_list_at(all, "secret_id_logins"), json_list_at(page, "secret_id_logins"));
    json_object_update_missing(json_map_at(page, "related"), json_map_at(page, "suggested"));
    json_object_del(page, "suggested");
    json_object_update_missing(json_map_at(all, "related"), json_map_at(page, "related"));
    merge_warnings(json_map_at(all, "revoke_warnings"), json_map_at(page, "revoke_warnings"));
    json_integer_set(json_object_get(all, "unattributed"),
                     json_int(all, "unattributed", 0) + json_int(page, "unattributed", 0));
    json_object_update_missing(all, page);
    json_object_del(all, "next_cursor");
}

/*
 * Fetches a page, adds its credentials to `latest` too, and advances the cursor in `fields`. Avoids api_call(), which
 * keeps every response in memory until the command ends.
 */
static int fetch_page(struct cli *cli, const char *path, json_t *fields, json_t *all, json_t *latest)
{
    int rc = json_object_get(fields, "value") != NULL ? api_fetch(cli, "POST", path, NULL, json_incref(fields))
                                                      : api_fetch(cli, "GET", path, json_incref(fields), NULL);
    if (rc != OK)
        return rc;
    json_t *reply = json_read(cli->body.data, cli->body.len), *page = json_map_at(reply, "data");
    if (json_list_at(page, "credentials") == NULL) {
        buf_puts(&cli->failure, "the response has no list of credentials");
        rc = ERR_UPSTREAM;
    }
    output_warnings(reply);
    json_array_extend(latest, json_list_at(page, "credentials"));
    add_page(all, page);
    json_object_set_new(fields, "cursor", json_string(json_str(page, "next_cursor", "")));
    json_decref(reply);
    return rc;
}

/* Takes ownership of `fields`. */
static int fetch_pages(struct cli *cli, const char *path, json_t *fields,
                       void (*on_page)(void *arg, const json_t *credentials), void *arg, json_t **ret_all)
{
    json_t *all = json_object(), *latest = json_array();
    int rc;
    while ((rc = fetch_page(cli, path, fields, all, latest)) == OK && *json_str(fields, "cursor", "") != '\0') {
        if (on_page != NULL)
            on_page(arg, latest);
        json_array_clear(latest);
    }
    json_decref(latest);
    json_decref(fields);
    if (rc == OK)
        *ret_all = all;
    else
        json_decref(all);
    return rc;
}

int credentials_fetch(struct cli *cli, const char *path, const char *value, json_t **ret_all)
{
    return fetch_pages(cli, path, json_pack("{s:s*}", "value", value), NULL, NULL, ret_all);
}

int credentials_fetch_each(struct cli *cli, const char *path, void (*on_page)(void *arg, const json_t *credentials),
                           void *arg, json_t **ret_all)
{
    return fetch_pages(cli, path, json_object(), on_page, arg, ret_all);
}

/* Takes ownership of `ids`. */
static int look_up_batch(struct cli *cli, const char *path, json_t *ids, json_t *found)
{
    int rc = api_fetch(cli, "GET", path, json_pack("{s:o}", "ids", ids), NULL);
    if (rc != OK)
        return rc;
    json_t *reply = json_read(cli->body.data, cli->body.len), *data = json_map_at(reply, "data");
    if (json_array_extend(found, json_list_at(data, "credentials")) != 0) {
        buf_puts(&cli->failure, "the response has no list of credentials");
        rc = ERR_UPSTREAM;
    }
    json_decref(reply);
    return rc;
}

int credentials_look_up(struct cli *cli, const char *path, const json_t *ids, json_t *found)
{
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(ids);) {
        json_t *batch = json_array();
        while (i < json_array_size(ids) && json_array_size(batch) < LOOKUP_IDS_MAX)
            json_array_append(batch, json_array_get(ids, i++));
        rc = look_up_batch(cli, path, batch, found);
    }
    return rc;
}

static void warn_of_damaged(struct cli *cli, const json_t *item)
{
    const char *place = cli_printf(cli, "%s%s", json_str(item, "namespace", ""), json_str(item, "mount", ""));
    fprintf(stderr, "WARNING! The record of the %s %s%s%s is damaged and was skipped. The credential may still work.\n",
            credential_printable(cli, json_str(item, "type", "")), credential_printable(cli, json_str(item, "id", "")),
            *place != '\0' ? " at " : "", credential_printable(cli, place));
}

bool credentials_warn_of_unread(struct cli *cli, const json_t *all)
{
    const json_t *sealed = json_list_at(all, "sealed_namespaces"), *damaged = json_list_at(all, "damaged");
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(sealed); i++)
        fprintf(stderr, "WARNING! The namespace %s is sealed and was not searched. Unseal it and run this again.\n",
                cli_text(json_array_get(sealed, i)));
    for (size_t i = 0; i < json_array_size(damaged); i++)
        warn_of_damaged(cli, json_array_get(damaged, i));
    return json_array_size(sealed) + json_array_size(damaged) > 0;
}

const char *credential_printable(struct cli *cli, const char *text)
{
    char *copy = cli_printf(cli, "%s", text);
    for (unsigned char *at = (unsigned char *)copy; *at != '\0'; at++) {
        if (at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0) /* U+0080 to U+009F */
            at[0] = at[1] = '?';
        else if (iscntrl(*at))
            *at = '?';
    }
    return copy;
}

const char *credential_shell_word(struct cli *cli, const char *text)
{
    char *word = arena_alloc(&cli->arena, 2 * strlen(text) + 1), *to = word;
    for (const char *at = credential_printable(cli, text); *at != '\0'; at++) {
        if (*at == ' ' || (ispunct((unsigned char)*at) && strchr("-_./:@", *at) == NULL))
            *to++ = '\\';
        *to++ = *at;
    }
    return word;
}

const char *credential_own_namespace(struct cli *cli)
{
    const char *given = option_text(cli, "namespace"), *path = cli_mount_path(cli, given != NULL ? given : "");
    return strcmp(path, "/") == 0 || strcmp(path, "root/") == 0 ? "" : path;
}

const char *credential_namespace_flag(struct cli *cli, const char *namespace)
{
    const char *own = credential_own_namespace(cli);
    if (namespace == NULL)
        namespace = own;
    if (*namespace == '\0' && *own == '\0')
        return "";
    return cli_printf(cli, " -namespace=%s", credential_shell_word(cli, namespace));
}

const char *credential_revoke_command(struct cli *cli, const json_t *credential)
{
    const json_t *revoke = json_map_at(credential, "revoke");
    const char *flag = credential_namespace_flag(cli, json_str(credential, "namespace", ""));
    const char *id = credential_shell_word(cli, json_str(credential, "id", ""));
    if (strcmp(json_str(credential, "type", ""), "lease") == 0)
        return cli_printf(cli, "coffer lease revoke%s -sync %s", flag, id);
    return cli_printf(cli, "coffer write%s %s %s=%s", flag, credential_shell_word(cli, json_str(revoke, "path", "")),
                      credential_shell_word(cli, json_str(revoke, "field", "")), id);
}
