/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/lease/lease_lock.h"

#include <string.h>

#include "base/clock.h"
#include "base/wait.h"
#include "core/context/core.h"
#include "core/engine/request.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t unlocked = PTHREAD_COND_INITIALIZER;
static LIST_HEAD(, lease_lock) held = LIST_HEAD_INITIALIZER(held);

static bool take_if_free(void *arg)
{
    struct lease_lock *lock = arg;
    for (const struct lease_lock *other = LIST_FIRST(&held); other != NULL; other = LIST_NEXT(other, link))
        if (strcmp(other->id, lock->id) == 0)
            return false;
    LIST_INSERT_HEAD(&held, lock, link);
    lock->is_held = true;
    return true;
}

static int check_epoch(void *arg)
{
    const struct lease_lock *lock = arg;
    return core_epoch(lock->core) == lock->epoch ? OK : ERR_NOTLEADER;
}

int lease_lock(struct lease_lock *lock, struct err *err)
{
    pthread_mutex_lock(&mutex);
    int rc = wait_until(&(struct wait){.is_over = take_if_free,
                                       .may_go = check_epoch,
                                       .arg = lock,
                                       .cond = &unlocked,
                                       .mutex = &mutex,
                                       .deadline_ms = clock_steady_ms() + REQUEST_MS_MAX});
    pthread_mutex_unlock(&mutex);
    if (rc == ERR_UNAVAILABLE)
        return err_set(err, rc, "an earlier attempt to revoke the lease is still in progress");
    return rc == OK ? OK : err_set(err, rc, "%s", err_default_text(rc));
}

bool lease_try_lock(struct lease_lock *lock)
{
    pthread_mutex_lock(&mutex);
    bool is_taken = take_if_free(lock);
    pthread_mutex_unlock(&mutex);
    return is_taken;
}

void lease_unlock(struct lease_lock *lock)
{
    if (!lock->is_held)
        return;
    pthread_mutex_lock(&mutex);
    LIST_REMOVE(lock, link);
    lock->is_held = false;
    pthread_cond_broadcast(&unlocked);
    pthread_mutex_unlock(&mutex);
}
