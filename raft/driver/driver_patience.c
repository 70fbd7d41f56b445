/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distinguishes a busy node from a dead one: silence on an open connection gets more time than a closed connection.
 *
 * This only delays a leader's step-down and a follower's candidacy. Votes and the leader lease (driver_promise.c) use
 * only the configured election timeout, so nodes need not agree on the delay or remember it after a restart.
 */
#include "base/log.h"
#include "raft/driver/driver_private.h"

#define QUORUM_GRACE_MS 2000
#define GRACE_MAX_MS    4000
#define CALM_MS         600000 /* the grace period lapses after this long without a pause */

/* ---- The grace period: twice the longest recent pause of a leader ---- */

static uint64_t grace_ms(const struct driver *driver)
{
    return driver_now(driver) < driver->grace.until ? driver->grace.ms : 0;
}

/* Call when a silent leader turns out to be alive. Ignores very long pauses, after which an election is right. */
static void note_pause(struct driver *driver, uint64_t since)
{
    uint64_t now = driver_now(driver), pause = now - since, timeout = driver->options.election_ms;
    if (since == 0 || pause < timeout || pause > timeout + GRACE_MAX_MS)
        return;
    uint64_t wanted = 2 * pause < GRACE_MAX_MS ? 2 * pause : GRACE_MAX_MS;
    if (wanted > grace_ms(driver)) {
        driver->grace.ms = wanted;
        log_info("raft",
                 "heartbeats paused for %llu ms, but the leader was alive. A silent leader now gets %llu ms more",
                 (unsigned long long)pause, (unsigned long long)wanted);
    }
    driver->grace.until = now + CALM_MS;
}

/* ---- A follower ---- */

void driver_patience_heartbeat(struct driver *driver, uint64_t from)
{
    if (!driver_follows(driver, from))
        return;
    struct peer *peer = driver_peer(driver, from);
    note_pause(driver, peer->heartbeat_at);
    peer->heartbeat_at = peer->is_linked ? driver_now(driver) : 0;
}

void driver_patience_heard(struct driver *driver, struct peer *peer)
{
    if (peer->heartbeat_at == 0 || driver_follows(driver, peer->id))
        return;
    note_pause(driver, peer->heartbeat_at);
    peer->heartbeat_at = 0;
}

void driver_patience_leader_left(struct driver *driver, uint64_t leader)
{
    struct peer *peer = driver_peer(driver, leader);
    if (driver_now(driver) < peer->heartbeat_at + driver->options.election_ms)
        peer->heartbeat_at = 0; /* the leader has handed over, so its silence from now on is not a pause */
}

uint64_t driver_patience_for_leader(const struct driver *driver)
{
    for (unsigned i = 0; i < driver->n_peers; i++)
        if (driver->peers[i].heartbeat_at != 0 && driver_follows(driver, driver->peers[i].id))
            return grace_ms(driver);
    return 0;
}

/* ---- A leader ---- */

static bool is_linked_to_majority(struct driver *driver)
{
    const struct raft_configuration *members = &driver->raft.configuration;
    unsigned n = 0;
    for (unsigned i = 0; i < members->n; i++) {
        uint64_t id = members->servers[i].id;
        if (members->servers[i].role == RAFT_VOTER)
            n += id == driver->raft.id || driver_peer(driver, id)->is_linked;
    }
    return n > configuration_voters(members) / 2;
}

static bool waits_for_majority(struct driver *driver, uint64_t now)
{
    uint64_t due = driver->raft.election_timer_start + driver->options.election_ms;
    return now >= due && now < due + QUORUM_GRACE_MS + grace_ms(driver) && is_linked_to_majority(driver);
}

/*
 * Wraps raft_step(), to delay the step-down of a leader that is still connected to a silent majority. A leader's
 * election timer holds the last time at which it heard a majority. For one step, the timer is set to just short of
 * expiry, and then restored. Raising the election timeout instead would affect libraft's other uses of it.
 */
int driver_patience_step(struct driver *driver, struct raft_event *event, struct raft_update *update)
{
    struct raft *raft = &driver->raft;
    bool has_followers = raft->state == RAFT_LEADER && !driver_is_sole_voter(driver);
    if (has_followers)
        note_pause(driver, driver->grace.led_at);
    driver->grace.led_at = has_followers ? event->time : 0;
    if (!has_followers || event->type != RAFT_TIMEOUT || !waits_for_majority(driver, event->time))
        return raft_step(raft, event, update);
    uint64_t majority_at = raft->election_timer_start;
    raft->election_timer_start = event->time - driver->options.election_ms + 1;
    int rv = raft_step(raft, event, update);
    if (raft->election_timer_start != event->time)
        raft->election_timer_start = majority_at;
    return rv;
}
