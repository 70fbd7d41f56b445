/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/advice.h"

#include <fnmatch.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/client/event_stream.h"
#include "cli/options.h"
#include "http/http.h"

static bool has_no_address(struct cli *cli)
{
    return option_text(cli, "address") == NULL;
}

static bool has_no_token(struct cli *cli)
{
    return !*api_token(cli);
}

/* The token of a namespace ends in a dot and its id: "s.….AbC123". */
static bool misses_namespace(struct cli *cli)
{
    const char *token = api_token(cli), *namespace = option_text(cli, "namespace");
    const char *end = strrchr(token, '.');
    return end != NULL && strchr(token, '.') != end && strlen(end + 1) == 6 && (namespace == NULL || !*namespace);
}

static bool looks_up_token(struct cli *cli)
{
    return strcmp(cli->command->name, "token lookup") == 0 || strcmp(cli->command->name, "login") == 0 ||
           strcmp(cli->command->name, "whoami") == 0;
}

/* A refusal by policy has a longer text. */
static bool has_bare_denial(struct cli *cli)
{
    const json_t *reply = cli_keep(cli, json_read(cli->body.data, cli->body.len));
    return json_list_has(json_list_at(reply, "errors"), "permission denied");
}

/* Whether the server is to become a member of a cluster that there is, and not the first of a new one. */
static bool waits_to_join(struct cli *cli)
{
    json_t *status = NULL;
    return api_probe(cli, "sys/seal-status", &status) == OK && !json_flag(status, "initialized", true) &&
           *json_str(status, "joining", "");
}

static bool generates_root(struct cli *cli)
{
    return strcmp(cli->command->name, "operator generate-root") == 0;
}

static bool lacks_token_for_root(struct cli *cli)
{
    return generates_root(cli) && !option_flag(cli, "dr-token") && has_bare_denial(cli);
}

/* By the URL in the error, since many commands can log in. */
static bool logs_in(struct cli *cli)
{
    const char *failure = buf_str(&cli->failure);
    return fnmatch("*URL: P*/auth/*/login[/\n]*", failure, 0) == 0 && has_bare_denial(cli);
}

static bool waits_only_at_terminal(struct cli *cli)
{
    return cli->command->flags & COMMAND_HOLD_ATTENDED || strcmp(cli->command->name, "run") == 0;
}

static bool is_approval_command(struct cli *cli)
{
    return strncmp(cli->command->name, "approval ", strlen("approval ")) == 0;
}

static bool is_site_command(struct cli *cli)
{
    return strncmp(cli->command->name, "operator site ", strlen("operator site ")) == 0;
}

/* Only operators' commands get as far as a 403 there, so no other command spends a request on the question. */
static bool lacks_token_at_secondary(struct cli *cli)
{
    bool is_operators = strncmp(cli->command->name, "operator ", strlen("operator ")) == 0 ||
                        strstr(buf_str(&cli->failure), "/sys/replication/") != NULL;
    json_t *status = NULL;
    return is_operators && has_bare_denial(cli) && api_probe(cli, "sys/seal-status", &status) == OK &&
           strcmp(json_str(status, "replication_dr_mode", ""), "secondary") == 0;
}

const char *advice_for_missing_seal(struct cli *cli, const json_t *status)
{
    const char *type = json_str(status, "missing_seal", NULL);
    if (type == NULL)
        return NULL;
    return cli_printf(cli,
                      "the data needs seal \"%s\", which this node's configuration lacks. Add the seal stanza of the "
                      "cluster that the data comes from, and restart the node.",
                      type);
}

const char *advice_ask_missing_seal(struct cli *cli)
{
    json_t *status = NULL;
    return api_probe(cli, "sys/seal-status", &status) == OK ? advice_for_missing_seal(cli, status) : NULL;
}

/* The first that fits. */
static const struct {
    long status;       /* of the answer; 0: there was none */
    const char *words; /* in the error */
    bool (*applies)(struct cli *cli);
    const char *advice;
} table[] = {
    {0, "wrong version number", has_no_address,
     "no address is set, so https://127.0.0.1:8200 was used. For a server in dev mode, run: export "
     "VAULT_ADDR=http://127.0.0.1:8200"},
    {0, "wrong version number", NULL, "the server uses http://, not https://. Change VAULT_ADDR or -address."},
    {0, " alert ", NULL,
     "the server has refused the TLS handshake. It may require a valid client certificate: set VAULT_CLIENT_CERT and "
     "VAULT_CLIENT_KEY."},
    {0, "onnect", has_no_address,
     "no address is set, and nothing answers at https://127.0.0.1:8200. Set VAULT_ADDR to the server's address. A node "
     "of a new cluster may still wait for its peers: see \"journalctl -u coffer\"."},
    {0, "onnect", is_site_command,
     "check that the site is running. If its load balancer drops a secondary site, use the address of one of its "
     "nodes; "
     "\"coffer operator site status\" at the other site shows one."},
    {0, "onnect", NULL, "check that the server is running, and that VAULT_ADDR or -address is right."},
    {0, "resolve host", NULL, "set VAULT_ADDR or -address to the address of the server."},
    {0, "subject name", NULL,
     "the server's certificate is valid for other names. Use one of them in VAULT_ADDR, or set VAULT_TLS_SERVER_NAME "
     "to it."},
    {0, "certificate has expired", NULL, "renew the server's certificate or its CA, or check this machine's clock."},
    {0, "certificate", is_site_command,
     "-ca-cert names the CA of the site at -address, and -primary-ca-cert that of the other site."},
    {0, "certificate", NULL,
     "set VAULT_CACERT or -ca-cert to the file of the CA that issued the server's certificate."},
    {400, "to an HTTPS server", NULL, "the server uses https://, not http://. Change VAULT_ADDR or -address."},
    {400, "not initialized", waits_to_join,
     "this node is waiting to join a cluster. \"coffer status\" shows what it is waiting for."},
    {400, "not initialized", NULL, "run \"coffer operator init\" to initialize a new cluster."},
    {400, "DR secondary mode", generates_root,
     "this is a secondary site. Add -dr-token to generate its operation token."},
    {400, "DR secondary mode", NULL,
     "this is a secondary site, and nothing was done. Use the primary, which \"coffer operator site status\" shows."},
    {400, "invalid accessor", is_approval_command,
     "the request may have expired or been executed, or be in another namespace. \"coffer approval list\" shows the "
     "open ones."},
    {400, "token owner cannot be approver", NULL,
     "the request is also yours if you have created the requester's token or secret ID. Somebody else must approve."},
    {400, "needs further approval", NULL,
     "the token stays valid, so try again later. \"coffer approval list\" shows your requests."},
    {400, "replace=true", is_site_command,
     "if this cluster's data is no longer needed, run the command again with -replace."},
    {403, "has denied the request", NULL, "a denial is final. To try again, send a new request."},
    {403, "needs approval by", waits_only_at_terminal,
     "this command asks for approval only if you type it at a terminal, without redirecting its input or output. In a "
     "script, add -wait."},
    {403, "needs approval by", NULL, "to ask for approval, send the request with \"coffer read\" or \"coffer write\"."},
    {403, "may not approve it", NULL, "\"coffer approval list\" shows the requests that you may approve."},
    {403, EVENT_STREAM_NO_RULE, NULL,
     "for kv, add \"subscribe\" and subscribe_event_types = [\"kv*\"] to the rule that allows reading the secrets."},
    {403, "", lacks_token_at_secondary,
     "a secondary site has no logins. Set VAULT_TOKEN to a token that it has copied from the primary, or to one from "
     "\"coffer operator generate-root -dr-token\"."},
    {403, "", lacks_token_for_root,
     "this needs a valid token. If nobody can log in, set disable_unauthed_generate_root_endpoints = false in the "
     "nodes' listeners, restart them, and run this without a token."},
    {403, "/sys/mfa/validate", NULL,
     "the second factor was refused. Wait for the next code. If you have no authenticator yet, ask an administrator to "
     "enrol one."},
    {403, "", logs_in,
     "the login itself was refused. The name may be locked out after failed logins (see sys/locked-users), disabled or "
     "bound to other addresses, or its credential or second factor is wrong. The audit log has the reason."},
    {403, "", has_no_token, "no token is set. Log in with \"coffer login\", or set VAULT_TOKEN."},
    {403, "", misses_namespace,
     "the token belongs to a namespace. Set -namespace or VAULT_NAMESPACE to where the path is."},
    {403, "preflight", NULL,
     "run \"coffer secrets list\" to see the mounted engines, or \"coffer secrets enable -path=NAME -version=2 kv\" to "
     "mount a kv engine."},
    {403, "", looks_up_token,
     "the token has expired or was revoked, or it belongs to another server. Run \"coffer login\" to get a new one."},
    {403, "", has_bare_denial,
     "the token or login itself was refused. It may have expired or been revoked, be bound to other addresses, or "
     "belong to somebody who is locked out. The audit log has the reason."},
    {403, "", NULL,
     "run \"coffer token lookup\" to see the token's policies, or this command with -output-policy to see the policy "
     "it requires."},
    {503, "no active Vault instance found", NULL,
     "an election takes a few seconds. If this lasts, start and unseal the other nodes. If a majority of them is lost, "
     "see docs/operating/recovery.md."},
    {503, "namespace is sealed", NULL, "run \"coffer namespace unseal\" to unseal the namespace."},
    {503, "locked by an administrator", NULL, "run \"coffer namespace unlock\" to unlock the namespace."},
    {503, "sealed", waits_to_join,
     "this node is waiting to join a cluster. \"coffer status\" shows what it is waiting for."},
    {503, "sealed", NULL,
     "run \"coffer operator unseal\" to unseal the server. A new one must first be initialized or join a cluster: see "
     "\"coffer status\"."},
    {404, "namespace not found", NULL,
     "run \"coffer namespace scan -namespace=\" to see the namespaces that there are."},
    {404, "/sys/expiring?", NULL, "this server cannot list what expires. That needs Coffer 2.7 or later."},
    {404, "no handler for route \"auth/", NULL, "run \"coffer auth list\" to see the enabled auth methods."},
    {404, "no handler for route", NULL, "run \"coffer secrets list\" to see the mounted engines."},
};

/* The explanation comes with the refusal: asking for it would spend another use of a limited token. */
static const char *advice_for_denial(struct cli *cli)
{
    const char *header = cli->status == 403 ? http_last_header(cli->http, "X-Coffer-Denial") : NULL;
    const json_t *denial = header != NULL ? cli_keep(cli, json_read(header, strlen(header))) : NULL;
    char *message = cli_printf(cli, "%s", json_str(denial, "message", ""));
    if (*message == '\0' || json_str_is(denial, "reason", "needs_approval")) /* the error has said that */
        return NULL;
    for (char *at = message; *at != '\0'; at++)
        if ((unsigned char)*at < ' ')
            *at = '?';
    if (strcmp(json_str(denial, "reason", ""), "no_rule") != 0)
        return cli_printf(cli, "%s.", message);
    return cli_printf(cli, "%s. Run this command with -output-policy to see the policy it requires.", message);
}

/* As the manual writes them, unless the user has set a form that overrides that. */
static const char *name_variables(struct cli *cli, const char *advice)
{
    const char *text = "";
    for (const char *found; (found = strstr(advice, "VAULT_")) != NULL;) {
        const char *name = found + strlen("VAULT_");
        size_t len = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");
        text = cli_printf(cli, "%s%.*s%s", text, (int)(found - advice), advice,
                          cli_env_name(cli, arena_strndup(&cli->arena, name, len)));
        advice = name + len;
    }
    return cli_printf(cli, "%s%s", text, advice);
}

const char *advice_for(struct cli *cli)
{
    const char *failure = buf_str(&cli->failure), *advice = advice_for_denial(cli);
    for (size_t i = 0; advice == NULL && i < sizeof table / sizeof *table; i++) {
        if (table[i].status == cli->status && strstr(failure, table[i].words) != NULL &&
            (table[i].applies == NULL || table[i].applies(cli)))
            advice = name_variables(cli, table[i].advice);
    }
    if (advice == NULL && strstr(failure, "seal migration is pending") != NULL)
        advice = advice_ask_missing_seal(cli);
    return advice;
}
