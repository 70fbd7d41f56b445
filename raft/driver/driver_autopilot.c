/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a leader does with the members by itself: it gives a vote to who has caught up, and takes out who is gone for
 * good. When it may do so says struct cluster_autopilot, with Vault's words.
 */
#include "base/log.h"
#include "raft/driver/driver_private.h"

#define CAUGHT_UP 16
/* Fewer voters than this bear no loss at all: they get another one as soon as there is one. */
#define SAFE_VOTERS 3

#define DAY_MS 86400000u

#define LAST_CALL_TIMEOUTS 5 /* election timeouts */
#define LOG_FIRST_MS       2000
#define LOG_AGAIN_MS       60000

/* A change that is due and cannot be made yet. */
struct obstacle {
    const char *change; /* NULL: there is none */
    uint64_t member;
    char waits_for[128];
};

void cluster_autopilot_default(struct cluster_autopilot *ret)
{
    *ret = (struct cluster_autopilot){
        .last_contact_ms = 10000, .dead_after_ms = DAY_MS, .max_trailing_logs = 1000, .stabilization_ms = 10000};
}

void driver_set_autopilot(struct driver *driver, const struct cluster_autopilot *autopilot)
{
    driver->autopilot = *autopilot;
}

/* ---- Promotion ---- */

bool driver_is_ready(struct driver *driver, const struct raft_server *server)
{
    return driver_is_online(driver, server->id) &&
           driver_match(driver, server->id) + CAUGHT_UP >= tail_last(&driver->tail);
}

/* Long enough well that it will not cost the cluster its majority by leaving again soon. */
static bool is_stable(const struct driver *driver, uint64_t id)
{
    uint64_t since = driver_stable_since(driver, id);
    if (configuration_voters(&driver->raft.configuration) < SAFE_VOTERS)
        return true;
    return since != 0 && driver_now(driver) - since >= driver->autopilot.stabilization_ms;
}

static bool is_due(struct driver *driver, const struct raft_server *server)
{
    struct member member;
    return server->role == RAFT_STANDBY && member_parse(server->address, &member) == OK && !member.non_voter &&
           driver_is_ready(driver, server) && is_stable(driver, server->id);
}

static void promote(struct driver *driver, struct obstacle *ret_obstacle)
{
    const struct raft_configuration *members = &driver->raft.configuration;
    for (unsigned i = 0; i < members->n; i++) {
        if (!is_due(driver, &members->servers[i]))
            continue;
        struct raft_configuration next;
        configuration_copy(members, &next);
        next.servers[i].role = RAFT_VOTER;
        struct obstacle obstacle = {"promotion", next.servers[i].id, "room in the log"};
        if (driver_propose(driver, &next, obstacle.waits_for, sizeof obstacle.waits_for))
            log_info("raft", "member %s becomes a voter", next.servers[i].address);
        else
            *ret_obstacle = obstacle;
        raft_configuration_close(&next);
        return; /* one at a time */
    }
}

/* ---- After a recovery ---- */

/* Who was not told of it, or has an older number of a member, learns it so. */
static void affirm(struct driver *driver)
{
    char why[128] = "";
    struct raft_configuration same;
    configuration_copy(&driver->raft.configuration, &same);
    driver->options.affirm_members = !driver_propose(driver, &same, why, sizeof why);
    raft_configuration_close(&same);
}

/* ---- Dead servers ---- */

/* A member's silence may be this node's own, if it was suspended: then all get some more heartbeats to answer. */
static bool has_listened(struct driver *driver)
{
    uint64_t now = driver_now(driver), timeout = driver->options.election_ms;
    if (now > driver->listened_at + timeout)
        driver->listening_since = now;
    driver->listened_at = now;
    return now >= driver->listening_since + LAST_CALL_TIMEOUTS * timeout;
}

/* A removal is never left pending, because the member may be back by the time it can be made. */
static bool may_remove(struct driver *driver, const struct raft_server *server, struct obstacle *ret_obstacle)
{
    struct obstacle obstacle = {"removal", server->id, "a new voter, because of min_quorum"};
    bool is_spare =
        server->role != RAFT_VOTER || configuration_voters(&driver->raft.configuration) > driver->autopilot.min_quorum;
    if (is_spare && driver_may_remove(driver, server->id, obstacle.waits_for, sizeof obstacle.waits_for))
        return true;
    if (ret_obstacle->change == NULL)
        *ret_obstacle = obstacle;
    return false;
}

static void remove_dead(struct driver *driver, struct obstacle *ret_obstacle)
{
    const struct raft_configuration *members = &driver->raft.configuration;
    for (unsigned i = 0; i < members->n; i++) {
        const struct raft_server *server = &members->servers[i];
        if (driver_silent_ms(driver, server->id) <= driver->autopilot.dead_after_ms ||
            !may_remove(driver, server, ret_obstacle))
            continue;
        log_warn("raft", "removing member %s: it has not been heard from for %llu s", server->address,
                 (unsigned long long)(driver->autopilot.dead_after_ms / 1000));
        (void)driver_remove_member(driver, server->id, NULL, NULL);
        return; /* one at a time */
    }
}

/* Only one that lasts: most are gone with the next heartbeat. */
static void log_obstacle(struct driver *driver, const struct obstacle *obstacle)
{
    struct member member;
    uint64_t now = driver_now(driver);
    if (obstacle->change == NULL) {
        driver->autopilot_log_at = 0;
    } else if (driver->autopilot_log_at == 0) {
        driver->autopilot_log_at = now + LOG_FIRST_MS;
    } else if (now >= driver->autopilot_log_at) {
        driver->autopilot_log_at = now + LOG_AGAIN_MS;
        log_warn("raft", "the %s of member %s is waiting for %s", obstacle->change,
                 driver_name_of(driver, obstacle->member, &member), obstacle->waits_for);
    }
}

void driver_autopilot_tick(struct driver *driver)
{
    struct obstacle obstacle = {0};
    if (!driver_leads(driver))
        return;
    driver_health_watch(driver);
    bool may_judge = has_listened(driver);
    if (may_judge)
        driver_health_share(driver);
    if (driver->change.stage != CHANGE_NONE)
        return;
    if (driver->options.affirm_members)
        affirm(driver);
    promote(driver, &obstacle);
    if (driver->autopilot.cleanup_dead_servers && may_judge)
        remove_dead(driver, &obstacle);
    log_obstacle(driver, &obstacle);
}
