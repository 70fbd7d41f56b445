/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/api.h"
#include "cli/data_args.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/secret_reply.h"
#include "cli/output/text.h"

#define RETRY_S 2

/* A certificate or key: the text itself, or @file. */
static int put_pem(struct cli *cli, const char *option, json_t *body, const char *key)
{
    const char *value = option_text(cli, option);
    struct buf text = BUF_INIT;
    struct err err = {0};
    int code = EXIT_OK;
    if (value == NULL)
        return EXIT_OK;
    if (*value != '@')
        buf_puts(&text, value);
    else if (data_args_read_file(cli, value + 1, &text, &err))
        code = cli_mistake("Failed to parse -%s: %s", option, err_text(&err));
    json_object_set_new(body, key, json_string(buf_str(&text)));
    buf_close(&text);
    return code;
}

/* An address, or what a cloud is to be asked for: "provider=aws tag_key=…". */
static const char *name_of_leader(const char *arg)
{
    return strstr(arg, "://") == NULL && strstr(arg, "provider=") != NULL ? "auto_join" : "leader_api_addr";
}

/* With -retry as long as the node cannot join yet: its leader may still be sealed, or not be there. */
static int ask_to_join(struct cli *cli, json_t *body, json_t **ret_reply)
{
    bool is_told = false;
    int rc;
    while ((rc = api_call(cli, "POST", "sys/storage/raft/join", NULL, json_incref(body), ret_reply)) != OK &&
           option_flag(cli, "retry") && !cli->is_dry_run &&
           strstr(buf_str(&cli->failure), "already initialized") == NULL) {
        if (!is_told)
            cli_mistake("The node cannot join yet; retrying: %s", buf_str(&cli->failure));
        is_told = true;
        sleep(RETRY_S);
    }
    json_decref(body);
    return rc;
}

static int raft_join(struct cli *cli)
{
    static const char *const passed_on[] = {"retry", "non-voter", "leader-tls-servername", "auto-join-scheme",
                                            "auto-join-port"};
    json_t *body = json_object(), *reply;
    struct table table;
    int code;
    if (cli->argc)
        json_object_set_new(body, name_of_leader(cli->argv[0]), json_string(cli->argv[0]));
    for (size_t i = 0; i < sizeof passed_on / sizeof *passed_on; i++)
        option_into(cli, passed_on[i], body, NULL);
    code = put_pem(cli, "leader-ca-cert", body, "leader_ca_cert");
    if (!code)
        code = put_pem(cli, "leader-client-cert", body, "leader_client_cert");
    if (!code)
        code = put_pem(cli, "leader-client-key", body, "leader_client_key");
    if (code) {
        json_decref(body);
        return code;
    }
    if (ask_to_join(cli, body, &reply))
        return cli_fail(cli, "Error joining the node to the Raft cluster");
    table_init_key_value(&table, &cli->arena);
    table_row(&table, "Joined", cli_flag_text(reply, "joined"));
    return output_table_or_value(cli, &table, reply);
}

/* Who lags, who is silent, who is sealed, and which format each reads. */
static void add_standing(struct cli *cli, struct table *table, const json_t *server)
{
    int64_t contact_ms = json_int(server, "last_contact_ms", -1), format = json_int(server, "format", 0);
    table_cell(table, cli_int_text(cli, server, "behind"));
    table_cell(table, contact_ms < 0 ? "" : cli_printf(cli, "%lld ms", (long long)contact_ms));
    table_cell(table, cli_flag_text(server, "sealed"));
    table_cell(table, json_str(server, "since", ""));
    table_cell(table, format == 0 ? "" : cli_printf(cli, "%lld", (long long)format));
}

/* Vault's four columns, and five more if the server tells: Vault and OpenBao do not. */
static void put_peers(struct cli *cli, const json_t *servers, struct table *table)
{
    bool tells = json_object_get(json_array_get(servers, 0), "behind");
    json_t *server;
    size_t i;
    table_init(table, &cli->arena, tells ? 9 : 4);
    table_header(table, "Node", "Address", "State", "Voter", "Behind", "Last Contact", "Sealed", "Since", "Format");
    json_array_foreach((json_t *)servers, i, server)
    {
        table_cell(table, json_str(server, "node_id", ""));
        table_cell(table, json_str(server, "address", ""));
        table_cell(table, json_flag(server, "leader", false) ? "leader" : "follower");
        table_cell(table, cli_flag_text(server, "voter"));
        if (tells)
            add_standing(cli, table, server);
    }
}

static int raft_list_peers(struct cli *cli)
{
    json_t *secret;
    struct table table;
    if (api_read(cli, "sys/storage/raft/configuration", NULL, &secret))
        return cli_fail(cli, "Error reading the raft cluster configuration");
    if (secret == NULL)
        return cli_refuse("No raft cluster configuration found");
    if (cli->format != FORMAT_TABLE)
        return output_secret(cli, secret);
    put_peers(cli, json_list_at(json_map_at(json_map_at(secret, "data"), "config"), "servers"), &table);
    return output_table(&table);
}

static int change_peer(struct cli *cli, const char *path, const char *failure, const char *success)
{
    json_t *reply;
    if (api_call(cli, "PUT", path, NULL, json_pack("{s:s}", "server_id", cli->argv[0]), &reply))
        return cli_fail(cli, "%s", failure);
    return cli_success(cli, "%s", success);
}

static int raft_remove_peer(struct cli *cli)
{
    return change_peer(cli, "sys/storage/raft/remove-peer", "Error removing the peer from raft cluster",
                       "Peer removed successfully!");
}

static int raft_promote(struct cli *cli)
{
    return change_peer(cli, "sys/storage/raft/promote", "Error promoting server", "Server promoted successfully!");
}

static int raft_demote(struct cli *cli)
{
    return change_peer(cli, "sys/storage/raft/demote", "Error demoting server", "Server demoted successfully!");
}

static const struct option_def join_options[] = {
    {"auto-join-port", OPTION_NUMBER, "API port of nodes found by cloud discovery. Default: 8200.", NULL, NULL},
    {"auto-join-scheme", OPTION_TEXT, "Scheme for nodes found by cloud discovery: http or https.", NULL, NULL},
    {"leader-ca-cert", OPTION_TEXT, "CA certificate to verify the leader's certificate with: PEM, or @file.", NULL,
     NULL},
    {"leader-client-cert", OPTION_TEXT, "Client certificate for the connection to the leader: PEM, or @file.", NULL,
     NULL},
    {"leader-client-key", OPTION_TEXT, "Private key of -leader-client-cert: PEM, or @file.", NULL, NULL},
    {"leader-tls-servername", OPTION_TEXT,
     "Name to expect in the leader's certificate, if it differs from the host in its address.", NULL, NULL},
    {"non-voter", OPTION_FLAG, "Join as a non-voter: the node keeps a copy of the data but has no vote.", NULL, NULL},
    {"retry", OPTION_FLAG, "Retry until the node has joined.", NULL, NULL},
    {0},
};

const struct command raft_commands[] = {
    {"operator raft", NULL, "Manage the nodes of the cluster", "",
     "Every node keeps a copy of the encrypted data. A majority of the voters must be up.\n\n"
     "$ coffer operator raft list-peers\n",
     NULL, 0, 0, 0},
    {"operator raft join", raft_join, "Join a node to a cluster", "[LEADER-API-ADDR]",
     "Makes the server at -address join the cluster of the given server. If the cluster is unsealed with keys, the "
     "node joins as soon as it is unsealed.\n\n"
     "$ coffer operator raft join -leader-ca-cert=@ca.pem https://10.0.0.1:8200\n",
     join_options, 0, 1, COMMAND_FORMAT},
    {"operator raft list-peers", raft_list_peers, "List the nodes", "",
     "Lists the nodes with their cluster addresses, and shows which one is the leader. For each node, it also shows "
     "how many log entries it is behind the leader, when the leader last heard from it, and since when it is sealed or "
     "unsealed.\n\n"
     "$ coffer operator raft list-peers\n",
     api_dr_token_option, 0, 0, COMMAND_FIELD},
    {"operator raft remove-peer", raft_remove_peer, "Remove a node from the cluster permanently", "NODE-ID",
     "Removes a node that will not return, so that it no longer counts towards the majority.\n\n"
     "$ coffer operator raft remove-peer node3\n",
     api_dr_token_option, 1, 1, COMMAND_FORMAT},
    {"operator raft promote", raft_promote, "Make a node a voter", "NODE-ID",
     "Makes a non-voter a voter as soon as it has caught up with the leader.\n\n"
     "$ coffer operator raft promote node4\n",
     api_dr_token_option, 1, 1, COMMAND_FORMAT},
    {"operator raft demote", raft_demote, "Make a node a non-voter", "NODE-ID",
     "The node keeps its copy of the data but does not count towards the majority until it is promoted.\n\n"
     "$ coffer operator raft demote node4\n",
     api_dr_token_option, 1, 1, COMMAND_FORMAT},
    {0},
};
