/* SPDX-License-Identifier: Apache-2.0 */
/* `coffer whoami` and `coffer logout`: show and remove the token that later commands use. */
#include <stdio.h>
#include <string.h>

#include "base/duration.h"
#include "base/env.h"
#include "cli/client/api.h"
#include "cli/client/token_helper.h"
#include "cli/options.h"
#include "cli/output/field.h"
#include "cli/output/output.h"
#include "cli/output/secret_reply.h"

static json_t *all_policies(const json_t *token)
{
    json_t *both = json_array();
    json_array_extend(both, json_list_at(token, "policies"));
    json_array_extend(both, json_list_at(token, "identity_policies"));
    json_t *sorted = json_list_sorted(both);
    json_decref(both);
    return sorted;
}

/* The display name of an AppRole's token is only "approle". */
static const char *name_of(struct cli *cli, const json_t *token)
{
    const json_t *meta = json_map_at(token, "meta");
    const char *name = json_str(token, "display_name", ""),
               *role = json_str(meta, "role_name", json_str(meta, "role", ""));
    return *role != '\0' ? cli_printf(cli, "%s (role %s)", name, role) : name;
}

static const char *time_left(struct cli *cli, const json_t *token)
{
    char text[40] = "never";
    if (json_is_string(json_object_get(token, "expire_time")))
        duration_format_short(json_int(token, "ttl", 0), text, sizeof text);
    return cli_printf(cli, "%s", text);
}

/* Unlike `token lookup`, this omits the token itself, so that the output can be shown to others. */
static json_t *describe_token(struct cli *cli, const json_t *token)
{
    const char *source = env_get("TOKEN") != NULL ? cli_env_name(cli, "TOKEN") : "coffer login";
    return json_pack("{s:s*, s:s, s:s, s:s, s:s, s:o, s:s, s:s, s:s}", "person", json_str(token, "person_name", NULL),
                     "name", name_of(cli, token), "address", api_address(cli), "namespace",
                     json_str(token, "namespace_path", "root"), "login_path", json_str(token, "path", ""), "policies",
                     all_policies(token), "entity_id", json_str(token, "entity_id", ""), "expires_in",
                     time_left(cli, token), "token_from", source);
}

static int whoami(struct cli *cli)
{
    json_t *secret = NULL, *value;
    struct table table;
    const char *key;
    api_stop_wrapping(cli);
    api_set_header(cli, "Prefer", "return=representation"); /* for person_name */
    if (api_read(cli, "auth/token/lookup-self", NULL, &secret) != OK)
        return cli_fail(cli, "Error looking up token");
    json_t *facts = cli_keep(cli, describe_token(cli, json_map_at(secret, "data")));
    if (output_wanted_field(cli) != NULL)
        return field_print(cli, facts, output_wanted_field(cli), "output");
    table_init_key_value(&table, &cli->arena);
    json_object_foreach(facts, key, value) {
        table_row(&table, key, secret_value(cli, value));
    }
    return output_table_or_value(cli, &table, facts);
}

/* The token stays stored if this fails, so that the user can retry. */
static int revoke_stored(struct cli *cli, const char *token)
{
    json_t *secret;
    api_set_token(cli, token);
    if (api_write(cli, "auth/token/revoke-self", json_object(), &secret) != OK)
        return cli_fail(cli, "Error revoking token, which is still stored");
    return EXIT_OK;
}

static int forget_stored(struct cli *cli, const char *token)
{
    bool revokes = option_flag(cli, "revoke");
    struct err err = {0};
    int code = revokes ? revoke_stored(cli, token) : EXIT_OK;
    if (code != EXIT_OK || option_flag(cli, "output-curl-string") || option_flag(cli, "output-policy"))
        return code;
    if (token_helper_erase(cli, &err) != OK)
        return cli_mistake("Error removing the stored token: %s", err_text(&err));
    return cli_success(cli, revokes ? "Success! The token is revoked and no longer stored."
                                    : "Success! The token is no longer stored. It stays valid until it expires.");
}

static int logout(struct cli *cli)
{
    const char *token;
    struct err err = {0};
    if (token_helper_load(cli, &token, &err) != OK)
        return cli_mistake("Error getting the token: %s", err_text(&err));
    if (env_get("TOKEN") != NULL)
        fprintf(stderr, "WARNING! Commands keep using the token in %s until you unset it.\n",
                cli_env_name(cli, "TOKEN"));
    return *token != '\0' ? forget_stored(cli, token) : cli_success(cli, "No token is stored.");
}

static const struct option_def logout_options[] = {
    {"revoke", OPTION_FLAG,
     "Also revoke the token, with its child tokens and leases, except those with outlives_token.", NULL, NULL},
    {0},
};

const struct command whoami_commands[] = {
    {"whoami", whoami, "Show who you are logged in as", "",
     "Shows the server, your name and policies there, when your token expires, and where it comes from. The token "
     "itself is not shown.\n\n"
     "$ coffer whoami\n",
     NULL, 0, 0, COMMAND_FIELD},
    {"logout", logout, "Remove the stored token", "",
     "Removes the token that \"coffer login\" has stored. The token stays valid unless you add -revoke.\n\n"
     "$ coffer logout\n"
     "$ coffer logout -revoke\n",
     logout_options, 0, 0, 0},
    {0},
};
