# SPDX-License-Identifier: Apache-2.0
# A mount's own AWS credentials: shared by the aws engine and the aws auth method.
coffer_layer(coffer_aws_mount SOURCES credentials.c follow.c refusal.c rotate.c assume_role.c LINK coffer_aws coffer_core)
