/* SPDX-License-Identifier: Apache-2.0 */
/* run.c — the command `coffer run`: its options and its help. */
#include <signal.h>
#include <string.h>
#include <strings.h>

#include "cli/options.h"
#include "cli/run/child.h"
#include "cli/run/secrets.h"
#include "cli/run/supervisor.h"

#define KILL_TIMEOUT_MS 10000
#define WAIT_MS         15000
#define POLL_MS         5000
#define POLL_MIN_MS     1000

static const struct {
    const char *name;
    struct reaction reaction;
} reactions[] = {
    {"stop", {ACTION_STOP, 0}},       {"restart", {ACTION_RESTART, 0}},   {"ignore", {ACTION_IGNORE, 0}},
    {"HUP", {ACTION_SIGNAL, SIGHUP}}, {"USR1", {ACTION_SIGNAL, SIGUSR1}}, {"USR2", {ACTION_SIGNAL, SIGUSR2}},
};

static int parse_reaction(struct cli *cli, const char *option, const char *fallback, struct reaction *ret_reaction)
{
    const char *given = option_is_set(cli, option) ? option_text(cli, option) : fallback;
    const char *name = strncasecmp(given, "SIG", 3) == 0 && strcasecmp(given, "SIGSTOP") != 0 ? given + 3 : given;
    for (size_t i = 0; i < sizeof reactions / sizeof *reactions; i++) {
        if (strcasecmp(name, reactions[i].name) == 0) {
            *ret_reaction = reactions[i].reaction;
            return EXIT_OK;
        }
    }
    return cli_mistake("invalid value \"%s\" for flag -%s: use stop, restart, ignore, SIGHUP, SIGUSR1 or SIGUSR2",
                       given, option);
}

static int run_command(struct cli *cli)
{
    struct run_settings settings = {.kill_timeout_ms = option_duration_ms(cli, "kill-timeout", KILL_TIMEOUT_MS),
                                    .wait_ms = option_duration_ms(cli, "wait", WAIT_MS),
                                    .poll_ms = option_duration_ms(cli, "poll", POLL_MS),
                                    .splay_ms = option_duration_ms(cli, "splay", 0)};
    if (settings.poll_ms != 0 && settings.poll_ms < POLL_MIN_MS)
        return cli_mistake("-poll must be at least 1s, or 0 for never");
    int code = parse_reaction(cli, "on-expiry", "stop", &settings.on_expiry);
    if (code == EXIT_OK)
        code = parse_reaction(cli, "on-change", "ignore", &settings.on_change);
    if (code != EXIT_OK)
        return code;
    if (cli->argv[0][0] == '-')
        return cli_mistake("flag provided but not defined: %.*s", (int)strcspn(cli->argv[0], "="), cli->argv[0]);
    code = manifest_load(cli, &settings.manifest);
    return code != EXIT_OK ? code : child_exit_like(supervisor_run(cli, &settings));
}

static const struct option_def run_options[] = {
    {"secret", OPTION_LIST,
     "Path of a secret whose fields become variables, or FOLDER/* for all kv secrets in a folder. AWS credentials "
     "become AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY "
     "and AWS_SESSION_TOKEN; a database login becomes DB_USERNAME and DB_PASSWORD, and PGUSER and PGPASSWORD. Of its "
     "role's response_fields, url becomes DATABASE_URL, and names in capitals are kept.",
     NULL, NULL},
    {"env", OPTION_MAP,
     "Variable to set, as NAME=VALUE. The value may be a reference, coffer://PATH#FIELD, or contain references between "
     "{{ and }}.",
     NULL, NULL},
    {"file", OPTION_MAP, "Like -env, but the value is put into a file in memory, and NAME is set to its path.", NULL,
     NULL},
    {"template", OPTION_LIST,
     "Configuration file to fill in, as NAME=FILE. The result is a file in memory, and NAME is set to its path.", NULL,
     NULL},
    {"file-owner", OPTION_TEXT, "User who owns the files, for a program that gives up root.", NULL, NULL},
    {"env-file", OPTION_LIST,
     "File of NAME=VALUE lines, as for -env. The default is coffer.env, unless -secret, -env, -file or -resolve-env is "
     "given.",
     NULL, NULL},
    {"resolve-env", OPTION_FLAG, "Also replace references in inherited variables.", NULL, NULL},
    {"method", OPTION_TEXT,
     "Auth method to log in with, such as approle, kubernetes, jwt or aws. The default is to use your token.", NULL,
     NULL},
    {"login", OPTION_MAP,
     "Argument of the login, as for \"coffer login\": K=V or K=@FILE. COFFER_ROLE_ID, COFFER_SECRET_ID, COFFER_JWT and "
     "the token of a pod are found without it.",
     NULL, NULL},
    {"pass-token", OPTION_FLAG, "Give the program the token too, in VAULT_TOKEN, with the address and the namespace.",
     NULL, NULL},
    {"on-expiry", OPTION_TEXT,
     "What to do when a credential can be renewed no further: stop the program, restart it with new secrets, ignore "
     "it, or replace the files and send SIGHUP, SIGUSR1 or SIGUSR2. The default is stop.",
     NULL, NULL},
    {"on-change", OPTION_TEXT,
     "What to do when a kv secret is written or a static role is rotated: restart the program with the new value, "
     "stop it, ignore it, or replace the files and send SIGHUP, SIGUSR1 or SIGUSR2. The default is ignore.",
     NULL, NULL},
    {"kill-timeout", OPTION_DURATION,
     "Time between SIGTERM and SIGKILL when the program is stopped or restarted. The default is 10s.", NULL, NULL},
    {"splay", OPTION_DURATION,
     "Longest random delay before a restart or a signal, so that the copies of a service take turns.", NULL, NULL},
    {"poll", OPTION_DURATION,
     "How often to check for revoked leases, if -on-expiry replaces them or this option is given, and for rotated "
     "static roles of plugins. 0 means never. The default is 5s, or 0 if the token may have limited uses.",
     NULL, NULL},
    {"wait", OPTION_DURATION,
     "How long to wait at the start for a server that is unreachable or sealed. The default is 15s. Without a "
     "duration, -wait means -wait-for-approval.",
     NULL, NULL},
    IAM_WAIT_OPTION,
    {0},
};

const struct command run_commands[] = {
    {"run", run_command, "Run a program with secrets in its environment", "-- COMMAND [ARG...]",
     "Reads secrets and runs a program with them in its environment, or in files in memory. Credentials with a lease "
     "are renewed while the program runs, and revoked when it ends. The program does not inherit your token. Signals, "
     "the terminal and the exit status pass through.\n\n"
     "$ coffer run -secret=secret/shop/web -- npm start\n"
     "$ coffer run -secret=database/creds/reader -- psql -h db.example.com shop\n"
     "$ coffer run -env=STRIPE_KEY=coffer://secret/stripe#key -file=TLS_KEY=coffer://secret/tls#key -- ./server\n"
     "$ coffer run -secret=secret/shop/web -on-change=restart -- npm start\n"
     "$ coffer run -method=kubernetes -login=role=shop -on-expiry=restart -- ./server\n",
     run_options, 1, ARGS_ANY, COMMAND_PASSES_ON | COMMAND_NO_HOLD},
    {0},
};
