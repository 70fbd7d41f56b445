/* SPDX-License-Identifier: Apache-2.0 */
/* Beginning a cluster, joining one, and adding members to it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"
#include "raft/identity/identity.h"
#include "raft/driver/member.h"
#include "raft/joining.h"

#define ADD_TIMEOUT_MS 10000
#define COMPLAIN_MS    60000

_Static_assert(CLUSTER_KEY_SIZE == IDENTITY_KEY_SIZE, "a key has the same name everywhere");

static struct call *call_of(struct task *task)
{
    return (struct call *)task;
}

static void copy_text(char *to, size_t size, const char *from)
{
    memcpy(to, from, strnlen(from, size - 1));
}

/* ---- Beginning ---- */

/* The log's first entry: the members, of which there is one. */
static int write_first_entry(struct cluster *cluster, struct err *err)
{
    struct raft_configuration members;
    struct member member;
    char address[MEMBER_ADDRESS_MAX];
    int rc = member_make(cluster->node_id, cluster->cluster_addr, false, &member, err);
    if (rc != OK)
        return rc;
    member_format(&member, address);
    raft_configuration_init(&members);
    if (raft_configuration_add(&members, cluster->id, address, RAFT_VOTER) != 0)
        abort();
    struct entry *entry = configuration_entry(&members);
    raft_configuration_close(&members);
    entry->index = entry->term = 1;
    struct journal_op op = {.kind = JOURNAL_APPEND, .entries = &entry, .n = 1};
    rc = journal_set_vote(cluster->journal, 1, 0);
    if (rc == OK)
        rc = journal_write(cluster->journal, &op, 1, err);
    entry_unref(entry);
    return rc;
}

static bool is_alone(struct cluster *cluster)
{
    const struct raft_configuration *members = driver_configuration(cluster->driver);
    return members->n == 1 && members->servers[0].id == cluster->id;
}

static int begin_log(struct cluster *cluster, struct err *err)
{
    uint64_t first, next;
    journal_bounds(cluster->journal, &first, &next);
    /* One that ended before it was of use may be begun again: nobody else has a part in it. */
    if (is_alone(cluster))
        return OK;
    if (driver_configuration(cluster->driver)->n > 0 || next > 1)
        return err_set(err, ERR_EXISTS, "this node is a member of a cluster already");
    int rc = write_first_entry(cluster, err);
    if (rc != OK)
        return rc;
    driver_stop(cluster->driver);
    cluster->driver = NULL;
    return cluster_start_driver(cluster, err);
}

static void run_bootstrap(struct cluster *cluster, struct task *task)
{
    struct call *call = call_of(task);
    int rc = cluster->driver == NULL || cluster->bootstrapping != NULL ? ERR_BUSY : begin_log(cluster, &call->err);
    if (rc != OK) {
        if (cluster->driver == NULL && !cluster->closing)
            cluster_die("cannot switch to the new log: %s", err_text(&call->err));
        call_finish(call, rc, 0);
        return;
    }
    cluster->standing_changed = true;
    cluster->bootstrapping = call;
}

void cluster_bootstrap_progress(struct cluster *cluster)
{
    struct call *call = cluster->bootstrapping;
    if (cluster->status.role != CLUSTER_LEADER)
        return;
    cluster->bootstrapping = NULL;
    call_finish(call, OK, 0);
}

static void run_reopen(struct cluster *cluster, struct task *task)
{
    if (cluster->closing || cluster->reopen != NULL)
        call_finish(call_of(task), ERR_BUSY, 0);
    else
        cluster_reopen_net(cluster, call_of(task));
}

static int reopen(struct cluster *cluster, struct err *err)
{
    return call_wait(call_new(cluster, run_reopen), CLUSTER_WAIT_MS, err);
}

static int make_identity(struct cluster *cluster, const char *ca, struct err *err)
{
    struct buf csr = BUF_INIT, certificate = BUF_INIT, ca_certificate = BUF_INIT;
    int rc = identity_request(cluster->raft_dir, cluster->node_id, &csr, err);
    if (rc == OK)
        rc = identity_sign(ca, buf_str(&csr), cluster->node_id, &certificate, &ca_certificate, err);
    if (rc == OK)
        rc = identity_accept(cluster->raft_dir, cluster->node_id, buf_str(&certificate), buf_str(&ca_certificate), NULL,
                             err);
    buf_close(&csr);
    buf_close(&certificate);
    buf_close(&ca_certificate);
    return rc;
}

int cluster_bootstrap(struct cluster *cluster, struct buf *ret_ca, struct err *err)
{
    struct buf ca = BUF_INIT;
    int rc = call_wait(call_new(cluster, run_bootstrap), CLUSTER_WAIT_MS, err);
    if (rc == OK)
        rc = identity_new_authority(&ca, err);
    if (rc == OK)
        rc = make_identity(cluster, buf_str(&ca), err);
    if (rc == OK)
        rc = reopen(cluster, err);
    if (rc == OK)
        buf_put(ret_ca, ca.data, ca.len);
    buf_close(&ca);
    return rc;
}

/* ---- Joining. A file marks an unfinished join: by its log alone, such a node looks like one that was removed. ---- */

#define MARK_PATH_MAX (PATH_MAX + 16)

static const char *mark_path(const struct cluster *cluster, char ret[MARK_PATH_MAX])
{
    snprintf(ret, MARK_PATH_MAX, "%s/joining", cluster->raft_dir);
    return ret;
}

static int mark_joining(struct cluster *cluster, struct err *err)
{
    char path[MARK_PATH_MAX];
    int rc = file_replace(mark_path(cluster, path), "", 0, 0600, err);
    if (rc == OK)
        atomic_store(&cluster->is_joining, true);
    return rc;
}

void cluster_join_resume(struct cluster *cluster)
{
    char path[MARK_PATH_MAX];
    atomic_store(&cluster->is_joining, file_exists(mark_path(cluster, path)));
}

void cluster_join_progress(struct cluster *cluster)
{
    char path[MARK_PATH_MAX];
    uint64_t index;
    if (!cluster_is_joining(cluster) ||
        configuration_find(driver_committed(cluster->driver, &index), cluster->id) == NULL)
        return;
    atomic_store(&cluster->is_joining, false);
    unlink(mark_path(cluster, path)); /* if a crash brings it back, the next start gets here again */
}

bool cluster_is_joining(struct cluster *cluster)
{
    return atomic_load(&cluster->is_joining);
}

int cluster_join_request(struct cluster *cluster, struct buf *ret_csr, struct err *err)
{
    struct cluster_status status;
    cluster_status(cluster, &status);
    if (status.role != CLUSTER_OUTSIDE && !cluster_is_joining(cluster))
        return err_set(err, ERR_EXISTS, "this node is a member of a cluster already");
    return identity_request(cluster->raft_dir, cluster->node_id, ret_csr, err);
}

int cluster_join_accept(struct cluster *cluster, const char *certificate, const char *ca, const char *trusted,
                        struct err *err)
{
    int rc = mark_joining(cluster, err);
    if (rc == OK)
        rc = identity_accept(cluster->raft_dir, cluster->node_id, certificate, ca, trusted, err);
    return rc == OK ? reopen(cluster, err) : rc;
}

void cluster_list(struct cluster *cluster, struct buf *ret_list)
{
    struct store_position position;
    struct buf members = BUF_INIT;
    store_position(cluster->options.store, &position, &members);
    buf_put_u64(ret_list, position.configuration_index);
    buf_put(ret_list, members.data, members.len);
    buf_close(&members);
}

struct list_task {
    struct task task;
    struct buf list;
};

static void run_take_list(struct cluster *cluster, struct task *task)
{
    struct list_task *told = (struct list_task *)task;
    if (cluster->driver != NULL)
        driver_tell_members(cluster->driver, told->list.data, told->list.len);
    buf_close(&told->list);
    free(told);
}

void cluster_take_list(struct cluster *cluster, const void *list, size_t len)
{
    struct list_task *told = must_have(calloc(1, sizeof *told));
    told->task.run = run_take_list;
    buf_put(&told->list, list, len);
    cluster_post(cluster, &told->task);
}

int cluster_sign(const char *ca, const char *csr, const char *node_id, struct buf *ret_certificate,
                 struct buf *ret_ca_certificate, struct err *err)
{
    return identity_sign(ca, csr, node_id, ret_certificate, ret_ca_certificate, err);
}

int cluster_trusted(struct cluster *cluster, struct buf *ret_authorities, struct err *err)
{
    return identity_authorities(cluster->raft_dir, ret_authorities, err);
}

/* New links go by what is in the files now. */
static void run_renew(struct cluster *cluster, struct task *task)
{
    struct call *call = call_of(task);
    int rc = cluster->net == NULL ? OK : net_renew(cluster->net, cluster->raft_dir, &call->err);
    call_finish(call, rc, 0);
}

int cluster_new_authority(struct buf *ret_ca, struct err *err)
{
    return identity_new_authority(ret_ca, err);
}

int cluster_trust(struct cluster *cluster, const char *ca, bool alone, bool *ret_is_new, struct err *err)
{
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    bool is_renewed = false, is_own = identity_is_of(cluster->raft_dir, ca);
    int rc = OK;
    *ret_is_new = !is_own && !identity_trusts(cluster->raft_dir, ca);
    if (is_own || alone || cluster_members(cluster, members, &index) == 1)
        rc = identity_renew(cluster->raft_dir, cluster->node_id, ca, &is_renewed, err);
    else if (*ret_is_new)
        rc = identity_trust(cluster->raft_dir, ca, &is_renewed, err);
    return rc == OK && is_renewed ? call_wait(call_new(cluster, run_renew), CLUSTER_WAIT_MS, err) : rc;
}

/* ---- Members: who is to be added must answer first, and so says which number it bears ---- */

int cluster_check_reader(struct cluster *cluster, uint8_t format, struct err *err)
{
    struct store_position position;
    store_position(cluster->options.store, &position, NULL);
    if (format >= position.format && format >= cluster_format(cluster))
        return OK;
    return err_set(
        err, ERR_INVALID,
        "the version of Coffer on that node is too old to read the data of this cluster: start a newer version there");
}

/* Whether a node with another key than the joiner's is connected under its name. */
static bool has_namesake(struct cluster *cluster, const struct call *call)
{
    const char *key = cluster->net == NULL ? NULL : net_key_from(cluster->net, call->node_id);
    return key != NULL && strcmp(key, call->key) != 0;
}

static int refuse_name(struct cluster *cluster, struct call *call, const char *member_addr)
{
    err_set(&call->err, ERR_EXISTS,
            "the node_id \"%s\" belongs to a member that is running at %s. Give the new node a node_id of its own",
            call->node_id, member_addr);
    if (cluster_now() >= cluster->name_complain_at) {
        cluster->name_complain_at = cluster_now() + COMPLAIN_MS;
        log_warn("raft", "refused to let the node at %s join: %s", call->addr, err_text(&call->err));
    }
    return ERR_EXISTS;
}

static int check_name(struct cluster *cluster, struct call *call)
{
    const struct cluster_peer *peer = cluster_peer_by_node(cluster, call->node_id);
    if (strcmp(call->node_id, cluster->node_id) == 0)
        return refuse_name(cluster, call, cluster->cluster_addr);
    if (peer != NULL && peer->is_member && cluster_now() < peer->heard + CLUSTER_SILENT_MS &&
        has_namesake(cluster, call))
        return refuse_name(cluster, call, peer->addr);
    return OK;
}

void cluster_add_check_sender(struct cluster *cluster, struct cluster_peer *peer)
{
    struct call *call = peer->adding;
    if (call == NULL || !has_namesake(cluster, call))
        return;
    peer->adding = NULL;
    call_finish(call, refuse_name(cluster, call, peer->addr), 0);
    cluster_peers_dial(cluster);
}

static void add_now(struct cluster *cluster, struct cluster_peer *peer)
{
    struct call *call = peer->adding;
    struct member member;
    peer->adding = NULL;
    int rc = member_make(peer->node_id, call->addr, call->flag, &member, &call->err);
    if (rc == OK)
        memcpy(member.key, call->key, sizeof member.key);
    if (rc == OK)
        rc = cluster_check_reader(cluster, peer->traits.format, &call->err);
    if (rc == OK)
        rc = driver_add_member(cluster->driver, peer->id, &member, call, &call->err);
    if (rc == ERR_BUSY)
        peer->adding = call; /* its turn comes */
    else if (rc != OK)
        call_finish(call, rc, 0);
}

void cluster_add_heard(struct cluster *cluster, struct cluster_peer *peer)
{
    peer->answered = true;
    if (peer->adding != NULL)
        add_now(cluster, peer);
}

void cluster_add_progress(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->n_peers; i++)
        if (cluster->peers[i].adding != NULL && cluster->peers[i].answered)
            add_now(cluster, &cluster->peers[i]);
}

void cluster_add_tick(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->n_peers; i++) {
        struct call *call = cluster->peers[i].adding;
        if (call == NULL || cluster_now() < call->deadline)
            continue;
        cluster->peers[i].adding = NULL;
        if (call->err.code == OK)
            err_set(&call->err, ERR_TIMEOUT, "the node does not answer at %s", call->addr);
        call_finish(call, ERR_TIMEOUT, 0);
    }
}

static int begin_add(struct cluster *cluster, struct call *call)
{
    struct driver_standing standing;
    struct member member;
    if (cluster->driver == NULL)
        return ERR_NOTLEADER;
    driver_standing(cluster->driver, &standing);
    if (standing.role != CLUSTER_LEADER)
        return err_set(&call->err, ERR_NOTLEADER, "this node does not lead");
    int rc = member_make(call->node_id, call->addr, call->flag, &member, &call->err);
    if (rc != OK)
        return rc;
    if (strcmp(call->node_id, cluster->node_id) == 0)
        return err_set(&call->err, ERR_INVALID, "this node leads: it cannot be added");
    rc = check_name(cluster, call);
    if (rc != OK)
        return rc;
    struct cluster_peer *peer = cluster_peer_make(cluster, call->node_id);
    if (peer == NULL || peer->adding != NULL)
        return err_set(&call->err, ERR_BUSY, "this member is being added already");
    peer->answered = false;
    peer->traits.format = 0; /* the member that the joiner replaces may have been too old to be told anything */
    call->deadline = cluster_now() + ADD_TIMEOUT_MS;
    peer->adding = call; /* answered when its next status comes */
    cluster_peers_dial(cluster);
    return OK;
}

static void run_add(struct cluster *cluster, struct task *task)
{
    struct call *call = call_of(task);
    int rc = begin_add(cluster, call);
    if (rc != OK)
        call_finish(call, rc, 0);
}

static int call_for_joiner(struct cluster *cluster, void (*run)(struct cluster *, struct task *), const char *csr,
                           const char *node_id, const char *cluster_addr, bool non_voter, struct err *err)
{
    char key[IDENTITY_KEY_SIZE];
    int rc = identity_request_key(csr, key, err);
    if (rc != OK)
        return rc;
    struct call *call = call_new(cluster, run);
    copy_text(call->key, sizeof call->key, key);
    copy_text(call->node_id, sizeof call->node_id, node_id);
    copy_text(call->addr, sizeof call->addr, cluster_addr);
    call->flag = non_voter;
    return call_wait(call, 2 * CLUSTER_WAIT_MS, err);
}

int cluster_add_member(struct cluster *cluster, const char *csr, const char *node_id, const char *cluster_addr,
                       bool non_voter, struct err *err)
{
    return call_for_joiner(cluster, run_add, csr, node_id, cluster_addr, non_voter, err);
}

static void run_check_name(struct cluster *cluster, struct task *task)
{
    struct call *call = call_of(task);
    call_finish(call, cluster->driver == NULL ? ERR_NOTLEADER : check_name(cluster, call), 0);
}

int cluster_check_name(struct cluster *cluster, const char *csr, const char *node_id, const char *cluster_addr,
                       struct err *err)
{
    return call_for_joiner(cluster, run_check_name, csr, node_id, cluster_addr, false, err);
}
