/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c — the program: a server, or a command line that speaks to one.
 *
 * To follow a request from here: server/server.c opens the core and starts the listeners; api/gateway/gateway.c makes a
 * request of what a client sent; src/core/pipeline/request.c is the table of what happens to it.
 */
#include <malloc.h>
#include <string.h>

#include "base/json.h"
#include "builtin.h"
#include "cli/cli.h"
#include "cli_hooks.h"
#include "diagnose/diagnose.h"
#include "diagnose/policy_fmt.h"
#include "plugin/sandbox/sandbox.h"
#include "reference/reference.h"
#include "server/server.h"
#include "server/server_options.h"

/*
 * Left to itself, malloc keeps ever larger pieces for later: the memory of a long answer would stay with the server.
 * What is smaller it should keep for the next request, as new memory costs a request of a megabyte more time than all
 * else; the HTTP front has it given back when none come any more.
 */
#define GIVEN_BACK_AT_ONCE (2 << 20)

/*
 * Beyond 8 malloc arenas a core, threads share them. On a small machine, an event loop would then wait for a lock that
 * a low-priority thread holds. Unlike M_ARENA_MAX, M_ARENA_TEST only raises the limit, and yields to MALLOC_ARENA_MAX.
 */
#define ARENA_LIMIT_MIN 32

static int run_server(int argc, char **argv)
{
    mallopt(M_MMAP_THRESHOLD, GIVEN_BACK_AT_ONCE);
    mallopt(M_TRIM_THRESHOLD, 2 * GIVEN_BACK_AT_ONCE);
    mallopt(M_ARENA_TEST, ARENA_LIMIT_MIN);
    return server_main(argc, argv, builtin_engines, builtin_audit_devices);
}

int main(int argc, char **argv)
{
    static const struct cli_foreign foreign[] = {
        {"server", "Start a Coffer server", run_server, server_usage},
        {"operator diagnose", "Check whether a server can start", diagnose_main, diagnose_usage},
        {"operator repair-log", "Let a stopped node start despite a damaged Raft log", repair_log_main,
         repair_log_usage},
        {"operator salvage", "Make a snapshot out of damaged data directories", salvage_main, salvage_usage},
        {"operator validate-config", "Check a server's configuration", validate_config_main, validate_config_usage},
        {"policy fmt", "Format a policy file", policy_fmt_main, policy_fmt_usage},
        {0}};
    static const char reference[] = "-write-reference=";
    json_setup();
    if (argc == 2 && strcmp(argv[1], LAUNCHER_OPTION) == 0)
        launcher_main();
    if (argc == 2 && strncmp(argv[1], reference, strlen(reference)) == 0)
        return reference_write(argv[1] + strlen(reference), builtin_engines, foreign);
    if (argc >= 4 && strcmp(argv[1], "-check-node") == 0)
        return check_node_main(argv[2], argv[3], argv + 4, builtin_audit_devices);
    if (argc >= 5 && strcmp(argv[1], "-check-certificate") == 0)
        return check_certificate_main(argv[2], argv[3], argv + 4);
    cli_hooks = &builtin_cli_hooks;
    return cli_main(argc, argv, foreign);
}
