/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/str.h"
#include "cli/client/api.h"
#include "cli/command/lease.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/progress.h"
#include "http/http.h"

static int lease_lookup(struct cli *cli)
{
    const char *id = cli_trim_path(cli, cli->argv[0]);
    json_t *secret;
    if (api_write(cli, "sys/leases/lookup", json_pack("{s:s}", "lease_id", id), &secret))
        return cli_fail(cli, "error looking up lease id %s", id);
    return output_secret(cli, secret);
}

static int lease_renew(struct cli *cli)
{
    const char *id = cli_trim_path(cli, cli->argv[0]);
    json_t *body = json_pack("{s:s}", "lease_id", id), *secret;
    option_into(cli, "increment", body, NULL);
    if (cli->argc > 1)
        json_object_set_new(body, "increment", json_string(cli->argv[1]));
    if (api_write(cli, "sys/leases/renew", body, &secret))
        return cli_fail(cli, "Error renewing %s", id);
    return output_secret(cli, secret);
}

struct revoked {
    json_t *secret;
    long long count; /* of leases and tokens; -1: the server does not tell */
    bool has_more;
};

/* Prints what the server could not end. body is consumed. */
static int send_revocation(struct cli *cli, const char *path, json_t *body, struct revoked *ret)
{
    if (!option_flag(cli, "output-curl-string") && option_text(cli, "wrap-ttl") == NULL)
        api_set_header(cli, "Prefer", "return=representation");
    int rc = api_write(cli, path, body, &ret->secret);
    if (rc != OK)
        return rc;
    output_warnings(ret->secret);
    const char *count = http_last_header(cli->http, "X-Coffer-Lease-Count");
    ret->count = count != NULL ? strtoll(count, NULL, 10) : -1;
    ret->has_more = count != NULL && strchr(count, '+') != NULL;
    return OK;
}

/*
 * The count goes to standard error, because scripts match the usual message. Returns whether to leave that message out:
 * a person must not read "Success!" when nothing matched.
 */
static bool print_count(const struct revoked *revoked, const char *verb)
{
    bool is_none = revoked->count == 0 && !revoked->has_more;
    if (is_none)
        fputs("Nothing was revoked: 0 leases match. For an access key ID or a user name, use: coffer lease find\n",
              stderr);
    else if (revoked->count >= 0)
        fprintf(stderr, "%s %s%lld lease%s.\n", verb, revoked->has_more ? "at least " : "", revoked->count,
                revoked->count == 1 ? "" : "s");
    return is_none && progress_has_terminal();
}

static int revoke_by_force(struct cli *cli, const char *prefix)
{
    struct revoked revoked;
    fputs("Warning! Force-removing leases can cause Coffer to become out of sync with\nsecret engines!\n", stderr);
    if (send_revocation(cli, cli_printf(cli, "sys/leases/revoke-force/%s", prefix), json_object(), &revoked))
        return cli_fail(cli, "Error force revoking leases with prefix %s", prefix);
    if (print_count(&revoked, "Removed"))
        return EXIT_OK;
    return cli_success(cli, "Success! Force revoked any leases with prefix: %s", prefix);
}

static bool is_to_wait(struct cli *cli)
{
    return !option_flag(cli, "detach") && (!option_is_set(cli, "sync") || option_flag(cli, "sync"));
}

/* Scripts that match "Success!" although nothing was left to revoke have always had to pass -sync. */
static bool is_no_success(struct cli *cli, const struct revoked *revoked)
{
    return revoked->count == 0 && !revoked->has_more && is_to_wait(cli) && !option_is_set(cli, "sync");
}

/* The leases of tokens have other prefixes, so only the server can say why one of them fails. */
static bool is_of_tokens(struct cli *cli, const char *prefix)
{
    return str_starts_with(cli_printf(cli, "%s/", prefix), "auth/");
}

static bool shows_progress(struct cli *cli, const char *prefix)
{
    return is_to_wait(cli) && !option_is_set(cli, "sync") && progress_has_terminal() && cli->format == FORMAT_TABLE &&
           option_text(cli, "wrap-ttl") == NULL && !option_flag(cli, "output-curl-string") &&
           !option_flag(cli, "output-policy") && !is_of_tokens(cli, prefix) && lease_can_watch(cli, prefix);
}

/* With a progress bar, the command queues the revocation and watches it. Otherwise the server lets it wait. */
static int revoke_prefix(struct cli *cli, const char *prefix)
{
    bool is_watched = shows_progress(cli, prefix), sync = is_to_wait(cli) && !is_watched;
    json_t *body = json_pack("{s:b}", "sync", sync);
    struct revoked revoked;
    int64_t asked_ms = clock_steady_ms();
    if (send_revocation(cli, cli_printf(cli, "sys/leases/revoke-prefix/%s", prefix), body, &revoked))
        return cli_fail(cli, "Error revoking leases with prefix %s", prefix);
    if (print_count(&revoked, sync ? "Revoked" : "Revoking") || is_no_success(cli, &revoked))
        return EXIT_OK;
    if (is_watched)
        return lease_watch_queued(cli, prefix, asked_ms);
    if (!sync)
        return cli_success(cli, "All revocation operations queued successfully!");
    return cli_success(cli, "Success! Revoked any leases with prefix: %s", prefix);
}

/* A lease ID ends in a random part: 24 or more letters and digits, or in old versions of Vault a UUID. */
static bool looks_like_lease_id(const char *id)
{
    static const char letters_and_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789~";
    const char *slash = strrchr(id, '/');
    return slash != NULL &&
           (strspn(slash + 1, letters_and_digits) >= 24 || strspn(slash + 1, "0123456789abcdef-") == 36);
}

/* The response to the revocation tells; Vault and OpenBao have to be asked. */
static bool is_prefix(struct cli *cli, const char *id)
{
    const char *told = http_last_header(cli->http, "X-Coffer-Lease-Prefix");
    json_t *listed = NULL;
    if (told != NULL)
        return strcmp(told, "true") == 0;
    return api_list(cli, cli_printf(cli, "sys/leases/lookup/%s", id), NULL, &listed) == OK &&
           json_array_size(json_list_at(json_map_at(listed, "data"), "keys")) > 0;
}

/* The server reports success for a lease that does not exist, and so for a prefix given without -prefix. */
static int check_not_prefix(struct cli *cli, const char *id)
{
    if (looks_like_lease_id(id))
        return EXIT_OK;
    const char *hint = cli_printf(cli, "To revoke all leases below it, run: coffer lease revoke -prefix %s", id);
    if (is_prefix(cli, id))
        return cli_refuse("Nothing was revoked: %s is a prefix of leases, not a lease ID.\n\nHint: %s", id, hint);
    fprintf(stderr, "WARNING! %s does not look like a lease ID. %s\n", id, strchr(id, '/') != NULL ? hint : "");
    return EXIT_OK;
}

static int lease_revoke(struct cli *cli)
{
    const char *id = cli_trim_path(cli, cli->argv[0]);
    bool sync = is_to_wait(cli);
    struct revoked revoked;
    if (option_flag(cli, "force") && !option_flag(cli, "prefix"))
        return cli_mistake("Specifying -force requires also specifying -prefix");
    if (option_flag(cli, "force"))
        return revoke_by_force(cli, id);
    if (option_flag(cli, "prefix"))
        return revoke_prefix(cli, id);
    if (send_revocation(cli, "sys/leases/revoke", json_pack("{s:s, s:b}", "lease_id", id, "sync", sync), &revoked))
        return cli_fail(cli, "Error revoking lease %s", id);
    if (check_not_prefix(cli, id))
        return EXIT_REMOTE;
    if (revoked.count == 0 && (print_count(&revoked, "") || is_no_success(cli, &revoked)))
        return EXIT_OK;
    if (!sync)
        return cli_success(cli, "All revocation operations queued successfully!");
    return cli_success(cli, "Success! Revoked lease: %s", id);
}

static const struct option_def renew_options[] = {
    {"increment", OPTION_DURATION, "New TTL of the lease, counted from now. The server may grant less.", "i", NULL},
    {0},
};

static const struct option_def list_options[] = {
    {"holders", OPTION_FLAG,
     "Also show who holds each lease, and its access key ID or user name. On a terminal, this is the default.", NULL,
     NULL},
    {"limit", OPTION_NUMBER, "List at most this many leases; 0 for all. The default is 10000.", NULL, NULL},
    {"role", OPTION_TEXT, "List only the leases of this role.", NULL, NULL},
    {"state", OPTION_TEXT,
     "List only leases in these states, separated by commas: pending, active, lingering, revoking, failing, ended, "
     "verifying, recurring.",
     NULL, NULL},
    {0},
};

static const struct option_def orphans_options[] = {
    {"connection", OPTION_TEXT, "The connection to look at, if a database mount has several.", NULL, NULL},
    {"delete", OPTION_FLAG, "Delete the users that are named after the mount.", NULL, NULL},
    {"ignore-sealed-namespaces", OPTION_FLAG,
     "Go on although a namespace is sealed. Users that it has leased then count as orphans.", NULL, NULL},
    {0},
};

static const struct option_def revoke_options[] = {
    {"detach", OPTION_FLAG, "Return once the revocation is queued.", NULL, NULL},
    {"force", OPTION_FLAG,
     "With -prefix: delete the leases even if the credentials cannot be revoked. Use it only when the credentials no "
     "longer exist.",
     "f", NULL},
    {"prefix", OPTION_FLAG, "Revoke all leases whose ID begins with ID.", NULL, NULL},
    {"sync", OPTION_FLAG, "Wait without a progress bar. -sync=false is the same as -detach.", NULL, NULL},
    {0},
};

const struct command lease_commands[] = {
    {"lease", NULL, "Renew and revoke leases", "",
     "Each credential that the server creates has a lease. When the lease expires, the credential is revoked.\n\n"
     "$ coffer lease revoke aws/creds/my-ec2-role/2f6a614c\n",
     NULL, 0, 0, 0},
    {"lease find", lease_find, "Find a credential and its holder", "VALUE",
     "Shows who holds a credential, and the commands that revoke it. VALUE is an access key ID, the name of an IAM or "
     "database user, a certificate's serial number, a lease ID, a service token, a secret ID, or the accessor of "
     "either. With -, it is read from standard input. The exit status is 2 if nothing matches, or only a revoked "
     "certificate.\n\n"
     "$ coffer lease find AKIAIOSFODNN7EXAMPLE\n"
     "$ coffer lease find -field=entity_id v-oidc-readonly-8QVRxrD2\n",
     NULL, 1, 1, COMMAND_FIELD},
    {"lease list", lease_list, "List leases", "[PREFIX]",
     "Lists the leases and tokens below a prefix, with their role, state and expiry.\n\n"
     "$ coffer lease list aws/\n"
     "$ coffer lease list -role=my-ec2-role -state=failing -format=json\n",
     list_options, 0, 1, COMMAND_FORMAT},
    {"lease lookup", lease_lookup, "Show a lease", "ID",
     "Shows when a lease was issued and when it expires.\n\n"
     "$ coffer lease lookup aws/creds/my-ec2-role/2f6a614c\n",
     NULL, 1, 1, COMMAND_FIELD},
    {"lease orphans", lease_orphans, "List or delete users that have no lease", "MOUNT [USERNAME...]",
     "Lists the IAM or database users that look like those of a mount but have no lease, as after a restore. Another "
     "server may have created them, so only those that you name are deleted.\n\n"
     "$ coffer lease orphans aws\n"
     "$ coffer lease orphans -delete aws vault-token-ci-1798287350-aB75sLx0Qk3NvR8TzUe2\n",
     orphans_options, 1, ARGS_ANY, COMMAND_FORMAT},
    {"lease renew", lease_renew, "Renew a lease", "ID [INCREMENT]",
     "Extends a lease, at most to the maximum TTL of its role. The credential itself does not change.\n\n"
     "$ coffer lease renew -increment=1h aws/creds/my-ec2-role/2f6a614c\n",
     renew_options, 1, 2, COMMAND_FIELD},
    {"lease revoke", lease_revoke, "Revoke a lease and its credential", "ID",
     "Revokes a credential before it expires or, with -prefix, all credentials of a role or engine. It waits, and "
     "the exit status is 2 if a credential may still work. On a terminal, -prefix shows a progress bar. Interrupting "
     "it does not stop the revocation. A token's lease, below auth/, includes the token's children and the leases of "
     "them all.\n\n"
     "$ coffer lease revoke aws/creds/my-ec2-role/2f6a614c\n"
     "$ coffer lease revoke -prefix aws/creds/my-ec2-role\n",
     revoke_options, 1, 1, 0},
    {"lease watch", lease_watch, "Show the progress of revocations", "[PREFIX]",
     "Waits until the revocations below a prefix are complete, and shows their progress. It revokes nothing itself. "
     "The exit status is 2 if they stop making progress.\n\n"
     "$ coffer lease watch aws/creds/my-ec2-role\n",
     NULL, 0, 1, COMMAND_NO_HOLD},
    {0},
};
