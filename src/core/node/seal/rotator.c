/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rotator.c — the active node looks each minute whether the keyring is to be rotated, and puts on record how much its
 * newest term has encrypted. It looks as soon as it is active, too: a term that got too old meanwhile waits no longer.
 *
 * The same look brings audit devices and quotas in line with what is stored: a change that took effect only after its
 * request had given up waiting is noticed by nobody else. And it has the change to another seal tried again and the
 * nodes' authority replaced, each hour engines clear away what has ended, and each ten minutes is counted what there
 * is.
 */
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/cond.h"
#include "base/failpoint.h"
#include "base/log.h"
#include "base/pool.h"
#include "core/node/cluster/authority.h"
#include "core/node/node_private.h"
#include "core/node/namespace/namespace_admin.h"
#include "core/records/audit/audit.h"
#include "core/records/mount/mount.h"
#include "core/records/quota/quota.h"
#include "core/engine/request.h"
#include "core/node/seal/rotate.h"
#include "core/node/seal/seal.h"
#include "core/node/usage.h"
#include "core/records/request/request_run.h"
#include "storage/barrier/realm.h"

#define LOOK_MS     60000
#define TIDY_LOOKS  60 /* from one time to the next */
#define COUNT_LOOKS 10
#define RECORDS_MIN 16 /* fewer are not worth a record: writing that encrypts, too */

struct rotator {
    struct core *core;
    uint64_t epoch;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    bool is_stopping;
    int looks;
};

static int read_settings(struct request *req, void *arg)
{
    (void)arg;
    int rc = audit_sync(req->core->audit, req);
    return rc == OK ? quotas_sync(req->core, req->txn, false) : rc;
}

static void follow_settings(struct rotator *rotator)
{
    struct err err = {0};
    int rc = request_run_internal(rotator->core, rotator->epoch, read_settings, NULL, &err);
    if (rc != OK && rc != ERR_SEALED)
        log_warn("core", "the audit devices and quotas may be outdated: %s. Retrying in a minute", err_text(&err));
}

static int write_use(struct request *req, void *arg)
{
    return rotate_write_use(req, arg);
}

/* namespace_id: "", or that of a namespace with a seal of its own, whose barrier it is. */
static void note_use(struct rotator *rotator, struct barrier *barrier, const char *namespace_id)
{
    uint64_t records;
    if (barrier_unnoted_records(barrier) >= RECORDS_MIN &&
        request_run_within(rotator->core, rotator->epoch, namespace_id, write_use, &records, NULL) == OK)
        barrier_note_records(barrier, records);
}

static int rotate_if_due(struct request *req, void *arg)
{
    struct rotate_config config;
    struct rotate_status status;
    bool *is_due = arg;
    int rc = rotate_config_read(req, &config);
    if (rc == OK)
        rc = rotate_status(req, &status);
    if (rc != OK)
        return rc;
    *is_due = rotate_is_due(&config, &status, request_time_ns(req) / 1000000);
    return *is_due ? rotate_write(req, NULL) : OK;
}

static void look_at_keyring(struct rotator *rotator, struct barrier *barrier, const char *namespace_id)
{
    struct core *core = rotator->core;
    struct err err = {0};
    bool is_due = false;
    note_use(rotator, barrier, namespace_id);
    int rc = request_run_within(core, rotator->epoch, namespace_id, rotate_if_due, &is_due, &err);
    if (rc == OK && is_due)
        rc = txn_follow_keyring(core->store, barrier, &err);
    if (rc != OK && rc != ERR_NOTLEADER && rc != ERR_SEALED)
        log_warn("core", "cannot rotate the encryption key: %s. Retrying in a minute", err_text(&err));
    else if (rc == OK && is_due)
        log_info("core", "the encryption key was rotated as configured in sys/rotate/config: term %u is now in use",
                 barrier_term(barrier));
}

static void look_at_realm(void *rotator, struct barrier *realm)
{
    char id[NAMESPACE_ID_MAX + 1];
    namespace_write_id_of_realm(barrier_realm_id(realm), id);
    look_at_keyring(rotator, realm, id);
}

static void look(struct rotator *rotator)
{
    struct core *core = rotator->core;
    follow_settings(rotator);
    seal_catch_up_again(core);
    authority_keep(core, rotator->epoch);
    if (rotator->looks % COUNT_LOOKS == 1) /* not at once: a new leader has other things to do */
        pool_run(core->pool, usage_count, core);
    if (++rotator->looks % TIDY_LOOKS == 0) {
        pool_run(core->pool, mount_tidy_all, core);
        pool_run(core->pool, namespace_finish_deletions, core);
    }
    look_at_keyring(rotator, core->barrier, "");
    barrier_each_realm(core->barrier, look_at_realm, rotator);
}

static void *work(void *arg)
{
    struct rotator *rotator = arg;
    pthread_setname_np(pthread_self(), "rotator");
    pthread_mutex_lock(&rotator->mutex);
    while (!rotator->is_stopping) {
        pthread_mutex_unlock(&rotator->mutex);
        look(rotator);
        int pause_ms = failpoint("rotator.look_often") ? 100 : LOOK_MS;
        pthread_mutex_lock(&rotator->mutex);
        struct timespec until = cond_deadline(pause_ms);
        while (!rotator->is_stopping && pthread_cond_timedwait(&rotator->wake, &rotator->mutex, &until) != ETIMEDOUT)
            ;
    }
    pthread_mutex_unlock(&rotator->mutex);
    return NULL;
}

struct rotator *rotator_start(struct core *core, uint64_t epoch)
{
    struct rotator *rotator = must_have(calloc(1, sizeof *rotator));
    rotator->core = core;
    rotator->epoch = epoch;
    pthread_mutex_init(&rotator->mutex, NULL);
    cond_init(&rotator->wake);
    if (pthread_create(&rotator->thread, NULL, work, rotator) != 0)
        abort();
    return rotator;
}

void rotator_stop(struct rotator *rotator)
{
    if (rotator == NULL)
        return;
    pthread_mutex_lock(&rotator->mutex);
    rotator->is_stopping = true;
    pthread_cond_signal(&rotator->wake);
    pthread_mutex_unlock(&rotator->mutex);
    pthread_join(rotator->thread, NULL);
    pthread_mutex_destroy(&rotator->mutex);
    pthread_cond_destroy(&rotator->wake);
    free(rotator);
}
