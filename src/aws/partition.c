/* SPDX-License-Identifier: Apache-2.0 */
#include "aws/partition.h"

#include <stddef.h>
#include <string.h>

/* The first partition has many region prefixes, so it is the default for regions that match no other partition. */
static const struct aws_partition partitions[] = {
    {"aws", "", "amazonaws.com", "api.aws", "us-east-1", "iam.amazonaws.com"},
    {"aws-cn", "cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn", "cn-north-1", NULL},
    {"aws-us-gov", "us-gov-", "amazonaws.com", "api.aws", "us-gov-west-1", "iam.us-gov.amazonaws.com"},
    {"aws-eusc", "eusc-", "amazonaws.eu", "api.amazonwebservices.eu", "eusc-de-east-1", NULL},
    {"aws-iso", "us-iso-", "c2s.ic.gov", "api.aws.ic.gov", "us-iso-east-1", NULL},
    {"aws-iso-b", "us-isob-", "sc2s.sgov.gov", "api.aws.scloud", "us-isob-east-1", NULL},
    {"aws-iso-e", "eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk", "eu-isoe-west-1", NULL},
    {"aws-iso-f", "us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov", "us-isof-south-1", NULL},
};
#define N_PARTITIONS (sizeof partitions / sizeof partitions[0])

const struct aws_partition *aws_partition_of(const char *region)
{
    for (size_t i = 1; i < N_PARTITIONS; i++)
        if (strncmp(region, partitions[i].regions, strlen(partitions[i].regions)) == 0)
            return &partitions[i];
    return &partitions[0];
}

const struct aws_partition *aws_partition_called(const char *name)
{
    for (size_t i = 1; i < N_PARTITIONS; i++)
        if (strcmp(name, partitions[i].name) == 0)
            return &partitions[i];
    return &partitions[0];
}
