/* SPDX-License-Identifier: Apache-2.0 */
/* findings.c — runs the checks, and shares their results. A note is NOTE_NODE_FINDINGS and a JSON array. */
#include "core/node/findings.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/node/node_private.h"

#define NOTE_NODE_FINDINGS 40 /* older versions ignore it */
#define INTERVAL_MS        3000
#define VALID_MS           30000

const char *const finding_kind_names[FINDING_KINDS] = {
    [FINDING_SNAPSHOT] = "snapshot_failing",
    [FINDING_CERTIFICATE] = "certificate_expiring",
    [FINDING_DISK] = "disk_filling",
};

struct findings {
    struct background_job job;
    pthread_mutex_t source_mutex; /* held during a call of the source, which may wait */
    certificate_source *source;
    void *source_ctx;
    pthread_mutex_t mutex; /* guards what follows */
    json_t *own;
    json_t *peers; /* by node ID: {"findings", "expires_ms"} */
};

struct findings *findings_new(void)
{
    struct findings *findings = must_have(calloc(1, sizeof *findings));
    pthread_mutex_init(&findings->source_mutex, NULL);
    pthread_mutex_init(&findings->mutex, NULL);
    findings->own = json_array();
    findings->peers = json_object();
    return findings;
}

void findings_free(struct findings *findings)
{
    pthread_mutex_destroy(&findings->source_mutex);
    pthread_mutex_destroy(&findings->mutex);
    json_decref(findings->own);
    json_decref(findings->peers);
    free(findings);
}

void findings_set_certificates(struct core *core, certificate_source *source, void *ctx)
{
    struct findings *findings = core->node->findings;
    pthread_mutex_lock(&findings->source_mutex);
    findings->source = source;
    findings->source_ctx = ctx;
    pthread_mutex_unlock(&findings->source_mutex);
}

/* ---- Peers ---- */

static void tell_peers(struct core *core, const json_t *own)
{
    struct buf note = BUF_INIT;
    buf_put_u8(&note, NOTE_NODE_FINDINGS);
    json_put(&note, own);
    if (note.len <= CLUSTER_NOTE_MAX)
        cluster_send_note(core->cluster, NULL, note.data, note.len);
    buf_close(&note);
}

bool findings_take_note(struct findings *findings, const char *node_id, const void *note, size_t len)
{
    const char *bytes = note;
    if (len == 0 || bytes[0] != NOTE_NODE_FINDINGS)
        return false;
    json_t *report = json_pack("{s:o*, s:I}", "findings", json_read(bytes + 1, len - 1), "expires_ms",
                               (json_int_t)clock_steady_ms() + VALID_MS);
    pthread_mutex_lock(&findings->mutex);
    json_object_set_new(findings->peers, node_id, report);
    pthread_mutex_unlock(&findings->mutex);
    return true;
}

static void forget_silent_peers(json_t *peers)
{
    const char *node_id;
    json_t *report;
    void *next;
    json_object_foreach_safe(peers, next, node_id, report)
    {
        if (json_int(report, "expires_ms", 0) < clock_steady_ms())
            json_object_del(peers, node_id);
    }
}

/* ---- The job ---- */

static json_t *served_certificates(struct findings *findings)
{
    pthread_mutex_lock(&findings->source_mutex);
    json_t *certificates = findings->source != NULL ? findings->source(findings->source_ctx) : NULL;
    pthread_mutex_unlock(&findings->source_mutex);
    return certificates;
}

static int64_t run(void *arg)
{
    struct core *core = arg;
    struct findings *findings = core->node->findings;
    json_t *certificates = served_certificates(findings), *own = findings_check(core, certificates);
    json_decref(certificates);
    if (json_array_size(own) > 0 || json_array_size(findings->own) > 0) /* only this thread changes it */
        tell_peers(core, own);
    pthread_mutex_lock(&findings->mutex);
    json_decref(findings->own);
    findings->own = own;
    forget_silent_peers(findings->peers);
    pthread_mutex_unlock(&findings->mutex);
    return INTERVAL_MS;
}

void findings_start(struct core *core)
{
    job_start(&core->node->findings->job, "findings", INTERVAL_MS, run, core);
}

void findings_stop(struct core *core)
{
    job_stop(&core->node->findings->job);
}

/* ---- Results ---- */

int findings_count(struct core *core, enum finding_kind kind)
{
    struct findings *findings = core->node->findings;
    int count = 0;
    pthread_mutex_lock(&findings->mutex);
    for (size_t i = 0; i < json_array_size(findings->own); i++)
        count += strcmp(json_str(json_array_get(findings->own, i), "kind", ""), finding_kind_names[kind]) == 0;
    pthread_mutex_unlock(&findings->mutex);
    return count;
}

static void append_copies(json_t *all, const json_t *some)
{
    for (size_t i = 0; i < json_array_size(some); i++)
        json_array_append_new(all, json_deep_copy(json_array_get(some, i)));
}

json_t *findings_of_cluster(struct core *core)
{
    struct findings *findings = core->node->findings;
    json_t *all = json_array(), *report;
    const char *node_id;
    pthread_mutex_lock(&findings->mutex);
    append_copies(all, findings->own);
    json_object_foreach(findings->peers, node_id, report) append_copies(all, json_list_at(report, "findings"));
    pthread_mutex_unlock(&findings->mutex);
    return all;
}
