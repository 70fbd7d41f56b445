/* SPDX-License-Identifier: Apache-2.0 */
/* discover.h — auto_join: a new node finds the other nodes through the AWS or Kubernetes API. */
#ifndef COFFER_CORE_DISCOVER_H
#define COFFER_CORE_DISCOVER_H

#include <jansson.h>

#include "base/err.h"

/*
 * `join` has the parameters of sys/storage/raft/join, including auto_join. For each node found, if any, appends a copy
 * to ret_joins with that node's address as leader_api_addr. Blocks for several seconds, or until may_go() returns
 * anything but OK. Errors: ERR_INVALID, and those of aws_ec2_addresses() and pod_read().
 */
int discover_nodes(const json_t *join, int (*may_go)(void *arg), void *arg, json_t *ret_joins,
                   struct err *err) MUST_CHECK;
/*
 * For auto_join in a request, which needs no token: ERR_INVALID if the caller chooses where the node's own AWS
 * credentials go.
 */
int discover_check_request(const json_t *join, struct err *err) MUST_CHECK;

#endif
