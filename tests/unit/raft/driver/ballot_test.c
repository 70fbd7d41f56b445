/* SPDX-License-Identifier: Apache-2.0 */
/* Who is elected when a leader dies, and how soon: node 1 follows 2, and 3 asks for its vote. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "driver_rig.h"

#define ELECTION_MS 300

static struct driver_rig rig;

static int follow_2(void **state)
{
    (void)state;
    rig = (struct driver_rig){0};
    rig_voters(&rig, 3);
    rig_pass(&rig, 10); /* not for as long as it takes to stand */
    for (int i = 0; i < 10; i++) {
        rig_append(&rig, 2, 1, 1, 1, 1, NULL, 0);
        rig_pass(&rig, 50);
    }
    rig_append(&rig, 2, 1, 1, 1, 1, NULL, 0);
    rig_forget_sent(&rig);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rig_end(&rig);
    return 0;
}

static void ask(void)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE};
    message.request_vote.term = 2;
    message.request_vote.candidate_id = 3;
    message.request_vote.last_log_index = message.request_vote.last_log_term = 1;
    message.request_vote.pre_vote = true;
    rig_deliver(&rig, 3, &message, NULL);
}

static void a_question_that_comes_too_early_is_answered_as_soon_as_it_can_be(void **state)
{
    (void)state;
    rig_pass(&rig, ELECTION_MS - 20);
    ask();
    rig_pass(&rig, 19);
    assert_null(rig_last(&rig, 3, RAFT_REQUEST_VOTE_RESULT));
    rig_pass(&rig, 1);
    assert_true(rig_last(&rig, 3, RAFT_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
}

static void grant_pre_vote(void)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE_RESULT};
    message.request_vote_result.version = 2;
    message.request_vote_result.term = rig.term + 1;
    message.request_vote_result.vote_granted = message.request_vote_result.pre_vote = true;
    rig_deliver(&rig, 3, &message, NULL);
}

static void a_candidate_that_nobody_answers_takes_no_further_term_until_one_would_vote_for_it(void **state)
{
    (void)state;
    while (rig_last(&rig, 3, RAFT_REQUEST_VOTE) == NULL)
        rig_pass(&rig, 1);
    grant_pre_vote();
    assert_int_equal(rig.term, 2);
    for (int i = 0; i < 10; i++)
        rig_pass(&rig, ELECTION_MS);
    assert_int_equal(rig.term, 2);
    assert_true(rig_last(&rig, 3, RAFT_REQUEST_VOTE)->request_vote.pre_vote);
    grant_pre_vote();
    assert_int_equal(rig.term, 3);
}

static void it_is_refused_if_the_leader_was_heard_meanwhile(void **state)
{
    (void)state;
    rig_pass(&rig, ELECTION_MS - 20);
    ask();
    rig_append(&rig, 2, 1, 1, 1, 1, NULL, 0);
    rig_pass(&rig, 20);
    assert_false(rig_last(&rig, 3, RAFT_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
}

static void who_lost_the_link_to_its_leader_stands_after_one_timeout_and_not_before(void **state)
{
    (void)state;
    driver_link_down(rig.driver, 2);
    rig_pass(&rig, ELECTION_MS - 1);
    assert_null(rig_last(&rig, 3, RAFT_REQUEST_VOTE));
    rig_pass(&rig, 2);
    assert_non_null(rig_last(&rig, 3, RAFT_REQUEST_VOTE));
}

static void a_lost_link_to_another_changes_nothing(void **state)
{
    (void)state;
    driver_link_down(rig.driver, 3);
    rig_pass(&rig, ELECTION_MS + 2);
    assert_null(rig_last(&rig, 3, RAFT_REQUEST_VOTE));
}

static void of_two_that_stand_at_once_the_lower_votes_for_the_higher(void **state)
{
    (void)state;
    driver_link_down(rig.driver, 2);
    rig_pass(&rig, ELECTION_MS + 1);
    ask();
    assert_true(rig_last(&rig, 3, RAFT_REQUEST_VOTE_RESULT)->request_vote_result.vote_granted);
}

/* Of a long entry its parts come: they say that the leader is alive, as a heartbeat would. */
static void who_was_asked_while_its_leader_was_silent_still_follows_it(void **state)
{
    (void)state;
    rig_pass(&rig, ELECTION_MS - 1);
    ask();
    rig_pass(&rig, 1);
    assert_non_null(rig_last(&rig, 3, RAFT_REQUEST_VOTE_RESULT));
    driver_alive(rig.driver, 2, 1);
    rig_pass(&rig, ELECTION_MS - 1);
    assert_null(rig_last(&rig, 3, RAFT_REQUEST_VOTE));
}

/* Most of the times that are drawn by lot are longer. */
static void a_link_that_is_back_gives_back_the_time_that_was_drawn(void **state)
{
    (void)state;
    int patient = 0;
    for (int i = 0; i < 10; i++) {
        driver_link_down(rig.driver, 2);
        driver_link_up(rig.driver, 2);
        patient += driver_deadline(rig.driver) > rig.now + ELECTION_MS + 10;
    }
    assert_true(patient > 0);
}

static uint64_t term_after_word_of(uint64_t from, uint64_t term)
{
    struct driver_standing standing;
    rig_append(&rig, from, term, 1, 1, 1, NULL, 0);
    driver_standing(rig.driver, &standing);
    return standing.term;
}

static void who_is_no_member_does_not_lead_even_where_nobody_does(void **state)
{
    (void)state;
    assert_int_equal(term_after_word_of(9, 5), 1);
    rig_pass(&rig, ELECTION_MS);
    assert_int_equal(term_after_word_of(9, 5), 1);
}

static bool grants_after(uint64_t ms)
{
    rig_pass(&rig, ms);
    rig_forget_sent(&rig);
    ask();
    const struct raft_message *answer = rig_last(&rig, 3, RAFT_REQUEST_VOTE_RESULT);
    return answer != NULL && answer->request_vote_result.vote_granted;
}

static void start_unheard(void)
{
    rig_end(&rig);
    rig = (struct driver_rig){.without_statuses = true};
    rig_disk(&rig, rig_members(1, 1, 3, 4));
    rig_begin(&rig);
}

static void a_new_start_waits_briefly_for_a_voter_that_is_down(void **state)
{
    (void)state;
    start_unheard();
    assert_false(grants_after(1100));
    assert_true(grants_after(100));
}

static void a_new_start_waits_for_the_status_of_a_reachable_voter(void **state)
{
    (void)state;
    start_unheard();
    driver_link_up(rig.driver, 2);
    assert_false(grants_after(4000));
    driver_peer_committed(rig.driver, 2, (struct position){1, 1});
    assert_true(grants_after(0));
}

static void a_failover_waits_for_no_status(void **state)
{
    (void)state;
    start_unheard();
    rig_append(&rig, 2, 1, 1, 1, 1, NULL, 0);
    assert_true(grants_after(ELECTION_MS));
}

static void no_vote_is_given_or_counted_while_a_voter_has_committed_more(void **state)
{
    (void)state;
    driver_peer_committed(rig.driver, 2, (struct position){5, 1});
    assert_false(grants_after(1000));
    grant_pre_vote();
    assert_int_equal(rig.term, 1);
    assert_true(grants_after(2000));
    grant_pre_vote();
    assert_int_equal(rig.term, 2);
}

#define TEST(sentence, fn)                                                                                             \
    {                                                                                                                  \
        sentence, fn, follow_2, tear_down, NULL                                                                        \
    }

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST("a question that comes too early is answered as soon as it can be",
             a_question_that_comes_too_early_is_answered_as_soon_as_it_can_be),
        TEST("it is refused if the leader was heard meanwhile", it_is_refused_if_the_leader_was_heard_meanwhile),
        TEST("who lost the link to its leader stands after one timeout, and not before",
             who_lost_the_link_to_its_leader_stands_after_one_timeout_and_not_before),
        TEST("R10: a candidate that nobody answers takes no further term until one would vote for it",
             a_candidate_that_nobody_answers_takes_no_further_term_until_one_would_vote_for_it),
        TEST("a lost link to another changes nothing", a_lost_link_to_another_changes_nothing),
        TEST("of two that stand at once the lower votes for the higher",
             of_two_that_stand_at_once_the_lower_votes_for_the_higher),
        TEST("who was asked while its leader was silent still follows it",
             who_was_asked_while_its_leader_was_silent_still_follows_it),
        TEST("a link that is back gives back the time that was drawn",
             a_link_that_is_back_gives_back_the_time_that_was_drawn),
        TEST("who is no member does not lead, even where nobody does",
             who_is_no_member_does_not_lead_even_where_nobody_does),
        TEST("a new start waits briefly for a voter that is down", a_new_start_waits_briefly_for_a_voter_that_is_down),
        TEST("a new start waits for the status of a reachable voter",
             a_new_start_waits_for_the_status_of_a_reachable_voter),
        TEST("a failover waits for no status", a_failover_waits_for_no_status),
        TEST("no vote is given or counted while a voter has committed more",
             no_vote_is_given_or_counted_while_a_voter_has_committed_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
