/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core.h — the secrets server between the HTTP front and the store: its options and its standing.
 * core/node/node.h opens and closes it.
 *
 *   uninitialized ──init──▶ sealed ──unseal──▶ standby ◀──leadership──▶ active(epoch)
 *                              ▲──────────────────seal─────────────────────┘
 *
 * Threads: any, unless said otherwise.
 */
#ifndef COFFER_CORE_CORE_H
#define COFFER_CORE_CORE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "raft/cluster.h"

struct barrier;
struct store;
struct pool;
struct commit;
struct audit_device;
struct engine;
struct external_engines;
struct request;

#ifndef COFFER_VERSION
#error "COFFER_VERSION comes from the build"
#endif

struct core_options {
    const char *data_dir;     /* raft/, state/ and node-id are in it */
    const char *storage_type; /* "raft", "file", "inmem": what seal-status says */
    const char *node_id;
    const char *listen_addr; /* of peers */
    const char *cluster_addr;
    const char *api_addr;
    const char *cluster_name;
    int64_t default_lease_ttl_s; /* 0: 768 h */
    int64_t max_lease_ttl_s;
    int election_ms, heartbeat_ms;
    bool non_leader;                         /* votes, but does not lead: raft/cluster.h */
    const struct engine *const *engines;     /* NULL ends it: the table in builtin.c */
    const struct external_engines *external; /* those that are plugins; or NULL */
    const struct audit_device *const *audit_devices;
    const json_t *seals;            /* [{"name", "type", "settings"}] by priority; NULL or empty: key shares */
    bool unseal_with_recovery_keys; /* seal/seal_recovery.c */
    const char *old_seal_type;      /* of the seal that it replaces; NULL: there is none */
    const json_t *old_seal;
    bool prometheus_disable;
    bool allow_raw;             /* sys/raw shows the storage's records */
    bool allow_audit_prefix;    /* audit devices may put a text before each entry */
    bool deny_audit_creation;   /* by the API */
    json_t *audit;              /* devices that there must be, by path: audit_follow_config(); or NULL */
    json_t *retry_join;         /* array of objects with Vault's keys; or NULL */
    const json_t *user_lockout; /* by type of auth method, or "all": settings as of a mount; see lockout.h; or NULL */
    const json_t *sanitized_config; /* what sys/config/state/sanitized shows; or NULL */
    const json_t *namespaces;       /* their rules: core/records/namespace/namespace_rules.h; or NULL */
    int64_t secondary_log_bytes;    /* how long the log may grow for a secondary site that lags; 0: 512 MiB */
    bool dev_mode;
    int drain_ms; /* how long sys/health turns load balancers away before this node stops serving */
};

/* CORE_SECONDARY: the unsealed leader of a secondary site, which is never active (core/node/site/site.h). */
enum core_standing { CORE_UNINITIALIZED, CORE_SEALED, CORE_STANDBY, CORE_ACTIVE, CORE_SECONDARY };

struct core; /* its members: core/context/core_private.h, for src/core alone */

enum core_standing core_standing(struct core *core);
/* The epoch while active, else 0. */
uint64_t core_epoch(struct core *core);
/* The epoch while CORE_ACTIVE or CORE_SECONDARY, else 0. */
uint64_t core_leader_epoch(struct core *core);
/* Cluster time since 1970: what all ends are decided by. See cluster_time_ns(). */
int64_t core_time_ns(struct core *core);
int64_t core_time_ms(struct core *core);
struct cluster *core_cluster(struct core *core);
struct barrier *core_barrier(struct core *core);
const struct core_options *core_options(const struct core *core);

#endif
