/* SPDX-License-Identifier: Apache-2.0 */
/*
 * library.c — loads and starts PKCS#11 libraries, and knows their tokens. C_Finalize() must not overlap with any other
 * call, so a start takes the library's queue and then that of each token. Nobody takes them in the other order.
 */
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/log_sink.h"
#include "hsm/hsm_private.h"

#define RECOVERY_PAUSE_MS 60000
#define SELECTOR_SIZE     160

/* Never freed or unloaded: some libraries leave threads behind. */
struct hsm_library {
    struct hsm_library *next;
    struct ck_function_list *calls;
    json_t *slots; /* the slot that each selector has led to; guarded by `mutex` */
    _Atomic int64_t next_recovery_ms;

    struct call_queue queue; /* for starts and searches; what follows is written only under it */
    struct hsm *_Atomic tokens;
    atomic_bool is_running;
    _Atomic uint64_t n_starts;
    _Atomic int64_t started_s; /* see hsm_written_until_now() */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct hsm_library *libraries;
static atomic_int n_loads; /* the loads that have succeeded, or have not returned yet */

/* ---- Loading ---- */

static void exit_at_once(int status, void *arg)
{
    (void)arg;
    if (n_loads > 0) {
        log_sinks_flush();
        fflush(stdout);
        _exit(status);
    }
}

/* A library may hang or crash in its exit handlers. This skips all that have been registered so far. */
static void skip_exit_handlers(void)
{
    (void)!on_exit(exit_at_once, NULL);
}

/* Two paths may lead to one library, so it is identified by its functions. */
static struct hsm_library *library_of(struct ck_function_list *calls)
{
    pthread_mutex_lock(&mutex);
    struct hsm_library *library = libraries;
    while (library != NULL && library->calls != calls)
        library = library->next;
    if (library == NULL) {
        library = must_have(malloc(sizeof *library));
        *library = (struct hsm_library){.next = libraries, .calls = calls, .slots = json_object()};
        libraries = library;
        skip_exit_handlers();
    } else {
        n_loads--;
    }
    pthread_mutex_unlock(&mutex);
    return library;
}

static int load(const char *file, struct ck_function_list **ret_calls, struct err *err)
{
    void *handle = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL)
        return err_set(err, ERR_INVALID, "%.300s", dlerror());
    CK_C_GetFunctionList get = (CK_C_GetFunctionList)dlsym(handle, "C_GetFunctionList");
    if (get == NULL)
        return err_set(err, ERR_INVALID, "%.300s is not a PKCS#11 library", file);
    return hsm_refused(get(ret_calls), "say what it can do", err);
}

int hsm_library_load(const char *file, struct hsm_library **ret_library, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct ck_function_list *calls = NULL;
    pthread_once(&once, skip_exit_handlers);
    timed_call_allow(hsm_start_ms());
    n_loads++;
    int rc = load(file, &calls, err);
    if (rc == OK)
        *ret_library = library_of(calls);
    else
        n_loads--;
    return rc;
}

/* ---- Starting ---- */

int64_t hsm_start_ms(void)
{
    return failpoint("seal.hsm_soon") ? 200 : HSM_START_MS;
}

uint64_t hsm_library_starts(const struct hsm_library *library)
{
    return library->n_starts;
}

bool hsm_library_is_running(const struct hsm_library *library)
{
    return library->is_running;
}

bool hsm_library_predates(const struct hsm_library *library, const struct hsm_place *place)
{
    return place->pin_written_s > library->started_s;
}

bool hsm_library_may_recover(struct hsm_library *library)
{
    const struct hsm *hsm = library->tokens;
    while (hsm != NULL && hsm->session == CK_INVALID_HANDLE)
        hsm = hsm->next;
    int64_t now_ms = clock_steady_ms(), due_ms = library->next_recovery_ms;
    return hsm == NULL || (now_ms >= due_ms && atomic_compare_exchange_strong(&library->next_recovery_ms, &due_ms,
                                                                              now_ms + RECOVERY_PAUSE_MS));
}

static int initialize(struct hsm_library *library, const struct hsm_place *place, struct err *err)
{
    timed_call_allow(hsm_start_ms());
    for (struct hsm *hsm = library->tokens; hsm != NULL; hsm = hsm->next)
        hsm_log_out(hsm);
    if (library->is_running)
        library->calls->C_Finalize(NULL);
    library->started_s = hsm_written_until_now(place);
    ck_rv_t rv = library->calls->C_Initialize(&(struct ck_c_initialize_args){.flags = CKF_OS_LOCKING_OK});
    library->is_running = rv == CKR_OK || rv == CKR_CRYPTOKI_ALREADY_INITIALIZED;
    if (!library->is_running)
        return hsm_refused(rv, "start", err);
    if (library->n_starts++ == 0)
        skip_exit_handlers();
    return OK;
}

/*
 * Keeps the turn of `own`, so that no call with an older PIN gets in between, and sets *ret_has_turn. Does not start
 * the library while a token hangs.
 */
static int start(struct hsm_library *library, const struct hsm_place *place, const struct hsm *own, bool *ret_has_turn,
                 struct err *err)
{
    struct hsm *hung = library->tokens;
    while (hung != NULL && call_queue_enter(&hung->queue))
        hung = hung->next;
    int rc = hung == NULL ? initialize(library, place, err) : OK;
    for (struct hsm *hsm = library->tokens; hsm != hung; hsm = hsm->next) {
        if (hsm == own && rc == OK)
            *ret_has_turn = true;
        else
            call_queue_leave(&hsm->queue);
    }
    return rc;
}

/* ---- Tokens. A search asks every slot, so its result is cached: one that hangs must not stop the others. ---- */

/* Each text is cut one byte after the longest that can match. */
static const char *selector_of(const struct hsm_place *place, char ret[SELECTOR_SIZE])
{
    unsigned long slot = 0;
    bool has_slot = hsm_read_number(place->slot, &slot);
    snprintf(ret, SELECTOR_SIZE, "%d %lx %zu %.33s%.17s", has_slot, slot, strlen(place->token_label),
             place->token_label, place->serial);
    return ret;
}

static struct hsm *token_in(const struct hsm_library *library, ck_slot_id_t slot)
{
    struct hsm *hsm = library->tokens;
    while (hsm != NULL && hsm->slot != slot)
        hsm = hsm->next;
    return hsm;
}

static struct hsm *cached_token(struct hsm_library *library, const struct hsm_place *place)
{
    pthread_mutex_lock(&mutex);
    const json_t *slot = json_object_get(library->slots, selector_of(place, (char[SELECTOR_SIZE]){0}));
    struct hsm *hsm = slot != NULL ? token_in(library, (ck_slot_id_t)json_integer_value(slot)) : NULL;
    pthread_mutex_unlock(&mutex);
    return hsm;
}

void hsm_forget_slot(struct hsm_library *library, const struct hsm_place *place)
{
    pthread_mutex_lock(&mutex);
    json_object_del(library->slots, selector_of(place, (char[SELECTOR_SIZE]){0}));
    pthread_mutex_unlock(&mutex);
}

static int search_token(struct hsm_library *library, const struct hsm_place *place, struct hsm **ret, struct err *err)
{
    ck_slot_id_t slot;
    int rc = hsm_find_slot(library->calls, place, &slot, err);
    if (rc != OK)
        return rc;
    if ((*ret = token_in(library, slot)) == NULL) {
        *ret = must_have(malloc(sizeof **ret));
        **ret = (struct hsm){.next = library->tokens, .library = library, .calls = library->calls, .slot = slot};
        library->tokens = *ret;
    }
    pthread_mutex_lock(&mutex);
    json_object_set_new_nocheck(library->slots, selector_of(place, (char[SELECTOR_SIZE]){0}),
                                json_integer((json_int_t)slot));
    pthread_mutex_unlock(&mutex);
    return OK;
}

static int fail_behind_hung_call(struct err *err)
{
    return err_set(err, ERR_TIMEOUT, "the HSM did not respond to an earlier call in time");
}

static bool needs_start(const struct hsm_library *library, uint64_t stale_starts)
{
    return !library->is_running || library->n_starts == stale_starts;
}

/* Starts the library if needed. If *hsm is NULL, because no token is cached, searches for the token. */
static int prepare(struct hsm_library *library, const struct hsm_place *place, uint64_t stale_starts, struct hsm **hsm,
                   bool *ret_has_turn, struct err *err)
{
    if (!call_queue_enter(&library->queue))
        return fail_behind_hung_call(err);
    int rc = needs_start(library, stale_starts) ? start(library, place, *hsm, ret_has_turn, err) : OK;
    if (rc == OK && *hsm == NULL)
        rc = library->is_running ? search_token(library, place, hsm, err) : fail_behind_hung_call(err);
    call_queue_leave(&library->queue);
    return rc;
}

int hsm_take_turn(struct hsm_library *library, const struct hsm_place *place, uint64_t stale_starts,
                  struct hsm **ret_hsm, struct err *err)
{
    struct hsm *hsm = cached_token(library, place);
    bool has_turn = false;
    int rc = hsm == NULL || needs_start(library, stale_starts)
                 ? prepare(library, place, stale_starts, &hsm, &has_turn, err)
                 : OK;
    if (rc != OK)
        return rc;
    if (!has_turn && !call_queue_enter(&hsm->queue))
        return fail_behind_hung_call(err);
    hsm->place = place;
    *ret_hsm = hsm;
    return OK;
}
