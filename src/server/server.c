/* SPDX-License-Identifier: Apache-2.0 */
#include "external_key/provider.h"
#include "server/server.h"

#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#include "api/gateway/gateway.h"
#include "api/http/request_log.h"
#include "base/buf.h"
#include "base/file.h"
#include "base/json.h"
#include "base/log.h"
#include "base/log_sink.h"
#include "base/log_watch.h"
#include "base/secret.h"
#include "config/config.h"
#include "core/node/closing.h"
#include "core/context/core.h"
#include "core/node/state/data_dir.h"
#include "core/node/state/drain.h"
#include "core/node/node.h"
#include "core/node/seal/seal_reload.h"
#include "core/node/rsa_keys.h"
#include "plugin/host.h"
#include "plugin_mount/plugin_mount.h"
#include "server/access_hint.h"
#include "server/listeners_file.h"
#include "server/self_init.h"
#include "server/server_dev.h"
#include "server/server_notify.h"
#include "server/server_options.h"
#include "server/server_watch.h"
#include "telemetry/metrics_push.h"
#include "server/registration.h"

#define DRAIN_MS        10000
#define IDLE_MS_MAX     15000 /* after drain_time; idle connections must close before a load balancer drops them */
#define CLOSE_SEALED_MS 2000

struct server {
    struct server_options options;
    struct config *config;
    struct core_options core_options;
    json_t *sanitized; /* the configuration, to be shown */
    struct core *core;
    struct gateway *gateway;
    struct metrics_push *metrics;      /* or NULL */
    struct registration *registration; /* or NULL */
    bool has_pid_file;                 /* it is this process's own */
    int code;                          /* that the process ends with */
    char data_dir[4096];
    char node_id[CLUSTER_NODE_ID_MAX];
    char api_addr[CLUSTER_ADDR_MAX], cluster_addr[CLUSTER_ADDR_MAX], cluster_listen[CLUSTER_ADDR_MAX];
};

/* ---- What the configuration leaves open ---- */

/* "https://host:port/" → "host:port". */
static void without_scheme(const char *url, char *ret, size_t size)
{
    const char *host = strstr(url, "://");
    host = host != NULL ? host + 3 : url;
    snprintf(ret, size, "%.*s", (int)strcspn(host, "/"), host);
}

static void find_addresses(struct server *server)
{
    const struct config *config = server->config;
    config_find_api_addr(config, server->api_addr, sizeof server->api_addr);
    config_find_cluster_listen(config, server->cluster_listen, sizeof server->cluster_listen);
    if (config->cluster_addr != NULL)
        without_scheme(config->cluster_addr, server->cluster_addr, sizeof server->cluster_addr);
    else
        snprintf(server->cluster_addr, sizeof server->cluster_addr, "%s%s",
                 server->cluster_listen[0] == ':' ? "0.0.0.0" : "", server->cluster_listen);
}

static void warn_of_addresses(const struct server *server)
{
    if (listeners_is_wildcard(server->cluster_addr))
        log_warn("server", "cluster_addr is not set and the listener accepts connections on all addresses, so other "
                           "nodes cannot learn the address of this one. Set cluster_addr");
    if (server->config->api_addr == NULL && listeners_is_wildcard(strstr(server->api_addr, "://") + 3))
        log_warn("server", "api_addr is not set and the listener accepts connections on all addresses, so standbys "
                           "cannot redirect clients to this node. Set api_addr");
}

static void warn_of_missing_volume(const char *dir)
{
    char target[PATH_MAX];
    if (data_dir_is_in_container_layer(dir))
        log_warn("server",
                 "%s is in the container's own file system: ALL DATA IS LOST when the container is recreated. Mount a "
                 "volume there",
                 dir);
    else if (data_dir_is_linked_into_volume(dir, target))
        log_warn("server",
                 "no volume is mounted at %s, so the data is in %s, and \"docker cp\" or \"tar\" may copy only a link "
                 "to it. Move the data to a volume of its own, and take snapshots for backups",
                 dir, target);
}

/* Storage that is not kept has a directory of its own for as long as the server runs. */
static int find_data_dir(struct server *server, struct err *err)
{
    if (server->config->storage_path != NULL) {
        snprintf(server->data_dir, sizeof server->data_dir, "%s", server->config->storage_path);
        int rc = data_dir_check(server->data_dir, err); /* before node-id is written there */
        return rc == OK ? file_make_dir(server->data_dir, 0700, err) : rc;
    }
    const char *base = getenv("TMPDIR");
    snprintf(server->data_dir, sizeof server->data_dir, "%s/coffer-XXXXXX", base != NULL ? base : "/tmp");
    if (mkdtemp(server->data_dir) == NULL)
        return err_set(err, ERR_IO, "cannot create a directory like %s", server->data_dir);
    return OK;
}

static int find_node_id(struct server *server, struct err *err)
{
    char path[4200], uuid[37];
    struct buf text = BUF_INIT;
    if (server->config->node_id != NULL) {
        snprintf(server->node_id, sizeof server->node_id, "%s", server->config->node_id);
        return OK;
    }
    snprintf(path, sizeof path, "%s/node-id", server->data_dir);
    int rc = file_read(path, sizeof server->node_id - 1, &text, err);
    if (rc == OK)
        snprintf(server->node_id, sizeof server->node_id, "%.*s", (int)strcspn(buf_str(&text), "\r\n"), buf_str(&text));
    buf_close(&text);
    if (rc != ERR_NOTFOUND)
        return rc;
    random_uuid(uuid);
    snprintf(server->node_id, sizeof server->node_id, "%s", uuid);
    return file_replace(path, uuid, strlen(uuid), 0600, err);
}

static void fill_core_options(struct server *server)
{
    const struct config *config = server->config;
    server->core_options.data_dir = server->data_dir;
    server->core_options.storage_type = config->storage_type;
    server->core_options.node_id = server->node_id;
    server->core_options.listen_addr = server->cluster_listen;
    server->core_options.cluster_addr = server->cluster_addr;
    server->core_options.api_addr = server->api_addr;
    server->core_options.cluster_name = config->cluster_name;
    server->core_options.default_lease_ttl_s = config->default_lease_ttl_s;
    server->core_options.max_lease_ttl_s = config->max_lease_ttl_s;
    server->core_options.election_ms = (int)config->election_ms;
    server->core_options.heartbeat_ms = (int)config->heartbeat_ms;
    server->core_options.seals = config->seals;
    server->core_options.unseal_with_recovery_keys = config->unseal_with_recovery_keys;
    server->core_options.old_seal_type = config->old_seal_type;
    server->core_options.old_seal = config->old_seal;
    server->core_options.user_lockout = config->user_lockout;
    server->core_options.namespaces = config->namespaces;
    pkcs11_set_libraries(config->kms_libraries);
    server->core_options.non_leader = config->non_leader;
    server->core_options.secondary_log_bytes = config->secondary_log_bytes;
    server->core_options.prometheus_disable = config->prometheus_disable;
    server->core_options.allow_raw = config->raw_storage_endpoint;
    server->core_options.allow_audit_prefix = config->allow_audit_log_prefixing;
    server->core_options.deny_audit_creation = config->denies_api_audit_creation;
    server->core_options.audit = config->audit;
    server->core_options.retry_join = config->retry_join;
    server->core_options.drain_ms = (int)config->drain_s * 1000;
    server->core_options.dev_mode = server->options.dev;
    server->sanitized = config_sanitized(config);
    server->core_options.sanitized_config = server->sanitized;
}

/* ---- Ending at once ---- */

static void remove_traces(const struct server *server)
{
    if (server->has_pid_file)
        unlink(server->config->pid_file);
    if (server->config->storage_path == NULL && server->data_dir[0] != '\0')
        file_remove_tree(server->data_dir, NULL);
}

/* What a loss of power does not harm, this does not either. */
static void leave(void *arg)
{
    const struct server *server = arg;
    remove_traces(server);
    log_sink_print("==> Ended at once: nothing was being served\n");
    _exit(server->code);
}

/* ---- Starting ---- */

/* Log and state are read, which takes long if they are large and the disk is slow. */
static int open_core(struct server *server, struct err *err)
{
    struct watch watch = {.leave = leave, .arg = server};
    watch_begin(&watch);
    int rc = core_open(&server->core_options, &server->core, err);
    watch_end(&watch);
    return rc;
}

/* Who reaches it finds all of it, so this is before anybody is listened to. */
static int prepare(struct server *server, json_t **ret_keys, struct err *err)
{
    struct watch watch = {.leave = leave, .arg = server};
    const json_t *stanzas = server->config->initialize;
    if (server->options.dev) {
        int rc = server_dev_prepare(&server->options, server->core, ret_keys, err);
        return rc == OK ? self_init_requests(server->core, stanzas, json_str(*ret_keys, "root_token", ""), err) : rc;
    }
    watch_begin(&watch);
    int rc = self_init(server->core, stanzas, err);
    watch_end(&watch);
    return rc;
}

/* As Vault names it: "/var/log/vault/" is vault.log in there, and "/var/log/vault" is /var/log/vault.log. */
static int open_log(const struct server *server, struct err *err)
{
    const char *path = server->options.log_file != NULL ? server->options.log_file : server->config->log_file;
    char full[4200];
    if (path == NULL || *path == '\0')
        return OK;
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    snprintf(full, sizeof full, "%s%s%s", path, *name == '\0' ? "vault" : "", strchr(name, '.') != NULL ? "" : ".log");
    return log_open_file(full, err);
}

/* As in Vault, an unknown level does not keep the server from starting. */
static void set_request_log(const struct config *config)
{
    if (request_log_set_level(config->log_requests_level) != OK)
        log_warn("server", "unknown log_requests_level: %s. Requests are not logged", config->log_requests_level);
}

static int set_log(const struct server *server, struct err *err)
{
    enum log_level level = LOG_INFO;
    const char *text = server->options.log_level != NULL ? server->options.log_level : server->config->log_level;
    if (text != NULL && log_parse_level(text, &level) != OK)
        log_warn("server", "unknown log level: %s. Using info", text);
    bool as_json = server->options.log_format != NULL ? strcasecmp(server->options.log_format, "json") == 0
                                                      : server->config->log_json;
    log_configure(level, as_json);
    log_sinks_start();
    set_request_log(server->config);
    int rc = open_log(server, err);
    if (rc == OK && (server->options.log_rotation != NULL || server->config->log_rotates))
        log_warn("server", CONFIG_NO_ROTATION);
    return rc;
}

static int load_config(struct server *server, struct err *err)
{
    if (server->options.dev)
        return server_dev_config(&server->options, &server->config, err);
    if (server->options.n_configs == 0)
        return err_set(err, ERR_INVALID,
                       "No configuration files found. Name one with -config=PATH: a file, or a directory of .hcl and "
                       ".json files. To "
                       "try a server out, start it with -dev: it needs none.");
    return config_load(server->options.configs, server->options.n_configs, &server->config, err);
}

static void put_listener(struct buf *text, const struct server *server, const struct config_listener *listener,
                         const char *label)
{
    const char *tls = listener->tls_disable ? "disabled" : "enabled";
    if (listener->is_unix)
        buf_printf(text, "%25s: unix (addr: \"%s\", tls: \"%s\")\n", label, listener->address, tls);
    else
        buf_printf(text, "%25s: tcp (addr: \"%s\", cluster address: \"%s\", tls: \"%s\")\n", label, listener->address,
                   server->cluster_listen, tls);
}

static void print_banner(const struct server *server)
{
    const struct config *config = server->config;
    struct buf text = BUF_INIT;
    buf_printf(&text, "==> Coffer server configuration:\n\n");
    buf_printf(&text, "%25s: %s\n", "Api Address", server->api_addr);
    buf_printf(&text, "%25s: https://%s\n", "Cluster Address", server->cluster_addr);
    for (size_t i = 0; i < config->n_listeners; i++) {
        char label[32];
        snprintf(label, sizeof label, "Listener %zu", i + 1);
        put_listener(&text, server, &config->listeners[i], label);
    }
    buf_printf(&text, "%25s: %s\n", "Node Id", server->node_id);
    buf_printf(&text, "%25s: %s\n", "Storage", config->storage_type);
    if (config->ui)
        buf_printf(&text, "%25s: %s/ui/\n", "Web UI", server->api_addr);
    buf_printf(&text, "%25s: Coffer v%s\n\n", "Version", COFFER_VERSION);
    /* Clients that start a server wait for this very line. */
    buf_printf(&text, "==> Vault server started! Log data will stream in below:\n\n");
    log_sink_print(buf_str(&text));
    buf_close(&text);
}

/* What somebody has to do before this node serves requests. */
static void tell_next_step(const struct server *server)
{
    const struct config *config = server->config;
    enum core_standing standing = core_standing(server->core);
    if (standing == CORE_UNINITIALIZED && json_array_size(config->retry_join) == 0)
        log_info("core", "this node is not initialized. Run \"coffer operator init\" to create a cluster, or "
                         "\"coffer operator raft join\" to join one");
    if (standing == CORE_SEALED && (config->seal_type == NULL || strcmp(config->seal_type, "shamir") == 0))
        log_info("core", "this node is sealed. Run \"coffer operator unseal\"");
}

/* "" is as good as nothing: templates of configurations leave such. */
static const char *given(const char *text)
{
    return text != NULL && *text != '\0' ? text : NULL;
}

/* Whoever watches the node is told of it. */
static void start_telling(struct server *server)
{
    const struct config_registration *registration = &server->config->registration;
    const struct registration_options pod = {registration->namespace, registration->pod_name};
    const struct config_telemetry *telemetry = &server->config->telemetry;
    const struct metrics_push_options options = {
        .statsd = given(telemetry->statsd_address),
        .statsite = given(telemetry->statsite_address),
        .dogstatsd = given(telemetry->dogstatsd_addr),
        .dogstatsd_tags = telemetry->dogstatsd_tags,
        .disable_hostname = telemetry->disable_hostname,
    };
    listeners_file_write(server->config);
    server->metrics = metrics_push_start(server->core, &options);
    if (registration->is_wanted)
        server->registration = registration_start(server->core, &pod);
}

static int write_pid_file(struct server *server, struct err *err)
{
    char text[32];
    if (server->config->pid_file == NULL)
        return OK;
    int n = snprintf(text, sizeof text, "%d\n", (int)getpid());
    int rc = file_replace(server->config->pid_file, text, (size_t)n, 0644, err);
    server->has_pid_file = rc == OK;
    return rc;
}

static int start(struct server *server, struct err *err)
{
    json_t *keys = NULL; /* in dev mode */
    int rc = find_data_dir(server, err);
    if (rc == OK)
        rc = find_node_id(server, err);
    if (rc == OK)
        rc = server_dev_certify(&server->options, server->data_dir, &server->config->listeners[0], err);
    if (rc != OK)
        return rc;
    find_addresses(server);
    if (!server->options.dev)
        warn_of_addresses(server);
    if (server->config->storage_path != NULL)
        warn_of_missing_volume(server->data_dir);
    access_hint_warn(server->config);
    fill_core_options(server);
    plugin_host_open(server->config->plugins);
    rc = open_core(server, err);
    if (rc == OK)
        rc = prepare(server, &keys, err);
    if (rc == OK)
        rc = gateway_start(server->core, server->config, &server->gateway, err);
    if (rc == OK)
        rc = write_pid_file(server, err);
    if (rc == OK) {
        start_telling(server);
        print_banner(server);
        tell_next_step(server);
    }
    if (rc == OK && server->options.dev)
        server_dev_welcome(&server->options, server->api_addr, keys);
    json_decref(keys);
    return rc;
}

/*
 * A sealed node may be in a call to its seal, or to whom it joins, that hangs: it does not wait long for that. The
 * closing of files is never cut off.
 */
static void close_core(struct server *server)
{
    struct core *core = server->core;
    if (core == NULL) {
        plugin_host_close();
        return;
    }
    struct watch watch = {.leave = leave, .arg = server, .most_ms = CLOSE_SEALED_MS};
    bool is_sealed = core_standing(core) < CORE_STANDBY;
    if (is_sealed)
        watch_begin(&watch);
    core_end_work(core, DRAIN_MS);
    if (is_sealed)
        watch_end(&watch);
    plugin_host_close(); /* it waits for the calls of plugins, which use the core */
    core_close_files(core);
}

static void stop(struct server *server)
{
    core_drain(server->core, CORE_STOPS);
    core_step_aside(server->core);
    log_watch_end();
    metrics_push_stop(server->metrics);
    registration_stop(server->registration);
    if (server->gateway != NULL)
        gateway_stop(server->gateway, MIN(server->core_options.drain_ms, IDLE_MS_MAX), DRAIN_MS);
    close_core(server);
    remove_traces(server);
}

/* ---- Running ---- */

static void reload_seals(struct server *server, const struct config *fresh)
{
    struct err err = {0};
    const struct core_options options = {.seals = fresh->seals,
                                         .old_seal = fresh->old_seal,
                                         .unseal_with_recovery_keys = fresh->unseal_with_recovery_keys};
    if (seal_reload(server->core, &options, &err) != OK)
        log_error("server", "%s. The seals stay as they are", err_text(&err));
}

static void log_reload_failure(const struct err *err, const char *outcome)
{
    struct err hint = {0};
    log_error("server", "%s. %s", err_text(err), outcome);
    if (access_hint_for(err_text(err), &hint) != OK)
        log_warn("server", "%s", err_text(&hint));
}

static void reload(struct server *server)
{
    struct err err = {0};
    struct config *fresh = NULL;
    if (open_log(server, &err) != OK)
        log_reload_failure(&err, "The old file stays in use");
    log_info("server", "reloading certificates, log level and audit devices");
    if (gateway_reload(server->gateway, &err) != OK)
        log_reload_failure(&err, "The old certificates stay in use");
    core_reload(server->core);
    if (server->options.dev)
        return;
    if (config_load(server->options.configs, server->options.n_configs, &fresh, &err) != OK) {
        log_reload_failure(&err, "The log level and the audit devices stay as they are");
        return;
    }
    enum log_level level;
    if (fresh->log_level != NULL && log_parse_level(fresh->log_level, &level) == OK)
        log_set_level(level);
    else
        (void)log_restore(NULL); /* what sys/loggers has set ends here, too */
    set_request_log(fresh);
    core_set_audit(server->core, fresh->audit);
    reload_seals(server, fresh);
    config_free(fresh);
}

/* All threads have these blocked; this one waits for them. */
static void run(struct server *server, const sigset_t *signals)
{
    server_notify_ready();
    for (int number; sigwait(signals, &number) == 0;) {
        if (number == SIGHUP) {
            server_notify_reloading();
            reload(server);
            server_notify_ready();
            continue;
        }
        server_notify_stopping();
        log_sink_print("==> Coffer shutdown triggered\n");
        return;
    }
}

static void block_signals(sigset_t *ret_signals)
{
    signal(SIGPIPE, SIG_IGN);
    sigemptyset(ret_signals);
    sigaddset(ret_signals, SIGHUP);
    sigaddset(ret_signals, SIGINT);
    sigaddset(ret_signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, ret_signals, NULL);
}

/* Or the server would end when the first key is made. Ready RSA keys get locked memory only if there is plenty. */
static int prepare_locked_memory(const struct config *config, struct err *err)
{
    if (config->disable_mlock || secret_can_lock(SECRET_LOCKED_WANTED)) {
        rsa_keys_start();
        return OK;
    }
    if (!secret_can_lock(SECRET_LOCKED_MIN))
        return err_set(
            err, ERR_INVALID,
            "less than %zu KiB of memory may be locked, which keys need. Allow it (ulimit -l, LimitMEMLOCK=, or "
            "the capability IPC_LOCK), or set disable_mlock = true and keep swap off or encrypted",
            SECRET_LOCKED_MIN >> 10);
    log_warn("core",
             "less than %zu MiB of memory may be locked. The server stops when its keys need more, and each rotation "
             "adds one (ulimit -l, LimitMEMLOCK=)",
             SECRET_LOCKED_WANTED >> 20);
    return OK;
}

static void print_failure(const struct server *server, const struct err *err)
{
    struct err access = {0};
    fprintf(stderr, "Error: %s\n", err_text(err));
    bool may_be_storage = err->code == ERR_IO && server->data_dir[0] != '\0' && server->config->storage_path != NULL;
    if ((may_be_storage && data_dir_check_access(server->config->storage_path, &access) != OK) ||
        access_hint_for(err_text(err), &access) != OK)
        fprintf(stderr, "\nHint: %s\n", err_text(&access));
}

/* The image runs scripts as root if it is told to, but not a server that they start. */
static int drop_root(int argc, char **argv)
{
    char *entry_point = getenv("COFFER_ROOT_ENTRYPOINT");
    if (geteuid() != 0 || entry_point == NULL)
        return OK;
    char **words = must_have(calloc((size_t)argc + 3, sizeof *words));
    words[0] = entry_point;
    words[1] = "coffer";
    memcpy(words + 2, argv, (size_t)argc * sizeof *words);
    execv(entry_point, words);
    fprintf(stderr, "Error: cannot run %s: %m\n", entry_point);
    free(words);
    return ERR_IO;
}

int server_main(int argc, char **argv, const struct engine *const *engines,
                const struct audit_device *const *audit_devices)
{
    struct server server = {
        .core_options = {.engines = engines, .external = &plugin_mounts, .audit_devices = audit_devices}};
    struct err err = {0};
    sigset_t signals;
    if (drop_root(argc, argv) != OK)
        return 1;
    int code = server_options_parse(argc, argv, &server.options);
    if (code != 0) {
        server_options_free(&server.options);
        return code < 0 ? 0 : code;
    }
    block_signals(&signals);
    int rc = load_config(&server, &err);
    if (rc == OK)
        rc = set_log(&server, &err);
    if (rc == OK) {
        secret_process_init(!server.config->disable_mlock);
        rc = prepare_locked_memory(server.config, &err);
    }
    if (rc == OK)
        rc = start(&server, &err);
    if (rc == OK)
        run(&server, &signals);
    else
        print_failure(&server, &err);
    server.code = rc == OK ? 0 : 1;
    if (server.config != NULL)
        stop(&server);
    rsa_keys_stop();
    config_free(server.config);
    json_decref(server.sanitized);
    server_options_free(&server.options);
    return server.code;
}
