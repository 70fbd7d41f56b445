/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whom this node votes for, and when it says so. Each failover waits for this.
 *
 * The first that notices a dead leader asks the others whether they would vote for it (a pre-vote: nothing is bound by
 * the answer). They cannot say yes before they have not heard the leader for an election timeout themselves, which is
 * some milliseconds later. So the question is kept until then: a refusal would cost another timeout.
 */
#include "base/log.h"
#include "raft/driver/driver_private.h"

#define PATIENCE_MAX 16 /* election timeouts */

/* Until when this node keeps to its leader, or to a promise (see driver_promise.c). */
static uint64_t bound_until(const struct driver *driver)
{
    const struct raft *raft = &driver->raft;
    /* R4: before it was started anew, this node may have promised a leader not to vote within an election timeout. */
    uint64_t until = driver->started + driver->options.election_ms;
    if (until < driver->promised_until)
        until = driver->promised_until;
    bool follows = raft->state == RAFT_FOLLOWER && raft->follower_state.current_leader.id != 0;
    uint64_t leader_until = follows ? raft->election_timer_start + driver->options.election_ms : 0;
    return until > leader_until ? until : leader_until;
}

bool driver_ballot_keep(struct driver *driver, uint64_t from, const struct raft_message *message)
{
    struct ballot *kept = &driver->ballot;
    const struct raft_request_vote *asked = &message->request_vote;
    uint64_t until = bound_until(driver);
    if (message->type != RAFT_REQUEST_VOTE || !asked->pre_vote || asked->disrupt_leader ||
        driver->raft.state != RAFT_FOLLOWER || driver_now(driver) >= until)
        return false;
    *kept = (struct ballot){.due = until, .from = from, .message = *message};
    return true;
}

void driver_ballot_tick(struct driver *driver)
{
    struct ballot kept = driver->ballot;
    if (kept.due == 0 || driver_now(driver) < kept.due)
        return;
    driver->ballot.due = 0;
    driver_receive_raft(driver, kept.from, &kept.message); /* if the leader was heard meanwhile, it is refused */
}

/*
 * R10: libraft asks for a pre-vote once, and then takes a new term with each timeout. A candidate that cannot win, and
 * that only one of the others still hears, would have that one refuse everybody for their term, for ever.
 */
void driver_ballot_timed_out(struct driver *driver)
{
    struct raft *raft = &driver->raft;
    if (raft->state != RAFT_CANDIDATE || driver_now(driver) < raft_timeout(raft))
        return;
    driver->timed_out += !raft->candidate_state.in_pre_vote;
    raft->candidate_state.in_pre_vote = true;
    raft->candidate_state.disrupt_leader = false;
}

/* R11: libraft has started the election timer before the vote was written, and nothing was sent or heard since. */
void driver_ballot_written(struct driver *driver, uint64_t took_ms)
{
    driver->raft.election_timer_start += took_ms;
    driver->vote_ms = took_ms;
    if (2 * took_ms >= driver->options.election_ms)
        log_warn("raft", "flushing the vote to disk took %llu ms. Elections take longer on so slow a disk",
                 (unsigned long long)took_ms);
}

/*
 * R11: the voters write their votes too. Their disks are probably like this node's; where they are slower, elections
 * time out, and each one after the second gets more time. A pre-vote writes nothing.
 */
unsigned driver_ballot_patience(const struct driver *driver)
{
    const struct raft *raft = &driver->raft;
    bool is_voting = raft->state == RAFT_CANDIDATE
                         ? !raft->candidate_state.in_pre_vote
                         : raft->state == RAFT_FOLLOWER && raft->follower_state.current_leader.id == 0;
    if (!is_voting)
        return 0;
    uint64_t more = 2 * driver->vote_ms / driver->options.election_ms;
    if (raft->state == RAFT_CANDIDATE && driver->timed_out > 1)
        more += 2 * (uint64_t)(driver->timed_out - 1);
    return more == 0 ? 0 : more < PATIENCE_MAX ? 1 + (unsigned)more : PATIENCE_MAX;
}

/* R4. A node that was elected since its start knows that the leases of all earlier leaders are over. */
static bool may_have_promised(const struct driver *driver)
{
    bool was_elected = driver->led_by == driver->raft.id;
    return !was_elected && driver_now(driver) < driver->started + driver->options.election_ms;
}

bool driver_ballot_may_vote(struct driver *driver, uint64_t candidate)
{
    bool is_bound = driver_promise_binds(driver), may_be = may_have_promised(driver);
    bool is_damaged = driver->damaged;
    if (is_damaged)
        driver_committed_tell(driver, candidate);
    if (is_damaged)
        driver_tell_refusal(driver, candidate, "the state of this node is damaged");
    else if (is_bound)
        driver_tell_refusal(driver, candidate, "this node has promised its leader not to vote for another yet");
    else if (may_be)
        driver_tell_refusal(driver, candidate, "this node has just started, and may have promised a leader its vote");
    return !is_damaged && !is_bound && !may_be;
}

/*
 * Two that stand at the same moment would say yes to each other, then each vote for itself, and all would wait for
 * another timeout. So the one with the higher number does not answer, if their logs are alike: the other hears its
 * question, and votes for it.
 */
bool driver_ballot_goes_first(const struct driver *driver, const struct raft_request_vote *asked)
{
    const struct raft *raft = &driver->raft;
    uint64_t last = tail_last(&driver->tail);
    return asked->pre_vote && raft->state == RAFT_CANDIDATE && raft->candidate_state.in_pre_vote &&
           driver_now(driver) < raft->election_timer_start + driver->options.heartbeat_ms &&
           raft->id > asked->candidate_id && asked->last_log_index == last &&
           asked->last_log_term == tail_term(&driver->tail, last);
}

/*
 * Election timeouts are drawn by lot, from one to two times what is set, so that not all stand at once. Of three voters
 * two are left, and who of them goes first is settled above: they need not wait for longer than they have promised.
 */
void driver_link_down(struct driver *driver, uint64_t peer)
{
    struct raft *raft = &driver->raft;
    driver_peer(driver, peer)->is_linked = false;
    driver_peer(driver, peer)->heartbeat_at = 0;
    if (raft->state == RAFT_FOLLOWER && raft->follower_state.current_leader.id == peer &&
        configuration_voters(&raft->configuration) <= 3)
        raft->follower_state.randomized_election_timeout = driver->options.election_ms;
}

/* The follower's leader, if it was not heard for an election timeout; by itself libraft forgets it only when it stands
 * for election. */
static uint64_t forget_silent_leader(struct driver *driver)
{
    struct raft *raft = &driver->raft;
    if (raft->state != RAFT_FOLLOWER || driver_now(driver) < raft->election_timer_start + driver->options.election_ms)
        return 0;
    uint64_t leader = raft->follower_state.current_leader.id;
    raft->follower_state.current_leader.id = 0;
    return leader;
}

/*
 * R1b: when a cluster of one becomes one of two, its leader may be alone in knowing that the other now votes. So a
 * standby votes too: whether the vote counts is for the candidate to say, by the members that it knows.
 */
void driver_ballot_asked(struct driver *driver, struct raft_message *message)
{
    struct raft_server *self = configuration_find(&driver->raft.configuration, driver->raft.id);
    bool is_lent = self != NULL && self->role == RAFT_STANDBY;
    struct raft_event event = {.type = RAFT_RECEIVE};
    event.receive.message = message;
    uint64_t term = driver->raft.current_term, silent = forget_silent_leader(driver);
    if (is_lent)
        self->role = RAFT_VOTER;
    driver_step(driver, &event, NULL);
    if (is_lent)
        self->role = RAFT_STANDBY; /* a vote changes no members: it is still there */
    /* It is forgotten for who asks alone: what is on its way from it, a long entry say, still counts. */
    if (silent != 0 && driver->raft.state == RAFT_FOLLOWER && driver->raft.current_term == term)
        driver->raft.follower_state.current_leader.id = driver->leader_before = silent;
}
