/* SPDX-License-Identifier: Apache-2.0 */
/* approval.c — `coffer approval list`, `show`, `approve` and `deny`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"
#include "cli/client/api.h"
#include "cli/client/pending.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/printable.h"
#include "cli/prompt.h"

/* ---- Output. Requesters choose most of this text, so all of it passes through printable.h ---- */

static const char *text_at(struct cli *cli, const json_t *object, const char *key)
{
    return printable_line(cli, json_str(object, key, ""));
}

static int print_value(struct cli *cli, const json_t *value)
{
    puts(printable_json(cli, value));
    return EXIT_OK;
}

/* A deleted entity has no name. */
static const char *requester_name(struct cli *cli, const json_t *approval)
{
    const json_t *requester = json_map_at(approval, "requester");
    const char *name = text_at(cli, requester, "person_name");
    return *name == '\0' ? text_at(cli, requester, "display_name") : name;
}

static const char *request_line(struct cli *cli, const json_t *approval)
{
    return cli_printf(cli, "%s %s", text_at(cli, approval, "request_operation"),
                      text_at(cli, approval, "request_path"));
}

static const char *state_text(struct cli *cli, const json_t *approval)
{
    return json_flag(approval, "can_approve", false) ? "waits for you" : text_at(cli, approval, "state");
}

/* ---- list ---- */

static int compare_by_time(const void *a, const void *b)
{
    const json_t *x = *(const json_t *const *)a, *y = *(const json_t *const *)b;
    int order = strcmp(json_str(x, "creation_time", ""), json_str(y, "creation_time", ""));
    return order != 0 ? order : strcmp(json_str(x, "accessor", ""), json_str(y, "accessor", ""));
}

/* The oldest first. */
static json_t *sorted_approvals(struct cli *cli, json_t *key_info)
{
    json_t **all = arena_alloc(&cli->arena, (json_object_size(key_info) + 1) * sizeof(json_t *)), *approval;
    json_t *sorted = cli_keep(cli, json_array());
    const char *accessor;
    size_t n = 0;
    json_object_foreach(key_info, accessor, approval)
        all[n++] = approval;
    qsort((void *)all, n, sizeof(json_t *), compare_by_time);
    for (size_t i = 0; i < n; i++)
        json_array_append(sorted, all[i]);
    return sorted;
}

static int approval_list(struct cli *cli)
{
    json_t *reply, *approval;
    struct table table;
    size_t i;
    api_stop_wrapping(cli);
    if (api_call(cli, "GET", "sys/approvals", json_pack("{s:s}", "list", "true"), NULL, &reply) != OK)
        return cli_fail(cli, "Error listing approvals");
    json_t *approvals = sorted_approvals(cli, json_map_at(json_map_at(reply, "data"), "key_info"));
    if (cli->format != FORMAT_TABLE)
        return print_value(cli, approvals);
    if (json_array_size(approvals) == 0)
        return cli_success(cli, "There are no requests that you have made or may approve.");
    table_init(&table, &cli->arena, 5);
    table_header(&table, "Accessor", "Requester", "Request", "State", "Reason");
    json_array_foreach(approvals, i, approval) {
        table_row(&table, text_at(cli, approval, "accessor"), requester_name(cli, approval),
                  request_line(cli, approval), state_text(cli, approval), text_at(cli, approval, "reason"));
    }
    return output_table(&table);
}

/* ---- show ---- */

static void print_approval(struct cli *cli, const json_t *approval)
{
    const json_t *denial = json_map_at(approval, "denial"), *parameters = json_map_at(approval, "request_data");
    const char *address = text_at(cli, json_map_at(approval, "requester"), "remote_address");
    struct table table;
    table_init(&table, &cli->arena, 2);
    table_row(&table, "Request", request_line(cli, approval));
    table_row(&table, "Requester", requester_name(cli, approval));
    table_row_if_set(&table, "Address", address);
    table_row_if_set(&table, "Reason", text_at(cli, approval, "reason"));
    table_row(&table, "State", state_text(cli, approval));
    table_row_if_set(&table, "Needs", text_at(cli, approval, "needs"));
    table_row_if_set(&table, "Approvals", pending_progress(cli, approval));
    table_row_if_set(&table, "Denied by", text_at(cli, denial, "person_name"));
    table_row_if_set(&table, "Denied because", text_at(cli, denial, "reason"));
    table_row(&table, "Expires", text_at(cli, approval, "expire_time"));
    output_table(&table);
    if (parameters != NULL)
        printf("\nParameters:\n%s\n", printable_json(cli, parameters));
    if (json_flag(approval, "request_data_hidden", false))
        puts("\nThe request has parameters. Seeing them needs \"update\" on sys/control-group/request.");
}

static int send_accessor(struct cli *cli, const char *path, const char *reason, json_t **ret_reply)
{
    api_stop_wrapping(cli);
    json_t *body = json_pack("{s:s, s:s*}", "accessor", cli_trim(cli, cli->argv[0], ""), "reason", reason);
    return api_call(cli, "POST", path, NULL, body, ret_reply);
}

static int approval_show(struct cli *cli)
{
    json_t *reply;
    if (send_accessor(cli, "sys/approvals/lookup", NULL, &reply) != OK)
        return cli_fail(cli, "Error reading the request");
    if (cli->format != FORMAT_TABLE)
        return print_value(cli, json_map_at(reply, "data"));
    print_approval(cli, json_map_at(reply, "data"));
    return EXIT_OK;
}

/* ---- approve and deny ---- */

/* Shows the request first: an accessor from a chat may belong to another request than the message claims. */
static int confirm_approval(struct cli *cli)
{
    json_t *reply;
    if (!prompt_confirms(cli))
        return EXIT_OK;
    if (send_accessor(cli, "sys/approvals/lookup", NULL, &reply) != OK)
        return cli_fail(cli, "Error reading the request");
    const json_t *approval = json_map_at(reply, "data");
    print_approval(cli, approval);
    if (json_object_size(json_map_at(approval, "request_data")) > 0) /* long ones push the table off the screen */
        printf("\nRequest: %s, by %s\n", request_line(cli, approval), requester_name(cli, approval));
    putchar('\n');
    fflush(stdout);
    return prompt_yes("Approve this request?") ? EXIT_OK : cli_mistake("Nothing was approved.");
}

static int approval_approve(struct cli *cli)
{
    json_t *reply;
    int code = confirm_approval(cli);
    if (code != EXIT_OK)
        return code;
    if (send_accessor(cli, "sys/control-group/authorize", NULL, &reply) != OK)
        return cli_fail(cli, "Error approving the request");
    const json_t *data = json_map_at(reply, "data");
    const json_t *warnings = json_list_at(reply, "warnings");
    if (json_array_size(warnings) > 0) /* the server answers 200 with a warning if the caller is no approver */
        return cli_refuse("Error approving the request: %s", cli_join(cli, warnings, " "));
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, data);
    return cli_success(cli, json_flag(data, "approved", false)
                                ? "Your approval is recorded. The requester can now execute the request."
                                : "Your approval is recorded. The request needs further approval.");
}

static int approval_deny(struct cli *cli)
{
    json_t *reply;
    if (send_accessor(cli, "sys/approvals/deny", option_text(cli, "reason"), &reply) != OK)
        return cli_fail(cli, "Error denying the request");
    return cli_success(cli, "The request is denied, and will not be executed.");
}

const struct command approval_commands[] = {
    {"approval", NULL, "Approve or deny requests that are held for approval", "",
     "A policy rule with a control_group holds a request until other people have approved it. The requester uses the "
     "usual command, and can give a -reason. On a terminal or with -wait, that command waits. Otherwise it exits with "
     "status 2, and \"coffer unwrap\" executes the request once it is approved.\n\n"
     "$ coffer read -reason=\"restore the database\" aws/creds/admin\n"
     "$ coffer approval list\n"
     "$ coffer approval approve ACCESSOR\n",
     NULL, 0, 0, 0},
    {"approval list", approval_list, "List the requests that you have made or may approve", "",
     "Lists the requests that you have made or may approve, oldest first, until they are executed or expire.\n\n"
     "$ coffer approval list\n",
     NULL, 0, 0, COMMAND_FORMAT},
    {"approval show", approval_show, "Show a held request", "ACCESSOR",
     "Shows who has asked for what and why, with the request's parameters and its approvals so far.\n\n"
     "$ coffer approval show ACCESSOR\n",
     NULL, 1, 1, COMMAND_FORMAT},
    {"approval approve", approval_approve, "Approve a held request", "ACCESSOR",
     "Adds your approval. On a terminal, it first shows the request and asks for confirmation.\n\n"
     "$ coffer approval approve ACCESSOR\n",
     prompt_yes_option, 1, 1, COMMAND_FORMAT},
    {"approval deny", approval_deny, "Deny a held request, or withdraw your own", "ACCESSOR",
     "One denial is final, even if others have approved. The requester sees your name, and the text of -reason.\n\n"
     "$ coffer approval deny -reason=\"use the read-only role\" ACCESSOR\n",
     NULL, 1, 1, 0},
    {0},
};
