/* SPDX-License-Identifier: Apache-2.0 */
/* approvals.c — upgrade rules for control groups. */
#include <string.h>

#include "cli/upgrade/detect.h"
#include "config/hcl.h"

/* What the rules of a policy have, as bits. */
enum {
    HAS_CONTROL_GROUP = 1 << 0,
    CONTROLS_TOKEN_CREATION = 1 << 1,
    MAY_APPROVE = 1 << 2,
    MAY_SEE_BODY = 1 << 3,
};

/* Whether a rule's path covers `path`, in the policy's namespace or in one below. */
static bool covers(const char *pattern, const char *path)
{
    for (const char *at = path, *rest = pattern;; at++, rest++) {
        if (*rest == '+') {
            at += strcspn(at, "/");
            rest++;
        }
        if (*rest == '*' || (*rest == '\0' && *at == '\0'))
            return true;
        if (*rest != *at)
            break;
    }
    const char *system = strstr(pattern, *path == 's' ? "/sys/" : "/auth/");
    return system != NULL && covers(system + 1, path);
}

static bool grants_update(const json_t *rule)
{
    const json_t *capabilities = json_list_at(rule, "capabilities");
    return (json_list_has(capabilities, "update") && !json_list_has(capabilities, "deny")) ||
           json_str_is(rule, "policy", "write") || json_str_is(rule, "policy", "sudo");
}

static unsigned features_of_rule(const char *path, const json_t *rule)
{
    if (json_object_get(rule, "control_group") != NULL) {
        bool creates = covers(path, "auth/token/create") || covers(path, "auth/token/create/+") ||
                       strstr(path, "auth/token/create") != NULL;
        return HAS_CONTROL_GROUP | (creates ? CONTROLS_TOKEN_CREATION : 0);
    }
    if (!grants_update(rule))
        return 0;
    return (covers(path, "sys/control-group/authorize") ? MAY_APPROVE : 0) |
           (covers(path, "sys/control-group/request") ? MAY_SEE_BODY : 0);
}

static unsigned features_of(const struct upgrade_record *policy)
{
    const char *text = json_str(policy->data, "policy", "");
    struct err err = {0};
    struct hcl *hcl;
    unsigned features = 0;
    if (hcl_parse(text, strlen(text), &hcl, &err) != OK)
        return 0;
    for (size_t i = 0; i < hcl_root(hcl)->n_items; i++) {
        const struct hcl_item *item = &hcl_root(hcl)->items[i];
        json_t *rule = hcl_item_json(&(struct hcl_item){.value = item->value, .body = item->body});
        features |= item->n_labels > 0 ? features_of_rule(item->labels[0] + (item->labels[0][0] == '/'), rule) : 0;
        json_decref(rule);
    }
    hcl_free(hcl);
    return features;
}

static bool lacks_rule_for_body(const struct upgrade_record *policy)
{
    unsigned features = features_of(policy);
    return (features & (HAS_CONTROL_GROUP | MAY_APPROVE)) != 0 && (features & MAY_SEE_BODY) == 0;
}

static bool has_control_group(const struct upgrade_record *policy)
{
    return (features_of(policy) & HAS_CONTROL_GROUP) != 0;
}

static bool controls_token_creation(const struct upgrade_record *policy)
{
    return (features_of(policy) & CONTROLS_TOKEN_CREATION) != 0;
}

const struct upgrade_rule upgrade_approval_rules[] = {
    {.id = "approval-body",
     .from = FROM_0C1B5559,
     .needs_action = true,
     .change = "The parameters of a held request are shown only to the token that asked, and to tokens with `update` "
               "on `sys/control-group/request`. Every token of the requester or of a possible approver could read "
               "them at `sys/approvals/lookup`, even one without policies. Such a token can no longer withdraw a "
               "request either, and `can_approve` needs `update` on `sys/control-group/authorize`.",
     .advice = "Give approvers `update` on `sys/control-group/request`. If requesters or approvers have handed out "
               "child tokens, search the audit log for `sys/approvals/lookup`, and change the secrets that it showed.",
     .page = "using/how-to/approvals.md",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = lacks_rule_for_body},
    {.id = "approval-secret-id",
     .from = FROM_0C1B5559,
     .change = "Whoever created the secret ID of the requester's login counts as the requester, and so does a login "
               "with a secret ID that the requester created. One person could approve their own request that way.",
     .advice = "If those who hand out an application's secret IDs also approve its requests, have somebody else do "
               "one of the two, or set `self_auth_allowed`.",
     .page = "reference/access.md#control-groups",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = has_control_group},
    {.id = "approval-token-creation",
     .from = FROM_0C1B5559,
     .change = "An approved token creation sheds only those control groups that its approvers satisfy too. Any "
               "approval shed all of them, even one that needed more people or another group.",
     .advice = "Give the rule for creating tokens the factors of the paths that the new tokens are to use freely.",
     .page = "reference/access.md#control-groups",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = controls_token_creation},
    {0},
};
