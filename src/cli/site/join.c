/* SPDX-License-Identifier: Apache-2.0 */
/* join.c — `coffer operator site join`: a new cluster, or a former primary, becomes a secondary. */
#include <openssl/evp.h>
#include <string.h>

#include "base/encoding.h"
#include "base/env.h"
#include "cli/client/api.h"
#include "cli/data_args.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/prompt.h"
#include "cli/site/site.h"

/* ---- Tokens ---- */

static int read_token_file(struct cli *cli, const char *option, const char **ret_token)
{
    struct buf text = BUF_INIT;
    struct err err = {0};
    int rc = data_args_read_file(cli, option_text(cli, option), &text, &err);
    const json_t *token = cli_keep(cli, json_string(cli_trim(cli, buf_str(&text), "")));
    buf_close(&text);
    if (rc != OK || *cli_text(token) == '\0')
        return cli_mistake("Error reading -%s: %s", option, rc != OK ? err_text(&err) : "it contains no token");
    *ret_token = cli_text(token);
    return EXIT_OK;
}

/*
 * Chooses the token for the primary: from the file, the environment or a prompt. This site's own token is reused only
 * if both sites have the same cluster_id, and so share their tokens. It is never sent to an unrelated cluster.
 */
static int set_primary_token(struct endpoint *own, struct endpoint *primary)
{
    struct cli *cli = &own->cli;
    const char *token = env_get("PRIMARY_TOKEN");
    struct err err = {0};
    int code = EXIT_OK;
    if (option_is_set(cli, "primary-token-file"))
        code = read_token_file(cli, "primary-token-file", &token);
    else if (token == NULL && endpoint_has(primary, "cluster_id", json_str(own->status, "cluster_id", NULL)))
        token = api_token(cli);
    else if (token == NULL && prompt_secret(cli, "Token for the primary (will be hidden): ", &token, &err) != OK)
        code = cli_mistake("The primary needs a token of its own: set COFFER_PRIMARY_TOKEN or -primary-token-file.");
    if (code == EXIT_OK)
        api_set_token(&primary->cli, token);
    return code;
}

/* ---- The two ways to start ---- */

static int start_with_activation_token(struct follow_plan *plan)
{
    struct cli *cli = &plan->secondary->cli;
    const char *token = "";
    int code = read_token_file(cli, "activation-token-file", &token);
    if (code != EXIT_OK)
        return code;
    json_object_set_new(plan->body, "token", json_string(token));
    if (cli->argc > 0)
        json_object_set_new(plan->body, "primary_api_addr", json_string(cli->argv[0]));
    return follow_plan_start(plan);
}

/* Whether the secondary stores a different CA for its primary than this command would send. */
static bool has_other_ca(const struct follow_plan *plan)
{
    const char *stored = json_str(endpoint_primary(plan->secondary), "ca_sha256", "");
    const char *pem = json_str(plan->body, "ca_cert", "");
    unsigned char digest[32] = {0};
    char given[2 * sizeof digest + 1];
    EVP_Digest(pem, strlen(pem), digest, NULL, EVP_sha256(), NULL);
    hex_encode(digest, sizeof digest, given);
    return *pem != '\0' && strcmp(stored, given) != 0;
}

/*
 * Whether the join can be skipped. Joining again would restart a copy in progress, but is needed to get a fresh copy or
 * to change the name, CA or link.
 */
static bool has_joined(const struct follow_plan *plan)
{
    struct endpoint *own = plan->secondary;
    bool is_copying = json_map_at(own->status, "copy") != NULL;
    if (!endpoint_follows(own, plan->primary) || !endpoint_has(own, "secondary_id", plan->name) ||
        endpoint_find_secondary(plan->primary, "site_id", own->site_id) == NULL ||
        (option_is_set(&own->cli, "primary-ca-cert") && has_other_ca(plan)))
        return false;
    return is_copying ||
           (endpoint_is_streaming(own) && !endpoint_has_problem(own, "digest") && !option_is_set(&own->cli, "link"));
}

static int report_joined(const struct follow_plan *plan)
{
    if (has_other_ca(plan))
        fputs("WARNING! The site keeps other CA certificates than this command's. To replace them, give "
              "-primary-ca-cert.\n",
              stderr);
    return cli_success(&plan->primary->cli, "The site has already joined this primary.");
}

/*
 * Disables replication again after a failed join. Otherwise, if the user swapped the two addresses, the cluster that
 * should join would stay a primary.
 */
static void undo_enable(struct endpoint *primary)
{
    json_t *reply;
    if (endpoint_poll(primary) && json_array_size(json_list_at(primary->status, "secondaries")) == 0 &&
        !endpoint_write(primary, "primary/disable", json_object(), NULL, &reply))
        fprintf(stderr, "%s is now a primary. To undo that, write to its " DR_PATH "primary/disable.\n",
                endpoint_address(primary));
}

static int start_with_primary(struct follow_plan *plan)
{
    struct endpoint *primary = plan->primary;
    json_t *reply;
    if (endpoint_has(primary, "mode", "secondary"))
        return cli_refuse("%s is a secondary site. Only a primary can be joined.", endpoint_address(primary));
    if (has_joined(plan))
        return report_joined(plan);
    int code = set_primary_token(plan->secondary, primary);
    if (code != EXIT_OK)
        return code;
    bool was_disabled = endpoint_has(primary, "mode", "disabled");
    if (!endpoint_write(primary, "primary/enable", json_object(), "primary", &reply))
        return cli_fail(&primary->cli, "Error enabling replication at the primary");
    code = follow_plan_start(plan);
    if (code != EXIT_OK && was_disabled)
        undo_enable(primary);
    return code;
}

/* ---- The command ---- */

static bool are_rival_primaries(const struct endpoint *own, const struct endpoint *primary)
{
    return endpoint_has(own, "mode", "primary") && endpoint_has(primary, "mode", "primary") &&
           endpoint_has(primary, "cluster_id", json_str(own->status, "cluster_id", NULL)) &&
           !endpoint_has(primary, "site_id", own->site_id);
}

/*
 * Refuses to join if this site is a primary. If both sites are primaries of the same cluster, first waits: a former
 * primary that has just come back demotes itself once it hears of the new one.
 */
static int check_not_primary(struct endpoint *own, const struct endpoint *primary)
{
    int64_t deadline_ms = endpoint_deadline_ms(own);
    if (are_rival_primaries(own, primary))
        fputs("Both sites are primaries. Waiting for this one to demote itself.\n", stderr);
    while (are_rival_primaries(own, primary) && endpoint_pause(deadline_ms))
        endpoint_poll(own);
    if (!endpoint_has(own, "mode", "primary"))
        return EXIT_OK;
    return cli_refuse("%s is a primary site, and -address must be the site that joins. If another site has replaced "
                      "it, demote it first with " DR_PATH
                      "primary/demote. If it became a primary by mistake, use primary/disable.",
                      endpoint_address(own));
}

static int read_sites(struct endpoint *own, struct endpoint *primary)
{
    struct cli *cli = &own->cli;
    int code = endpoint_refresh(own);
    if (code != EXIT_OK)
        return code;
    if (cli->argc > 0 && strcmp(cli->argv[0], api_address(cli)) == 0)
        return cli_mistake("A cluster cannot join itself. Set -address to the cluster that becomes the secondary.");
    failover_init(&own->failover, cli); /* learn the nodes' addresses: a load balancer may drop a secondary */
    endpoint_set_address(primary, cli->argc > 0 ? cli->argv[0] : "");
    if (!option_is_set(cli, "activation-token-file"))
        code = endpoint_refresh(primary);
    return code == EXIT_OK ? check_not_primary(own, primary) : code;
}

static int report_join(const struct follow_plan *plan)
{
    struct cli *cli = &plan->secondary->cli;
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, plan->result);
    puts("Success! The site is a secondary, with the primary's data, keys and tokens.");
    if (json_flag(plan->result, "sealed", false))
        puts("Now run \"coffer operator unseal\" on each of its nodes, with the primary's key shares.");
    return EXIT_OK;
}

static int join_primary(struct endpoint *own, struct endpoint *primary)
{
    struct cli *cli = &own->cli;
    struct follow_plan plan;
    int code = read_sites(own, primary);
    if (code != EXIT_OK || (code = follow_plan_init(&plan, own, primary, option_text(cli, "name"))) != EXIT_OK)
        return code;
    option_into(cli, "replace", plan.body, NULL);
    if (option_flag(cli, "replace"))
        code = prompt_confirm(cli, "This replaces all data and keys of the cluster with those of the primary.");
    if (code == EXIT_OK)
        code = primary->status != NULL ? start_with_primary(&plan) : start_with_activation_token(&plan);
    if (code == EXIT_OK)
        code = follow_plan_wait(&plan);
    return code == EXIT_OK ? report_join(&plan) : code;
}

int operator_site_join(struct cli *cli)
{
    bool has_token = option_is_set(cli, "activation-token-file");
    if (!has_token && (cli->argc == 0 || *cli->argv[0] == '\0'))
        return cli_mistake("Give the primary's address, or -activation-token-file.");
    if (has_token && (option_is_set(cli, "name") || option_is_set(cli, "primary-token-file")))
        return cli_mistake("-name and -primary-token-file have no use with -activation-token-file.");
    return endpoint_run(cli, join_primary);
}
