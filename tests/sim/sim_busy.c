/* SPDX-License-Identifier: Apache-2.0 */
/* Trials with nodes that pause for longer than an election timeout. */
#include "sim.h"

static void pause_for(struct node *node, uint64_t ms)
{
    node->busy_until = node->paused_until = node->world->now + ms;
}

void sim_leader_is_busy(struct world *world, struct node *leader)
{
    uint64_t before = world->stats.elections;
    for (int i = 0; i < 10 && leader != NULL; i++, leader = sim_leader(world)) {
        pause_for(leader, 500);
        sim_trial_run(world, 2000, true);
    }
    if (world->stats.elections > before + 3)
        sim_fail(world, "short pauses of the leader cause %llu elections",
                 (unsigned long long)(world->stats.elections - before));
    if (leader != NULL)
        pause_for(leader, 60000);
    if (!sim_trial_serves_within(world, 8000))
        sim_fail(world, "a leader that stays silent is not replaced");
}

void sim_majority_is_busy(struct world *world, struct node *leader)
{
    for (unsigned i = 0; i < world->n; i++)
        if (&world->nodes[i] != leader)
            pause_for(&world->nodes[i], 10000);
    sim_trial_run(world, 1500, true);
    if (!sim_node_leads(leader))
        sim_fail(world, "node %u resigns after a short pause of its majority", leader->number);
    sim_trial_run(world, 6000, true);
    if (sim_node_leads(leader))
        sim_fail(world, "node %u leads on without a majority", leader->number);
}
