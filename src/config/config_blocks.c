/* SPDX-License-Identifier: Apache-2.0 */
#include "config/config_blocks.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "config/config_keys.h"

#define LISTENERS_MAX 64

const char *config_block_type(const char *file, const struct hcl_item *item, struct err *err)
{
    if (item->body != NULL && item->n_labels == 1)
        return item->labels[0];
    (void)config_fail(err, file, item->line, "write it as %s \"type\" { … }", item->key);
    return NULL;
}

/* ---- listener ---- */

#define LISTENER(member) offsetof(struct config_listener, member)

const struct config_key config_listener_keys[] = {
    {"address", KEY_PLACE, LISTENER(address), NULL, "`127.0.0.1:8200`; `unix`: `/run/vault.sock`",
     "Address and port to listen on, or the path of a `unix` listener's socket. It may contain a "
     "[template](../operating/configuration.md#addresses-from-templates)."}, /* check_place() */
    {"socket_mode", KEY_TEXT, LISTENER(socket_mode), config_check_file_mode, NULL,
     "File mode of a `unix` listener's socket, such as `\"0660\"`.",
     .restricts = true},
    {"socket_user", KEY_TEXT, LISTENER(socket_user), NULL, NULL,
     "Owner of a `unix` listener's socket: a name or an ID.",
     .restricts = true},
    {"socket_group", KEY_TEXT, LISTENER(socket_group), NULL, NULL,
     "Group of a `unix` listener's socket: a name or an ID.",
     .restricts = true},
    {"cluster_address", KEY_PLACE, LISTENER(cluster_address), config_check_address, "`address` with the next port",
     "Address and port for connections from other nodes. Only the first `tcp` listener's is used."},
    {"tls_disable", KEY_BOOL, LISTENER(tls_disable), NULL, "`false`; `unix`: `true` without a certificate",
     "Serve HTTP without TLS."},
    {"tls_cert_file", KEY_TEXT, LISTENER(tls_cert_file), NULL, NULL,
     "File with the certificate and its chain, in PEM format. Read again on SIGHUP. Required with TLS."},
    {"tls_key_file", KEY_TEXT, LISTENER(tls_key_file), NULL, NULL,
     "File with the certificate's private key, in PEM format. Required with TLS."},
    {"tls_min_version", KEY_TEXT, LISTENER(tls_min_version), config_check_least_tls, "`tls12`", "`tls12` or `tls13`.",
     .restricts = true},
    {"tls_max_version", KEY_TEXT, LISTENER(tls_max_version), config_check_tls_version, "`tls13`",
     "`tls12` or `tls13`."},
    {"tls_cipher_suites", KEY_TEXT, LISTENER(tls_cipher_suites), NULL, "all strong ones",
     "Cipher suites for TLS 1.2, separated by commas, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. "
     "Weak ones are "
     "ignored.",
     .restricts = true},
    {"tls_key_exchange_preferences", KEY_TEXTS, 0, NULL, "those of OpenSSL",
     "The only key exchanges to accept: `X25519`, `CurveP256`, `CurveP384`, `CurveP521`, and with OpenSSL "
     "3.5 "
     "`X25519MLKEM768`, `SecP256r1MLKEM768`, `SecP384r1MLKEM1024`. At least one must be available.",
     .restricts = true},
    {"tls_client_ca_file", KEY_TEXT, LISTENER(tls_client_ca_file), NULL, NULL,
     "File with the CA certificates that verify client certificates.",
     .restricts = true},
    {"tls_require_and_verify_client_cert", KEY_BOOL, LISTENER(tls_require_and_verify_client_cert), NULL, "`false`",
     "Refuse connections without a valid client certificate. Needs `tls_client_ca_file`.",
     .restricts = true},
    {"tls_disable_client_certs", KEY_BOOL, LISTENER(tls_disable_client_certs), NULL, "`false`",
     "Do not ask clients for a certificate. The auth method `cert` does not work on this listener then."},
    {"tls_auto_reload", KEY_BOOL, LISTENER(tls_auto_reload), NULL, "`false`",
     "[Reload the certificate](../operating/listeners.md#renewing-certificates), its key and "
     "`tls_client_ca_file` when "
     "their "
     "contents change, without SIGHUP."},
    {"tls_auto_reload_interval", KEY_SECONDS, LISTENER(tls_auto_reload_interval_s), NULL, "`30s`",
     "How often `tls_auto_reload` compares the files."},
    {"max_request_size", KEY_LIMIT, LISTENER(max_request_size), NULL, "32 MiB",
     "Maximum size of a request's body in bytes. At most 64 MiB; a negative value means 64 MiB. Snapshots "
     "have their "
     "own limit, `max_snapshot_size`."},
    {"max_snapshot_size", KEY_COUNT, LISTENER(max_snapshot_size), NULL, "64 GiB",
     "Maximum size in bytes of a snapshot that is restored."},
    {"max_request_duration", KEY_SECONDS, LISTENER(max_request_duration_s), NULL, "`default_max_request_duration`",
     "Time after which a request is aborted."},
    {"proxy_protocol_behavior", KEY_TEXT, LISTENER(proxy_protocol_behavior), config_check_proxy_behavior, NULL,
     "Accept the PROXY protocol: `use_always`, `allow_authorized` or `deny_unauthorized`. See [client "
     "addresses](../operating/load-balancers.md#client-addresses).",
     .restricts = true},
    {"proxy_protocol_authorized_addrs", KEY_BLOCKS, LISTENER(proxy_protocol_authorized_addrs), NULL, NULL,
     "Addresses of the load balancers whose PROXY headers are used.",
     .restricts = true},
    {"x_forwarded_for_authorized_addrs", KEY_BLOCKS, LISTENER(x_forwarded_for_authorized_addrs), NULL, NULL,
     "Addresses of the load balancers whose `X-Forwarded-For` headers are used.",
     .restricts = true},
    {"x_forwarded_for_hop_skips", KEY_COUNT, LISTENER(x_forwarded_for_hop_skips), NULL, "`0`",
     "Number of addresses to skip at the end of `X-Forwarded-For`, one for each further proxy."},
    {"x_forwarded_for_reject_not_authorized", KEY_BOOL, LISTENER(x_forwarded_for_reject_not_authorized), NULL,
     "`false`", "Refuse requests with `X-Forwarded-For` from other addresses, instead of ignoring the header.",
     .restricts = true},
    {"x_forwarded_for_reject_not_present", KEY_BOOL, LISTENER(x_forwarded_for_reject_not_present), NULL, "`false`",
     "Refuse requests without `X-Forwarded-For`.",
     .restricts = true},
    {"x_forwarded_for_client_cert_header", KEY_TEXT, LISTENER(client_cert.header), NULL, NULL,
     "Header in which those load balancers send the [client's "
     "certificate](../operating/listeners.md#client-certificates-from-a-proxy)."},
    {"x_forwarded_for_client_cert_decoders", KEY_TEXTS, 0, NULL, "none: DER in base64",
     "How to decode that header, in order: `URL`, `PEM`, `RFC9440`, `Envoy`, `Traefik`. Vault's `DER` and "
     "`BASE64` work too."},
    {"x_forwarded_for_client_cert_keep_not_forwarded", KEY_BOOL, LISTENER(client_cert.keep_not_forwarded), NULL,
     "`false`", "Use that header also in requests without `X-Forwarded-For`."},
    {"x_forwarded_for_client_cert_keep_unauthorized", KEY_WARN, 0, NULL, NULL, NULL},
    {"chroot_namespace", KEY_TEXT, LISTENER(chroot_namespace), NULL, NULL,
     "Namespace that all requests are [relative to](../operating/listeners.md#a-port-for-one-namespace).",
     .restricts = true},
    {"redact_addresses", KEY_BOOL, LISTENER(redact_addresses), NULL, "`false`",
     "Return empty addresses from `sys/leader` and the status of replication, and hide the messages of its "
     "problems. "
     "Redirects still name the leader.",
     .restricts = true},
    {"redact_cluster_name", KEY_BOOL, LISTENER(redact_cluster_name), NULL, "`false`",
     "Return an empty `cluster_name` from `sys/health`, `sys/seal-status` and `sys/unseal`.",
     .restricts = true},
    {"redact_version", KEY_BOOL, LISTENER(redact_version), NULL, "`false`", "The same for `version` and `build_date`.",
     .restricts = true},
    {"disable_replication_status_endpoints", KEY_BOOL, LISTENER(disable_replication_status_endpoints), NULL, "`false`",
     "Answer `sys/replication/status` and `sys/replication/dr/status` with 404."},
    /* The limits on slow clients are fixed, and stricter than these usually are. */
    {"http_idle_timeout", KEY_OTHER, 0, NULL, NULL, NULL},
    {"http_read_header_timeout", KEY_OTHER, 0, NULL, NULL, NULL},
    {"http_read_timeout", KEY_OTHER, 0, NULL, NULL, NULL},
    {"http_write_timeout", KEY_OTHER, 0, NULL, NULL, NULL},
    /* Bodies are limited in depth and number of values anyway. */
    {"max_request_json_memory", KEY_OTHER, 0, NULL, NULL, NULL},
    {"max_request_json_strings", KEY_OTHER, 0, NULL, NULL, NULL},
    {"disable_unauthed_rekey_endpoints", KEY_BOOL, LISTENER(disable_unauthed_rekey_endpoints), NULL, "`true`",
     "Require a token for [rekeying](../operating/keys.md).",
     .restricts = true},
    {"disable_unauthed_generate_root_endpoints", KEY_BOOL, LISTENER(disable_unauthed_generate_root_endpoints), NULL,
     "`true`", "Require a token for [generating a root token](../operating/keys.md).",
     .restricts = true},
    {"telemetry", KEY_BLOCK, 0, NULL, NULL,
     "`unauthenticated_metrics_access = true`: serve [metrics](../operating/metrics.md) without a token, "
     "also on a "
     "sealed node. "
     "`metrics_only`, `metrics_path` and `disallow_metrics` give them [a port of their "
     "own](../operating/listeners.md#a-port-for-metrics). All are off by default."}, /* config_access.c */
    {"profiling", KEY_OTHER, 0, NULL, NULL, NULL},
    {"inflight_requests_logging", KEY_BLOCK, 0, NULL, NULL,
     "`unauthenticated_in_flight_requests_access = true`: serve `sys/in-flight-req` without a token. "
     "Default: "
     "`false`."},
    {"tls_prefer_server_cipher_suites", KEY_OTHER, 0, NULL, NULL, NULL},
    {"custom_response_headers", KEY_BLOCK, 0, NULL, NULL,
     "Headers to add to responses: `custom_response_headers { \"default\" = { \"X-Name\" = [\"value\"] } "
     "}`. Instead "
     "of `default`, write `4xx` for a class of status codes or `404` for one. The most specific one "
     "applies."}, /* config_headers.c
                   */
    {"cors_enabled", KEY_WARN, 0, NULL, NULL, NULL},
    {"cors_allowed_origins", KEY_WARN, 0, NULL, NULL, NULL},
    {0},
};

/* Of a path, all is said when it is opened. */
static int check_place(const char *file, const struct hcl_item *item, const struct config_listener *listener,
                       struct err *err)
{
    const struct hcl_item *address = hcl_find(item->body, "address");
    struct err why = {0};
    if (listener->is_unix && listener->address[0] != '\0')
        return OK;
    if (config_check_address(listener->address, &why) == OK)
        return OK;
    return config_fail(err, file, address != NULL ? address->line : item->line, "\"address\": %s", err_text(&why));
}

static int check_tls(const char *file, int line, const struct config_listener *listener, struct err *err)
{
    if (listener->tls_disable)
        return OK;
    if (listener->tls_cert_file == NULL)
        return config_fail(err, file, line,
                           "the listener has no \"tls_cert_file\"; to serve without TLS, set \"tls_disable = true\"");
    if (listener->tls_key_file == NULL)
        return config_fail(err, file, line, "the listener has no \"tls_key_file\"");
    if (listener->tls_require_and_verify_client_cert && listener->tls_client_ca_file == NULL)
        return config_fail(err, file, line, "\"tls_require_and_verify_client_cert\" needs \"tls_client_ca_file\"");
    if (listener->tls_require_and_verify_client_cert && listener->tls_disable_client_certs)
        return config_fail(
            err, file, line,
            "\"tls_require_and_verify_client_cert\" and \"tls_disable_client_certs\" exclude each other");
    return OK;
}

/* A list of those who are believed: where it is needed and empty, nobody would be served, or believed, at all. */
static int check_proxies(const char *file, int line, const struct config_listener *listener, struct err *err)
{
    const char *behavior = listener->proxy_protocol_behavior;
    if (behavior != NULL && strcmp(behavior, "use_always") != 0 && listener->proxy_protocol_authorized_addrs.n == 0)
        return config_fail(err, file, line, "proxy_protocol_behavior \"%s\" needs \"proxy_protocol_authorized_addrs\"",
                           behavior);
    if (behavior == NULL && listener->proxy_protocol_authorized_addrs.n > 0)
        return config_fail(err, file, line, "\"proxy_protocol_authorized_addrs\" needs \"proxy_protocol_behavior\"");
    return OK;
}

static int check_listener(const char *file, const struct hcl_item *item, const struct config_listener *listener,
                          struct err *err)
{
    int rc = check_place(file, item, listener, err);
    if (rc == OK)
        rc = check_tls(file, item->line, listener, err);
    return rc == OK ? check_proxies(file, item->line, listener, err) : rc;
}

/* Many a configuration is older than the end of TLS 1.0 and 1.1. */
static void raise_least_tls(const char *file, int line, struct config_listener *listener)
{
    char *least = listener->tls_min_version;
    if (least == NULL || (strcmp(least, "tls10") != 0 && strcmp(least, "tls11") != 0))
        return;
    config_warn(file, line, "\"tls_min_version\" is raised to \"tls12\": older versions are not supported");
    strcpy(least, "tls12");
}

/* What is known of it as it was written, to be shown. */
static json_t *stated_settings(const struct hcl_body *body)
{
    const struct hcl_item whole = {.body = (struct hcl_body *)body};
    json_t *said = hcl_item_json(&whole), *stated = json_object();
    for (const struct config_key *key = config_listener_keys; key->name != NULL; key++) {
        json_t *value = json_object_get(said, key->name);
        if (value != NULL)
            json_object_set(stated, key->name, value);
    }
    json_decref(said);
    return stated;
}

/* With the usual values; NULL: there is no such type. */
static struct config_listener *add_listener(struct config *config, const char *type)
{
    bool is_unix = strcasecmp(type, "unix") == 0;
    if (!is_unix && strcasecmp(type, "tcp") != 0)
        return NULL;
    config->listeners = must_have(realloc(config->listeners, (config->n_listeners + 1) * sizeof *config->listeners));
    struct config_listener *listener = &config->listeners[config->n_listeners++];
    *listener = (struct config_listener){.is_unix = is_unix,
                                         .address = strdup(is_unix ? "/run/vault.sock" : "127.0.0.1:8200"),
                                         .disable_unauthed_rekey_endpoints = true,
                                         .disable_unauthed_generate_root_endpoints = true};
    return listener;
}

int config_read_listener(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    const char *type = config_block_type(file, item, err);
    if (type == NULL)
        return ERR_INVALID;
    if (config->n_listeners == LISTENERS_MAX)
        return config_fail(err, file, item->line, "more than %d listeners", LISTENERS_MAX);
    struct config_listener *listener = add_listener(config, type);
    if (listener == NULL)
        return config_fail(err, file, item->line,
                           "listener type \"%.64s\" is not supported; there are \"tcp\" and \"unix\"", type);
    int rc = config_read_keys(file, item->body, config_listener_keys, listener, err);
    if (rc == OK)
        rc = config_read_access(file, item, listener, err);
    const struct hcl_item *headers = hcl_find(item->body, "custom_response_headers");
    if (rc == OK && headers != NULL)
        rc = config_read_headers(file, headers, listener, err);
    listener->stated = stated_settings(item->body);
    raise_least_tls(file, item->line, listener);
    listener->tls_disable = listener->tls_disable || (listener->is_unix && listener->tls_cert_file == NULL);
    return rc == OK ? check_listener(file, item, listener, err) : rc;
}

/* ---- storage ---- */

#define STORAGE(member) offsetof(struct config, member)

const struct config_key config_storage_keys[] = {
    {"path", KEY_TEXT, STORAGE(storage_path), NULL, NULL,
     "Directory for the data. Required. `inmem` stores nothing and needs none."},
    {"node_id", KEY_TEXT, STORAGE(node_id), config_check_node_id, "a random ID, stored in `path`",
     "Name of the node in the cluster."},
    {"performance_multiplier", KEY_COUNT, STORAGE(performance_multiplier), NULL, "`1`",
     "Multiplies the timeouts between nodes, for [slow machines and "
     "networks](../operating/configuration.md#slow-machines-and-networks). At most `10`."},
    {"election_ms", KEY_COUNT, STORAGE(election_ms), NULL, "`300`",
     "Milliseconds without a heartbeat after which the other nodes elect a new leader."},
    {"heartbeat_ms", KEY_COUNT, STORAGE(heartbeat_ms), NULL, "`50`",
     "Milliseconds between the leader's heartbeats. At most a third of `election_ms`."},
    {"retry_join", KEY_BLOCK, 0, NULL, NULL,
     "A node to [join](../operating/cluster.md#joining) when this one starts for the first time. Write one block for "
     "each of the "
     "other nodes; its settings are [below](#retry_join)."}, /* below */
    {"trailing_logs", KEY_OTHER, 0, NULL, NULL, NULL},
    {"snapshot_threshold", KEY_OTHER, 0, NULL, NULL, NULL},
    {"snapshot_interval", KEY_OTHER, 0, NULL, NULL, NULL},
    {"max_entry_size", KEY_OTHER, 0, NULL, NULL, NULL},
    {"max_transaction_size", KEY_OTHER, 0, NULL, NULL, NULL},
    /* The leader looks after its members with each heartbeat. */
    {"autopilot_reconcile_interval", KEY_OTHER, 0, NULL, NULL, NULL},
    {"autopilot_update_interval", KEY_OTHER, 0, NULL, NULL, NULL},
    {"autopilot_upgrade_version", KEY_OTHER, 0, NULL, NULL, NULL},
    {"autopilot_redundancy_zone", KEY_OTHER, 0, NULL, NULL, NULL},
    {"raft_wal", KEY_OTHER, 0, NULL, NULL, NULL},
    {"raft_log_verifier_enabled", KEY_OTHER, 0, NULL, NULL, NULL},
    {"retry_join_as_non_voter", KEY_BOOL, STORAGE(non_voter), NULL, "`false`",
     "Join as a non-voter, and stay one until you run `coffer operator raft promote`."},
    {"non_leader", KEY_BOOL, STORAGE(non_leader), NULL, "`false`",
     "The node votes, but leads only when no other voter can."},
    {"max_secondary_log_size", KEY_COUNT, STORAGE(secondary_log_bytes), NULL, "512 MiB",
     "Bytes of log that a primary site keeps for a secondary that lags or is copying. Beyond that, it needs a new "
     "copy."},
    {0},
};

/* As the join API has it. */
static void mark_non_voter(json_t *joins)
{
    json_t *join;
    size_t i;
    json_array_foreach(joins, i, join)
    {
        json_object_set_new(join, "non_voter", json_true());
    }
}

static void forget_storage(struct config *config)
{
    free(config->storage_type);
    free(config->storage_path);
    free(config->node_id);
    json_decref(config->retry_join);
    config->storage_type = config->storage_path = config->node_id = NULL;
    config->retry_join = NULL;
    config->performance_multiplier = config->election_ms = config->heartbeat_ms = 0;
    config->secondary_log_bytes = 0;
    config->non_voter = config->non_leader = false;
}

/* How long a leader may be silent, and how often it speaks, if nothing else is said: as in raft/cluster/cluster.c. */
#define ELECTION_MS  300
#define HEARTBEAT_MS 50

/* Vault's way to give slow machines and networks more time. What is said in milliseconds stays. */
static void multiply_times(struct config *config)
{
    int64_t times = config->performance_multiplier;
    if (times <= 1 || config->election_ms != 0 || config->heartbeat_ms != 0)
        return;
    config->election_ms = ELECTION_MS * times;
    config->heartbeat_ms = HEARTBEAT_MS * times;
}

static int check_times(const char *file, int line, const struct config *config, struct err *err)
{
    int64_t election_ms = config->election_ms != 0 ? config->election_ms : ELECTION_MS;
    int64_t heartbeat_ms = config->heartbeat_ms != 0 ? config->heartbeat_ms : HEARTBEAT_MS;
    if (election_ms > 60000 || heartbeat_ms > election_ms / 3)
        return config_fail(err, file, line,
                           "\"election_ms\" is at most a minute, and at least three times \"heartbeat_ms\"");
    if (config->performance_multiplier > 10)
        return config_fail(err, file, line, "\"performance_multiplier\" is at most 10");
    return OK;
}

/* As it is written here; NULL: there is none. */
static const char *find_storage(const char *type)
{
    static const char *const types[] = {"raft", "file", "pebbledb", "inmem"};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (strcasecmp(types[i], type) == 0)
            return types[i];
    }
    return NULL;
}

/* OpenBao's pebbledb keeps nothing if its path is ":memory:". */
static void resolve_alias(const char *file, int line, struct config *config)
{
    bool is_pebble = strcmp(config->storage_type, "pebbledb") == 0;
    if (is_pebble && config->storage_path != NULL && strcmp(config->storage_path, ":memory:") == 0) {
        free(config->storage_type);
        free(config->storage_path);
        config->storage_type = must_have(strdup("inmem"));
        config->storage_path = NULL;
    } else if (is_pebble || strcmp(config->storage_type, "file") == 0) {
        config_warn(file, line, "storage \"%s\" is stored like \"raft\": the files of another server cannot be read",
                    config->storage_type);
    }
}

int config_read_storage(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    const char *type = config_block_type(file, item, err);
    if (type == NULL)
        return ERR_INVALID;
    const char *known = find_storage(type);
    if (known == NULL)
        return config_fail(err, file, item->line,
                           "storage type \"%.64s\" is not supported; there are \"raft\", \"file\" and \"inmem\"", type);
    forget_storage(config);
    config->storage_type = strdup(known);
    config->retry_join = json_array();
    int rc = config_read_keys(file, item->body, config_storage_keys, config, err);
    for (size_t i = 0; rc == OK && i < item->body->n_items; i++) {
        if (strcmp(item->body->items[i].key, "retry_join") == 0)
            rc = config_add_joins(file, &item->body->items[i], config->retry_join, err);
    }
    if (rc == OK)
        resolve_alias(file, item->line, config);
    if (config->non_voter)
        mark_non_voter(config->retry_join);
    if (rc == OK)
        rc = check_times(file, item->line, config, err);
    if (rc == OK)
        multiply_times(config);
    return rc;
}
