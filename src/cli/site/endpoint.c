/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/site/endpoint.h"

#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/output/output.h"

#define STEP_TIMEOUT_MS    60000
#define STATUS_TIMEOUT_MS  10000
#define VERSION_TIMEOUT_MS 3000
#define PAUSE_US           50000

/* ---- Opening ---- */

static void open_endpoint(struct endpoint *site, const struct cli *cli)
{
    *site = (struct endpoint){0};
    cli_init(&site->cli, cli->command);
    site->cli.format = cli->format;
    site->cli.argc = cli->argc;
    site->cli.argv = cli->argv;
    json_object_update(site->cli.options, cli->options);
    json_object_set_new(site->cli.options, "namespace", json_string(""));
    api_stop_wrapping(&site->cli);
}

static void close_endpoint(struct endpoint *site)
{
    json_decref(site->status);
    cli_close(&site->cli);
}

int endpoint_run(struct cli *cli, int (*command)(struct endpoint *own, struct endpoint *other))
{
    struct endpoint own, other;
    if (option_flag(cli, "output-curl-string") || option_flag(cli, "output-policy"))
        return cli_mistake("This command makes several requests below " DR_PATH ", so they cannot be printed.");
    open_endpoint(&own, cli);
    open_endpoint(&other, cli);
    failover_init_single(&own.failover, &own.cli);
    setvbuf(stdout, NULL, _IOLBF, 0); /* print each step at once, in case the command is interrupted */
    int code = command(&own, &other);
    close_endpoint(&other);
    close_endpoint(&own);
    return code;
}

void endpoint_set_address(struct endpoint *site, const char *address)
{
    json_t *options = site->cli.options;
    json_object_set_new(options, "address", json_string_nocheck(address));
    json_object_del(options, "agent-address");
    option_into(&site->cli, "primary-ca-cert", options, "ca-cert");
    option_into(&site->cli, "primary-tls-server-name", options, "tls-server-name");
    failover_init_single(&site->failover, &site->cli);
}

const char *endpoint_address(struct endpoint *site)
{
    return cli_printf(&site->cli, "%s", api_address(&site->cli));
}

void endpoint_add_nodes(struct endpoint *site, const json_t *peer)
{
    const json_t *addresses = json_list_at(peer, "api_addresses");
    for (size_t i = 0; i < json_array_size(addresses); i++)
        failover_add(&site->failover, &site->cli, cli_text(json_array_get(addresses, i)));
}

/* ---- Calling ---- */

int64_t endpoint_deadline_ms(struct endpoint *site)
{
    return clock_steady_ms() + option_duration_ms(&site->cli, "timeout", STEP_TIMEOUT_MS);
}

bool endpoint_pause(int64_t deadline_ms)
{
    usleep(PAUSE_US);
    return clock_steady_ms() < deadline_ms;
}

static int take_status(struct endpoint *site, json_t *status)
{
    if (status == NULL || (site->site_id != NULL && strcmp(json_str(status, "site_id", ""), site->site_id) != 0)) {
        buf_printf(&site->cli.failure, "%s does not lead to the expected site", api_address(&site->cli));
        return ERR_UPSTREAM;
    }
    json_decref(site->status);
    site->status = json_incref(status);
    return OK;
}

/* Sends no token, since it is not yet known which site the address leads to. */
static int read_status(void *arg)
{
    struct endpoint *site = arg;
    struct cli *cli = &site->cli;
    const char *token = cli_printf(cli, "%s", api_token(cli));
    json_t *reply = NULL;
    api_set_token(cli, "");
    api_set_timeout(cli, STATUS_TIMEOUT_MS);
    int rc = api_call(cli, "GET", DR_PATH "status", NULL, NULL, &reply);
    api_set_timeout(cli, 0);
    api_set_token(cli, token);
    return rc == OK ? take_status(site, json_map_at(reply, "data")) : rc;
}

bool endpoint_poll(struct endpoint *site)
{
    if (cli_in_scratch_memory(&site->cli, read_status, site) != OK)
        return false;
    if (site->site_id == NULL && !endpoint_has(site, "site_id", ""))
        site->site_id = cli_printf(&site->cli, "%s", json_str(site->status, "site_id", ""));
    return true;
}

static void open_probe(struct endpoint *probe, const struct endpoint *site, const char *address)
{
    open_endpoint(probe, &site->cli);
    json_object_set_new(probe->cli.options, "address", json_string_nocheck(address));
    json_object_del(probe->cli.options, "agent-address");
}

bool endpoint_probe(struct endpoint *site, const char *address, bool has_certificate)
{
    struct endpoint probe;
    open_probe(&probe, site, address);
    if (!has_certificate) {
        json_object_del(probe.cli.options, "client-cert");
        json_object_del(probe.cli.options, "client-key");
    }
    bool works = endpoint_poll(&probe);
    close_endpoint(&probe);
    return works;
}

const char *endpoint_version(struct endpoint *site, const char *address)
{
    struct endpoint probe;
    json_t *reply = NULL;
    open_probe(&probe, site, address);
    api_set_token(&probe.cli, "");
    api_set_timeout(&probe.cli, VERSION_TIMEOUT_MS);
    int rc = api_call(&probe.cli, "GET", "sys/seal-status", NULL, NULL, &reply);
    const char *version = cli_printf(&site->cli, "%s", rc == OK ? json_str(reply, "version", "") : "");
    close_endpoint(&probe);
    return version;
}

/*
 * Tries the site's addresses in turn until its status is read. Retries until the deadline if the site has responded
 * before or is electing a leader; otherwise tries each address only once.
 */
static bool poll_until(struct endpoint *site, int64_t deadline_ms)
{
    bool is_alive = site->status != NULL;
    for (size_t attempts = 1; !endpoint_poll(site); attempts++) {
        is_alive |= strstr(buf_str(&site->cli.failure), "no active") != NULL;
        if (attempts >= json_array_size(site->failover.addresses) && !(is_alive && endpoint_pause(deadline_ms)))
            return false;
        failover_next(&site->failover, &site->cli);
    }
    return true;
}

int endpoint_refresh(struct endpoint *site)
{
    return poll_until(site, endpoint_deadline_ms(site)) ? EXIT_OK
                                                        : cli_fail(&site->cli, "Error reading the site's status");
}

/*
 * Whether a failed write may be retried. With new_mode, the site's status will show whether the write took effect, so
 * any temporary failure is retried. Without it, only requests that certainly had no effect are.
 */
static bool may_repeat(struct cli *cli, const char *new_mode)
{
    if (strstr(buf_str(&cli->failure), "does not confirm") != NULL) /* the demoted site is electing a leader */
        return true;
    return new_mode != NULL ? failover_may_help(cli) : cli->status == 503 || cli->status == 429;
}

bool endpoint_write(struct endpoint *site, const char *path, json_t *body, const char *new_mode, json_t **ret_reply)
{
    struct cli *cli = &site->cli;
    int64_t deadline_ms = endpoint_deadline_ms(site);
    json_t *reply = NULL;
    cli_keep(cli, body);
    while (new_mode == NULL || !endpoint_has(site, "mode", new_mode)) {
        if (api_call(cli, "POST", cli_printf(cli, DR_PATH "%s", path), NULL, json_incref(body), &reply) == OK)
            break;
        if (!may_repeat(cli, new_mode) || !endpoint_pause(deadline_ms) || !poll_until(site, deadline_ms))
            return false;
    }
    output_warnings(reply);
    *ret_reply = reply;
    return true;
}

/* ---- The status ---- */

bool endpoint_has(const struct endpoint *site, const char *member, const char *value)
{
    return value != NULL && strcmp(json_str(site->status, member, ""), value) == 0;
}

const json_t *endpoint_primary(const struct endpoint *site)
{
    return json_array_get(json_list_at(site->status, "primaries"), 0);
}

const json_t *endpoint_find_secondary(const struct endpoint *site, const char *member, const char *value)
{
    const json_t *secondaries = json_list_at(site->status, "secondaries");
    for (size_t i = 0; value != NULL && i < json_array_size(secondaries); i++)
        if (strcmp(json_str(json_array_get(secondaries, i), member, ""), value) == 0)
            return json_array_get(secondaries, i);
    return NULL;
}

bool endpoint_follows(const struct endpoint *site, const struct endpoint *primary)
{
    return endpoint_has(primary, "site_id", json_str(endpoint_primary(site), "node_id", NULL));
}

bool endpoint_is_streaming(const struct endpoint *site)
{
    return endpoint_has(site, "state", "stream-wals") && endpoint_has(site, "connection_state", "ready");
}

bool endpoint_has_problem(const struct endpoint *site, const char *kind)
{
    const json_t *problems = json_list_at(site->status, "promotion_problems");
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (strcmp(json_str(json_array_get(problems, i), "kind", ""), kind) == 0)
            return true;
    return false;
}
