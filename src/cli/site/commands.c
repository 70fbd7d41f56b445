/* SPDX-License-Identifier: Apache-2.0 */
/* commands.c — the options and help of `coffer operator site`. */
#include "cli/prompt.h"
#include "cli/site/site.h"

#define PRIMARY_CA                                                                                                     \
    "primary-ca-cert", OPTION_TEXT, "File of the primary's CA certificates (PEM). The default is -ca-cert.", NULL,     \
        "PRIMARY_CACERT"
#define PRIMARY_SERVER_NAME                                                                                            \
    "primary-tls-server-name", OPTION_TEXT,                                                                            \
        "Name that this command expects in the primary's certificate. The default is -tls-server-name.", NULL, NULL
#define LINK                                                                                                           \
    "link", OPTION_MAP,                                                                                                \
        "How the new secondary's nodes reach their primary, as name=value: primary_api_addr, ca_file, ca_path, "       \
        "client_cert_file or client_key_file. The default is the address and CA that this command uses.",              \
        NULL, NULL
#define TIMEOUT                                                                                                        \
    "timeout", OPTION_DURATION, "How long to wait for a step that makes no progress. The default is 1m.", NULL, NULL

static const struct option_def join_options[] = {
    {"name", OPTION_TEXT, "Name of this secondary. The default is its current name, or its host and port.", NULL, NULL},
    {"primary-token-file", OPTION_TEXT,
     "File with a token for the primary, instead of COFFER_PRIMARY_TOKEN. \"-\" reads standard input.", NULL, NULL},
    {"activation-token-file", OPTION_TEXT,
     "File with an activation token from " DR_PATH
     "primary/secondary-token. The command then does not call the primary. \"-\" reads standard input.",
     NULL, NULL},
    {"replace", OPTION_FLAG, "Join although this cluster has data of its own, which is lost.", NULL, NULL},
    {PRIMARY_CA},
    {PRIMARY_SERVER_NAME},
    {LINK},
    {TIMEOUT},
    PROMPT_YES_OPTION,
    {0},
};

static const struct option_def switch_options[] = {
    {"primary-name", OPTION_TEXT, "Name that the primary gets as a secondary. The default is its host and port.", NULL,
     NULL},
    {"ignore", OPTION_LIST, "Kind of problem that does not stop the switch, such as clock.", NULL, NULL},
    {PRIMARY_CA},
    {PRIMARY_SERVER_NAME},
    {LINK},
    {TIMEOUT},
    PROMPT_YES_OPTION,
    {0},
};

static const struct option_def promote_options[] = {
    {"force", OPTION_FLAG, "Do not ask for confirmation. Required without a terminal.", NULL, NULL},
    {TIMEOUT},
    {0},
};

const struct command site_commands[] = {
    {"operator site", NULL, "Manage a second site for disaster recovery", "",
     "A secondary site is a cluster that follows the primary's data, and serves no secrets until it is promoted. For "
     "join, switch and promote, -address is the secondary.\n\n"
     "$ coffer operator site status\n",
     NULL, 0, 0, 0},
    {"operator site join", operator_site_join, "Make a cluster a secondary site", "[PRIMARY-ADDR]",
     "Replaces the data and keys of the cluster at -address with the primary's, and makes it follow. Enables "
     "replication at the primary if necessary. The first time, the primary needs a token of its own: set "
     "COFFER_PRIMARY_TOKEN, or type it when asked.\n\n"
     "A former primary joins in the same way. If its data has diverged, it saves a snapshot first.\n\n"
     "$ coffer operator site join -name=west https://east.example.com:8200\n"
     "$ coffer operator site join -activation-token-file=token.txt\n",
     join_options, 0, 1, COMMAND_FORMAT | COMMAND_HOLD_ATTENDED},
    {"operator site status", operator_site_status, "Show whether a secondary could take over", "",
     "Shows the site's mode, the lag, and what would hinder a promotion. It works at either site, and needs no token. "
     "The exit code is 0 if all secondaries are ready, 1 on error, 2 if there is a problem, and 3 if there is no "
     "secondary.\n\n"
     "$ coffer operator site status\n",
     NULL, 0, 0, COMMAND_FORMAT},
    {"operator site switch", operator_site_switch, "Swap a secondary with its primary, without loss", "[PRIMARY-ADDR]",
     "Checks the secondary at -address, the token, and that the primary can read the secondary's data format. Then "
     "demotes the primary, promotes the secondary, and makes the former primary follow it. If the command is "
     "interrupted, run it again. PRIMARY-ADDR is needed only if you cannot reach the primary at the addresses that the "
     "secondary knows.\n\n"
     "$ coffer operator site switch -address=https://west1.example.com:8200\n",
     switch_options, 0, 1, COMMAND_HOLD_ATTENDED},
    {"operator site promote", operator_site_promote, "Promote a secondary whose primary is lost", "",
     "Shows the age of the secondary's data and its problems, and asks for confirmation. If you have no valid token, "
     "get one with \"coffer operator generate-root -dr-token\".\n\n"
     "$ coffer operator site promote -address=https://west1.example.com:8200\n",
     promote_options, 0, 0, COMMAND_FORMAT | COMMAND_HOLD_ATTENDED},
    {0},
};
