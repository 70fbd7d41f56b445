/* SPDX-License-Identifier: Apache-2.0 */
/* lease_list.c — `coffer lease list`, and the paging code that it shares with `coffer lease watch`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/command/lease.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/progress.h"

#define USUAL_LIMIT 10000

/*
 * True if the reply comes from a server such as Vault or OpenBao, which ignores the query parameters. It returns only
 * names, or 404 without an error message if there are no leases.
 */
static bool is_plain_list(const struct cli *cli, int rc, const json_t *reply)
{
    if (rc == OK)
        return json_object_get(json_map_at(reply, "data"), "next_cursor") == NULL;
    return cli->status == 404 && json_array_size(json_list_at(reply, "errors")) == 0;
}

/* Avoids api_list(), which keeps every response in memory until the command ends. */
static int read_page(struct cli *cli, const char *prefix, json_t *query, json_t **ret_page)
{
    json_object_set_new(query, "list", json_string("true"));
    int rc = api_fetch(cli, "GET", cli_printf(cli, "sys/leases/lookup/%s", prefix), json_incref(query), NULL);
    json_t *reply = cli->status != 0 ? json_read(cli->body.data, cli->body.len) : NULL;
    if (is_plain_list(cli, rc, reply)) {
        buf_clear(&cli->failure);
        buf_puts(&cli->failure, "this server cannot list leases with their states. To see their IDs, use: coffer list "
                                "sys/leases/lookup/PREFIX");
        rc = ERR_UNSUPPORTED;
    }
    if (rc == OK) {
        *ret_page = json_incref(json_map_at(reply, "data"));
        json_object_set_new(query, "cursor", json_string(json_str(*ret_page, "next_cursor", "")));
    }
    json_decref(reply);
    return rc;
}

/*
 * If listing without a prefix is denied, retries with the prefix "*". The default policy has an exact rule for
 * sys/leases/lookup, which overrides an administrator's wildcard rule but does not match the longer path. Other servers
 * treat "*" as a literal name; in that case the original error is returned.
 */
int lease_read_page(struct cli *cli, const char *prefix, json_t *query, json_t **ret_page)
{
    json_t *page = NULL;
    int rc = read_page(cli, prefix, query, ret_page);
    if (rc == OK || cli->status != 403 || *prefix != '\0')
        return rc;
    const char *refusal = cli_printf(cli, "%s", buf_str(&cli->failure));
    if (read_page(cli, "*", query, &page) == OK && json_flag(page, "all_mounts", false)) {
        *ret_page = page;
        return OK;
    }
    json_decref(page);
    buf_clear(&cli->failure);
    buf_puts(&cli->failure, refusal);
    return rc;
}

bool lease_has_next_page(const json_t *query)
{
    return *json_str(query, "cursor", "") != '\0';
}

/* By default the holder columns appear only on a terminal, because scripts may rely on the number of columns. */
static bool shows_holders(struct cli *cli)
{
    return option_is_set(cli, "holders") ? option_flag(cli, "holders") : progress_has_terminal();
}

static json_t *query_of(struct cli *cli)
{
    json_t *query = cli_keep(cli, json_pack("{s:s}", "detailed", "true"));
    if (shows_holders(cli))
        json_object_set_new(query, "holders", json_string("true"));
    option_into(cli, "role", query, NULL);
    option_into(cli, "state", query, NULL);
    return query;
}

/* Adds up to `limit` leases below the prefix to `leases`, keyed by ID. */
static int collect_leases(struct cli *cli, const char *prefix, size_t limit, json_t *leases, bool *ret_is_cut)
{
    json_t *query = query_of(cli), *page, *lease;
    size_t i;
    *ret_is_cut = false;
    do {
        int rc = lease_read_page(cli, prefix, query, &page);
        if (rc != OK)
            return rc;
        json_array_foreach(json_list_at(page, "leases"), i, lease) {
            *ret_is_cut = json_object_size(leases) == limit;
            if (!*ret_is_cut)
                json_object_set(leases, json_str(lease, "lease_id", ""), lease);
        }
        json_decref(page);
    } while (lease_has_next_page(query) && !*ret_is_cut);
    return OK;
}

static json_t *sorted_by_id(struct cli *cli, const json_t *leases)
{
    json_t *list = cli_keep(cli, json_array());
    const char **ids = text_keys(leases, NULL);
    for (const char **id = ids; *id != NULL; id++)
        json_array_append(list, json_object_get(leases, *id));
    free((void *)ids);
    return list;
}

static void add_row(struct cli *cli, struct table *table, const json_t *lease, bool has_errors)
{
    static const char *const members[] = {"lease_id", "role", "state"};
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        table_cell(table, json_str(lease, members[i], ""));
    table_cell(table, json_str(lease, "works_until", json_str(lease, "expire_time", "")));
    if (shows_holders(cli)) {
        table_cell(table, json_str(lease, "person_name", json_str(lease, "display_name", "")));
        table_cell(table, cli_text(json_array_get(json_list_at(lease, "names"), 0)));
    }
    if (has_errors)
        table_cell(table, json_str(lease, "revoke_error", ""));
}

static int print_table(struct cli *cli, const json_t *list)
{
    struct table table;
    json_t *lease;
    size_t i;
    bool has_errors = false, has_holders = shows_holders(cli);
    json_array_foreach(list, i, lease)
        has_errors |= *json_str(lease, "revoke_error", "") != '\0';
    table_init(&table, &cli->arena, (has_holders ? 6 : 4) + (size_t)has_errors);
    table_header(&table, "Lease ID", "Role", "State", "Expires", has_holders ? "Holder" : "Error", "Credential",
                 "Error");
    json_array_foreach(list, i, lease)
        add_row(cli, &table, lease, has_errors);
    return output_table(&table);
}

static int print_leases(struct cli *cli, const json_t *list)
{
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, list);
    return json_array_size(list) > 0 ? print_table(cli, list) : cli_success(cli, "No leases found.");
}

int lease_list(struct cli *cli)
{
    const char *prefix = cli->argc > 0 ? cli_trim_path(cli, cli->argv[0]) : "";
    int64_t limit = option_number(cli, "limit", USUAL_LIMIT);
    json_t *leases = cli_keep(cli, json_object());
    bool is_cut;
    if (limit < 0)
        return cli_mistake("-limit must not be negative");
    api_stop_wrapping(cli);
    if (collect_leases(cli, prefix, limit > 0 ? (size_t)limit : SIZE_MAX, leases, &is_cut) != OK)
        return cli_fail(cli, "Error listing leases");
    int code = print_leases(cli, sorted_by_id(cli, leases));
    fflush(stdout);
    if (is_cut)
        fprintf(stderr, "WARNING! There are more than these %lld leases. Use -limit=0 to list all.\n",
                (long long)limit);
    return code;
}
