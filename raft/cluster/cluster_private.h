/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_private.h — the parts of the cluster to each other.
 *
 * Five kinds of threads: callers; the loop, which alone touches driver, net and peers; the writer and the applier,
 * which write to the journal and apply to the store what the loop does not do itself; the mover, which brings to the
 * store's file what was applied. They hand each other tasks. In the background the watcher, the scrubber and the
 * digester look after the disk and the state.
 */
#ifndef COFFER_RAFT_CLUSTER_PRIVATE_H
#define COFFER_RAFT_CLUSTER_PRIVATE_H

#include <openssl/evp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "base/buf.h"
#include "raft/cluster.h"
#include "raft/driver/driver.h"
#include "raft/driver/member.h"
#include "raft/journal/journal.h"
#include "raft/net/net.h"
#include "storage/state/integrity.h"

#define CLUSTER_PEERS_MAX  (2 * CLUSTER_MEMBERS_MAX)
#define CLUSTER_STATUS_MS  1000  /* each node tells its peers how it is so often at least */
#define CLUSTER_SILENT_MS  3000  /* a peer without a status for so long is not there */
#define CLUSTER_STRANGE_MS 30000 /* so long a peer that is no member is remembered */
#define CLUSTER_WAIT_MS    15000 /* the longest that a call waits */

/* ---- Work for a thread ---- */

struct task {
    struct task *next;
    void (*run)(struct cluster *cluster, struct task *task); /* frees it */
};

struct task_queue {
    pthread_mutex_t lock;
    pthread_cond_t more;
    struct task *front, *back;
    bool closed;
};

/* A thread that does tasks in order, taking all that wait at once. */
struct worker {
    struct task_queue queue;
    pthread_t thread;
    bool started;
    struct cluster *cluster;
    void (*run)(struct cluster *cluster, struct task *tasks);
};

void task_queue_init(struct task_queue *queue);
/* False when it is closed already: the task stays the caller's. ret_was_empty may be NULL. */
bool task_queue_put(struct task_queue *queue, struct task *task, bool *ret_was_empty);
/* All that wait, in order; NULL when there are none. */
struct task *task_queue_take(struct task_queue *queue);
void task_queue_close(struct task_queue *queue);
int worker_start(struct worker *worker, struct cluster *cluster, void (*run)(struct cluster *, struct task *));
/* Does what waits, then ends the thread. */
void worker_stop(struct worker *worker);
/* Sleeps until ms have passed or the worker is to stop; false in the latter case. */
bool worker_rest(struct worker *worker, int ms);
bool worker_is_open(struct worker *worker);

/* ---- What a caller asked for ---- */

struct call {
    struct task task;
    struct cluster *cluster;
    uint64_t epoch;
    struct entry *entry;
    cluster_submit_cb *cb; /* NULL: somebody waits */
    void *arg;
    /* For who waits. The call is freed when both sides have let go. */
    atomic_int holders;
    pthread_mutex_t lock;
    pthread_cond_t done;
    bool is_done;
    int rc;
    uint64_t index;
    struct err err;
    /* What else the call says. */
    char node_id[CLUSTER_NODE_ID_MAX];
    char addr[CLUSTER_ADDR_MAX];
    char key[CLUSTER_KEY_SIZE];
    bool flag;
    uint64_t deadline;
};

struct call *call_new(struct cluster *cluster, void (*run)(struct cluster *, struct task *));
/* Notes the answer; it is given before the loop waits, when the standing that goes with it can be seen. */
void call_settle(struct call *call, int rc, uint64_t index);
void call_finish_settled(struct cluster *cluster);
/* Answers it; the loop must not touch it any more. The sentence in call->err may have been set before. */
void call_finish(struct call *call, int rc, uint64_t index);
/* Posts it, waits, frees it. */
int call_wait(struct call *call, int timeout_ms, struct err *err);

/* ---- Peers, as the loop knows them ---- */

struct cluster_peer {
    char node_id[CLUSTER_NODE_ID_MAX];
    uint64_t id;                 /* 0 until it said */
    char addr[CLUSTER_ADDR_MAX]; /* where to dial: as it says itself, else as the members' list says */
    char api_addr[CLUSTER_ADDR_MAX];
    char version[32]; /* of its program */
    struct driver_traits traits;
    uint64_t sealed_since; /* or unsealed; 0 until it said */
    bool is_receiving;     /* a state, from any node */
    uint64_t received_at;  /* when it last reported the end of that; 0: never */
    bool is_member;
    uint64_t heard; /* when it was last heard, as driver_ops.now counts */
    bool has_clock;
    int64_t clock_ns;      /* its wall clock is ahead of our clock_boot_ns() by so much */
    bool knows_time;       /* the cluster's, and that it */
    int64_t time_ns;       /* is ahead of our clock_boot_ns() by so much */
    struct call *adding;   /* waits to learn its number */
    bool answered;         /* since then */
    uint64_t room;         /* bytes of a state that its disk could take; UINT64_MAX until it said */
    unsigned failed_sends; /* of the state to it, in a row */
    uint64_t send_at;      /* the next attempt waits until then */
    uint64_t room_complain_at;
    struct position committed;   /* by its last status */
    char hint[CLUSTER_ADDR_MAX]; /* where others say that it is now (cluster_address.c); "" if nobody does */
    uint64_t hint_until;
    uint64_t too_old_complain_at;
};

/* A long frame that is coming in. */
struct cluster_assembly {
    uint64_t from;
    uint32_t total;
    struct buf data;
};

/* cluster_compact.c; the watcher's alone */
struct cluster_compacting {
    uint64_t next, looked;   /* ms: when to see whether it is due; when the disk was looked at last meanwhile */
    double mean;             /* bytes of a record, when it was measured last */
    struct store_stats last; /* at the look before */
};

/* cluster_move.c; the mover's alone, but for the last */
struct cluster_moving {
    bool is_running;
    bool had_much;           /* in memory, when last checked between moves */
    atomic_bool is_stuck;    /* there is no room on the disk */
    uint64_t began;          /* ms: the last move */
    uint64_t index, changed; /* of the state; ms: when that was first seen */
    size_t piece;            /* records in a transaction: fewer where the disk has little room */
    size_t records;          /* that it has moved, at most */
    uint64_t members;        /* the index of the list of members that went with it */
    uint64_t told;           /* the index that the driver knows to be durable */
    uint64_t applied;        /* the applier's: when it was last done */
};

/* cluster_replay.c; the applier's alone */
struct cluster_note {
    EVP_MAC_CTX *sums; /* NULL: nothing was noted yet */
    int fd;
};

/* cluster_repair.c; the loop's, but for the first two */
struct cluster_repairing {
    atomic_bool is_damaged;
    atomic_ullong repairs;
    uint64_t ask_at, complain_at;
    uint64_t hopeless_since; /* all members are damaged; 0: they are not */
    unsigned asked;          /* how often */
};

/* cluster_digest.c */
struct slice_task {
    struct task task;
    uint64_t leader, round, index;
    unsigned char from[STORE_KEY_SIZE];
    uint32_t bytes;
    struct store_view *view; /* at exactly that index */
    struct store_slice result;
};

struct digest_answer {
    uint64_t id;
    uint64_t source; /* cluster_source_id() of that node */
    unsigned char digest[STORE_DIGEST_SIZE];
};

struct digest_round {
    uint64_t number; /* random; 0: none is under way */
    uint64_t index, began;
    unsigned char from[STORE_KEY_SIZE];
    bool is_repeated; /* the slice differed in the round before */
    unsigned n_asked, n_answers;
    struct digest_answer answers[CLUSTER_MEMBERS_MAX];
};

/* The loop's, unless said otherwise. */
struct cluster_digest {
    struct digest_round round; /* as the leader */
    uint64_t asked, answered;  /* the last rounds in which this node was, and has */
    uint64_t answered_index, complain_at;
    uint64_t unanimous; /* as the leader: the last round in which at least three nodes answered, all alike */
    unsigned char from[STORE_KEY_SIZE]; /* of the slice that was answered last; it ends before `next` */
    unsigned char next[STORE_KEY_SIZE];
    atomic_ullong comparisons;
    struct slice_task *waiting; /* the applier's: for its index */
    atomic_uint n_waiting;      /* that one, and those on their way to the applier */
};

/* cluster_source.c; the loop's */
struct cluster_source {
    char node_id[CLUSTER_NODE_ID_MAX];       /* "": the state is no copy, or is confirmed */
    unsigned char confirmed[STORE_KEY_SIZE]; /* up to this key */
};

/* cluster_time.c */
struct cluster_time {
    atomic_llong offset_ns; /* cluster time is ahead of clock_boot_ns() by so much */
    atomic_llong last_ns;   /* the latest that anybody was told */
    atomic_llong clocks_ns; /* the members' wall clocks are ahead of clock_boot_ns() by so much; 0: that is not known */
    atomic_bool is_known;
    /* the loop's */
    int64_t adjusted_ns; /* when it was last brought nearer to the clocks, as clock_boot_ns() counts */
    bool is_skewed;      /* and the log says so */
};

struct cluster {
    struct cluster_options options;
    char raft_dir[4096], log_dir[4096];
    char node_id[CLUSTER_NODE_ID_MAX], listen_addr[CLUSTER_ADDR_MAX], cluster_addr[CLUSTER_ADDR_MAX],
        api_addr[CLUSTER_ADDR_MAX];
    uint64_t id;
    struct journal *journal;
    /* loop */
    uv_loop_t loop;
    uv_async_t wake;
    uv_timer_t timer, tick;
    uv_prepare_t settle;
    pthread_t thread;
    bool thread_started;
    struct task_queue tasks;
    struct driver *driver; /* NULL before it is started and after it is stopped */
    struct net *net;       /* NULL while the node has no identity */
    bool net_closing;
    struct call *reopen; /* waits for the net to be opened anew */
    bool closing;
    bool is_recovered; /* by peers.json, at this start */
    bool standing_changed;
    bool log_full, state_full;
    uint64_t applied_at_once; /* the last of the entries that the driver is yet to be told of; 0: none */
    uint64_t given;           /* the last entry that the driver has had applied */
    bool owes_note;           /* of them, in the file that says how far the state is (cluster_replay.c) */
    bool sealed;
    unsigned handicaps;    /* as the driver was last told: cluster_fitness.c */
    uint64_t sealed_since; /* or unsealed */
    struct cluster_autopilot autopilot;
    struct cluster_peer peers[CLUSTER_PEERS_MAX];
    unsigned n_peers;
    struct buf frame;
    struct cluster_assembly assembly;
    atomic_bool is_joining;
    struct call *bootstrapping;
    struct task *changes;                  /* calls that wait for another change of the members to end */
    struct task *finished, **finished_end; /* requests that are answered once the standing is published */
    uint64_t members_seen;                 /* a digest of those whom the net was told of */
    uint64_t complained;                   /* when the log last said who calls and is no member */
    uint64_t name_complain_at;             /* when the log may next say that a joiner has a member's name */
    uint64_t refused, refused_since;       /* when one was last refused, and since when that goes on */
    /* workers */
    struct worker writer, applier, watcher, mover, scrubber, digester;
    struct task watch, move, scrub;
    struct cluster_repairing repair;
    struct cluster_digest digest;
    struct cluster_source source;
    atomic_ullong scrubs;
    atomic_bool are_files_replaced; /* as the scrubber last saw */
    atomic_ullong spare_bytes;      /* cluster_disk_spare(), at the last look */
    atomic_size_t n_unwritten;      /* tasks of the writer: while it has none, the loop may write the journal */
    atomic_bool is_log_slow;        /* the last write was */
    struct cluster_moving moving;
    atomic_bool sync_wanted; /* the driver waits to hear what of the state is durable */
    struct cluster_note note;
    struct cluster_compacting compacting;
    atomic_uint captures; /* how many peers the state is being sent to */
    atomic_int room;      /* enum cluster_room */
    atomic_bool is_hindered, is_degraded;
    atomic_uint_least64_t refused_until, hears_leader_until; /* contact.h */
    atomic_uint_least64_t hears_too_old_until;
    atomic_bool is_slow;         /* by the driver's word */
    atomic_ullong blocked_since; /* the loop waits for the disk since then; 0: it does not */
    /* snapshots */
    pthread_mutex_t import_lock; /* guards the three below */
    bool importing;
    char importing_from[CLUSTER_NODE_ID_MAX];
    uint64_t imported; /* bytes */
    /* channels */
    pthread_mutex_t channel_lock;
    void (*take_channel)(void *ctx, struct channel *channel);
    void *take_channel_ctx;
    /* for callers */
    pthread_mutex_t lock;
    struct cluster_status status;
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    int n_members;
    uint64_t members_index;
    atomic_uchar format; /* cluster_format() */
    atomic_ullong lead_epoch, lead_until;
    atomic_ullong stable_epoch; /* cluster_stays_leader() */
    uint64_t ended_epoch;       /* by cluster_end_epoch(); only the loop uses it */
    struct cluster_time time;
    void (*_Atomic on_applied)(void *ctx); /* cluster_watch_applied() */
};

/* ---- cluster.c ---- */
/* Hands the loop a task; runs it on the caller's thread, with no driver, once the loop has ended. */
void cluster_post(struct cluster *cluster, struct task *task);
uint64_t cluster_now(void);
/* The process cannot go on without doing harm. */
void cluster_die(const char *fmt, ...) __attribute__((noreturn)) PRINTF_LIKE(1, 2);
/* When the last of the net is gone. */
void cluster_end_loop(struct cluster *cluster);
int cluster_start_driver(struct cluster *cluster, struct err *err);

/* ---- cluster_ops.c ---- */
extern const struct driver_ops cluster_ops;

/* ---- cluster_write.c, cluster_apply.c ---- */
void cluster_write_tasks(struct cluster *cluster, struct task *tasks);
void cluster_write_append(struct cluster *cluster, struct entry *const *entries, size_t n);
void cluster_write_trim(struct cluster *cluster, uint64_t first);
void cluster_write_reset(struct cluster *cluster, uint64_t first);
void cluster_apply_tasks(struct cluster *cluster, struct task *tasks);
void cluster_apply_entries(struct cluster *cluster, struct entry *const *entries, size_t n);
/* Before the loop waits: tells the driver what was applied without the applier. */
void cluster_apply_settle(struct cluster *cluster);
/* When those who waited for that have been answered. */
void cluster_apply_note(struct cluster *cluster);
/* As the store takes it; the data stays the entry's. */
struct store_entry cluster_store_entry(const struct entry *entry);
void cluster_apply_install(struct cluster *cluster, struct store_import *import, uint64_t first);
/* Replaces a damaged state, and applies the log to it up to `applied`. */
void cluster_apply_repair(struct cluster *cluster, struct store_import *import, uint64_t applied);
/* Takes the task over, and gives it to the digester with a view at its index, unless that is missed. */
void cluster_apply_slice(struct cluster *cluster, struct slice_task *slice);
#define CAPTURE_FOR_REPAIR 0 /* in place of a term: the peer has asked for it, and not the driver */
/* Takes a view of the state, with its position, for a peer. */
void cluster_apply_capture(struct cluster *cluster, uint64_t to, uint64_t term);
/* Tells the driver whether a disk is full. */
void cluster_post_stuck(struct cluster *cluster, bool is_log, bool is_stuck);

/* ---- cluster_move.c ---- */
void cluster_move_watch(struct cluster *cluster, struct task *tasks);
/* The driver is told as soon as more of the state is durable. */
void cluster_apply_sync(struct cluster *cluster);
/* Whether so much is on its way to the file that it will change many pages. */
bool cluster_move_has_much(struct cluster *cluster);
/* Whether there is more in memory than can be moved; */
bool cluster_move_is_behind(struct cluster *cluster);
/* on the applier's thread: waits then. */
void cluster_move_hold_back(struct cluster *cluster);

/* ---- cluster_files.c ---- */
/* Adds to an error of the log what the operator can do about it. Returns rc. */
int cluster_advise_repair(int rc, struct err *err);
/* ERR_CORRUPT when this node is a member, and lacks a key or a certificate that it needs. */
int cluster_check_identity(struct cluster *cluster, struct err *err) MUST_CHECK;

/* ---- cluster_replay.c ---- */
/* Before anybody reads the state. ERR_CORRUPT when the log lacks what was applied. */
int cluster_replay(const char *raft_dir, struct journal *journal, struct store *store, struct err *err) MUST_CHECK;
/* Applies the log up to this entry. */
int cluster_replay_to(struct journal *journal, struct store *store, uint64_t last, struct err *err) MUST_CHECK;
/* The last entry that is noted as applied; 0 when that is not known. */
uint64_t cluster_noted_index(const char *raft_dir);
/* ERR_CORRUPT when the log ends before that entry, and the state, which is at `position`, does not hold it either. */
int cluster_check_note(const char *raft_dir, struct journal *journal, uint64_t position, struct err *err) MUST_CHECK;
int cluster_remove_note(const char *raft_dir, struct err *err) MUST_CHECK;
/* On the applier's thread. */
void cluster_note_applied(struct cluster *cluster, const struct store_position *position);
void cluster_note_close(struct cluster_note *note);

/* ---- cluster_peers.c ---- */
void cluster_peers_refresh(struct cluster *cluster);
/* Whether it has reported a format below FORMAT_OLDEST_PEER. Only its status is read then, and nothing is sent to it.
 */
bool cluster_peer_is_too_old(const struct cluster_peer *peer);
/* Sends a frame, if there is a link and the peer is not too old. */
bool cluster_peer_send(struct cluster *cluster, const char *node_id, uint8_t type, const void *payload, size_t len);
/* Lets the net know the peers' addresses. */
void cluster_peers_dial(struct cluster *cluster);
void cluster_peers_tick(struct cluster *cluster);
void cluster_peers_tell(struct cluster *cluster);
struct cluster_peer *cluster_peer_by_node(struct cluster *cluster, const char *node_id);
struct cluster_peer *cluster_peer_make(struct cluster *cluster, const char *node_id);
/* Whether it is a member that is there, and is not damaged. */
bool cluster_peer_has_sound_state(const struct cluster_peer *peer);
/* The node that bears a number, or NULL. */
const char *cluster_node_of(struct cluster *cluster, uint64_t id);
int cluster_open_net(struct cluster *cluster, struct err *err);
/* Closes what is open and opens it with the identity as it is now, then finishes the call. */
void cluster_reopen_net(struct cluster *cluster, struct call *call);

/* ---- cluster_address.c ---- */
/* Where to dial it; "" if that is not known. */
const char *cluster_address_of(const struct cluster_peer *peer);
void cluster_address_tick(struct cluster *cluster);
/* For FRAME_ADDRESS_WANTED and FRAME_ADDRESS. */
void cluster_address_asked(struct cluster *cluster, uint64_t from, struct reader *reader);
void cluster_address_answered(struct cluster *cluster, uint64_t from, struct reader *reader);

/* ---- cluster_channel.c ---- */
void cluster_channel_opened(void *ctx, struct channel *channel);

/* ---- cluster_fitness.c ---- */
/* On the loop, as the next. Tells the peers and the driver, if this node's handicaps have changed. */
void cluster_fitness_update(struct cluster *cluster);
unsigned cluster_fitness_own(struct cluster *cluster);
/* The update, from any thread. */
void cluster_fitness_post(struct cluster *cluster);

/* ---- cluster_disk.c ---- */
#define CLUSTER_DISK_MS 1000 /* between two looks */
void cluster_disk_watch(struct cluster *cluster, struct task *tasks);
/* One look; on the watcher's thread. */
void cluster_disk_check(struct cluster *cluster);
/* Whether so much more can be written to the state's disk, for a while. */
bool cluster_disk_has(struct cluster *cluster, uint64_t bytes);
/* How large a state that disk could take beside the present one. Any thread. */
uint64_t cluster_disk_spare(struct cluster *cluster);
/* A write found no room: gives up what is kept for that case. Any thread. */
void cluster_disk_give_up(struct cluster *cluster);

/* ---- cluster_diverged.c ---- */
/* Ends the process, and keeps it from starting again. */
void cluster_diverged(struct cluster *cluster, const char *why) __attribute__((noreturn));
/* At the start: ERR_CORRUPT if that has happened. */
int cluster_check_diverged(const struct cluster *cluster, struct err *err) MUST_CHECK;

/* ---- cluster_repair.c ---- */
/* Once the driver is started. ERR_CORRUPT for a damaged state that no other node could replace. */
int cluster_repair_start(struct cluster *cluster, struct err *err) MUST_CHECK;
/* Once the loop runs: waits for a state, if the store has none that can be read. ERR_CORRUPT when none comes. */
int cluster_repair_await(struct cluster *cluster, struct err *err) MUST_CHECK;
/* Takes the node out of service if the store has found damage. Cheap. */
void cluster_repair_watch(struct cluster *cluster);
void cluster_repair_differs(struct cluster *cluster, const char *why);
/* A part of the state's file stays unreadable. Begins a repair if a peer can send its state. */
void cluster_repair_unreadable(struct cluster *cluster);
/* On the applier's thread: puts a peer's state in place, as store_import_finish() does. A state that differs is kept.
 */
int cluster_repair_install(struct cluster *cluster, struct store_import *import, struct err *err) MUST_CHECK;
void cluster_repair_tick(struct cluster *cluster);
void cluster_repair_heard(const struct cluster_peer *peer, bool was_damaged);
void cluster_repair_asked(struct cluster *cluster, uint64_t from, struct reader *reader);
/* A state has come, of this index and term. False: it is of no use, and stays the caller's. */
bool cluster_repair_take(struct cluster *cluster, struct store_import *import, uint64_t index, uint64_t term);
/* On the applier's thread: a peer's state is in place. */
void cluster_repair_replaced(struct cluster *cluster);

/* ---- cluster_scrub.c ---- */
void cluster_scrub_watch(struct cluster *cluster, struct task *tasks);

/* ---- cluster_digest.c ---- */
void cluster_digest_tick(struct cluster *cluster);
void cluster_digest_tasks(struct cluster *cluster, struct task *tasks);
/* For FRAME_DIGEST_ASK, FRAME_DIGEST and FRAME_DIGEST_DIFFERS. */
void cluster_digest_asked(struct cluster *cluster, uint64_t from, struct reader *reader);
void cluster_digest_answered(struct cluster *cluster, uint64_t from, struct reader *reader);
void cluster_digest_differs(struct cluster *cluster, uint64_t from, struct reader *reader);
/* The state was replaced: a verdict on the former one is void. */
void cluster_digest_forget(struct cluster *cluster);

/* ---- cluster_source.c ---- */
/* On the applier's thread: records who has sent the state that is about to be installed. */
void cluster_source_save(struct cluster *cluster);
/* At the start, and after the state was replaced. */
void cluster_source_load(struct cluster *cluster);
/* The node of whose state this one is an unconfirmed copy; 0: none. */
uint64_t cluster_source_id(struct cluster *cluster);
/* A node other than the source has the same records from one key up to another (zeros: to the end). */
void cluster_source_confirm(struct cluster *cluster, const unsigned char *from, const unsigned char *until);

/* ---- cluster_slow.c ---- */
/* Lets callers and peers know at once what the driver says of the disk. */
void cluster_slow_publish(struct cluster *cluster);
/* A peer has told its traits. */
void cluster_slow_heard(const struct cluster_peer *peer, bool was_slow);
/* Before (true) and after (false) the loop itself writes to the disk. */
void cluster_loop_blocks(struct cluster *cluster, bool blocks);

/* ---- cluster_time.c ---- */
/* An entry that was made at this time is applied here: it is not earlier now. Any thread. */
void cluster_time_applied(struct cluster *cluster, int64_t time_ms);
/* A peer told it. */
void cluster_time_heard(struct cluster *cluster, const struct cluster_peer *peer);
/* A leader who does not know it finds it out, if that can be done by now. */
void cluster_time_settle(struct cluster *cluster);
void cluster_time_tick(struct cluster *cluster);

/* ---- cluster_compact.c ---- */
/* Has the state's file written anew when that is due; may take as long as that takes. */
void cluster_compact_watch(struct cluster *cluster);

/* ---- cluster_log.c ---- */
void cluster_tell_applied(struct cluster *cluster);

/* ---- cluster_note.c ---- */
void cluster_take_note(struct cluster *cluster, const char *node_id, const void *note, size_t len);

/* ---- cluster_frame.c ---- */
void cluster_frame_send(struct cluster *cluster, uint64_t to, uint8_t type, const void *payload, size_t len);
void cluster_frame_take(struct cluster *cluster, const char *node_id, uint8_t type, const void *payload, size_t len);
/* Reads a block that is a string of less than size bytes. */
bool cluster_frame_text(struct reader *reader, char *ret, size_t size);
/* Whether a node may send as this number: a member's is its own alone. */
bool cluster_may_speak_as(struct cluster *cluster, const char *node_id, uint64_t id);

/* ---- cluster_status.c ---- */
/* After each turn of the loop: what callers see, and on_change. */
void cluster_publish(struct cluster *cluster);
/* Until when this node leads for certain, at once: before anything is sent that could end it. */
void cluster_publish_lead(struct cluster *cluster);
/* The members, before a former leader is told that it is removed: its client may ask this node for them next. */
void cluster_publish_members(struct cluster *cluster);
/* Before a term is written, which may take for ever: the leader of an earlier one, this node or another, is gone. */
void cluster_publish_term(struct cluster *cluster, uint64_t term);

/* ---- cluster_snapshot.c ---- */
struct cluster_capture {
    struct task task;
    uint64_t to, term;
    struct store_view *view;
    struct buf header;
    bool can_wait; /* requests get the processor and the disk first */
};
#define SNAPSHOT_FOR_REPAIR UINT8_MAX /* in a header, where a message has its version */
void cluster_snapshot_captured(struct cluster *cluster, struct task *task);
int cluster_snapshot_write(void *ctx, void *snapshot, int (*emit)(void *arg, const void *chunk, size_t len), void *arg,
                           struct err *err);
void cluster_snapshot_sent(void *ctx, const char *node_id, void *snapshot, int rc);
int cluster_snapshot_begin(void *ctx, const char *node_id, const void *header, size_t len, void **ret_sink);
int cluster_snapshot_chunk(void *ctx, void *sink, const void *chunk, size_t len);
void cluster_snapshot_end(void *ctx, void *sink, int rc);
/* Ends an incoming transfer whose sender has fallen silent, so that another node can send its state. */
void cluster_snapshot_tick(struct cluster *cluster);
/* The import is over: another may begin. */
void cluster_import_over(struct cluster *cluster);

/* ---- cluster_recover.c ---- */
/* At the start, before any thread: takes the members from raft/peers.json, if there is one. */
int cluster_recover(struct cluster *cluster, struct err *err) MUST_CHECK;

/* ---- cluster_join.c ---- */
void cluster_bootstrap_progress(struct cluster *cluster);
/* At the start, and before the loop waits: for cluster_is_joining(). */
void cluster_join_resume(struct cluster *cluster);
void cluster_join_progress(struct cluster *cluster);
/* Before a status is taken: if it comes from the member that a joiner is to replace, the join fails. */
void cluster_add_check_sender(struct cluster *cluster, struct cluster_peer *peer);
void cluster_add_heard(struct cluster *cluster, struct cluster_peer *peer);
/* Those who answered, but had to wait for another change. */
void cluster_add_progress(struct cluster *cluster);
void cluster_add_tick(struct cluster *cluster);

/* ---- cluster_change.c ---- */
/* Tries the calls again that wait for their turn. Without a driver, they fail. */
void cluster_change_progress(struct cluster *cluster);

#endif
