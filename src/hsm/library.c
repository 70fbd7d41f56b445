/* SPDX-License-Identifier: Apache-2.0 */
/* library.c — counts the users of each PKCS#11 library, because C_Finalize() ends the sessions of all of them. */
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/job.h"
#include "base/secret.h"
#include "hsm/hsm_private.h"

#define LINGER_MS 60000

/* Never freed or unloaded: some libraries leave threads behind. */
struct hsm_library {
    struct hsm_library *next;
    struct ck_function_list *calls;

    pthread_mutex_t mutex; /* guards what follows */
    struct hsm_token *tokens;
    int n_users;
    bool is_initialized, must_finalize, has_timer, has_lingered;
    int64_t used_ms;
};

static pthread_mutex_t libraries_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct hsm_library *libraries;
static atomic_int n_active; /* libraries that are initialized, or are being initialized */

/* An active library may hang or crash in its exit handlers, so they are skipped. */
static void exit_at_once(int status, void *arg)
{
    (void)arg;
    if (n_active > 0) {
        fflush(stdout);
        _exit(status);
    }
}

/* Two paths may lead to one library, so it is identified by its functions. */
static struct hsm_library *library_of(struct ck_function_list *calls)
{
    pthread_mutex_lock(&libraries_mutex);
    struct hsm_library *library = libraries;
    while (library != NULL && library->calls != calls)
        library = library->next;
    if (library == NULL) {
        library = must_have(malloc(sizeof *library));
        *library = (struct hsm_library){.next = libraries, .calls = calls, .mutex = PTHREAD_MUTEX_INITIALIZER};
        libraries = library;
        (void)!on_exit(exit_at_once, NULL);
    }
    pthread_mutex_unlock(&libraries_mutex);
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

static int initialize(struct hsm_library *library, struct err *err)
{
    struct ck_c_initialize_args args = {.flags = CKF_OS_LOCKING_OK};
    n_active++;
    ck_rv_t rv = library->calls->C_Initialize(&args);
    library->is_initialized = rv == CKR_OK || rv == CKR_CRYPTOKI_ALREADY_INITIALIZED;
    if (library->is_initialized)
        return OK;
    n_active--;
    return hsm_refused(rv, "start", err);
}

/* Needs no token's mutex, since the library has no user. */
static void finalize(struct hsm_library *library)
{
    library->calls->C_Finalize(NULL);
    for (struct hsm_token *token = library->tokens; token != NULL; token = token->next)
        token->idle_session = CK_INVALID_HANDLE;
    library->is_initialized = library->must_finalize = false;
    n_active--;
}

int hsm_library_enter(struct hsm *hsm, const char *file, struct err *err)
{
    int rc = load(file, &hsm->calls, err);
    if (rc != OK)
        return rc;
    struct hsm_library *library = hsm->library = library_of(hsm->calls);
    pthread_mutex_lock(&library->mutex);
    rc = library->is_initialized ? OK : initialize(library, err);
    library->n_users += rc == OK;
    pthread_mutex_unlock(&library->mutex);
    return rc;
}

static int64_t finalize_if_idle(void *arg)
{
    struct hsm_library *library = arg;
    pthread_mutex_lock(&library->mutex);
    if (library->is_initialized && library->n_users == 0 && clock_steady_ms() - library->used_ms >= LINGER_MS)
        finalize(library);
    bool has_timer = library->has_timer = library->is_initialized;
    pthread_mutex_unlock(&library->mutex);
    return has_timer ? LINGER_MS / 4 : JOB_DONE;
}

void hsm_library_leave(struct hsm_library *library, bool lingers)
{
    pthread_mutex_lock(&library->mutex);
    if (lingers && !library->has_lingered)
        (void)!on_exit(exit_at_once, NULL); /* to run before the handlers that the library has added since loading */
    if (lingers && !library->has_timer)
        library->has_timer = job_start_detached("hsm-idle", LINGER_MS, finalize_if_idle, library);
    library->has_lingered |= lingers;
    library->used_ms = clock_steady_ms();
    library->must_finalize |= !lingers || !library->has_timer;
    if (--library->n_users == 0 && library->must_finalize)
        finalize(library);
    pthread_mutex_unlock(&library->mutex);
}

struct hsm_token *hsm_library_token(struct hsm_library *library, ck_slot_id_t slot)
{
    pthread_mutex_lock(&library->mutex);
    struct hsm_token *token = library->tokens;
    while (token != NULL && token->slot != slot)
        token = token->next;
    if (token == NULL) {
        token = must_have(malloc(sizeof *token));
        *token = (struct hsm_token){.next = library->tokens, .slot = slot, .mutex = PTHREAD_MUTEX_INITIALIZER};
        random_bytes(token->salt, sizeof token->salt);
        library->tokens = token;
    }
    pthread_mutex_unlock(&library->mutex);
    return token;
}
