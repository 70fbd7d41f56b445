/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_digest.c — the nodes compare digests of their states, one slice of the key space in each round.
 *
 * The leader requests a digest at the last index of its log. No node has applied a later entry when the request
 * arrives, because links keep frames in order. Each node opens a read-only view of its state when it has applied
 * exactly that entry (cluster_apply.c), and the digester thread hashes the slice. A committed index means the same
 * state in every term, so correct nodes always agree. A node that skips the index does not answer.
 *
 * A slice that differs is compared a second time before any action. Then the digest of a majority of the voters wins,
 * provided it is still a majority when nodes that copied their state from each other count once (cluster_source.c).
 *
 * FRAME_DIGEST_ASK: round u64 ‖ index u64 ‖ first key 32 ‖ bytes u32 ‖ the last unanimous round u64.
 * FRAME_DIGEST: round u64 ‖ digest 32 ‖ source u64.
 * FRAME_DIGEST_DIFFERS: round u64 ‖ whether a majority has another digest u8; if not, there is no majority.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/secret.h"
#include "raft/cluster/cluster_private.h"

#define SLICE_BYTES     (512u << 10)
#define SLICE_BYTES_MAX (16u << 20)
#define ROUND_MS        900 /* every second tick */
#define ANSWER_MS       5000
#define COMPLAIN_MS     60000

uint64_t cluster_comparisons(struct cluster *cluster)
{
    return atomic_load(&cluster->digest.comparisons);
}

/* ---- A node that differs ---- */

static void accept_verdict(struct cluster *cluster, bool has_majority)
{
    char why[256];
    snprintf(why, sizeof why, "at entry %llu the state of this node differs from that of %s",
             (unsigned long long)cluster->digest.answered_index,
             has_majority ? "a majority of the voters" : "the leader, and no majority of the voters agrees");
    if (has_majority)
        cluster_repair_differs(cluster, why);
    else
        cluster_diverged(cluster, why);
}

void cluster_digest_differs(struct cluster *cluster, uint64_t from, struct reader *reader)
{
    struct driver_standing standing;
    uint64_t round = reader_u64(reader);
    bool has_majority = reader_u8(reader) != 0;
    driver_standing(cluster->driver, &standing);
    if (!reader->failed && from == standing.leader && round != 0 && round == cluster->digest.answered &&
        !cluster_is_damaged(cluster))
        accept_verdict(cluster, has_majority);
}

void cluster_digest_forget(struct cluster *cluster)
{
    cluster->digest.asked = cluster->digest.answered = 0;
}

/* ---- The leader compares the answers ---- */

static const struct digest_answer *answer_of(const struct digest_round *round, uint64_t id)
{
    for (unsigned i = 0; i < round->n_answers; i++)
        if (round->answers[i].id == id)
            return &round->answers[i];
    return NULL;
}

static bool agree(const struct digest_answer *a, const struct digest_answer *b)
{
    return memcmp(a->digest, b->digest, sizeof a->digest) == 0;
}

/* Counts the voters that have answered. If `like` is not NULL, counts only those with the same digest. */
static unsigned count_voters(const struct cluster *cluster, const struct digest_answer *like)
{
    const struct raft_configuration *members = driver_configuration(cluster->driver);
    unsigned n = 0;
    for (unsigned i = 0; i < members->n; i++) {
        const struct digest_answer *answer = answer_of(&cluster->digest.round, members->servers[i].id);
        n += members->servers[i].role == RAFT_VOTER && answer != NULL && (like == NULL || agree(answer, like));
    }
    return n;
}

static const struct digest_answer *find_majority(const struct cluster *cluster, unsigned voters)
{
    const struct digest_round *round = &cluster->digest.round;
    for (unsigned i = 0; i < round->n_answers; i++)
        if (2 * count_voters(cluster, &round->answers[i]) > voters)
            return &round->answers[i];
    return NULL;
}

/*
 * True if the answer is not independent evidence: it equals the answer of the node that supplied its state, or an
 * earlier answer from another node that copied the same source.
 */
static bool is_duplicate(const struct digest_round *round, const struct digest_answer *answer)
{
    for (unsigned i = 0; answer->source != 0 && i < round->n_answers; i++) {
        const struct digest_answer *other = &round->answers[i];
        bool is_related = other->id == answer->source || (other < answer && other->source == answer->source);
        if (is_related && agree(other, answer))
            return true;
    }
    return false;
}

/* As count_voters(), without duplicates. */
static unsigned count_independent(const struct cluster *cluster, const struct digest_answer *like)
{
    const struct raft_configuration *members = driver_configuration(cluster->driver);
    const struct digest_round *round = &cluster->digest.round;
    unsigned n = 0;
    for (unsigned i = 0; i < members->n; i++) {
        const struct digest_answer *answer = answer_of(round, members->servers[i].id);
        n += members->servers[i].role == RAFT_VOTER && answer != NULL && agree(answer, like) &&
             !is_duplicate(round, answer);
    }
    return n;
}

static void tell_verdict(struct cluster *cluster, uint64_t id, bool has_majority)
{
    const struct digest_round *round = &cluster->digest.round;
    const char *node_id = cluster_node_of(cluster, id);
    struct buf frame = BUF_INIT;
    if (id == cluster->id) {
        if (cluster->digest.answered == round->number)
            accept_verdict(cluster, has_majority);
        return;
    }
    log_error("raft", "at entry %llu the state of node %s differs from that of %s", (unsigned long long)round->index,
              node_id != NULL ? node_id : "?",
              has_majority ? "a majority of the voters" : "this node, and no majority of the voters agrees. It stops");
    buf_put_u64(&frame, round->number);
    buf_put_u8(&frame, has_majority);
    cluster_frame_send(cluster, id, FRAME_DIGEST_DIFFERS, frame.data, frame.len);
    buf_close(&frame);
}

static void log_undecided(struct cluster *cluster, const char *why_undecided)
{
    const struct digest_round *round = &cluster->digest.round;
    struct buf digests = BUF_INIT;
    if (cluster_now() < cluster->digest.complain_at)
        return;
    cluster->digest.complain_at = cluster_now() + COMPLAIN_MS;
    for (unsigned i = 0; i < round->n_answers; i++) {
        const struct digest_answer *answer = &round->answers[i];
        const char *node_id = answer->id == cluster->id ? cluster->node_id : cluster_node_of(cluster, answer->id);
        struct reader digest = reader_of(answer->digest, sizeof answer->digest);
        buf_printf(&digests, " %s=%08x", node_id != NULL ? node_id : "?", reader_u32(&digest));
    }
    log_error("raft", "at entry %llu the states of the nodes differ. %s. Digests:%s", (unsigned long long)round->index,
              why_undecided, buf_str(&digests));
    buf_close(&digests);
}

/*
 * Decides which nodes are wrong. Without a majority, waits for all voters: a missing answer may still complete a
 * majority.
 */
static void judge_round(struct cluster *cluster)
{
    const struct digest_round *round = &cluster->digest.round;
    unsigned voters = configuration_voters(driver_configuration(cluster->driver));
    const struct digest_answer *majority = find_majority(cluster, voters);
    const struct digest_answer *right = majority != NULL ? majority : answer_of(round, cluster->id);
    if (majority == NULL && (right == NULL || count_voters(cluster, NULL) < voters)) {
        log_undecided(cluster, "Which is right is decided when more voters take part: start or upgrade them");
        return;
    }
    if (majority != NULL && 2 * count_independent(cluster, majority) <= voters) {
        log_undecided(cluster,
                      "Nodes of the majority have copied their state from each other, so none is repaired: see "
                      "docs/operating/damage.md");
        return;
    }
    for (unsigned i = 0; i < round->n_answers; i++)
        if (!agree(&round->answers[i], right))
            tell_verdict(cluster, round->answers[i].id, majority != NULL);
}

static void end_round(struct cluster *cluster)
{
    struct cluster_digest *digest = &cluster->digest;
    struct digest_round *round = &digest->round;
    bool differs = false;
    for (unsigned i = 1; i < round->n_answers; i++)
        differs = differs || !agree(&round->answers[0], &round->answers[i]);
    if (differs && round->is_repeated)
        judge_round(cluster);
    if (round->n_answers > 1 && !differs)
        atomic_fetch_add(&digest->comparisons, 1);
    if (round->n_answers > 2 && round->n_answers == round->n_asked && !differs)
        digest->unanimous = round->number;
    round->is_repeated = differs && !round->is_repeated;
    round->number = 0;
}

static void take_answer(struct cluster *cluster, uint64_t from, uint64_t number, const unsigned char *digest,
                        uint64_t source)
{
    struct digest_round *round = &cluster->digest.round;
    if (number == 0 || number != round->number || answer_of(round, from) != NULL ||
        round->n_answers == CLUSTER_MEMBERS_MAX)
        return;
    struct digest_answer *answer = &round->answers[round->n_answers++];
    answer->id = from;
    answer->source = source;
    memcpy(answer->digest, digest, sizeof answer->digest);
    if (round->n_answers == round->n_asked)
        end_round(cluster);
}

void cluster_digest_answered(struct cluster *cluster, uint64_t from, struct reader *reader)
{
    uint64_t number = reader_u64(reader);
    const unsigned char *digest = reader_bytes(reader, STORE_DIGEST_SIZE);
    uint64_t source = reader_u64(reader);
    if (!reader->failed)
        take_answer(cluster, from, number, digest, source);
}

/* ---- Each node reads its slice ---- */

/* Runs on the loop after the slice is hashed. Every node records the next key, so a new leader continues there. */
static void run_digested(struct cluster *cluster, struct task *task)
{
    struct slice_task *slice = (struct slice_task *)task;
    struct cluster_digest *digest = &cluster->digest;
    struct buf frame = BUF_INIT;
    if (cluster->driver != NULL && slice->round == digest->asked && !cluster_is_damaged(cluster)) {
        digest->answered = slice->round;
        digest->answered_index = slice->index;
        memcpy(digest->from, slice->from, sizeof digest->from);
        memcpy(digest->next, slice->result.next, sizeof digest->next);
        buf_put_u64(&frame, slice->round);
        buf_put(&frame, slice->result.digest, sizeof slice->result.digest);
        buf_put_u64(&frame, cluster_source_id(cluster));
        if (slice->leader == cluster->id)
            take_answer(cluster, cluster->id, slice->round, slice->result.digest, cluster_source_id(cluster));
        else
            cluster_frame_send(cluster, slice->leader, FRAME_DIGEST, frame.data, frame.len);
    }
    buf_close(&frame);
    free(slice);
}

/* Hashes only the last of the queued slices; the earlier ones are obsolete. */
void cluster_digest_tasks(struct cluster *cluster, struct task *tasks)
{
    for (struct task *next; tasks != NULL; tasks = next) {
        struct slice_task *slice = (struct slice_task *)tasks;
        next = tasks->next;
        bool is_read =
            next == NULL && store_digest_slice(slice->view, slice->from, slice->bytes, &slice->result, NULL) == OK;
        store_view_end(slice->view);
        slice->task.run = run_digested;
        if (is_read)
            cluster_post(cluster, &slice->task);
        else
            free(slice);
    }
}

static void read_slice(struct cluster *cluster, const struct slice_task *wanted, uint64_t unanimous)
{
    if (unanimous != 0 && unanimous == cluster->digest.answered)
        cluster_source_confirm(cluster, cluster->digest.from, cluster->digest.next);
    struct slice_task *slice = must_have(malloc(sizeof *slice));
    *slice = *wanted;
    cluster->digest.asked = slice->round;
    cluster_apply_slice(cluster, slice);
}

void cluster_digest_asked(struct cluster *cluster, uint64_t from, struct reader *reader)
{
    struct driver_standing standing;
    struct slice_task slice = {.leader = from};
    slice.round = reader_u64(reader);
    slice.index = reader_u64(reader);
    const unsigned char *key = reader_bytes(reader, STORE_KEY_SIZE);
    slice.bytes = reader_u32(reader);
    uint64_t unanimous = reader_u64(reader);
    driver_standing(cluster->driver, &standing);
    if (reader->failed || from != standing.leader || from == cluster->id || slice.bytes > SLICE_BYTES_MAX ||
        cluster_is_damaged(cluster))
        return;
    memcpy(slice.from, key, sizeof slice.from);
    read_slice(cluster, &slice, unanimous);
}

/* ---- The leader starts a round ---- */

static unsigned ask_peers(struct cluster *cluster, const struct slice_task *slice)
{
    struct buf frame = BUF_INIT;
    unsigned n = 0;
    buf_put_u64(&frame, slice->round);
    buf_put_u64(&frame, slice->index);
    buf_put(&frame, slice->from, sizeof slice->from);
    buf_put_u32(&frame, slice->bytes);
    buf_put_u64(&frame, cluster->digest.unanimous);
    for (unsigned i = 0; i < cluster->n_peers; i++) {
        if (!cluster_peer_has_sound_state(&cluster->peers[i]))
            continue;
        cluster_frame_send(cluster, cluster->peers[i].id, FRAME_DIGEST_ASK, frame.data, frame.len);
        n++;
    }
    buf_close(&frame);
    return n;
}

static void begin_round(struct cluster *cluster, uint64_t index)
{
    struct digest_round *round = &cluster->digest.round;
    struct slice_task slice = {.leader = cluster->id, .index = index, .bytes = SLICE_BYTES};
    if (!round->is_repeated)
        memcpy(round->from, cluster->digest.next, sizeof round->from);
    memcpy(slice.from, round->from, sizeof slice.from);
    random_bytes(&slice.round, sizeof slice.round);
    round->began = cluster_now();
    round->index = index;
    round->n_answers = 0;
    round->n_asked = 1 + ask_peers(cluster, &slice);
    if (round->n_asked == 1)
        return;
    round->number = slice.round;
    read_slice(cluster, &slice, cluster->digest.unanimous);
}

void cluster_digest_tick(struct cluster *cluster)
{
    struct digest_round *round = &cluster->digest.round;
    struct driver_standing standing;
    if (cluster->driver == NULL)
        return;
    driver_standing(cluster->driver, &standing);
    if (standing.role != CLUSTER_LEADER) {
        round->number = 0;
        round->is_repeated = false;
    } else if (round->number != 0 && cluster_now() >= round->began + ANSWER_MS) {
        end_round(cluster);
    } else if (round->number == 0 && (round->is_repeated || cluster_now() >= round->began + ROUND_MS)) {
        begin_round(cluster, standing.last);
    }
}
