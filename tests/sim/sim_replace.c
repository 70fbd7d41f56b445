/* SPDX-License-Identifier: Apache-2.0 */
/* Trials of autopilot: it replaces a voter that stays dead, and removes none that is alive. */
#include <stdio.h>
#include <string.h>

#include "raft/driver/driver_private.h"
#include "sim.h"

#define WITHIN_MS 30000 /* with non_leader nodes, an election can take 6 s */
#define STEP_MS   100

static void tell_autopilot(struct world *world)
{
    for (unsigned i = 0; i < world->n; i++)
        if (world->nodes[i].driver != NULL)
            driver_set_autopilot(world->nodes[i].driver, &world->autopilot);
}

static void clean_up_dead(struct world *world, unsigned min_quorum, uint64_t dead_after_ms)
{
    cluster_autopilot_default(&world->autopilot);
    world->autopilot.cleanup_dead_servers = true;
    world->autopilot.min_quorum = min_quorum;
    world->autopilot.dead_after_ms = dead_after_ms;
    world->autopilot.stabilization_ms = sim_random(world, 1500);
    tell_autopilot(world);
}

/* Replaces the node with a new machine that has a new name and an empty disk. */
static void replace_machine(struct node *node)
{
    sim_node_crash(node);
    sim_disk_wipe(node);
    snprintf(node->name, sizeof node->name, "r%u", node->number);
    node->invited = 0;
    sim_node_start(node);
}

static void ask_to_join(struct node *leader, struct node *node)
{
    struct member member;
    if (configuration_find(driver_configuration(leader->driver), node->id) == NULL &&
        member_make(node->name, "node:5", false, &member, NULL) == OK && sim_node_invite(leader, node))
        (void)driver_add_member(leader->driver, node->id, &member, NULL, NULL);
}

static bool replaces(struct world *world, struct node *node, uint64_t dead, unsigned within_ms)
{
    for (unsigned ms = 0; ms < within_ms && !world->failed; ms += STEP_MS) {
        sim_trial_run(world, STEP_MS, true);
        struct node *leader = sim_leader(world);
        if (leader == NULL)
            continue;
        if (sim_is_voter(leader, node) && driver_member(leader->driver, dead) == NULL)
            return true;
        ask_to_join(leader, node);
    }
    return false;
}

void sim_voter_is_replaced(struct world *world, struct node *leader)
{
    struct node *node = sim_random(world, 2) == 0 ? leader : sim_other_voter(world, leader);
    uint64_t dead = node->id;
    clean_up_dead(world, configuration_voters(driver_configuration(leader->driver)), 600 + sim_random(world, 2000));
    replace_machine(node);
    if (!replaces(world, node, dead, WITHIN_MS)) {
        sim_fail(world, "node %u does not take the place of a voter that stays dead", node->number);
        return;
    }
    world->stats.replaced++;
    sim_trial_keep_members(world);
    leader = sim_leader(world);
    sim_node_crash(leader);
    if (!sim_trial_serves_within(world, WITHIN_MS))
        sim_fail(world, "the cluster does not survive a second failure after node %u was replaced", node->number);
    sim_node_start(leader);
    sim_trial_converge(world, "a voter was replaced");
}

/*
 * Pauses all nodes for longer than the dead-member threshold, as when the host of their virtual machines is suspended.
 */
void sim_all_are_suspended(struct world *world, struct node *leader)
{
    unsigned members = driver_configuration(leader->driver)->n;
    clean_up_dead(world, 2, 2000);
    for (unsigned i = 0; i < world->n; i++)
        world->nodes[i].paused_until = world->now + 3000 + sim_random(world, 200);
    sim_run_until(world, world->now + 6000);
    if (driver_configuration(leader->driver)->n != members)
        sim_fail(world, "a live member was removed after all nodes were suspended");
}

/* Every term is shorter than both the silence needed to remove a member and the stable time needed to promote one. */
void sim_replaced_amid_elections(struct world *world, struct node *leader)
{
    struct node *node = sim_other_voter(world, leader);
    uint64_t dead = node->id;
    clean_up_dead(world, configuration_voters(driver_configuration(leader->driver)), 8000);
    world->autopilot.stabilization_ms = 6000;
    tell_autopilot(world);
    replace_machine(node);
    node->name[0] = 's'; /* the node may have been replaced before */
    for (int term = 0; term < 8; term++) {
        if (replaces(world, node, dead, 4000))
            return;
        if ((leader = sim_leader(world)) != NULL)
            (void)driver_transfer(leader->driver, 0, 0, NULL, NULL);
    }
    sim_fail(world, "elections keep node %u from replacing a dead voter", node->number);
}

/* Time without a leader must not count as silence of the member that reconnects last. */
void sim_network_returns_slowly(struct world *world, struct node *leader)
{
    const struct node *last = sim_other_voter(world, leader);
    clean_up_dead(world, 2, 15000);
    memset(world->cut, true, sizeof world->cut);
    sim_trial_run(world, 20000, false);
    for (unsigned a = 0; a < world->n; a++)
        for (unsigned b = 0; b < world->n; b++)
            world->cut[a][b] = a == last->number || b == last->number;
    sim_trial_run(world, 6000, false);
    if (driver_member(leader->driver, last->id) == NULL)
        sim_fail(world, "node %u was removed for an outage of the whole network", last->number);
}
