/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c — the program: a server, or a command line that speaks to one. The only file that knows every layer.
 *
 * To follow a request from here: server/server.c opens the core and starts the listeners; api/gateway.c makes a request
 * of what a client sent; src/core/request/request.c is the table of what happens to it.
 */
#include <malloc.h>
#include <string.h>

#include "audit/file/file.h"
#include "audit/socket/socket.h"
#include "audit/syslog/syslog.h"
#include "auth/approle/approle.h"
#include "auth/aws/aws_auth.h"
#include "auth/cert/cert_auth.h"
#include "auth/github/github.h"
#include "auth/jwt/jwt_auth.h"
#include "auth/kubernetes/kubernetes.h"
#include "auth/ldap/ldap_auth.h"
#include "auth/token/token_auth.h"
#include "auth/userpass/userpass.h"
#include "base/json.h"
#include "cli/cli.h"
#include "diagnose/diagnose.h"
#include "diagnose/policy_fmt.h"
#include "reference/reference.h"
#include "secrets/aws/aws.h"
#include "secrets/cubbyhole/cubbyhole.h"
#include "secrets/database/database.h"
#include "secrets/identity/identity.h"
#include "secrets/kv/kv.h"
#include "secrets/pki/pki.h"
#include "secrets/ssh/ssh.h"
#include "secrets/totp/totp.h"
#include "secrets/transit/transit.h"
#include "server/server.h"
#include "server/server_options.h"
#include "sys/sys.h"

/* A new engine or auth method: its folder, and its line here. */
static const struct engine *const engines[] = {
    &sys_engine,  &token_engine,   &cubbyhole_engine,  &identity_engine, &kv_engine,
    &aws_engine,  &approle_engine, &userpass_engine,   &cert_engine,     &jwt_engine,
    &oidc_engine, &github_engine,  &kubernetes_engine, &transit_engine,  &database_engine,
    &pki_engine,  &ssh_engine,     &totp_engine,       &ldap_engine,     &aws_auth_engine,
    NULL,
};

static const struct audit_device *const audit_devices[] = {
    &audit_file_device,
    &audit_socket_device,
    &audit_syslog_device,
    NULL,
};

/*
 * Left to itself, malloc keeps ever larger pieces for later: the memory of a long answer would stay with the server.
 * What is smaller it should keep for the next request, as new memory costs a request of a megabyte more time than all
 * else; the HTTP front has it given back when none come any more.
 */
#define GIVEN_BACK_AT_ONCE (2 << 20)

static int run_server(int argc, char **argv)
{
    mallopt(M_MMAP_THRESHOLD, GIVEN_BACK_AT_ONCE);
    mallopt(M_TRIM_THRESHOLD, 2 * GIVEN_BACK_AT_ONCE);
    return server_main(argc, argv, engines, audit_devices);
}

int main(int argc, char **argv)
{
    static const struct cli_foreign foreign[] = {
        {"server", "Start a Coffer server", run_server, server_usage},
        {"operator diagnose", "Check whether a server can start", diagnose_main, diagnose_usage},
        {"operator repair-log", "Let a stopped node start despite a damaged Raft log", repair_log_main,
         repair_log_usage},
        {"operator validate-config", "Check a server's configuration", validate_config_main, validate_config_usage},
        {"policy fmt", "Format a policy file", policy_fmt_main, policy_fmt_usage},
        {0}};
    static const char reference[] = "-write-reference=";
    json_setup();
    if (argc == 2 && strncmp(argv[1], reference, strlen(reference)) == 0)
        return reference_write(argv[1] + strlen(reference), engines, foreign);
    return cli_main(argc, argv, foreign);
}
