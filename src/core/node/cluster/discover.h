/* SPDX-License-Identifier: Apache-2.0 */
/*
 * discover.h — auto_join: a new node finds the others by what AWS or Kubernetes knows of them.
 */
#ifndef COFFER_CORE_DISCOVER_H
#define COFFER_CORE_DISCOVER_H

#include <jansson.h>

#include "base/err.h"

/*
 * join: the parameters of sys/storage/raft/join, with auto_join. Appends the same for each node that was found, with
 * its address as leader_api_addr; maybe none. Waits for some seconds; may_go, which says OK, ends that by saying
 * otherwise. ERR_INVALID; what aws_ec2_addresses() and pod_read() return.
 */
int discover_nodes(const json_t *join, int (*may_go)(void *arg), void *arg, json_t *ret_joins,
                   struct err *err) MUST_CHECK;

#endif
