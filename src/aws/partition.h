/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partition.h — AWS partitions (isolated groups of regions) and the host names of their services.
 * https://docs.aws.amazon.com/whitepapers/latest/aws-fault-isolation-boundaries/partitions.html
 */
#ifndef COFFER_AWS_PARTITION_H
#define COFFER_AWS_PARTITION_H

struct aws_partition {
    const char *name;              /* as in ARNs: "aws-cn" */
    const char *regions;           /* the prefix of its region names */
    const char *domain;            /* regional services are at <service>.<region>.<domain> */
    const char *dual_stack_domain; /* the same with IPv6, except for S3 */
    const char *home;              /* the region of its global services, such as IAM */
    const char *iam_host;          /* NULL if IAM is addressed like any service of the home region */
};

/* Returns the region's partition, or "aws" if no other matches. Never returns NULL. */
const struct aws_partition *aws_partition_of(const char *region);
/* Returns the partition with this name, or "aws" if the name is unknown. */
const struct aws_partition *aws_partition_called(const char *name);

#endif
