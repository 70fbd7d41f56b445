/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/aws/aws.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/event.h"
#include "core/engine/lease.h"
#include "core/engine/record.h"
#include "core/engine/root_rotation.h"
#include "secrets/aws/aws_private.h"

static int rotate_root(struct request *req)
{
    return aws_root_rotate(req, &aws_engine_root);
}

static const struct route aws_routes[] = {
    {"config/root", OP_READ, record_route_read, ROUTE_CONFIG,
     "Read the AWS connection settings, without the secret key.", .records = &aws_config_root},
    {"config/root", OP_UPDATE, record_route_write, 0, "Set the credentials and endpoints used to connect to AWS.",
     aws_config_root_fields, .records = &aws_config_root},
    {"config/lease", OP_READ, record_route_read, ROUTE_CONFIG, "Read the lease durations of IAM users.",
     .records = &aws_config_lease},
    {"config/lease", OP_UPDATE, record_route_write, 0, "Set the lease durations of IAM users.", aws_config_lease_fields,
     .records = &aws_config_lease},
    {"config/rotate-root", OP_UPDATE, rotate_root, ROUTE_BLOCKS | ROUTE_FREES,
     "Replace the access key used to connect to AWS with a new one known only to this server.", NULL, NULL,
     .loss = "The old access key is deleted. Afterwards only Coffer knows the new one."},
    {"roles/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &aws_role_records},
    {"roles/@name", OP_READ, record_route_read, ROUTE_CONFIG, "Read a role.", .records = &aws_role_records},
    {"roles/@name", OP_UPDATE, record_route_write, 0, "Create or update a role.", aws_role_fields, record_route_exists,
     &aws_role_records},
    {"roles/@name", OP_DELETE, record_route_delete, 0, "Delete a role; credentials already created with it stay valid.",
     .records = &aws_role_records},
    {"orphans", OP_READ, aws_orphans_list, ROUTE_SUDO | ROUTE_BLOCKS,
     "List the IAM users that look like this mount's and have no lease.", aws_orphans_fields, NULL},
    {"orphans/delete", OP_UPDATE, aws_orphans_delete, ROUTE_SUDO | ROUTE_BLOCKS, "Delete IAM users that have no lease.",
     aws_orphans_delete_fields, NULL,
     .loss = "These IAM users are deleted, and their keys stop working."},
    {"static-roles/", OP_LIST, record_route_list, 0, "List the static roles.", list_fields,
     .records = &aws_static_records},
    {"static-roles/@name", OP_READ, record_route_read, ROUTE_CONFIG, "Read a static role.",
     .records = &aws_static_records},
    {"static-roles/@name", OP_UPDATE, aws_static_write, ROUTE_BLOCKS,
     "Manage the access key of an existing IAM user; a new key is created immediately.", aws_static_fields,
     record_route_exists, &aws_static_records},
    {"static-roles/@name", OP_DELETE, aws_static_delete, ROUTE_BLOCKS,
     "Stop managing an IAM user and delete the access keys created for it.", NULL, NULL},
    {"rotate-role/@name", OP_UPDATE, aws_static_rotate_now, ROUTE_BLOCKS | ROUTE_FREES,
     "Give a static role a new access key now; the previous one works until the next rotation.", NULL, NULL,
     .loss = "Applications must fetch the new access key."},
    {"static-creds/@name", OP_READ, aws_static_creds, 0, "Read the current access key of a static role.", NULL, NULL},
    {"creds/@name", OP_READ, aws_creds_make, ROUTE_BLOCKS, "Create credentials for a role.", aws_creds_fields,
     .second_path_of = "sts/@name"},
    {"creds/@name", OP_UPDATE, aws_creds_make, ROUTE_BLOCKS, "Create credentials for a role.", aws_creds_fields,
     .second_path_of = "sts/@name"},
    {"sts/@name", OP_READ, aws_sts_make, ROUTE_BLOCKS, "Create temporary credentials for a role.", aws_creds_fields,
     .second_path_of = "creds/@name"},
    {"sts/@name", OP_UPDATE, aws_sts_make, ROUTE_BLOCKS, "Create temporary credentials for a role.", aws_creds_fields,
     .second_path_of = "creds/@name"},
    {0},
};

static struct revoke_result aws_revoke(struct request *req, const struct ended_lease *lease)
{
    const char *type = json_str(lease->data, "type", "");
    if (strcmp(type, "iam_user") == 0)
        return aws_user_lease_revoke(req, lease);
    if (strcmp(type, "rotate_root") == 0)
        return revoke_result_of(aws_root_delete_leftovers(req, &aws_engine_root, lease->data));
    return aws_sts_lease_revoke(req, lease);
}

static struct revoke_result aws_clean_up(struct request *req, const struct ended_lease *lease)
{
    return json_str_is(lease->data, "type", "sts") ? aws_sts_lease_clean_up(req, lease)
                                                   : aws_user_lease_clean_up(req, lease);
}

static int aws_run_timer(struct request *req, struct timer *timer)
{
    return root_rotation_is_timer(timer) ? aws_root_run_timer(req, &aws_engine_root, timer)
                                         : aws_static_run_timer(req, timer);
}

static int aws_end_timer(struct request *req, const struct timer *timer)
{
    return root_rotation_is_timer(timer) ? OK : aws_static_end_timer(req, timer);
}

/* Deny policies go first, because their deletion may need a former configuration. */
static int aws_tidy(struct request *req)
{
    int rc = aws_deny_tidy(req);
    if (rc == ERR_INVALID) /* the refusal is logged, and must not keep former keys in storage */
        rc = OK;
    return rc == OK ? aws_former_tidy(req) : rc;
}

static const struct unsupported unsupported[] = {
    {"static-roles/*", PARAMETERS("assume_role_arn", "external_id"),
     "mount the engine once more, with credentials for the other account or a role_arn there", NULL},
    {0},
};

static const struct event_effect event_effects[] = {
    {"aws/static-role-delete", "static-roles/", "static-creds/"},
    {0},
};

const struct engine aws_engine = {
    .type = "aws",
    .kind = ENGINE_SECRET,
    .event_effects = event_effects,
    .description = "Credentials for AWS, created on demand",
    .routes = aws_routes,
    .revoke = aws_revoke,
    .clean_up = aws_clean_up,
    .run_timer = aws_run_timer,
    .end_timer = aws_end_timer,
    .renew = aws_user_lease_renew,
    .extend = aws_user_lease_extend,
    .tidy = aws_tidy,
    .credential_names = PARAMETERS("key", "user", "user_id"),
    .import = &aws_importer,
    .unsupported = unsupported,
};
