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

static const struct {
    const char *name;
    enum on_expiry on_expiry;
    int signal_number;
} actions[] = {
    {"stop", ON_EXPIRY_STOP, 0},       {"restart", ON_EXPIRY_RESTART, 0},   {"ignore", ON_EXPIRY_IGNORE, 0},
    {"HUP", ON_EXPIRY_SIGNAL, SIGHUP}, {"USR1", ON_EXPIRY_SIGNAL, SIGUSR1}, {"USR2", ON_EXPIRY_SIGNAL, SIGUSR2},
};

static int parse_on_expiry(struct cli *cli, struct run_settings *settings)
{
    const char *given = option_is_set(cli, "on-expiry") ? option_text(cli, "on-expiry") : "stop";
    const char *name = strncasecmp(given, "SIG", 3) == 0 && strcasecmp(given, "SIGSTOP") != 0 ? given + 3 : given;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        if (strcasecmp(name, actions[i].name) == 0) {
            settings->on_expiry = actions[i].on_expiry;
            settings->signal_number = actions[i].signal_number;
            return EXIT_OK;
        }
    }
    return cli_mistake(
        "invalid value \"%s\" for flag -on-expiry: use stop, restart, ignore, SIGHUP, SIGUSR1 or SIGUSR2", given);
}

static int run(struct cli *cli)
{
    struct run_settings settings = {.kill_timeout_ms = option_duration_ms(cli, "kill-timeout", KILL_TIMEOUT_MS)};
    int code = parse_on_expiry(cli, &settings);
    if (code != EXIT_OK)
        return code;
    if (cli->argv[0][0] == '-')
        return cli_mistake("flag provided but not defined: %.*s", (int)strcspn(cli->argv[0], "="), cli->argv[0]);
    code = manifest_load(cli, &settings.manifest);
    return code != EXIT_OK ? code : child_exit_like(supervisor_run(cli, &settings));
}

static const struct option_def run_options[] = {
    {"secret", OPTION_LIST,
     "Path of a secret whose fields become variables. AWS credentials become AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY "
     "and AWS_SESSION_TOKEN; a database login becomes DB_USERNAME and DB_PASSWORD, and PGUSER and PGPASSWORD.",
     NULL, NULL},
    {"env", OPTION_MAP,
     "Variable to set, as NAME=VALUE. The value may be a reference, coffer://PATH#FIELD, or contain references between "
     "{{ and }}.",
     NULL, NULL},
    {"file", OPTION_MAP, "Like -env, but the value is put into a file in memory, and NAME is set to its path.", NULL,
     NULL},
    {"env-file", OPTION_LIST,
     "File of NAME=VALUE lines, as for -env. The default is coffer.env, if no other option names a secret.", NULL,
     NULL},
    {"resolve-env", OPTION_FLAG, "Also replace references in inherited variables.", NULL, NULL},
    {"method", OPTION_TEXT,
     "Auth method to log in with, such as approle, kubernetes, jwt or aws. The default is to use your token.", NULL,
     NULL},
    {"login", OPTION_MAP,
     "Argument of the login, as for \"coffer login\": K=V or K=@FILE. COFFER_ROLE_ID, COFFER_SECRET_ID, COFFER_JWT and "
     "the token of a pod are found without it.",
     NULL, NULL},
    {"pass-token", OPTION_FLAG, "Give the program the token too, in VAULT_TOKEN.", NULL, NULL},
    {"on-expiry", OPTION_TEXT,
     "What to do when a credential can be renewed no further: stop the program, restart it with new secrets, ignore "
     "it, or replace the files and send SIGHUP, SIGUSR1 or SIGUSR2. The default is stop.",
     NULL, NULL},
    {"kill-timeout", OPTION_DURATION,
     "Time between SIGTERM and SIGKILL when the program is stopped or restarted. The default is 10s.", NULL, NULL},
    IAM_WAIT_OPTION,
    {0},
};

const struct command run_commands[] = {
    {"run", run, "Run a program with secrets in its environment", "-- COMMAND [ARG...]",
     "Reads secrets and runs a program with them in its environment, or in files in memory. Credentials with a lease "
     "are renewed while the program runs, and revoked when it ends. The program does not inherit your token. Signals, "
     "the terminal and the exit status pass through.\n\n"
     "$ coffer run -secret=secret/shop/web -- npm start\n"
     "$ coffer run -secret=database/creds/reader -- psql -h db.example.com shop\n"
     "$ coffer run -env=STRIPE_KEY=coffer://secret/stripe#key -file=TLS_KEY=coffer://secret/tls#key -- ./server\n"
     "$ coffer run -method=kubernetes -login=role=shop -on-expiry=restart -- ./server\n",
     run_options, 1, ARGS_ANY, COMMAND_PASSES_ON},
    {0},
};
