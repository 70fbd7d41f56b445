/* SPDX-License-Identifier: Apache-2.0 */
/* Leading: the first entry of a term, submissions, and handing leadership on. */
#include <limits.h>

#include "base/log.h"
#include "raft/driver/driver_private.h"

/* Entries that may wait for a quorum. A follower that has others in their place gives them up one round trip each. */
#define UNCOMMITTED_MAX   2048
#define UNCOMMITTED_BYTES (256u << 20)
/* So long submissions wait for room on the disk. */
#define STUCK_PATIENCE_MS 1000

int driver_append(struct driver *driver, struct entry *entry)
{
    struct raft *raft = &driver->raft;
    entry->term = raft->current_term;
    struct raft_entry array = {.term = entry->term,
                               .type = (enum raft_entry_type)entry->type,
                               .buf = {.base = entry->data, .len = entry->len},
                               .batch = entry->data};
    struct carried carried = {.entries = &entry, .array = &array, .n = 1};
    struct raft_event event = {.type = RAFT_SUBMIT};
    event.submit.entries = &array;
    event.submit.n = 1;
    /*
     * N3: after a pause the core holds peers for slow and would leave the entry to the next heartbeat. As if one were
     * due, it goes out now.
     */
    unsigned heartbeat = raft->heartbeat_timeout;
    raft->heartbeat_timeout = 0;
    int rv = driver_step(driver, &event, &carried);
    raft->heartbeat_timeout = heartbeat;
    return rv;
}

int driver_append_barrier(struct driver *driver)
{
    struct entry *barrier = entry_new(0, 0, ENTRY_BARRIER, "\0\0\0\0\0\0\0\0", 8);
    int rv = driver_append(driver, barrier);
    entry_unref(barrier);
    return rv;
}

/* An entry of the own term proves what was committed before it (R1a); until it is applied, nobody is served. */
static void begin_term(struct driver *driver)
{
    driver->handed_over = 0;
    driver_promise_begin(driver);
    driver->counted_at = driver_now(driver);
    driver->led_term = driver->raft.current_term;
    driver->led_by = driver->raft.id;
    for (unsigned i = 0; i < driver->n_peers; i++) {
        driver->peers[i].sent_at = 0;
        driver->peers[i].stable_since = driver->peers[i].ahead_since = 0;
        driver->peers[i].confirmed = driver->peers[i].lost = (struct position){0};
    }
    /* The core writes one itself, but only if its log has entries that it does not know to be committed. */
    if (tail_term(&driver->tail, tail_last(&driver->tail)) != driver->raft.current_term) {
        int rv = driver_append_barrier(driver);
        if (rv != 0) {
            driver_fatal(driver, "a new leader cannot write its first entry: %s", raft_strerror(rv));
            return;
        }
    }
    driver->term_start = tail_last(&driver->tail);
}

/* Answers the submissions behind an index: of them nobody knows what becomes. */
static void give_up_behind(struct driver *driver, uint64_t index)
{
    size_t keep = 0;
    while (keep < driver->submissions.count && fifo_at(&driver->submissions, keep)->index <= index)
        keep++;
    while (driver->submissions.count > keep) {
        void *token = fifo_at(&driver->submissions, keep)->token;
        fifo_remove(&driver->submissions, keep);
        driver_done(driver, token, ERR_UNAVAILABLE, 0);
    }
}

void driver_lead_lost(struct driver *driver)
{
    bool can_apply = !driver->log_stuck && !driver_is_slow(driver);
    driver->term_start = 0;
    /*
     * What this leader knew to be committed will be applied, and is answered then; unless the disk is full or
     * slow. What is committed by now may be the next leader's: the step that ended the term may have put its entries in
     * the place of ours.
     */
    give_up_behind(driver, can_apply ? driver->commit_before : driver->applied);
    driver_read_lost(driver, ERR_NOTLEADER);
    driver_members_lost(driver);
    if (driver->transfer.running) {
        void *token = driver->transfer.token;
        driver->rests_until = driver_now(driver) + driver->transfer.rest_ms;
        driver->transfer = (struct transfer){0};
        driver_done(driver, token, OK, 0);
    }
}

void driver_lead_changed(struct driver *driver)
{
    bool led = driver->state_before == RAFT_LEADER;
    driver->state_before = driver->raft.state;
    driver->term_before = driver->raft.current_term;
    if (driver->raft.state == RAFT_FOLLOWER)
        driver->handed_by = 0;
    if (led)
        driver_lead_lost(driver); /* does nothing a second time */
    if (driver->raft.state == RAFT_LEADER)
        begin_term(driver);
}

int driver_submit(struct driver *driver, uint64_t term, struct entry *entry, void *token)
{
    int rc = OK;
    if (driver->broken || !driver_leads(driver) || driver->raft.current_term != term)
        rc = ERR_NOTLEADER;
    else if (driver->log_stuck)
        rc = ERR_NOSPACE;
    else if (tail_last(&driver->tail) > driver->raft.commit_index + UNCOMMITTED_MAX ||
             driver->tail.kept_bytes > UNCOMMITTED_BYTES)
        rc = ERR_UNAVAILABLE;
    if (rc == OK) {
        /* Filed first: a sole voter may be done with it before the step returns. */
        fifo_push(&driver->submissions, tail_last(&driver->tail) + 1, token);
        if (driver_append(driver, entry) != 0) {
            fifo_remove(&driver->submissions, driver->submissions.count - 1);
            rc = ERR_NOTLEADER;
        }
    }
    entry_unref(entry);
    return rc;
}

/* ---- Who is there ---- */

bool driver_is_online(const struct driver *driver, uint64_t id)
{
    if (id == driver->raft.id)
        return true;
    uint64_t heard = driver_heard(driver, id);
    return heard != 0 && driver_now(driver) - heard < driver->options.election_ms;
}

/* ---- Handing over ---- */

/*
 * How ill a node is fit to lead. A sealed one serves nobody, a slow one holds up every write, one that is not to lead
 * is there for other reasons, one whose disk is nearly full serves reads.
 */
static unsigned unfitness(const struct driver_traits *traits)
{
    return 32u * traits->damaged + 16u * traits->sealed + 8u * traits->slow + 4u * traits->non_leader +
           2u * traits->cramped + traits->degraded;
}

#define UNFIT_MOST 31 /* of a successor: never a damaged one */

/*
 * Whether this leader is slow, and a majority commits without it. If not, the next leader would need this node's disk
 * too, even to be elected; and this one at least serves reads.
 */
static bool holds_others_up(const struct driver *driver)
{
    return driver_is_slow(driver) && driver->raft.commit_index > driver->raft.last_stored;
}

static struct driver_traits own_traits(const struct driver *driver)
{
    return (struct driver_traits){.sealed = driver->sealed,
                                  .non_leader = driver->options.non_leader,
                                  .cramped = driver->cramped,
                                  .degraded = driver->degraded,
                                  .slow = holds_others_up(driver)};
}

/* A successor that is less fit than this node would hand the leadership straight back. */
static unsigned unfitness_allowed(const struct driver *driver)
{
    struct driver_traits traits = own_traits(driver);
    traits.slow = driver_is_slow(driver); /* as the successor sees it */
    return driver->log_stuck || driver->damaged || !KEEPS_RULE(driver, RULE_HAND_OVER) ? UNFIT_MOST
                                                                                       : unfitness(&traits);
}

/* What makes a peer less fit than this node. */
static const char *handicap(const struct driver *driver, const struct driver_traits *traits)
{
    if (traits->sealed && !driver->sealed)
        return "is sealed";
    if (traits->slow && !driver_is_slow(driver))
        return "has a slow disk";
    if (traits->cramped && !driver->cramped)
        return "is short of disk space, makes no progress, or cannot write its audit log";
    return "cannot serve all mounts";
}

/* A leader asks this node to take over, which ends its rest: the leader found nobody better. */
void driver_lead_offered(struct driver *driver, uint64_t leader)
{
    driver->rests_until = 0;
    driver->handed_by = leader;
}

/*
 * The voter that may lead, is there and fittest, no less than told; of equals, rather not the one that has just handed
 * over, and the one with most of the log. 0 for none.
 */
static uint64_t best_successor(struct driver *driver, unsigned unfit_most)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    uint64_t best = 0, best_match = 0;
    unsigned best_unfit = UINT_MAX;
    for (unsigned i = 0; i < configuration->n; i++) {
        uint64_t id = configuration->servers[i].id;
        if (id == driver->raft.id || configuration->servers[i].role != RAFT_VOTER || !driver_is_online(driver, id))
            continue;
        const struct driver_traits *traits = &driver_peer(driver, id)->traits;
        unsigned unfit = unfitness(traits);
        uint64_t match = driver_match(driver, id);
        if (traits->non_leader || unfit > unfit_most)
            continue;
        unfit = 2 * unfit + (id == driver->handed_by);
        if (best == 0 || unfit < best_unfit || (unfit == best_unfit && match > best_match)) {
            best = id;
            best_match = match;
            best_unfit = unfit;
        }
    }
    return best;
}

/* Whether the one whom the operator named can take over: better refused at once than tried in vain. */
static int check_successor(struct driver *driver, uint64_t to, struct err *err)
{
    const struct raft_server *server = configuration_find(&driver->raft.configuration, to);
    if (server == NULL)
        return err_set(err, ERR_NOTFOUND, "there is no such member");
    if (to == driver->raft.id)
        return err_set(err, ERR_INVALID, "this node leads already");
    if (server->role != RAFT_VOTER)
        return err_set(err, ERR_INVALID, "that node has no vote, so it cannot lead");
    const struct driver_traits *traits = &driver_peer(driver, to)->traits;
    if (!driver_is_online(driver, to))
        return err_set(err, ERR_UNAVAILABLE, "that node does not answer");
    if (traits->damaged)
        return err_set(err, ERR_UNAVAILABLE, "the state of that node is being repaired");
    if (traits->non_leader)
        return err_set(err, ERR_INVALID, "that node is configured not to lead (non_leader)");
    if (traits->sealed && !driver->sealed)
        return err_set(err, ERR_INVALID, "that node is sealed: it could not serve");
    if (unfitness(traits) > unfitness_allowed(driver))
        return err_set(err, ERR_UNAVAILABLE, "that node %s", handicap(driver, traits));
    return OK;
}

static int explain_no_successor(struct driver *driver, struct err *err)
{
    struct member member;
    uint64_t best = best_successor(driver, UNFIT_MOST);
    if (best == 0)
        return err_set(err, ERR_UNAVAILABLE, "there is no other voter that could lead");
    return err_set(err, ERR_UNAVAILABLE, "there is no other voter that could lead: the most suitable one, %s, %s",
                   driver_name_of(driver, best, &member), handicap(driver, &driver_peer(driver, best)->traits));
}

static int begin_transfer(struct driver *driver, uint64_t to, unsigned rest_ms, void *token, struct err *err)
{
    if (driver->transfer.running || raft_transferee(&driver->raft) != 0)
        return err_set(err, ERR_BUSY, "leadership is being handed over already");
    struct raft_event event = {.type = RAFT_TRANSFER};
    event.transfer.server_id = to;
    driver->transfer = (struct transfer){.running = true, .rest_ms = rest_ms};
    driver_promise_release(driver);
    int rv = driver_step(driver, &event, NULL);
    if (rv == 0) {
        driver->transfer.token = token;
        return OK;
    }
    driver->transfer = (struct transfer){0};
    if (rv == RAFT_BADID || rv == RAFT_NOTFOUND)
        return err_set(err, ERR_NOTFOUND, "there is no such voter");
    return err_set(err, ERR_NOTLEADER, "this node does not lead");
}

int driver_transfer(struct driver *driver, uint64_t to, unsigned rest_ms, void *token, struct err *err)
{
    if (driver->broken || driver->raft.state != RAFT_LEADER)
        return err_set(err, ERR_NOTLEADER, "this node does not lead");
    int rc = to == 0 ? OK : check_successor(driver, to, err);
    if (rc != OK)
        return rc;
    if (to == 0)
        to = best_successor(driver, unfitness_allowed(driver));
    return to == 0 ? explain_no_successor(driver, err) : begin_transfer(driver, to, rest_ms, token, err);
}

int driver_transfer_for_good(struct driver *driver, unsigned rest_ms, struct err *err)
{
    uint64_t to = best_successor(driver, UNFIT_MOST);
    return to == 0 ? explain_no_successor(driver, err) : begin_transfer(driver, to, rest_ms, NULL, err);
}

/* Why this node should not lead; NULL when it may. A sealed one cannot serve, one without room cannot acknowledge. */
static const char *reason_against(const struct driver *driver)
{
    if (driver->damaged)
        return "the state is damaged";
    if (driver->log_stuck)
        return "this node cannot write to its data directory";
    if (holds_others_up(driver))
        return "the disk is slow";
    if (driver->options.non_leader)
        return "this node is configured not to lead";
    if (driver->sealed)
        return "this node is sealed";
    if (driver->cramped)
        return "the disk is almost full, requests make no progress, or no audit device can log";
    return driver->degraded ? "this node cannot serve all mounts" : NULL;
}

/* Another leads, if one can that is fitter. */
static void hand_over(struct driver *driver)
{
    uint64_t now = driver_now(driver);
    const char *reason = reason_against(driver);
    if (reason == NULL || driver->transfer.running || now < driver->handed_over + 2 * driver->options.election_ms)
        return;
    const struct driver_traits traits = own_traits(driver);
    uint64_t to = best_successor(driver, driver->log_stuck || driver->damaged ? UNFIT_MOST : unfitness(&traits) - 1);
    if (to == 0)
        return;
    driver->handed_over = now;
    log_info("raft", "handing leadership over: %s", reason);
    (void)begin_transfer(driver, to, driver->log_stuck ? 5000 : 0, NULL, NULL);
}

void driver_lead_tick(struct driver *driver)
{
    if (driver->transfer.running && raft_transferee(&driver->raft) == 0) {
        void *token = driver->transfer.token;
        driver->transfer = (struct transfer){0};
        driver_done(driver, token, ERR_TIMEOUT, 0);
    }
    hand_over(driver);
    if (driver->log_stuck && driver_now(driver) >= driver->stuck_since + STUCK_PATIENCE_MS)
        give_up_behind(driver, driver->applied); /* nobody took over, and nobody knows when there will be room */
    driver->ops->changed(driver->ctx);           /* how long it leads for certain */
}

void driver_peer_told(struct driver *driver, uint64_t peer, const struct driver_traits *traits)
{
    struct peer *sender = driver_peer(driver, peer);
    sender->traits = *traits;
    driver_patience_heard(driver, sender);
    driver_health_heard(driver, sender);
    if (driver->raft.state == RAFT_LEADER)
        hand_over(driver);
}

void driver_set_cramped(struct driver *driver, bool is_cramped)
{
    driver->cramped = is_cramped;
    if (driver->raft.state == RAFT_LEADER)
        hand_over(driver);
}

void driver_set_degraded(struct driver *driver, bool is_degraded)
{
    driver->degraded = is_degraded;
    if (driver->raft.state == RAFT_LEADER)
        hand_over(driver);
}

/* A leader that nobody has relieved serves again as at the start of its term: once all of its log is applied. */
void driver_set_damaged(struct driver *driver, bool is_damaged)
{
    if (!KEEPS_RULE(driver, RULE_DAMAGED))
        return;
    driver->damaged = is_damaged;
    if (driver->raft.state == RAFT_LEADER)
        driver->term_start = tail_last(&driver->tail);
    driver->ops->changed(driver->ctx);
    if (!is_damaged)
        return;
    give_up_behind(driver, driver->applied);
    driver_read_lost(driver, ERR_NOTLEADER);
    if (driver->raft.state == RAFT_LEADER)
        hand_over(driver);
}

void driver_set_sealed(struct driver *driver, bool is_sealed)
{
    driver->sealed = is_sealed;
    if (driver->raft.state == RAFT_LEADER)
        hand_over(driver);
}

void driver_log_stuck(struct driver *driver, bool is_stuck)
{
    if (is_stuck && !driver->log_stuck)
        driver->stuck_since = driver_now(driver);
    driver->log_stuck = is_stuck;
    if (driver->raft.state == RAFT_LEADER)
        hand_over(driver);
    else if (is_stuck)
        give_up_behind(driver, driver->applied);
}
