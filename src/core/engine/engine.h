/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine.h — what a secrets engine, an auth method and the sys/ API are made of: one struct, one table of routes.
 *
 * A handler is plain code. It reads its parameters (field_…), reads and writes its mount's storage (mount_…),
 * sets the reply (reply_…) and returns OK, or returns fail(req, ERR_…, "sentence"). Nothing it writes is visible
 * before the pipeline has committed all of it as one entry; if what it read has changed meanwhile, it is run again.
 * So a handler must have no effect but through req — unless its route says ROUTE_BLOCKS.
 *
 * The headers of this folder, but for internal.h, are all that an engine may use of the core. What needs the core's own
 * records, such as leases, is declared here and defined in core/records.
 */
#ifndef COFFER_CORE_ENGINE_H
#define COFFER_CORE_ENGINE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "core/engine/login_lookup.h"

struct request;
struct core;
struct credential_store;
struct ended_lease;
struct mount;
struct names;
struct external_engines;
struct importer;
struct policy_source;
struct revocation_list;
struct revoke_result;
struct target_caller;
struct timer;

/* OP_SCAN lists what lies in the directories below, too. */
enum operation {
    OP_READ = 1,
    OP_LIST,
    OP_SCAN,
    OP_CREATE,
    OP_UPDATE,
    OP_PATCH,
    OP_DELETE,
    OP_HELP,
    OP_REVOKE,
    OP_RENEW
};

/* "read", "update", … */
const char *operation_name(enum operation operation);
/* Whether it is about a directory, whose path ends in a slash. */
static inline bool operation_lists(enum operation operation)
{
    return operation == OP_LIST || operation == OP_SCAN;
}
/* Whether it may change something. */
static inline bool operation_writes(enum operation operation)
{
    return operation != OP_READ && operation != OP_HELP && !operation_lists(operation);
}

enum route_flag {
    ROUTE_UNAUTH = 1 << 0, /* needs no token */
    ROUTE_SUDO = 1 << 1,   /* needs the sudo capability besides the ordinary one */
    ROUTE_BLOCKS = 1 << 2, /* calls the outside, or burns CPU: runs on a pool thread; may request_commit(), and then
                              runs no second time */
    ROUTE_LOCAL =
        1 << 3, /* answered by every node itself; with ROUTE_UNAUTH by a sealed one, too, and no transaction */
    ROUTE_PLAIN = 1 << 4,  /* the reply's data is the whole body: no envelope */
    ROUTE_INJECT = 1 << 5, /* the data stands at the envelope's top level too */
    ROUTE_LOGIN = 1 << 6,  /* a login: req->auth becomes a token that has no parent */
    ROUTE_NO_AUDIT = 1 << 7,
    ROUTE_FREES = 1 << 8,     /* makes room or takes access away: like deleting, it needs no room; see room.h */
    ROUTE_RESCUES = 1 << 9,   /* takes this node out of service: an audit log that cannot be written is no hindrance */
    ROUTE_FINAL = 1 << 10,    /* cannot be undone, nor its answer be had again: that is given though it cannot be on
                               * record, as when the node is sealed by then */
    ROUTE_WRAPPING = 1 << 11, /* about a wrapping token, which is looked at before the caller is: see wrapping.h */
    ROUTE_FOLDS = 1 << 12,    /* policies and the handler get the names in its path in lower case */
    /* A listener may be configured so that these need no token there, and no audit. */
    ROUTE_OPEN_METRICS = 1 << 13,
    ROUTE_OPEN_IN_FLIGHT = 1 << 14,
    ROUTE_OPENABLE = ROUTE_OPEN_METRICS | ROUTE_OPEN_IN_FLIGHT,
    /* Or so that these need no token, but are audited. */
    ROUTE_OPEN_REKEY = 1 << 15,
    ROUTE_OPEN_ROOT = 1 << 16,
    ROUTE_TRIMS = 1 << 17,      /* policies and the handler get its path without a trailing slash */
    ROUTE_NAMESPACED = 1 << 18, /* a route of sys/ that exists in all namespaces; without this, only in the root */
    /* Needs a token, but no rule for its own path unless one forbids it: it asks request_would_be_allowed(). */
    ROUTE_CHECKS_RIGHTS = 1 << 19,
    ROUTE_PUBLIC_FIELDS = 1 << 20, /* its fields are paths: the audit log does not hash them */
    /* A standby repeats reads and lists after a failover, except with ROUTE_BLOCKS or ROUTE_LOGIN. Other exceptions: */
    ROUTE_MUTATES = 1 << 21,   /* a read that changes something, and is not repeated */
    ROUTE_READ_ONLY = 1 << 22, /* an update that changes nothing, and is repeated */
    ROUTE_SECONDARY = 1 << 23, /* a secondary site serves it, too. There, no transaction can commit */
    ROUTE_UNLIMITED = 1 << 24, /* rate limits do not apply */
    /* Honours X-Coffer-Optional, which keeps refusals out of the audit log: only for reads that return no secret. */
    ROUTE_OPTIONAL = 1 << 25,
    ROUTE_NO_HOLD = 1 << 26, /* cannot be executed later, so a control group refuses it instead of holding it */
    /* A denial that fits no row of the mount is read as if it began with this row's first segment. */
    ROUTE_IMPLIED = 1 << 27,
    ROUTE_AT_LEADER = 1 << 28, /* with ROUTE_LOCAL: it is about the active node, so a standby redirects it */
    ROUTE_CONFIG = 1 << 29, /* a read of configuration, without any effect: sys/config/export includes it */
    /* With ROUTE_FOLDS or ROUTE_TRIMS: rules that spell the name with capitals, or with the slash, match as well. */
    ROUTE_RULE_SPELLINGS = 1 << 30,
};

/* How a route of sys/ or auth/token/ treats the namespace that a request names. */
enum route_namespace {
    NAMESPACE_AS_NAMED,
    NAMESPACE_WITH_SEAL, /* it must be the root, or have a seal of its own */
    /* The request moves to the namespace of its subject, so that clients need not know it. */
    NAMESPACE_OF_CALLER,
    NAMESPACE_OF_TOKEN,    /* the body's token, or else the caller's */
    NAMESPACE_OF_ACCESSOR, /* the body's accessor */
    NAMESPACE_OF_LEASE,    /* the lease ID in the path or the body */
};

enum field_type {
    FIELD_STRING,
    FIELD_SECRET, /* a string that has no place in a URL: who asks by GET is not told of it */
    FIELD_LINE,   /* a string of one line, as an address or a key: without the blanks around it */
    FIELD_BOOL,
    FIELD_INT,
    FIELD_DURATION, /* seconds */
    FIELD_SIGNED_DURATION,
    FIELD_TIME,    /* a moment, as a text */
    FIELD_LIST,    /* array of strings; "a,b" is read as one */
    FIELD_STRINGS, /* array of strings; a single text is a list of one, commas stay */
    FIELD_MAP,     /* object */
    FIELD_KEPT,    /* object that is only stored, and answered as it was sent: any JSON, see base/json.h */
    FIELD_KV,      /* object of strings; also ["k=v", …] */
    FIELD_KV_TEXT, /* the same as a text: JSON, or "k=v,…" */
    FIELD_INTS,    /* array of integers; "1,2" is read as one */
    FIELD_ANY,
    /* Strings that the handler parses itself. The type tells policies how to judge them. */
    FIELD_COMMAS,        /* a list, separated by commas */
    FIELD_DURATION_TEXT, /* a duration */
};

enum field_flag {
    FIELD_SENSITIVE = 1 << 0,    /* a secret: never read or exported, and masked in forms; FIELD_SECRET implies it */
    FIELD_MULTILINE = 1 << 1,    /* a document, such as PEM or a policy */
    FIELD_DEFAULT_TRUE = 1 << 2, /* a boolean that is true unless it is given */
    FIELD_OBSOLETE = 1 << 3,     /* accepted only for old clients, so forms leave it out */
    FIELD_VOLATILE = 1 << 4,     /* rotations or logins change it, so an export leaves it out */
    FIELD_PLAIN = 1 << 5,        /* it only describes, addresses, tunes or grants. Other fields count as restricting */
    FIELD_NOT_EMPTY = 1 << 7,    /* with `choices`: the empty value is refused too */

    /* In a record (record.h), a field is stored and shown with its default until it is written, unless it is: */
    FIELD_SPARSE = 1 << 8,    /* shown with its default, but not stored */
    FIELD_NULLABLE = 1 << 9,  /* shown as null, and not stored */
    FIELD_OPTIONAL = 1 << 10, /* neither shown nor stored */

    FIELD_UNSHOWN = 1 << 11,      /* stored, but left out of reads, although it is no secret */
    FIELD_UNSTORED = 1 << 12,     /* only a parameter of the write, which the kind's check() may use */
    FIELD_SURVIVES = 1 << 13,     /* a write that replaces the record keeps it: Vault's clients cannot send it */
    FIELD_EMPTY_RESETS = 1 << 14, /* writing an empty value makes it as if it had never been written */
    /* Bits 29 and 30 are for flags that only one engine reads. */
};

struct field {
    const char *name; /* NULL ends a table */
    enum field_type type;
    const char *help;
    unsigned flags;       /* enum field_flag */
    const char *fallback; /* its default in a record, as a client would type it: "30", "a,b". NULL: the empty value */
    const char *choices;  /* the only values besides the empty one, separated by spaces. Others get 400 */
    const char *refusal;  /* the message for that, if clients know one; "%s" stands for the value */
    const char *menu;     /* instead of choices: the values that a form offers, if others work too */
    uint8_t format;       /* of base/format.h: until all nodes read it, only the empty value is accepted */
};

/* What a list that reply_list() answers may be asked for. */
#define LIST_FIELDS                                                                                                    \
    {"after", FIELD_STRING, "Return only names that come after this one, which need not exist."},                      \
    {                                                                                                                  \
        "limit", FIELD_INT, "The maximum number of names to return; 0 or less for all."                                \
    }
extern const struct field list_fields[]; /* these alone */

struct route {
    const char *path; /* "config/root", "roles/" (a list), "roles/:name", "data/" and then "*path"; NULL ends the table.
                       * :name takes one segment of [A-Za-z0-9_.-] that begins and ends in [A-Za-z0-9_];
                       * @name the same with @ inside it, too;
                       * *name takes all the rest, not empty; but for what stands behind it: "*path/tune".
                       * A name that ends in _ref takes the alias "default" in any case. */
    enum operation operation; /* OP_UPDATE is reached by create too, unless there is an own OP_CREATE */
    int (*handler)(struct request *req);
    unsigned flags;
    const char *help;           /* one sentence, for ?help=1 and the OpenAPI document */
    const struct field *fields; /* of the body or the query; NULL: takes anything, unchecked */
    /* For OP_UPDATE: whether what is written exists, which makes the operation update, not create. NULL: it does. */
    int (*exists)(struct request *req, bool *ret_exists);
    const struct record_kind *records; /* for the record_route_… functions of record.h */
    /*
     * Rows that share a handler and `records` are second paths of each other, unless they differ in `variant`.
     * second_path_of: the paths of rows with another handler whose job this row can do too, separated by spaces.
     */
    const char *variant, *second_path_of;
    enum route_namespace namespace;
    /*
     * What the operation replaces or destroys, in sentences that the web UI shows when it asks for confirmation. It
     * asks before every OP_DELETE anyway. is_grave: much is lost for good, so the user must also type the path,
     * and `coffer write` and `coffer delete` ask too.
     */
    const char *loss;
    bool is_grave;
};

/*
 * What bounds a renewal, in seconds; 0: nothing. It comes as it was when the token or the lease was made, and goes as
 * it is now.
 */
struct renew_terms {
    int64_t ttl_s, max_ttl_s;
    int64_t period_s, explicit_max_ttl_s; /* of tokens alone */
    struct group_lookup groups;           /* out: of tokens whose method has_groups */
    /* Of tokens, both borrowed, and both may be NULL. */
    const json_t *metadata;    /* in: the token's */
    const json_t *login_cidrs; /* out: the networks that a login has to come from now */
    const struct token *token; /* in: the one that is renewed, or NULL; only for plugins */
    int64_t increment_s;       /* in: what the client asks for */
    int64_t issued_s;          /* in: when the token or lease was created */
    const char *lease_id;      /* in: of a lease; borrowed */
    int64_t expires_s;         /* in: of a lease, the expiry that was last granted */
    json_t *data;              /* out: replaces the engine's stored data; owned by the request; or NULL */
};

/*
 * Parameters of Vault or OpenBao that restrict or redirect, and that a route does not implement. A request that sets
 * one is refused; other unknown parameters only get a warning. docs/reference lists them.
 */
struct unsupported {
    const char *route;        /* a glob for the path in the table of routes; NULL ends a table */
    const char *const *names; /* PARAMETERS(…); "options.filter" is a member of the parameter options */
    const char *advice;
    const char *accepted; /* the default, unless that is empty, false or 0 */
};
#define PARAMETERS(...) ((const char *const[]){__VA_ARGS__, NULL})
/* The rest of a row, for a route that makes keys. */
#define UNSUPPORTED_EXTERNAL_KEYS                                                                                      \
    PARAMETERS("managed_key_name", "managed_key_id", "external_key_ref"), "keys are stored in Coffer", NULL

/* Another type that an engine can be mounted as. */
struct type_alias {
    const char *type;    /* "kv-v2"; NULL ends a table */
    const char *version; /* what it sets options.version to; or NULL */
};

/* Whether an auth method locks users out, and what it gives to login_as(). */
enum lockout_names { LOCKOUT_NONE, LOCKOUT_LOWER_CASE, LOCKOUT_EXACT };

struct mount_path {
    const struct mount *mount;
    const char *path; /* below the mount; canonical */
};

struct key_presence {
    const char *path; /* below the mount: reading it would show is_secret, and listing it is_folder */
    bool is_secret, is_folder;
};

enum engine_kind { ENGINE_SECRET, ENGINE_AUTH, ENGINE_SYSTEM };

/* What no revocation can end, by its nature. It is no failure: the core says it once in the reply. */
enum outlasting {
    OUTLASTS_OPEN_SESSION = 1 << 0, /* an SSH or TLS session that is already open */
    OUTLASTS_STALE_LIST = 1 << 1,   /* a verifier that has not fetched the list of revoked certificates yet */
};

struct engine {
    const char *type; /* "aws" */
    enum engine_kind kind;
    const char *description;    /* of a mount that was given none */
    const struct route *routes; /* or, where they depend on the mount (kv's versions): */
    const struct route *(*routes_of)(const struct request *req);

    /* All of these are optional. */

    const struct type_alias *aliases;
    const struct unsupported *unsupported;
    const struct policy_source *policy_sources; /* of an auth method: see policy_source.h */
    const struct event_effect *event_effects;   /* event.h */
    /* With routes_of: the routes of a mount that publishes this type of event. */
    const struct route *(*routes_of_event)(const char *type);
    const struct event_backfill *event_backfill; /* event_schedule.h */
    enum lockout_names lockout;
    const char
        *wrapped_accessor; /* the member of a reply's data that is shown as wrapped_accessor when it is wrapped */
    /*
     * If it stores its clients' secrets: the field that has their keys and values. Parameters that a route does not
     * declare count as such values too. A held request shows them only to those who may read its path.
     */
    const char *secret_field;
    /* A new mount: req->mount is it; data is what the caller sent as `options`. */
    int (*mounted)(struct request *req);
    /*
     * options.version of the mount was raised: converts some of its data, a little at a time, so that nobody waits for
     * it; ret_more: there is more. Meanwhile req->mount->is_upgrading is set, and the engine's routes must say so.
     * NULL: its mounts have no options.version.
     */
    int (*upgrade)(struct request *req, bool *ret_more);
    /*
     * Revokes the credential of a lease: see revoke.h. It runs on a pool thread and may block. It may be called more
     * than once, and for a credential that was never created.
     */
    struct revoke_result (*revoke)(struct request *req, const struct ended_lease *lease);
    /*
     * Removes what is left after revoke() has returned REVOKE_NEEDS_CLEANUP. It runs once all leases that are due have
     * been revoked. Otherwise like revoke().
     */
    struct revoke_result (*clean_up)(struct request *req, const struct ended_lease *lease);
    unsigned outlasts; /* enum outlasting: what no revocation of its credentials can end, with or without a lease */
    /* Runs a periodic job that is due: see timer.h. It runs on a pool thread and may block. */
    int (*run_timer)(struct request *req, struct timer *timer);
    /* Replaces a timer's last run, when its mount is disabled or its namespace deleted. Not called for a move. */
    int (*end_timer)(struct request *req, const struct timer *timer);
    /*
     * Whether a lease, or for auth methods a token, may live longer, and within what bounds. An auth method repeats the
     * checks of its login here. NULL: a lease may, a token may not.
     */
    int (*renew)(struct request *req, const json_t *data, struct renew_terms *renewal);
    /*
     * A renewal was granted: tells the target until when the credential is to work, in seconds since 1970 by the wall
     * clock. An error fails the renewal. Call request_waits_outside() before calling out.
     */
    int (*extend)(struct request *req, const json_t *data, int64_t until_s);
    bool no_leases_by_renew; /* leases of this engine cannot be renewed */
    /* The members of its leases' data that identify a credential and are not secret: PARAMETERS("username"). */
    const char *const *credential_names;
    /* Credentials that it stores without a lease: credential_store.h. */
    const struct credential_store *credential_store;
    /* What its mounts have that expires: expiring.h. */
    const struct expiring_source *expiring;
    /* If its mounts serve a list of revoked certificates: revocation_list.h. */
    const struct revocation_list *revocation_list;
    /*
     * Of a login, or of what begins one, before it is let in: the name of the role that it asks for, for quotas; any
     * other code than OK: of none that there is. NULL: the method has no roles, or knows them too late.
     */
    int (*login_role)(struct request *req, const char **ret_name);
    /* For sys/kv/move: checks the caller's rights, and moves a secret between two mounts of this engine, or within one.
     */
    int (*move)(struct request *req, const struct mount_path *from, const struct mount_path *to);
    /* For sys/internal/ui/mounts, which checks the caller's rights: what is stored under a key. */
    int (*find_key)(struct request *req, const char *key, struct key_presence *ret_presence);
    /* Clears away what has ended by itself, and is no lease: about once an hour, on a thread that may wait. */
    int (*tidy)(struct request *req);
    /* How many secrets are kept here, for metrics; it may look at all of their names. NULL: nobody asks. */
    int (*count)(struct request *req, size_t *ret_n);
    /* Whether the names of this very mount are not taken in lower case: then ROUTE_FOLDS does not hold for it. */
    bool (*keeps_case)(struct request *req);
    /* The auth method takes names that differ only in case for one user, so its aliases are never case-sensitive. */
    bool ignores_case;
    /* The auth method determines the members of external groups: see login_lookup.h. */
    bool has_groups;
    /* The node was sealed, or its data replaced: lets go of what is kept in memory of it. NULL: nothing is. */
    void (*forget)(void);
    /* Takes over what OpenBao or Vault has stored under a mount of this type: import/import.h. */
    const struct importer *import;
    /* Adds the plugins that the mount's records name to `uses`, with plugin_note_use() of plugin_lookup.h. */
    int (*list_plugins)(struct request *req, json_t *uses);
    /* The optional libraries that its mounts may need: library_need.h. */
    const struct library_need *libraries;
    /* Set in the two engines that stand for all plugins: external.h. */
    const struct external_engines *external;
};

/* ---- Failing ---- */

/* Sets the sentence of the error and returns code: `return fail(req, ERR_INVALID, "missing %s", name)`. */
int fail(struct request *req, int code, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* The same, out of what a lower layer said. */
int fail_with(struct request *req, const struct err *err);

/* ---- Parameters: what the path captured first, then the body or query. Belong to the request. ---- */

/* The capture `name` of the route's path, canonical; never NULL for a name that the path has. */
const char *capture(const struct request *req, const char *name);
/* Whether the caller gave the field at all (null counts as not given). */
bool field_given(const struct request *req, const char *name);
/* Checked and converted before the handler ran; the fallback when it was not given. */
const char *field_str(const struct request *req, const char *name, const char *fallback);
/* Without the blanks around it, as the end of line of a file that it was read from; "" when it was not given. */
const char *field_trimmed(struct request *req, const char *name);
bool field_bool(const struct request *req, const char *name, bool fallback);
int64_t field_int(const struct request *req, const char *name, int64_t fallback); /* INT and DURATIONs */
/* LIST, STRINGS, INTS: an array, MAP and KV: an object; borrowed; NULL when not given. */
json_t *field_json(const struct request *req, const char *name);
/* The whole body or query as sent (an object, maybe empty); borrowed. What no field has checked may be any JSON. */
json_t *request_data(const struct request *req);

/* ---- ROUTE_CHECKS_RIGHTS ---- */

/*
 * Whether the caller's policies would allow another request: to this path below req->mount, with this body or query,
 * and without response wrapping. Its route must exist, and must not fold or trim its path.
 */
int request_would_be_allowed(struct request *req, enum operation operation, const char *path, const json_t *body,
                             bool *ret_allowed) MUST_CHECK;

/* ---- ROUTE_LOGIN: who is asked for; see lockout.h ---- */

/*
 * Before the secret is looked at. exists: somebody has the name. ERR_DENIED, said, while it is locked out: the secret
 * must not be looked at then.
 */
int login_as(struct request *req, const char *alias, bool exists) MUST_CHECK;
/*
 * ERR_DENIED unless the request comes from one of these networks; NULL or empty: from anywhere. The pipeline checks
 * req->auth.login_cidrs in every login. A method calls this earlier too, before it verifies a secret or asks another
 * service, so that nothing can be learnt from other addresses.
 */
int login_check_address(struct request *req, const json_t *cidrs) MUST_CHECK;
/* The secret is wrong: counts, and returns code with the sentence, as fail() does. */
int login_refuse(struct request *req, int code, const char *sentence);
/*
 * Before the secret of `alias` is replaced. ERR_INVALID, with a message, if that is the caller's own, and its token is
 * not of a login in the last five minutes: a stolen token must not become a password.
 */
int login_check_recent(struct request *req, const char *alias) MUST_CHECK;

/* ---- The mount's storage. Paths are relative to the mount: "roles/x". Errors as in storage/txn/txn.h, already said.
 * ----
 */

/* ERR_NOTFOUND without a sentence when there is nothing. ret_value is a new reference. */
int mount_get(struct request *req, const char *path, json_t **ret_value) MUST_CHECK;
/* The same as text, appended: for what is only passed on, see reply_data_text(). */
int mount_get_text(struct request *req, const char *path, struct buf *ret_text) MUST_CHECK;
/* The same as a tree, of which nothing is used but passed on: base/json.h. */
int mount_get_exactly(struct request *req, const char *path, json_t **ret_value) MUST_CHECK;
/* The same for what many requests read and holds no secret; it must not be changed: see txn_get_shared(). */
int mount_get_shared(struct request *req, const char *path, json_t **ret_value) MUST_CHECK;
/* OK if there is a record, else ERR_NOTFOUND. It is not decrypted. */
int mount_has(struct request *req, const char *path) MUST_CHECK;
/*
 * Appends bytes that differ for each record and each write of it, as a key for caches. It is not decrypted.
 * ERR_NOTFOUND also if this request has written it.
 */
int mount_get_version(struct request *req, const char *path, struct buf *ret_version) MUST_CHECK;
/* Settings: what is usual, an object in JSON, with what was written over it. The request's. */
int mount_get_settings(struct request *req, const char *path, const char *usual, json_t **ret_settings) MUST_CHECK;
int mount_put(struct request *req, const char *path, const json_t *value) MUST_CHECK;
/* The same for a value that is JSON text already. */
int mount_put_text(struct request *req, const char *path, const struct buf *text) MUST_CHECK;
/* Takes over the reference. */
int mount_put_new(struct request *req, const char *path, json_t *value) MUST_CHECK;
int mount_delete(struct request *req, const char *path) MUST_CHECK;
/* ret_names is a new reference to an array; directories end in '/'. */
int mount_list(struct request *req, const char *dir, json_t **ret_names) MUST_CHECK;
/* Adds them to names (storage/txn/names.h), in little memory however many they are. */
int mount_names(struct request *req, const char *dir, struct names *names) MUST_CHECK;
/* At most max of them, whichever come first; what it costs does not grow with the directory. */
int mount_list_some(struct request *req, const char *dir, size_t max, json_t **ret_names) MUST_CHECK;
/* How many records there are in a directory, and in all below it. */
int mount_count_below(struct request *req, const char *dir, size_t *ret_n) MUST_CHECK;

/*
 * Now, in nanoseconds since 1970, as the cluster counts: what decides when something ends, and is shown with it. It
 * does not jump when this machine's clock is set.
 */
int64_t request_time_ns(const struct request *req);
static inline int64_t request_time_s(const struct request *req)
{
    return request_time_ns(req) / 1000000000;
}
/*
 * Seconds since 1970 by the wall clocks of the nodes, a majority of which is believed: for what others have signed, or
 * will check. The cluster's time may be another one for months, after a clock was wrong when a node started.
 */
int64_t request_clock_s(const struct request *req);

/*
 * The newest form (base/format.h) that all members of the cluster read: what is stored otherwise than before must wait
 * for it. It never becomes less.
 */
uint8_t request_format(const struct request *req);
/* Refuses a feature that an older member would ignore if it became the leader: ERR_INVALID, with the feature's name. */
int request_require_format(struct request *req, uint8_t format, const char *feature) MUST_CHECK;

/* ---- The reply. Without any, the answer is 204. ---- */

/* Takes over the reference. NULL: an envelope with null data. */
void reply_data(struct request *req, json_t *data);
/* The same as text (base/json_text.h), for what would become a tree only to be printed. Takes over what is in the
 * buffer. */
void reply_data_text(struct request *req, struct buf *text);
/* A list of names; an empty one answers 404, as clients expect. Takes over the reference. */
int reply_keys(struct request *req, json_t *keys);
/*
 * Answers with the names in a directory of the mount's storage, however many there are; none: as above. If the route
 * has LIST_FIELDS, with the part of them that the caller asked for.
 */
int reply_list(struct request *req, const char *dir) MUST_CHECK;
/*
 * The same in two steps, for names that lie elsewhere: where they are collected; and the answer. find: gives what
 * stands of each name in `key_info`, a new reference; NULL: there is no such thing.
 */
struct names *request_names(struct request *req);
typedef int name_info(struct request *req, const char *name, json_t **ret_info);
int reply_names(struct request *req, name_info *find) MUST_CHECK;
/*
 * For a second way to list the names of `path`, which is below the mount. If a policy filters that list, its filter
 * applies to this one too, unless this one has its own.
 */
int request_lists_names_of(struct request *req, const char *path) MUST_CHECK;
/* Answers with a file's bytes, which are no JSON. Takes over the descriptor. */
void reply_file(struct request *req, const struct file_range *file, const char *media_type);
/* The same with a copy of these bytes; 204 if there are none. */
int reply_bytes(struct request *req, const char *media_type, const struct buf *bytes) MUST_CHECK;
/* The whole body is this text, of this type; the reply takes it over (of buf_detach()). */
void reply_text(struct request *req, const char *content_type, char *text);
/* The same with a copy of the text, and a status; content_type: NULL for JSON. */
void reply_copy(struct request *req, int http_status, const char *content_type, const char *text);
/* Answers another status than 200 with the data set so far, e.g. 202, or 404 with an envelope. */
void reply_status(struct request *req, int http_status);
/* The value is the request's, or lasts as long. */
void reply_header(struct request *req, const char *name, const char *value);
void reply_warn(struct request *req, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* For a mount without leases (kv v1): what stands in lease_duration. */
void reply_lease_duration(struct request *req, int64_t seconds);

/*
 * What follows burns CPU for a millisecond or more. Other than OK where others wait for this thread: return it at once,
 * and the handler is run anew elsewhere, where it is OK.
 */
int request_takes_time(struct request *req) MUST_CHECK;
/* The same in login_role(), which does not run on a pool thread even if the route is ROUTE_BLOCKS. */
int request_role_takes_time(struct request *req) MUST_CHECK;
/* OK while its client may still wait for the answer; ask between the parts of what takes seconds. ERR_TIMEOUT. */
int request_in_time(struct request *req) MUST_CHECK;
/* The same as request_takes_time() before a call to the outside, which burns nothing but may wait for long. */
int request_waits_outside(struct request *req) MUST_CHECK;
/* The same in exists() and login_role(), which do not run on a pool thread even if the route is ROUTE_BLOCKS. */
int request_waits_early(struct request *req) MUST_CHECK;

/*
 * For target_enter() (target/target.h). If that answers ERR_BUSY, fail at once: the handler is run again when it is its
 * turn. So enter before doing anything that must not be done twice.
 */
struct target_caller *request_caller(struct request *req);

/* ---- ROUTE_BLOCKS only ---- */

/*
 * Commits what was written so far and waits until it is durable and applied; the handler then goes on with a new
 * snapshot. ERR_NOTLEADER and ERR_UNAVAILABLE end the request: nothing further may be done outside.
 */
int request_commit(struct request *req) MUST_CHECK;
/*
 * OK while this node still leads in the request's epoch and the request's time is not up. Ask before each outside call,
 * which may take long: it lets go of the snapshot, and what is read afterwards comes from a newer one. Whether anything
 * that was read has changed since the first is still found out by the commit.
 */
int request_still_leading(struct request *req) MUST_CHECK;
/* The same, as the may_go callback of a client. */
int request_may_go(void *req) MUST_CHECK;

#endif
