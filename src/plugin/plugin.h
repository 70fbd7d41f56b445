/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugin.h — calling the plugin programs of Vault and OpenBao. For engines, auth methods, database drivers and seals.
 *
 * A *user* is a mount, a database connection or a seal. An *instance* is a user's state in one process of its plugin:
 *
 *   plugin_acquire(&user, timeout_ms, &instance, err);   starts the process and sets the instance up, if necessary
 *   plugin_call(instance, &call, err);                   any number of times, from any number of threads
 *   plugin_release(instance);
 *
 * Acquire it for each request; that costs a lookup. Instances stay between requests, until their process ends or they
 * are dropped. The next plugin_acquire() then sets up a new one, so users never handle restarts themselves.
 *
 * The users of a plugin in one namespace share a process if the plugin can multiplex; otherwise each has its own. A
 * process that crashes, hangs or breaks the protocol is killed, and started again on demand, after a pause that grows.
 *
 * Everything that a plugin sends is untrusted. Threads: any that may block.
 */
#ifndef COFFER_PLUGIN_PLUGIN_H
#define COFFER_PLUGIN_PLUGIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/host_access.h"
#include "plugin/spec.h"

#define PLUGIN_MESSAGE_MAX (32u << 20) /* bytes, in either direction */
#define PLUGIN_START_MS    20000       /* a process that is not ready by then is killed */

/* The status codes of gRPC that have a use here. */
enum grpc_status {
    GRPC_OK = 0,
    GRPC_UNKNOWN = 2,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_NOT_FOUND = 5,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
};

struct plugin_instance;

/* ---- Instances ---- */

/* What a kind of user does with its instances. Static. Each function may be NULL. */
struct plugin_ops {
    /*
     * Makes a new instance ready (Setup, Initialize, SetConfig), on the thread of the plugin_acquire() that needs it
     * and with that call's `arg`. Others who want the instance wait meanwhile, and share its error if it fails.
     */
    int (*set_up)(struct plugin_instance *instance, void *arg, struct err *err);
    /*
     * The instance is no longer wanted, or its set_up() failed, and nobody holds it (Cleanup, Close, Finalize). Runs on
     * a background thread. Not called if the process has ended or is fenced.
     */
    void (*tear_down)(struct plugin_instance *instance);
    /* Frees what plugin_set_data() was given, after the last call and the last served method. Must not block. */
    void (*free_data)(void *data);
};

/* Nothing of it but `ops` and `host` has to outlive plugin_acquire(). */
struct plugin_user {
    struct plugin_spec spec;
    const struct plugin_ops *ops;
    void *arg;
    /*
     * Unique in the server. It begins with the mount's UUID, if there is a mount: the core drops those instances when
     * the mount is disabled.
     */
    const char *key;
    /* Any text, or NULL. If it or `spec` differs from that of the key's instance, a new instance replaces that one. */
    const char *revision;
    const char *namespace_id; /* NULL for a seal */
    struct host_access host;  /* of that namespace; HOST_UNRESTRICTED for a seal */
    uint64_t epoch;           /* the request's. Ignored for PLUGIN_KMS, which runs on every node, also a sealed one */
    bool is_trial; /* it gets a new process, shares it with nobody, and neither waits for a pause nor causes one */
};

/*
 * Waits at most timeout_ms for the process, or for another thread's set_up(); a start goes on in the background.
 *
 * ERR_UNAVAILABLE: the plugin cannot be started, or pauses after a failure; the message has the cause and its last
 * words. ERR_TIMEOUT. ERR_NOTLEADER: the epoch is over. ERR_INVALID: the namespace may not use it. Or set_up()'s error.
 */
int plugin_acquire(const struct plugin_user *user, int64_t timeout_ms, struct plugin_instance **ret_instance,
                   struct err *err) MUST_CHECK;
/* Sets an instance up as a trial, and drops it. Needs no `key`, and `ops` may be NULL. Errors as above. */
int plugin_try(struct plugin_user user, struct err *err) MUST_CHECK;
/* NULL is fine. */
void plugin_release(struct plugin_instance *instance);
/* Drops the instances whose key begins so, once their holders are done. A process ends with its last. Does not block.
 */
void plugin_drop(const char *key_prefix);

/* Only in set_up(), and before plugin_serve(). */
void plugin_set_data(struct plugin_instance *instance, void *data);
void *plugin_data(const struct plugin_instance *instance);
/* What is running. Valid as long as the instance. */
struct plugin_spec plugin_running(const struct plugin_instance *instance);
/*
 * Whether its epoch has ended or its namespace was sealed. Holders can still call it for PLUGIN_GRACE_MS, to revoke
 * what has just come back, and its methods are still served: they must refuse to write. Then the process is killed.
 */
bool plugin_is_fenced(const struct plugin_instance *instance);
#define PLUGIN_GRACE_MS 2000

/* ---- Calls to the plugin ---- */

struct plugin_call {
    const char *method;        /* "/pb.Backend/HandleRequest"; a constant */
    const struct buf *request; /* a message (base/protobuf.h); NULL for an empty one */
    int64_t timeout_ms;
    struct buf *reply; /* an empty buffer that receives the message; NULL to discard it */

    /* Results. */
    enum grpc_status status; /* the plugin's, after ERR_UPSTREAM and ERR_UNSUPPORTED */
    bool was_sent;           /* false if the plugin has certainly not seen the call */
};

/*
 * A unary call, which is sent once and waits for its reply.
 *
 * ERR_UPSTREAM: the plugin answered with an error status; the message is its text alone. ERR_UNSUPPORTED: it lacks the
 * method. ERR_TIMEOUT: the outcome is unknown. ERR_UNAVAILABLE: the process has ended; the message has the
 * cause and its last words. ERR_TOO_LARGE: the request is.
 */
int plugin_call(struct plugin_instance *instance, struct plugin_call *call, struct err *err) MUST_CHECK;
/*
 * For a reply that is malformed: kills the process, as after a crash. `what` completes "the plugin …", as in "sent a
 * malformed response". Returns ERR_UNAVAILABLE, with the message.
 */
int plugin_reject(struct plugin_instance *instance, const char *what, struct err *err);

/* ---- Calls from the plugin: secrets engines and auth methods ---- */

struct plugin_method {
    const char *name; /* "/pb.Storage/Get"; NULL ends a table */
    /*
     * Runs on a pool that is only for these, several at once, and may block. The instance is valid meanwhile, but may
     * be in set_up() or tear_down(). Appends its message to `reply`, or returns another status than GRPC_OK and may
     * explain it in `err`. NULL: the reply is an empty message, sent without a change of thread.
     */
    enum grpc_status (*handle)(struct plugin_instance *instance, const void *request, size_t len, struct buf *reply,
                               struct err *err);
};

/*
 * Once, in set_up(): serves a static table on a new socket for as long as the instance lives, and announces it through
 * the plugin's broker. Send ret_service_id in Setup within 5 s. Other methods are answered with GRPC_UNIMPLEMENTED.
 */
int plugin_serve(struct plugin_instance *instance, const struct plugin_method *methods, uint32_t *ret_service_id,
                 struct err *err) MUST_CHECK;

#endif
