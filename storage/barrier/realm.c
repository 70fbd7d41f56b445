/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/barrier/realm.h"

#include <string.h>

#include "base/hash.h"
#include "storage/barrier/barrier_private.h"

static _Atomic(struct barrier *) *list_of(struct barrier *barrier, const char *id)
{
    return &barrier->realms[hash_quickly(id, REALM_ID_SIZE) % REALM_LISTS];
}

struct barrier *barrier_realm(struct barrier *barrier, const char *id)
{
    struct barrier *realm = atomic_load(list_of(barrier, id));
    while (realm != NULL && memcmp(realm->realm, id, REALM_ID_SIZE) != 0)
        realm = realm->next;
    return realm;
}

struct barrier *barrier_realm_make(struct barrier *barrier, const char *id)
{
    char name[REALM_ID_SIZE + 1] = "";
    memcpy(name, id, REALM_ID_SIZE);
    pthread_mutex_lock(&barrier->change);
    struct barrier *realm = barrier_realm(barrier, id);
    if (realm == NULL) {
        realm = barrier_new_of(name);
        realm->next = atomic_load(list_of(barrier, id));
        atomic_store(list_of(barrier, id), realm);
    }
    pthread_mutex_unlock(&barrier->change);
    return realm;
}

bool barrier_realm_is_open(struct barrier *barrier, const char *id)
{
    struct barrier *realm = barrier_realm(barrier, id);
    return realm != NULL && !barrier_is_sealed(realm);
}

const char *barrier_realm_id(const struct barrier *barrier)
{
    return barrier->realm;
}

static void each_realm(struct barrier *barrier, bool is_sealed, void (*visit)(void *arg, struct barrier *realm),
                       void *arg)
{
    for (size_t i = 0; i < REALM_LISTS; i++)
        for (struct barrier *realm = atomic_load(&barrier->realms[i]); realm != NULL; realm = realm->next)
            if (barrier_is_sealed(realm) == is_sealed)
                visit(arg, realm);
}

void barrier_each_realm(struct barrier *barrier, void (*visit)(void *arg, struct barrier *realm), void *arg)
{
    each_realm(barrier, false, visit, arg);
}

void barrier_each_sealed_realm(struct barrier *barrier, void (*visit)(void *arg, struct barrier *realm), void *arg)
{
    each_realm(barrier, true, visit, arg);
}
