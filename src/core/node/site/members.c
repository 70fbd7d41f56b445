/* SPDX-License-Identifier: Apache-2.0 */
/* members.c — what a secondary's nodes know of each other. A note is NOTE_FINDINGS u8 ‖ {findings, namespace_rules}. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_text.h"
#include "core/node/site/site_private.h"
#include "core/records/plugin/monitor.h"

#define NOTE_FINDINGS 32
#define SILENCE_MS    5000

struct report {
    char node_id[CLUSTER_NODE_ID_MAX];
    unsigned findings;
    int64_t namespace_rules;
    int64_t received_ms; /* steady clock */
};

struct site_members {
    atomic_uint_least64_t settled_epoch; /* in which this node has led for long enough to hear from everybody */
    uint64_t epoch;                      /* these two belong to the caller of site_members_report() */
    int64_t epoch_began_ms;
    pthread_mutex_t mutex; /* guards the reports */
    struct report reports[CLUSTER_MEMBERS_MAX];
};

struct site_members *site_members_new(void)
{
    struct site_members *members = must_have(calloc(1, sizeof *members));
    pthread_mutex_init(&members->mutex, NULL);
    return members;
}

void site_members_free(struct site_members *members)
{
    pthread_mutex_destroy(&members->mutex);
    free(members);
}

/* ---- Reports ---- */

/* Under the mutex: the node's report, or else the oldest. */
static struct report *find_slot(struct site_members *members, const char *node_id)
{
    struct report *oldest = members->reports;
    for (struct report *report = members->reports; report < members->reports + CLUSTER_MEMBERS_MAX; report++) {
        if (strcmp(report->node_id, node_id) == 0)
            return report;
        if (report->received_ms < oldest->received_ms)
            oldest = report;
    }
    return oldest;
}

static void keep_report(struct site_members *members, const char *node_id, const json_t *body)
{
    struct report report = {.findings = (unsigned)site_number(body, "findings"),
                            .namespace_rules = site_number(body, "namespace_rules"),
                            .received_ms = clock_steady_ms()};
    snprintf(report.node_id, sizeof report.node_id, "%s", node_id);
    pthread_mutex_lock(&members->mutex);
    *find_slot(members, node_id) = report;
    pthread_mutex_unlock(&members->mutex);
}

bool site_take_note(struct site *site, const char *node_id, const void *note, size_t len)
{
    const char *bytes = note;
    json_t *body = NULL;
    if (len == 0 || bytes[0] != NOTE_FINDINGS)
        return outage_take_note(site, note, len);
    if (json_parse(bytes + 1, len - 1, &body, NULL) == OK)
        keep_report(site->members, node_id, body);
    json_decref(body);
    return true;
}

static void note_epoch(struct site_members *members, uint64_t epoch)
{
    if (epoch != members->epoch)
        members->epoch_began_ms = clock_steady_ms();
    members->epoch = epoch;
    if (epoch != 0 && clock_steady_ms() - members->epoch_began_ms >= SILENCE_MS)
        atomic_store(&members->settled_epoch, epoch);
}

void site_members_report(struct core *core, unsigned findings)
{
    struct site *site = core->node->site;
    struct buf note = BUF_INIT;
    json_t *body =
        json_pack("{s:I, s:I}", "findings", (json_int_t)findings, "namespace_rules", (json_int_t)site->namespace_rules);
    buf_put_u8(&note, NOTE_FINDINGS);
    json_put(&note, body);
    cluster_send_note(core->cluster, NULL, note.data, note.len);
    keep_report(site->members, core->options.node_id, body);
    note_epoch(site->members, site_epoch(core));
    json_decref(body);
    buf_close(&note);
}

/* ---- On the leader ---- */

static unsigned reported_findings(struct site_members *members, const char *node_id, int64_t namespace_rules)
{
    pthread_mutex_lock(&members->mutex);
    const struct report report = *find_slot(members, node_id);
    pthread_mutex_unlock(&members->mutex);
    if (strcmp(report.node_id, node_id) != 0)
        return 0;
    bool differs = namespace_rules != 0 && report.namespace_rules != namespace_rules;
    return report.findings | (differs ? FOUND_OTHER_NAMESPACES : 0);
}

static unsigned findings_of_candidate(struct core *core, const struct cluster_member *member, int64_t namespace_rules)
{
    unsigned findings = reported_findings(core->node->site->members, member->node_id, namespace_rules);
    if (member->self ? barrier_is_sealed(core->barrier) : member->sealed)
        findings |= FOUND_SEALED;
    if (member->self ? plugin_monitor_is_degraded(core) : member->degraded)
        findings |= FOUND_MISSING_PLUGIN;
    if (llabs(member->clock_skew_ms) > SITE_SKEW_MAX_MS)
        findings |= FOUND_WRONG_CLOCK;
    return findings;
}

unsigned site_member_findings(struct core *core, const struct cluster_member *member, int64_t namespace_rules)
{
    if (!member->self && (member->last_contact_ms < 0 || member->last_contact_ms >= SILENCE_MS)) {
        uint64_t epoch = site_epoch(core);
        return epoch != 0 && epoch == atomic_load(&core->node->site->members->settled_epoch) ? FOUND_ABSENT : 0;
    }
    bool may_lead = member->self || (!member->non_leader && !member->non_voter);
    return (member->damaged ? FOUND_DAMAGED : 0) |
           (may_lead ? findings_of_candidate(core, member, namespace_rules) : 0);
}
