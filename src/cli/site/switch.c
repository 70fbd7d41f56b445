/* SPDX-License-Identifier: Apache-2.0 */
/*
 * switch.c — `coffer operator site switch`: a secondary and its primary change places.
 *
 * The command keeps no state. Each step reads from the sites whether it is still needed, so a second run finishes an
 * interrupted one, and never switches back.
 */
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/prompt.h"
#include "cli/site/site.h"

#define TOKEN_TTL_MIN_S 120
#define SETTLE_MS       5000 /* how long to wait for a transient problem, such as an election */

struct switchover {
    struct endpoint *from, *to;
    struct follow_plan plan; /* the last step, which makes `from` follow `to` */
    int64_t demoted_ms;      /* steady clock; 0 if an earlier run of the command did the demotion */
};

/* ---- Finding the other site ---- */

/*
 * Returns the other site's status entry, or NULL. That is the primary of `to`, or after the promotion, the site that
 * does not follow `to` yet.
 */
static const json_t *find_peer(const struct endpoint *to)
{
    const json_t *peer = endpoint_primary(to);
    if (peer == NULL)
        peer = endpoint_find_secondary(to, "node_id", "former-primary");
    return peer != NULL ? peer : endpoint_find_secondary(to, "connection_status", "disconnected");
}

/* A promoted site may have several secondaries that do not follow it. The given address then selects one. */
static const json_t *find_given_peer(struct switchover *s, const json_t *fallback)
{
    const json_t *peer = NULL;
    if (json_array_size(json_list_at(s->to->status, "secondaries")) > 1 && endpoint_poll(s->from))
        peer = endpoint_find_secondary(s->to, "site_id", s->from->site_id);
    return peer != NULL ? peer : fallback;
}

static int connect_to_peer(struct switchover *s)
{
    struct cli *cli = &s->to->cli;
    const json_t *peer = find_peer(s->to);
    bool is_given = cli->argc > 0 && *cli->argv[0] != '\0';
    const char *address = is_given ? cli->argv[0] : json_str(peer, "api_address", "");
    if (!is_given && strncmp(address, "https://", 8) != 0 &&
        (*address == '\0' || strncmp(api_address(cli), "https://", 8) == 0))
        return cli_mistake("No https address of the other site is known. Give its address as the argument.");
    endpoint_set_address(s->from, address);
    peer = find_given_peer(s, peer);
    endpoint_add_nodes(s->from, peer);
    s->from->site_id = cli_printf(cli, "%s", json_str(peer, "site_id", json_str(peer, "node_id", "")));
    if (endpoint_refresh(s->from) != EXIT_OK)
        return cli_refuse("\nA switch needs both sites. %s",
                          endpoint_has(s->to, "mode", "primary")
                              ? "This one is the primary, but the other does not follow it."
                              : "If the primary is lost, use \"coffer operator site promote\".");
    endpoint_add_nodes(s->to, endpoint_find_secondary(s->from, "site_id", s->to->site_id));
    return follow_plan_init(&s->plan, s->from, s->to, option_text(cli, "primary-name"));
}

/* ---- Checks before the demotion ---- */

static bool is_ignored(struct endpoint *site, const char *kind)
{
    return json_list_has(option_list(&site->cli, "ignore"), kind);
}

static bool has_problems_in(struct endpoint *site, const char *list)
{
    const json_t *problems = json_list_at(site->status, list);
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (!is_ignored(site, json_str(json_array_get(problems, i), "kind", "")))
            return true;
    return false;
}

static bool has_problems(struct endpoint *site)
{
    return has_problems_in(site, "promotion_problems");
}

/* Letting the secondary catch up first keeps the downtime short, and replicates a newly created token to it. */
static int check_secondary(struct switchover *s)
{
    int64_t goal = json_int(s->from->status, "last_wal", 0), deadline_ms = endpoint_deadline_ms(s->to);
    int64_t settled_ms = MIN(deadline_ms, clock_steady_ms() + SETTLE_MS);
    do {
        if (endpoint_refresh(s->to) != EXIT_OK)
            return EXIT_REMOTE;
        if (!has_problems(s->to) && endpoint_is_streaming(s->to) &&
            json_int(s->to->status, "last_remote_wal", 0) >= goal)
            return EXIT_OK;
    } while (endpoint_pause(has_problems(s->to) ? settled_ms : deadline_ms));
    site_print_problems(s->to);
    if (has_problems(s->to))
        return cli_refuse("The secondary is not ready. To accept a problem, add -ignore=KIND.");
    return cli_refuse("The secondary has not caught up with the primary.");
}

/* These warnings cannot be fixed before the switch, so without a terminal the command continues. */
static int confirm_warnings(struct endpoint *site)
{
    if (!has_problems_in(site, "switch_problems"))
        return EXIT_OK;
    site_print_problems(site);
    bool is_asked = !option_flag(&site->cli, "yes") && prompt_is_attended(&site->cli);
    return !is_asked || prompt_yes("Switch all the same?") ? EXIT_OK : EXIT_REMOTE;
}

/*
 * Refuses if the primary has had an outage and still waits for a third site to confirm that it was not promoted. The
 * new primary does not know that site, so the switch would end the wait unchecked.
 */
static int check_not_waiting(struct switchover *s)
{
    int code = endpoint_refresh(s->from);
    const json_t *secondaries = json_list_at(s->from->status, "secondaries");
    for (size_t i = 0; code == EXIT_OK && i < json_array_size(secondaries); i++) {
        const json_t *peer = json_array_get(secondaries, i);
        if (json_flag(peer, "awaited", false) && !endpoint_has(s->to, "site_id", json_str(peer, "site_id", "")) &&
            !is_ignored(s->to, "quarantine"))
            code = cli_refuse("The site %s may have been promoted during the primary's outage. If it was not, add "
                              "-ignore=quarantine.",
                              json_str(peer, "node_id", ""));
    }
    return code;
}

/* Whether the future primary demands a client certificate at every address where the demoted site would call it. */
static bool needs_client_certificate(struct switchover *s)
{
    const json_t *peer = endpoint_find_secondary(s->from, "site_id", s->to->site_id),
                 *nodes = json_list_at(peer, "api_addresses");
    const char *given = json_str(s->plan.body, "primary_api_addr", NULL);
    if (given != NULL)
        return !endpoint_probe(s->to, given, false) && endpoint_probe(s->to, given, true);
    bool works = json_flag(peer, "callable", false) || endpoint_probe(s->to, endpoint_address(s->to), false);
    for (size_t i = 0; !works && i < json_array_size(nodes); i++)
        works = endpoint_probe(s->to, cli_text(json_array_get(nodes, i)), false);
    return !works;
}

static int check_reversed_link(struct switchover *s)
{
    if (!option_is_set(&s->to->cli, "client-cert") || json_object_get(s->plan.body, "client_cert_file") != NULL ||
        is_ignored(s->to, "link") || !needs_client_certificate(s))
        return EXIT_OK;
    return cli_refuse("The secondary requires a client certificate, so the primary could not follow it afterwards. Add "
                      "-link client_cert_file=FILE -link client_key_file=FILE, with files on the primary's nodes.");
}

/* A site cannot follow a primary that writes a newer format. The sites themselves notice only after the promotion. */
static int check_formats(struct switchover *s)
{
    if (is_ignored(s->to, "format"))
        return EXIT_OK;
    int readable = site_read_format(s->from), written = site_read_format(s->to);
    if (readable == 0 || written <= readable)
        return EXIT_OK;
    return cli_refuse("The secondary would write format %d, which the primary's nodes cannot all read. So the primary "
                      "could not follow it, and you could not switch back. Upgrade the primary first. Or add "
                      "-ignore=format, upgrade it after the switch, and then run this command again.",
                      written);
}

static int check_capability(struct endpoint *site, const char *path, const char *capability)
{
    json_t *reply;
    if (api_post(&site->cli, "sys/capabilities-self", json_pack("{s:[s]}", "paths", path), &reply) != OK)
        return cli_fail(&site->cli, "Error checking the token's capabilities");
    const json_t *granted = json_list_at(json_map_at(reply, "data"), path);
    if (json_list_has(granted, "root") || (json_list_has(granted, "update") && json_list_has(granted, capability)))
        return EXIT_OK;
    return cli_refuse("The token lacks \"%s\" on %s.", json_list_has(granted, "update") ? capability : "update", path);
}

/* Refuses a token that expires soon, because nobody can log in again between the demotion and the promotion. */
static int check_token_ttl(struct cli *cli)
{
    json_t *reply;
    if (api_read(cli, "auth/token/lookup-self", NULL, &reply) != OK)
        return cli_fail(cli, "Error checking the token's TTL");
    const json_t *token = json_map_at(reply, "data");
    if (json_is_string(json_object_get(token, "expire_time")) && json_int(token, "ttl", 0) < TOKEN_TTL_MIN_S)
        return cli_refuse("The token expires in less than %d s. Log in again.", TOKEN_TTL_MIN_S);
    return EXIT_OK;
}

/* Checks each step's permission at the site that will receive the request. */
static int check_token(struct switchover *s)
{
    int code = check_capability(s->to, DR_PATH "secondary/promote", "update");
    if (code == EXIT_OK)
        code = check_capability(s->to, DR_PATH "primary/secondary-token", "sudo");
    if (code == EXIT_OK)
        code = check_capability(s->from, DR_PATH "secondary/update-primary", "update");
    if (code == EXIT_OK)
        code = check_capability(s->from, DR_PATH "primary/demote", "update");
    return code == EXIT_OK ? check_token_ttl(&s->from->cli) : code;
}

static int check_preconditions(struct switchover *s)
{
    if (endpoint_has(s->from, "successor", s->to->site_id) || endpoint_follows(s->from, s->to))
        return cli_success(&s->to->cli, "Continuing an interrupted switch.");
    if (!endpoint_has(s->from, "mode", "primary") || !endpoint_has(s->to, "mode", "secondary"))
        return cli_refuse(
            "%s has not handed over to this site, so their data may differ. Use \"coffer operator site %s\".",
            endpoint_address(s->from), endpoint_has(s->to, "mode", "primary") ? "join" : "promote");
    if (check_secondary(s) != EXIT_OK || confirm_warnings(s->to) != EXIT_OK || check_token(s) != EXIT_OK ||
        check_not_waiting(s) != EXIT_OK || check_reversed_link(s) != EXIT_OK || check_formats(s) != EXIT_OK)
        return cli_refuse("Nothing was changed.");
    if (json_array_size(json_list_at(s->from->status, "secondaries")) > 1)
        fputs("WARNING! The other secondaries must join the new primary afterwards.\n", stderr);
    return EXIT_OK;
}

/* ---- The steps ---- */

static int demote_primary(struct switchover *s)
{
    json_t *reply;
    if (!endpoint_has(s->from, "mode", "primary"))
        return EXIT_OK;
    json_t *body = json_pack("{s:s}", "successor", json_str(s->to->status, "secondary_id", ""));
    s->demoted_ms = clock_steady_ms();
    if (!endpoint_write(s->from, "primary/demote", body, "secondary", &reply))
        return cli_fail(&s->from->cli, "Error demoting the primary");
    return cli_success(&s->to->cli, "Demoted %s.", endpoint_address(s->from));
}

static int await_hand_over(struct switchover *s)
{
    int64_t deadline_ms = endpoint_deadline_ms(s->to);
    do {
        int code = endpoint_refresh(s->to);
        if (code != EXIT_OK || json_flag(s->to->status, "handed_over", false) || endpoint_has(s->to, "mode", "primary"))
            return code;
    } while (endpoint_pause(deadline_ms));
    site_print_problems(s->to);
    return cli_refuse("The secondary has not received the primary's last changes.");
}

static int promote_secondary(struct switchover *s)
{
    struct cli *cli = &s->to->cli;
    json_t *result;
    if (endpoint_has(s->to, "mode", "primary"))
        return EXIT_OK;
    int code = site_request_promotion(s->to, false, &result);
    if (code != EXIT_OK)
        return code;
    if (s->demoted_ms == 0)
        return cli_success(cli, "Promoted %s.", endpoint_address(s->to));
    return cli_success(cli, "Promoted %s, after a pause of %s.", endpoint_address(s->to),
                       site_format_ms(cli, clock_steady_ms() - s->demoted_ms));
}

static int reverse_link(struct switchover *s)
{
    int code = endpoint_refresh(s->from);
    if (code == EXIT_OK && !endpoint_follows(s->from, s->to))
        code = follow_plan_start(&s->plan);
    return code == EXIT_OK ? follow_plan_wait(&s->plan) : code;
}

#define NOBODY_SERVES                                                                                                  \
    "Possibly neither site serves. Run this command again to finish the switch. If one site is lost, run "             \
    "\"coffer operator site promote\" at the other."

static const struct {
    int (*run)(struct switchover *s);
    const char *on_failure;
} steps[] = {
    {connect_to_peer, NULL},
    {check_preconditions, NULL},
    {demote_primary, NOBODY_SERVES},
    {await_hand_over, NOBODY_SERVES},
    {promote_secondary, NOBODY_SERVES},
    {reverse_link, "The new primary serves, but has no secondary. Run this command again to finish the switch. Add "
                   "-link if the former primary needs another address, CA or client certificate to reach it. If it "
                   "runs an older release, upgrade it first."},
};

static int switch_sites(struct endpoint *to, struct endpoint *from)
{
    struct switchover s = {.from = from, .to = to};
    int code = endpoint_refresh(to);
    if (code != EXIT_OK)
        return code;
    if (find_peer(to) == NULL && endpoint_has(to, "mode", "primary"))
        return cli_success(&to->cli, "%s is already the primary. To switch, set -address to a secondary.",
                           endpoint_address(to));
    if (find_peer(to) == NULL)
        return cli_refuse("%s follows no primary. Set -address to the secondary that takes over.",
                          endpoint_address(to));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        if ((code = steps[i].run(&s)) != EXIT_OK)
            return steps[i].on_failure != NULL ? cli_refuse("\n%s", steps[i].on_failure) : code;
    return cli_success(&to->cli, "Success! The former primary follows the new one.");
}

int operator_site_switch(struct cli *cli)
{
    cli->format = FORMAT_TABLE; /* ignore COFFER_FORMAT: the only output is the list of steps */
    return endpoint_run(cli, switch_sites);
}
