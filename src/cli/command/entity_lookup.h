/* SPDX-License-Identifier: Apache-2.0 */
/* entity_lookup.h — resolves an ID, name or alias to entities on the server, for all commands that take an entity. */
#ifndef COFFER_CLI_ENTITY_LOOKUP_H
#define COFFER_CLI_ENTITY_LOOKUP_H

#include "cli/cli_private.h"

bool entity_is_id(const char *text);
/*
 * *ret_data is the response data of identity/lookup/entities, owned by the command. mount may be NULL. Reports errors
 * like api_call().
 */
int entity_lookup(struct cli *cli, const char *name, const char *mount, json_t **ret_data) MUST_CHECK;
/* Returns the single matching entity, or NULL if there are none or several. */
json_t *entity_only_match(const json_t *data);
/*
 * Picks one entity, for read-only commands. Among several matches, prefers the entity that has exactly this name,
 * ignoring case. Returns an exit code.
 */
int entity_choose(struct cli *cli, const char *name, const json_t *data, json_t **ret_entity) MUST_CHECK;
/* Describes a login, as in "ann@example.com at pay/auth/oidc/". The result is safe to print. */
const char *entity_login_title(struct cli *cli, const json_t *entity, const json_t *login);
/* Describes an entity by its logins, and by its name unless that was generated. The result is safe to print. */
const char *entity_title(struct cli *cli, const json_t *entity);

#endif
