/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/logins.h"

#include <string.h>

#include "base/buf.h"
#include "cli/upgrade/policy.h"
#include "crypto/public_issuers.h"

static bool has_any(const json_t *data, const char *name)
{
    const json_t *value = json_object_get(data, name);
    return json_string_length(value) + json_array_size(value) + json_object_size(value) > 0;
}

/* ---- Tokens ---- */

bool upgrade_creates_tokens(const struct upgrade_record *policy)
{
    return upgrade_policy_grants(policy, "update", "auth/token/create");
}

bool upgrade_creates_any_tokens(const struct upgrade_record *policy)
{
    return upgrade_creates_tokens(policy) || upgrade_policy_grants(policy, "update", "auth/token/create-orphan");
}

bool upgrade_allows_no_policies(const struct upgrade_record *role)
{
    return json_array_size(json_list_at(role->data, "allowed_policies")) +
               json_array_size(json_list_at(role->data, "allowed_policies_glob")) ==
           0;
}

/* An orphan has no entity, unless it is given an alias. */
bool upgrade_passes_on_entity(const struct upgrade_record *role)
{
    return !json_flag(role->data, "orphan", false);
}

bool upgrade_uses_alias_metadata(const struct upgrade_record *record)
{
    char *text = json_format(record->data);
    bool uses = false;
    for (const char *at = text; !uses && (at = strstr(at, "identity.entity.aliases.")) != NULL;) {
        at += strlen("identity.entity.aliases.");
        uses = strncmp(at + strcspn(at, "."), ".metadata", strlen(".metadata")) == 0;
    }
    json_text_free(text);
    return uses;
}

/* ---- Groups ---- */

static bool has_role_with_groups(const struct upgrade_record *record)
{
    const json_t *names = json_list_at(upgrade_related(record, "role/"), "keys");
    struct buf path = BUF_INIT;
    bool has = false;
    for (size_t i = 0; !has && i < json_array_size(names); i++) {
        buf_clear(&path);
        buf_printf(&path, "role/%s", json_string_value(json_array_get(names, i)));
        has = has_any(upgrade_related(record, buf_str(&path)), "groups_claim");
    }
    buf_close(&path);
    return has;
}

/* An imported role shows require_groups, but tolerates a failure of userinfo. */
bool upgrade_role_may_lack_groups(const struct upgrade_record *role)
{
    if (!has_any(role->data, "groups_claim"))
        return has_role_with_groups(role);
    return !json_flag(role->data, "require_groups", false) || json_str_is(role->data, "role_type", "oidc");
}

bool upgrade_mount_may_lack_groups(const struct upgrade_record *config)
{
    return !json_flag(config->data, "require_groups", false);
}

/* ---- Public issuers ---- */

bool upgrade_admits_everybody(const struct upgrade_record *role)
{
    return public_issuer_admits_strangers(public_issuer_of_config(upgrade_related(role, "config")), role->data);
}
