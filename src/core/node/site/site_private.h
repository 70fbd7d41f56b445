/* SPDX-License-Identifier: Apache-2.0 */
/*
 * site_private.h — what the files of this folder share. The requests on the link, by their member "kind":
 *
 *     hello, activate   join.c → activation.c      an activation token is checked, then exchanged for a link
 *     copy              copy.c → serve_copy.c      the whole state, slice by slice
 *     fetch             follow.c → serve_log.c     a long poll for the changes after a position
 *     announce          announce.c                 the roles of all sites
 */
#ifndef COFFER_CORE_NODE_SITE_SITE_PRIVATE_H
#define COFFER_CORE_NODE_SITE_SITE_PRIVATE_H

#include "base/json.h"
#include "base/secret.h"
#include "core/engine/request.h"
#include "core/node/state/node_private.h"
#include "core/node/site/checks.h"
#include "core/node/site/link.h"
#include "core/node/site/map.h"
#include "core/node/site/site.h"
#include "core/node/site_change/site_change.h"

#define SITE_LINKS_MAX      16 /* counts secondaries and unused activation tokens */
#define SITE_NAME_MAX       64
#define SITE_BATCH_BYTES    (4u << 20) /* per response, unless one entry or record is larger */
#define SITE_CONNECTED_MS   5000       /* maximum heartbeat age of a connected site */
#define SITE_PATIENCE_MS    60000      /* how long a silent secondary's copy and log are retained */
#define SITE_ANNOUNCE_MS    2000
#define SITE_FAILURES_SHOWN 2 /* consecutive failed announcements to report; each election causes one */

#define SITE_FORMER_NAME "former-primary"
#define SITE_WAITING                                                                                                   \
    "the primary had an outage, and has no word from %s that it was not promoted. Until then, expired credentials "    \
    "stay alive and nothing is rotated. If it was not, end the wait with \"coffer operator raft quarantine revoke\""
#define SITE_MALFORMED "the primary's response is malformed"

/* The last exchange between a secondary and its primary, as the secondary measured it. */
struct heartbeat {
    int64_t seen_ms; /* steady clock; 0: never */
    int64_t duration_ms;
    int64_t skew_ms; /* how far the secondary's cluster time is ahead */
    int64_t lag_ms;  /* age of the oldest change in the last fetch, at the time it was applied here */
};

/* What a secondary's leader knows of its primary. */
struct upstream {
    struct heartbeat heartbeat;
    char address[CLUSTER_ADDR_MAX];
    int64_t current_ms; /* like site_position.current_ms, which is updated less often */
    struct err failure; /* the last attempt's error. ERR_CONFLICT: diverged; ERR_UNSUPPORTED: format */
    bool is_copying;
    bool has_ended; /* the primary responds, but was demoted */
    /* steady clock: when the last fetch was sent, if it confirmed a handover (handover.c); else 0 */
    int64_t confirmed_ms;
    int64_t copied_records, total_records;
    int64_t compared_slices;
    int64_t namespace_rules; /* the primary's namespace_rules_digest(); 0: not known */
};

/* The replication state of a secondary's leader, valid for one epoch. */
struct follower {
    struct core *core;
    uint64_t epoch;
    struct site_link *link;
    struct upstream upstream;
    int64_t pause_ms, compared_ms;
    unsigned char slice[STORE_KEY_SIZE]; /* where the next comparison begins */
};

/* What a primary's leader knows of a secondary. */
struct peer {
    char link[SITE_ID_SIZE];  /* "": unused */
    char nonce[SITE_ID_SIZE]; /* the nonce that its next request must carry */
    struct heartbeat heartbeat;
    struct site_position position; /* the last one that was verified; zeroed if it has diverged */
    bool is_copying;               /* it is still copying the state at that position */
    int64_t data_age_ms, copied_records, total_records;
    json_t *problems;
};

/* The leader's last announcement on a link. Times are by the steady clock. */
struct contact {
    char link[SITE_ID_SIZE];
    char nonce[SITE_ID_SIZE];      /* the nonce that the other site's next announcement must carry */
    char sent_mac[SITE_HASH_SIZE]; /* the MAC of the map that was sent, to detect changes */
    int64_t called_ms;
    int64_t confirmed_ms; /* called_ms if that site has stepped down and this one has all its data; else 0 */
    struct err failure;
    int64_t n_failures; /* consecutive failures */
};

/* The state that a secondary is copying. */
struct outgoing_copy {
    char link[SITE_ID_SIZE];
    struct store_view *view; /* NULL: unused */
    struct site_position position;
    int64_t used_ms; /* steady clock */
};

struct site {
    struct background_job tick_job;
    struct background_job link_job, announce_job; /* started only if replication is enabled */
    bool has_link_jobs;
    _Atomic int64_t served_ms; /* cluster time: see outage.c; 0: not known */
    int64_t reminded_ms;       /* steady clock: when tick_job last logged the wait; 0 if not waiting */
    uint64_t begun_epoch;      /* the last epoch whose history was begun; lifecycle thread only */
    struct follower follower;  /* only link_job uses it */

    struct site_checks *checks; /* NULL until the site is a secondary; only tick_job uses it */
    /* the current epoch, once this node has led long enough to have heard from all members */
    atomic_uint_least64_t settled_epoch;
    uint64_t epoch; /* only site_members_report() uses this member and the next */
    int64_t epoch_began_ms;
    atomic_int_least64_t namespace_rules; /* this node's namespace_rules_digest() */

    pthread_mutex_t mutex; /* guards the next five; never held while waiting */
    struct upstream upstream;
    struct peer peers[SITE_LINKS_MAX];
    struct contact contacts[SITE_MAP_MAX];
    json_t *inbox; /* by link: announcements that are not stored yet */
    uint64_t held_index;

    pthread_mutex_t copies_mutex;
    struct outgoing_copy copies[SITE_LINKS_MAX];
};

/* site.c: the epoch in which this node leads, sealed or not; 0 if it does not, or is stopping. */
uint64_t site_epoch(struct core *core);

/* ---- state.c ---- */

enum site_role site_role_of(const struct site_records *records);
/* Returns ERR_INVALID, with a message about the current role, if the transition table does not allow the event. */
int site_allows(const struct site_records *records, enum site_event event, struct err *err) MUST_CHECK;
/* Applies an event; nothing else changes the role. partner is as in struct site_info. Errors as site_allows(). */
int site_apply(struct site_change *change, enum site_event event, const char *partner) MUST_CHECK;
/* site_apply() as a site_edit callback, without a partner. `event` points to an enum site_event. */
int site_apply_event(struct site_change *change, void *event) MUST_CHECK;
void site_map_load(struct core *core, const struct site_records *records, struct site_map *ret_map);
void site_map_store(json_t *site, struct site_map *map);
/* Convert a map to JSON (a new reference), and merge every entry of an untrusted JSON map with site_map_merge(). */
json_t *site_map_json(const struct site_map *map);
bool site_map_merge_all(struct site_map *map, const json_t *sites);

/* ---- outage.c. Times are cluster time. ---- */

bool outage_has_passed(struct core *core, int64_t now_ms);
/* A site_edit callback that starts the wait after an outage. Does nothing if there is no site to wait for. */
int outage_begin_wait(struct site_change *change, void *arg) MUST_CHECK;
/* Records that the cluster served at now_ms. Call it only if there was no outage, or the wait for it is stored. */
void outage_note_served(struct core *core, int64_t now_ms);
/* Records that the linked site was not promoted. `site` is the record from before that site was asked. Blocks. */
void outage_note_answer(struct core *core, uint64_t epoch, const json_t *site, const char *link_id);
int64_t outage_waiting_since_ms(const json_t *site);
/* Called at each tick. Blocks. */
void outage_watch(struct core *core, const struct site_records *records);
void outage_take_note(struct core *core, const char *node_id, const char *note, size_t len);

/* ---- handover.c. since_ms is a time of the steady clock. ---- */

/* Sets position.is_final to whether a promotion would lose nothing, based on confirmations since since_ms. */
void handover_verify(struct core *core, struct site_records *records, int64_t since_ms);
/* Waits a few seconds for such a confirmation. With is_urgent, waits only if there was a recent one. */
void handover_await(struct core *core, int64_t since_ms, bool is_urgent);

/* ---- serve.c, and the handlers of its table ---- */

struct site_call {
    struct request *req;
    const char *link_id;
    const json_t *site, *link; /* the records as they were when the request arrived */
    const json_t *head;
    struct site_message response;
};
void site_respond(struct site_call *call, const char *name, json_t *new_value);
/*
 * Returns the format that a secondary must read. A state's own format is too low until this version first writes to it.
 */
uint8_t serve_format(struct store_position state);
int serve_hello(struct site_call *call);
int serve_activate(struct site_call *call);
int serve_fetch(struct site_call *call);
int serve_copy(struct site_call *call);
int serve_announce(struct site_call *call);

/* serve_log.c: reads the request's position. False if this site never had that state. */
bool serve_locate(struct site_call *call, const struct site_records *records, struct site_position *ret_position);
/* serve_copy.c: closes the outgoing copies that were last used before since_ms, by the steady clock. */
void copies_end_unused(struct site *site, int64_t since_ms);

/* activation.c: a token's contents, {link, secret, addresses}; a new reference, or NULL if it is malformed. */
json_t *activation_token_read(const char *token);

/* ---- peers.c ---- */

/*
 * Returns whether the request has the link's nonce, and if so replaces the nonce. Puts the valid one in the response.
 */
bool peers_use_nonce(struct site_call *call);
/* Records the request's heartbeat, and retains the log from `position` on, unless that is NULL. */
void peers_note(struct site_call *call, const struct site_position *position);
/* Returns a copy, zeroed if the secondary has not been in contact. The caller releases its `problems`. */
struct peer peers_get(struct core *core, const char *link_id);
/* Drops peers that are not secondaries of `site` (all, if it is NULL), and releases the log that no peer needs. */
void peers_review(struct core *core, const json_t *site);
bool heartbeat_is_recent(const struct heartbeat *heartbeat);

/* ---- slice.c ---- */

json_t *slice_key_json(const unsigned char key[STORE_KEY_SIZE]);
bool slice_key_read(const json_t *object, const char *name, unsigned char ret_key[STORE_KEY_SIZE]);
void site_hash(const void *data, size_t len, char ret_hash[SITE_HASH_SIZE]);
/* Hashes one slice of the replicated records, starting at `key`, and advances `key` to the next slice. */
int slice_digest(struct store_view *view, unsigned char key[STORE_KEY_SIZE], char ret_digest[SITE_HASH_SIZE],
                 struct err *err) MUST_CHECK;

/* ---- follow.c, copy.c ---- */

/* One exchange with the primary, or a whole copy. Returns the milliseconds until the next. */
int64_t follow_step(struct core *core, uint64_t epoch, const struct site_records *records);
void follow_end(struct site *site);
/* ERR_UNSUPPORTED if the primary writes a format that this site cannot read, or one of a release that is too old. */
int follow_check_format(struct core *core, int64_t format, struct err *err) MUST_CHECK;
/* Sends a request with heartbeat data added, and takes ownership of `head`. Errors as in upstream.failure. */
int follow_call(struct follower *follower, const struct site_records *records, json_t *head,
                struct site_message *ret_response, struct err *err) MUST_CHECK;
/* Publishes the outcome of an attempt, and logs it if it differs from the previous one. */
void follow_note_result(struct follower *follower, int rc, const struct err *err);
/* Copies the primary's whole state. With may_replace, does so even if this site's data has diverged. */
int copy_run(struct follower *follower, const struct site_records *records, bool may_replace,
             struct err *err) MUST_CHECK;
struct upstream upstream_get(struct core *core);
bool upstream_is_connected(const struct upstream *upstream);
/* Whether the primary is connected and still serves. */
bool upstream_is_live(const struct upstream *upstream);
/* Returns how long ago the secondary last had every write that the primary had acknowledged. */
int64_t upstream_data_age_ms(struct core *core, const struct upstream *upstream, const struct site_position *position);
/* While following, returns the delay of the latest changes, so an idle primary causes no lag. Else the data's age. */
int64_t upstream_lag_ms(struct core *core, const struct upstream *upstream, const struct site_position *position);

/* ---- announce.c, announcement.c, contacts.c ---- */

/* The job with which an unsealed leader announces its map on all links. */
int64_t announce_all(void *core);
/* Stores the queued announcements. Called at each tick. Blocks. */
void announce_store_received(struct core *core, const struct site_records *records);
/* Makes a primary step down if a site that responds quickly knows of a later promotion. Blocks. */
int announce_before_activation(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;

struct announcement {
    const char *link_id;
    const json_t *head; /* untrusted */
};
/* Builds this site's announcement for a link, as a new reference. */
json_t *announcement_make(struct core *core, const struct site_records *records, const char *link_id);
/* Loads the map, and merges the announcement into it if it is authentic. Returns whether the map changed. */
bool announcement_merge(struct core *core, const struct site_records *records, const struct announcement *heard,
                        struct site_map *ret_map);

/* Returns a zeroed struct if the link has no contact yet. */
struct contact contacts_get(struct core *core, const char *link_id);
void contacts_put(struct core *core, const json_t *record, struct contact contact);
/* Like peers_use_nonce(), with a separate nonce, because fetches run concurrently with announcements. */
bool contacts_use_nonce(struct site_call *call);
bool contacts_is_due(struct core *core, const json_t *site, const struct contact *next);

/* ---- problems.c: what would hinder a promotion, as [{kind, message}]. Anybody may read them. ---- */

void problems_add(json_t *problems, const char *kind, const char *fmt, ...) PRINTF_LIKE(3, 4);
/*
 * These find a secondary's problems, and copy those that another site has sent. Both return a new reference, and
 * neither blocks.
 */
json_t *problems_of_secondary(struct core *core, const struct site_records *records, const struct upstream *upstream);
json_t *problems_read(const json_t *untrusted);
/*
 * Whether to report which site is the primary. Not while following a live primary: a sealed secondary processes no
 * announcements, so its map may be stale.
 */
bool problems_include_primary(const struct site_map *map, const struct upstream *upstream);
/* Returns a site's name for messages: its address, or else its ID. The string is borrowed from the arguments. */
const char *site_label(const json_t *site, const struct site_map *map, const char *id);

#endif
