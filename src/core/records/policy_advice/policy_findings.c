/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy_advice/policy_findings.h"

#include <string.h>

#include "config/policy_lint.h"
#include "core/engine/internal.h"
#include "core/engine/request.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_private.h"
#include "core/records/policy_advice/policy_bypass.h"

static bool is_visible(struct request *req, const struct mount *mount, const struct acl *viewer)
{
    return mount != NULL && acl_touches(viewer, request_whole_path(req, mount->path));
}

static void add_if_visible(struct request *req, const struct mount *mount, const struct acl *viewer, json_t *mounts)
{
    if (is_visible(req, mount, viewer))
        json_object_set_new(mounts, mount->path,
                            json_pack("{s:s, s:O*}", "type", mount->type, "options", mount->options));
}

const char *policy_path_mistake(struct request *req, const struct acl *viewer)
{
    json_t *mounts = json_object();
    request_own(req, mounts);
    add_if_visible(req, req->mount, viewer, mounts);
    return policy_lint_path(&req->arena, req->path, operation_lists(req->operation), mounts);
}

static json_t *lint_paths(struct request *req, const char *text, const struct acl *viewer)
{
    json_t *mounts = json_object();
    request_own(req, mounts);
    for (size_t i = 0; i < mount_table_count(req->mounts); i++)
        add_if_visible(req, mount_table_at(req->mounts, i), viewer, mounts);
    return policy_lint(text, mounts);
}

/* The mounts that always exist are no secret. Plugins have no route table. */
static void list_routes(struct request *req, const struct acl *viewer, struct bypass_search *search)
{
    const struct mount *was = req->mount;
    struct acl_place *mounts = arena_alloc(&req->arena, mount_table_count(req->mounts) * sizeof *mounts);
    for (size_t i = 0; i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = req->mount = mount_table_at(req->mounts, i);
        if (mount->engine != NULL && mount->engine->external == NULL &&
            (mount->engine->kind == ENGINE_SYSTEM || is_visible(req, mount, viewer)))
            mounts[search->n_mounts++] =
                (struct acl_place){mount->path, strlen(mount->path), request_routes(req),
                                   mount->engine->keeps_case != NULL && mount->engine->keeps_case(req)};
    }
    req->mount = was;
    search->mounts = mounts;
}

/* NULL if the text is not a policy. */
static struct policy *parse(const char *name, const char *text)
{
    struct policy *policy = NULL;
    struct err err = {0};
    return policy_parse(name, text, strlen(text), &policy, &err) == OK ? policy : NULL;
}

/* Returns whether a control group can be bypassed. default_text: NULL to leave the default policy out. */
static bool add_bypasses(struct request *req, const char *text, const char *default_text, const struct acl *viewer,
                         json_t *warnings)
{
    struct bypass_search search = {.req = req, .policy = parse("draft", text), .now_ns = request_time_ns(req)};
    json_t *of_control_groups = json_array(), *of_denials = json_array();
    request_own(req, of_control_groups);
    request_own(req, of_denials);
    if (search.policy == NULL)
        return false;
    search.default_policy = default_text != NULL ? parse("default", default_text) : NULL;
    list_routes(req, viewer, &search);
    policy_find_bypasses(&search, of_control_groups, of_denials);
    policy_unref(search.policy);
    policy_unref(search.default_policy);
    json_array_extend(warnings, of_control_groups);
    json_array_extend(warnings, of_denials);
    return json_array_size(of_control_groups) > 0;
}

int policy_findings(struct request *req, const struct policy_record *record, struct policy_findings *ret)
{
    struct policy_record usual = {0};
    struct acl *viewer = NULL;
    int rc = strcmp(record->name, "default") != 0 ? policy_read(req, "default", &usual) : OK;
    if (rc == OK || rc == ERR_NOTFOUND)
        rc = policy_acl(req, req->token, NULL, &viewer);
    if (rc != OK)
        return rc;
    ret->warnings = lint_paths(req, record->text, viewer);
    request_own(req, ret->warnings);
    ret->is_serious = add_bypasses(req, record->text, usual.text, viewer, ret->warnings);
    acl_unref(viewer);
    return OK;
}
