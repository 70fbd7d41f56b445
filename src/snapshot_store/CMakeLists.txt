# SPDX-License-Identifier: Apache-2.0
# Storage for scheduled snapshots: a directory, or S3.
coffer_layer(coffer_snapshot_store SOURCES
    snapshot_local.c snapshot_s3.c snapshot_s3_call.c snapshot_s3_retention.c
    LINK coffer_raft coffer_aws)
