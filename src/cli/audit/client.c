/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/client.h"

#include "cli/client/api.h"
#include "cli/command/entity_lookup.h"
#include "cli/options.h"

#define TOKEN_CREATE "auth/token/create"
#define UNWRAP       "sys/wrapping/unwrap"

void log_client_init(struct log_client *client, struct cli *cli, struct coverage *coverage)
{
    *client = (struct log_client){.cli = cli,
                                  .coverage = coverage,
                                  .entities = cli_keep(cli, json_array()),
                                  .display_names = option_list(cli, "display-name"),
                                  .logins = cli_keep(cli, json_array()),
                                  .related = cli_keep(cli, json_object()),
                                  .tokens.members = cli_keep(cli, json_object())};
}

/* ---- Asking the server ---- */

static int add_found(struct log_client *client, const char *text, const json_t *found)
{
    json_t *entity = NULL, *item;
    size_t i;
    int code = entity_choose(client->cli, text, found, &entity);
    if (entity != NULL && *json_str(entity, "entity_name", "") == '\0' &&
        json_array_size(json_list_at(entity, "logins")) == 0)
        coverage_warn(client->coverage, "no entity has the ID %s: it is mistyped, deleted, or a login name", text);
    json_array_extend(client->entities, json_list_at(entity, "entity_ids"));
    json_array_foreach(json_list_at(entity, "logins"), i, item) {
        if (*json_str(item, "display_name", "") != '\0')
            json_array_append(client->logins, json_object_get(item, "display_name"));
    }
    return code;
}

/* Reads the entity's record directly, for a token that may read the entity but not use the lookup route. */
static int add_record(struct log_client *client, const char *text)
{
    struct cli *cli = client->cli;
    bool is_id = entity_is_id(text);
    const char *path = cli_printf(cli, "identity/entity/%s/%s", is_id ? "id" : "name", text);
    json_t *reply = NULL;
    int rc = is_id && *api_token(cli) == '\0' ? ERR_DENIED : api_read(cli, path, NULL, &reply);
    const json_t *data = json_map_at(reply, "data");
    if (!is_id && rc != OK)
        return cli_fail(cli, "Error looking up the entity %s (its ID needs no lookup)", text);
    if (!is_id && data == NULL)
        return cli_refuse("No entity is named \"%s\". Give its ID, or a login such as -display-name=userpass-%s.", text,
                          text);
    if (data == NULL)
        coverage_warn(client->coverage, "could not look up %s, so entities that were merged into it are not included",
                      text);
    json_array_append_new(client->entities, json_string(json_str(data, "id", text)));
    json_array_extend(client->entities, json_list_at(data, "merged_entity_ids"));
    return EXIT_OK;
}

/* An entity ID is accepted without asking the server, which may be down. */
int log_client_add_entity(struct log_client *client, const char *text)
{
    json_t *found = NULL, *item;
    const char *id;
    int rc = *api_token(client->cli) != '\0' ? entity_lookup(client->cli, text, NULL, &found) : ERR_DENIED;
    if (client->cli->is_dry_run)
        return EXIT_OK;
    if (json_flag(found, "related_partial", true))
        coverage_warn(client->coverage, "could not look for other entities of %s in all namespaces", text);
    json_object_foreach(json_map_at(found, "related"), id, item) {
        json_object_set_new(client->related, id, json_string(entity_title(client->cli, item)));
    }
    bool is_known = json_object_size(json_map_at(found, "entities")) > 0 ||
                    (json_object_size(json_map_at(found, "related")) > 0 && !entity_is_id(text));
    return rc == OK && is_known ? add_found(client, text, found) : add_record(client, text);
}

/* ---- Entries ---- */

/*
 * True if the entity or display name is selected. Otherwise, if the display name is a selected entity's login, records
 * this other entity as related. Earlier server versions did not store a login's former entities, so only the log
 * reveals them.
 */
static bool is_selected(const struct log_client *client, const char *entity_id, const char *display_name)
{
    if (json_list_has(client->entities, entity_id) || json_list_has(client->display_names, display_name))
        return true;
    if (*entity_id != '\0' && json_list_has(client->logins, display_name) &&
        json_object_get(client->related, entity_id) == NULL)
        json_object_set_new(client->related, entity_id, json_sprintf("an entity of the login %s", display_name));
    return false;
}

static bool is_any_selected(const struct log_client *client, struct json_span origins)
{
    json_t *list = log_span_parse(origins), *origin;
    bool is_any = false;
    size_t i;
    json_array_foreach(list, i, origin) {
        is_any |= is_selected(client, json_str(origin, "entity_id", ""), json_str(origin, "display_name", ""));
    }
    json_decref(list);
    return is_any;
}

/* Entries of earlier versions may lack secret_id_creators, created_by and received_by, and are then missed. */
static bool has_their_secret_id(const struct log_client *client, const struct log_entry *entry)
{
    json_t *ids = log_span_parse(entry->secret_id_creators);
    bool is_any = false;
    for (size_t i = 0; i < json_array_size(ids); i++)
        is_any |= json_list_has(client->entities, cli_text(json_array_get(ids, i)));
    json_decref(ids);
    return is_any;
}

/*
 * Adds the token that this entry creates or unwraps to the set. The new token's own entries do not say who unwrapped
 * it. They do not name its creator either, if the creator has no entity or the log is old. For the unwrap of an
 * approved request, adds the request ID by which the entries of the execution refer to it.
 */
static void add_new_token(struct string_set *tokens, const struct log_entry *entry)
{
    const char *token = *entry->new_token != '\0' ? entry->new_token : entry->wrapped_accessor;
    if (*token != '\0' &&
        (strncmp(entry->local_path, TOKEN_CREATE, strlen(TOKEN_CREATE)) == 0 || strcmp(entry->local_path, UNWRAP) == 0))
        string_set_add(tokens, token);
    if (log_entry_starts_execution(entry) && *entry->request_id != '\0')
        string_set_add(tokens, entry->request_id);
}

bool log_tokens_follow(struct string_set *tokens, struct log_entry *entry)
{
    const char *recipient =
        strcmp(entry->local_path, UNWRAP) == 0 ? log_entry_string(entry, entry->request_data, "recipient_token") : "";
    if (*entry->new_token != '\0' && string_set_has(tokens, entry->new_accessor))
        string_set_add(tokens, entry->new_token);
    if (*entry->token != '\0' && string_set_has(tokens, entry->accessor))
        string_set_add(tokens, entry->token);
    if (!string_set_has(tokens, entry->token) && !string_set_has(tokens, recipient) &&
        !string_set_has(tokens, entry->approval.unwrap_id))
        return false;
    add_new_token(tokens, entry);
    return true;
}

bool log_client_is_any(const struct log_client *client)
{
    return json_array_size(client->entities) + json_array_size(client->display_names) == 0;
}

static bool contains_any(struct json_span text, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = cli_text(json_array_get(names, i));
        if (memmem(text.text, text.len, name, strlen(name)) != NULL)
            return true;
    }
    return false;
}

/* A client has few names, but may have created thousands of tokens. */
bool log_client_is_mentioned(const struct log_client *client, const struct log_entry *entry)
{
    return contains_any(entry->text, client->entities) || contains_any(entry->text, client->display_names) ||
           contains_any(entry->text, client->logins) || skim_mentions(entry->text, &client->tokens);
}

bool log_client_matches(struct log_client *client, struct log_entry *entry)
{
    if (log_client_is_any(client))
        return true;
    bool is_match = is_selected(client, entry->entity_id, entry->display_name) ||
                    log_tokens_follow(&client->tokens, entry) || is_any_selected(client, entry->created_by) ||
                    is_any_selected(client, entry->received_by) || has_their_secret_id(client, entry);
    if (is_match && !json_list_has(client->entities, entry->new_entity_id))
        add_new_token(&client->tokens, entry);
    return is_match;
}

void log_client_warn(const struct log_client *client)
{
    const char *id;
    json_t *title;
    json_object_foreach(client->related, id, title) {
        if (!json_list_has(client->entities, id))
            coverage_warn(client->coverage, "add -entity=%s if this is the same person: %s", id, cli_text(title));
    }
}
