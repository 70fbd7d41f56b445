/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/aws/aws_auth.h"

#include "auth/aws/aws_auth_private.h"
#include "core/engine/policy_source.h"
#include "core/engine/record.h"

static const struct route routes[] = {
    {"login", OP_UPDATE, aws_auth_login, ROUTE_UNAUTH | ROUTE_LOGIN | ROUTE_BLOCKS, "Log in with an AWS identity.",
     aws_auth_login_fields, NULL},
    {"config/client", OP_READ, record_route_read, ROUTE_CONFIG, "Read how Coffer connects to AWS.",
     aws_auth_client_fields, .records = &aws_auth_client_record},
    {"config/client", OP_UPDATE, record_route_write, 0, "Configure how Coffer connects to AWS.", aws_auth_client_fields,
     record_route_exists, &aws_auth_client_record},
    {"config/client", OP_DELETE, record_route_delete, 0, "Delete the configuration for connecting to AWS.",
     aws_auth_client_fields, .records = &aws_auth_client_record},
    {"config/rotate-root", OP_UPDATE, aws_auth_rotate_root, ROUTE_BLOCKS | ROUTE_FREES,
     "Replace the access key used to connect to AWS with a new one known only to this server.", NULL, NULL,
     .loss = "The old access key is deleted. Afterwards only Coffer knows the new one."},
    {"config/identity", OP_READ, record_route_read, ROUTE_CONFIG, "Read which identity data the tokens carry.",
     aws_auth_identity_fields, .records = &aws_auth_identity_record},
    {"config/identity", OP_UPDATE, record_route_write, 0, "Configure which identity data the tokens carry.",
     aws_auth_identity_fields, .records = &aws_auth_identity_record},
    {"config/sts/", OP_LIST, record_route_list, 0, "List the other AWS accounts.", list_fields,
     .records = &aws_auth_sts_records},
    {"config/sts/:account_id", OP_READ, record_route_read, ROUTE_CONFIG, "Read how to access another AWS account.",
     aws_auth_sts_fields, .records = &aws_auth_sts_records},
    {"config/sts/:account_id", OP_UPDATE, record_route_write, 0, "Configure how to access another AWS account.",
     aws_auth_sts_fields, .records = &aws_auth_sts_records},
    {"config/sts/:account_id", OP_DELETE, record_route_delete, 0, "Delete the configuration for another AWS account.",
     aws_auth_sts_fields, .records = &aws_auth_sts_records},
    {"role/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &aws_auth_role_records},
    {"roles/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &aws_auth_role_records},
    {"role/:role", OP_READ, record_route_read, ROUTE_FOLDS | ROUTE_CONFIG, "Read a role.", aws_auth_role_fields,
     .records = &aws_auth_role_records},
    {"role/:role", OP_UPDATE, record_route_write, ROUTE_FOLDS | ROUTE_BLOCKS, "Create or update a role.",
     aws_auth_role_fields, record_route_exists, &aws_auth_role_records},
    {"role/:role", OP_DELETE, record_route_delete, ROUTE_FOLDS, "Delete a role.", aws_auth_role_fields,
     .records = &aws_auth_role_records},
    {0},
};

static const struct unsupported unsupported[] = {
    {"role/*",
     PARAMETERS("inferred_entity_type", "bound_account_id", "bound_ami_id", "bound_ec2_instance_id",
                "bound_iam_instance_profile_arn", "bound_iam_role_arn", "bound_region", "bound_subnet_id",
                "bound_vpc_id", "role_tag", "disallow_reauthentication"),
     "EC2 is not asked about instances, so bind the role with bound_iam_principal_arn", NULL},
    {0},
};

const struct engine aws_auth_engine = {
    .type = "aws",
    .kind = ENGINE_AUTH,
    .policy_sources = POLICY_SOURCES({.storage = "role/", .route = "role/"}),
    .description = "",
    .routes = routes,
    .revoke = aws_auth_revoke,
    .run_timer = aws_auth_run_timer,
    .renew = aws_auth_renew,
    .import = &aws_auth_importer,
    .unsupported = unsupported,
};
