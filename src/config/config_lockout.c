/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_lockout.c — the stanzas user_lockout "type" { … }: when whoever is tried with wrong secrets is locked out.
 * They become what a mount's own settings are (src/core/records/token/lockout.h).
 */
#include <string.h>

#include "base/str.h"
#include "config/config_blocks.h"
#include "config/config_keys.h"

struct lockout {
    int64_t threshold, duration_s, reset_s; /* -1: not given */
    bool disable;
};

#define LOCKOUT(member) offsetof(struct lockout, member)

const struct config_key config_lockout_keys[] = {
    {"lockout_threshold", KEY_COUNT, LOCKOUT(threshold), NULL, "`5`",
     "Number of failed logins in a row that lock a name out.",
     .restricts = true},
    {"lockout_duration", KEY_SECONDS, LOCKOUT(duration_s), NULL, "`15m`", "How long the name stays locked out.",
     .restricts = true},
    {"lockout_counter_reset", KEY_SECONDS, LOCKOUT(reset_s), NULL, "`15m`",
     "Time without a failed login after which the count restarts.",
     .restricts = true},
    {"disable_lockout", KEY_BOOL, LOCKOUT(disable), NULL, "`false`", "Never lock names out."},
    {0},
};

/* Only what was given: the rest is as for all. */
static json_t *settings(const struct lockout *lockout, bool says_disable)
{
    const struct {
        const char *name;
        int64_t value;
    } numbers[] = {{"user_lockout_threshold", lockout->threshold},
                   {"user_lockout_duration", lockout->duration_s},
                   {"user_lockout_counter_reset_duration", lockout->reset_s}};
    json_t *object = json_object();
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (numbers[i].value >= 0)
            json_object_set_new(object, numbers[i].name, json_integer(numbers[i].value));
    }
    if (says_disable)
        json_object_set_new(object, "user_lockout_disable", json_boolean(lockout->disable));
    return object;
}

int config_read_lockout(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    static const char *const types[] = {"all", "userpass", "approle", "ldap", NULL};
    struct lockout lockout = {.threshold = -1, .duration_s = -1, .reset_s = -1};
    const char *type = config_block_type(file, item, err);
    if (type == NULL)
        return ERR_INVALID;
    if (!str_is_one_of(type, types))
        return config_fail(err, file, item->line,
                           "user_lockout \"%.64s\": there are \"all\", \"userpass\", \"approle\" and \"ldap\"", type);
    int rc = config_read_keys(file, item->body, config_lockout_keys, &lockout, err);
    if (rc != OK)
        return rc;
    if (config->user_lockout == NULL)
        config->user_lockout = json_object();
    json_object_set_new(config->user_lockout, type,
                        settings(&lockout, hcl_find(item->body, "disable_lockout") != NULL));
    return OK;
}
