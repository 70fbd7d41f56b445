/* SPDX-License-Identifier: Apache-2.0 */
/* Who joins a cluster, leaves it, or was away for long; as cluster_test.c. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "cluster_rig.h"

static void a_removed_member_is_a_member_no_more(void **state)
{
    (void)state;
    struct err err = {0};
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    rig_form(3);
    int leader = rig_leader(), other = (leader + 1) % 3;
    assert_int_equal(cluster_remove_member(rig.nodes[leader].cluster, "nobody", &err), ERR_NOTFOUND);
    assert_int_equal(cluster_remove_member(rig.nodes[leader].cluster, rig.nodes[other].node_id, &err), OK);
    assert_int_equal(cluster_members(rig.nodes[leader].cluster, members, &index), 2);
    rig_must_put(leader, 1, 100);
    /* The leader itself: it hands over first. */
    assert_int_equal(cluster_remove_member(rig.nodes[leader].cluster, rig.nodes[leader].node_id, &err), OK);
    int last = (leader + 2) % 3;
    assert_int_equal(cluster_members(rig.nodes[last].cluster, members, &index), 1);
    rig_stop(leader);
    assert_int_equal(rig_leader(), last);
    assert_int_equal(cluster_remove_member(rig.nodes[last].cluster, rig.nodes[last].node_id, &err), ERR_INVALID);
    rig_must_put(last, 2, 100);
}

static void a_member_with_a_new_disk_is_replaced(void **state)
{
    (void)state;
    rig_form(3);
    int leader = rig_leader(), other = (leader + 1) % 3;
    rig_must_put(leader, 1, 100);
    rig_stop(other);
    char command[300];
    snprintf(command, sizeof command, "rm -r '%s'", rig.nodes[other].dir);
    assert_int_equal(system(command), 0);
    rig_must_put(leader, 2, 100);
    rig_start(other);
    rig_join(other, false);
    rig_wait_voters(3);
    rig_wait_equal();
    assert_true(rig_has(other, 1));
}

static void only_a_leader_adds_members(void **state)
{
    (void)state;
    struct err err = {0};
    struct buf csr = BUF_INIT;
    rig_start(0);
    assert_int_equal(cluster_join_request(rig.nodes[0].cluster, &csr, &err), OK);
    assert_int_equal(cluster_add_member(rig.nodes[0].cluster, buf_str(&csr), "x", "127.0.0.1:1", false, &err),
                     ERR_NOTLEADER);
    buf_close(&csr);
}

static void a_member_that_lags_too_far_gets_the_state(void **state)
{
    (void)state;
    setenv("COFFER_FAILPOINTS", "raft.keep_few_bytes=error", true);
    rig_form(3);
    int leader = rig_leader(), other = (leader + 1) % 3;
    rig_stop(other);
    /* More than the log keeps: 4 MiB here. */
    for (uint64_t n = 1; n <= 90; n++)
        rig_must_put(leader, n, 64u << 10);
    rig_start(other);
    rig_wait_equal();
    assert_true(rig_has(other, 1));
    /* And a new member, who has nothing. */
    rig_start(3);
    rig_join(3, false);
    rig_wait_equal(); /* its 10 s of stabilization begin only now */
    rig_wait_voters(4);
    rig_wait_equal();
    assert_true(rig_has(3, 90));
    unsetenv("COFFER_FAILPOINTS");
}

static void *join_one(void *arg)
{
    rig_join((int)(intptr_t)arg, false);
    return NULL;
}

static void several_who_join_at_once_all_become_members(void **state)
{
    (void)state;
    pthread_t threads[RIG_NODES];
    for (int i = 0; i < RIG_NODES; i++)
        rig_start(i);
    rig_bootstrap();
    for (int i = 1; i < RIG_NODES; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, join_one, (void *)(intptr_t)i), 0);
    for (int i = 1; i < RIG_NODES; i++)
        pthread_join(threads[i], NULL);
    rig_wait_voters(RIG_NODES);
    rig_must_put(rig_leader(), 1, 100);
    rig_wait_equal();
}

struct change {
    pthread_t thread;
    struct cluster *leader;
    const char *node_id;
    int rc;
};

static void *remove_one(void *arg)
{
    struct change *change = arg;
    struct err err = {0};
    change->rc = cluster_remove_member(change->leader, change->node_id, &err);
    return NULL;
}

static void *demote_one(void *arg)
{
    struct change *change = arg;
    struct err err = {0};
    change->rc = cluster_set_voter(change->leader, change->node_id, false, &err);
    return NULL;
}

/* Asks the leader for a change of n other members at the same time. Each has to succeed. */
static void change_at_once(int leader, int n, void *(*ask)(void *))
{
    struct change changes[RIG_NODES];
    for (int i = 0; i < n; i++) {
        changes[i] = (struct change){.leader = rig.nodes[leader].cluster,
                                     .node_id = rig.nodes[(leader + 1 + i) % RIG_NODES].node_id};
        assert_int_equal(pthread_create(&changes[i].thread, NULL, ask, &changes[i]), 0);
    }
    for (int i = 0; i < n; i++)
        pthread_join(changes[i].thread, NULL);
    for (int i = 0; i < n; i++)
        assert_int_equal(changes[i].rc, OK);
}

static void several_who_are_removed_at_once_are_all_removed(void **state)
{
    (void)state;
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    rig_form(RIG_NODES);
    int leader = rig_leader();
    change_at_once(leader, RIG_NODES - 1, remove_one);
    assert_int_equal(cluster_members(rig.nodes[leader].cluster, members, &index), 1);
}

static void several_who_are_demoted_at_once_all_lose_their_votes(void **state)
{
    (void)state;
    rig_form(RIG_NODES);
    change_at_once(rig_leader(), RIG_NODES - 2, demote_one);
    rig_wait_voters(2);
}

int main(int argc, char **argv)
{
    static const struct CMUnitTest tests[] = {
        RIG_TEST("a removed member is a member no more", a_removed_member_is_a_member_no_more),
        RIG_TEST("a member with a new disk is replaced", a_member_with_a_new_disk_is_replaced),
        RIG_TEST("only a leader adds members", only_a_leader_adds_members),
        RIG_TEST("a member that lags too far gets the state", a_member_that_lags_too_far_gets_the_state),
        RIG_TEST("several who join at once all become members", several_who_join_at_once_all_become_members),
        RIG_TEST("several who are removed at once are all removed", several_who_are_removed_at_once_are_all_removed),
        RIG_TEST("several who are demoted at once all lose their votes",
                 several_who_are_demoted_at_once_all_lose_their_votes),

    };
    if (argc > 1) /* one of them: its sentence, or with * a part of it */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
