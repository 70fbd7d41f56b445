/* SPDX-License-Identifier: Apache-2.0 */
#include "seal/awskms_access.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "aws/kms.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"

#define FALLBACKS_MAX 64   /* of stanzas and actions; far more than are configured at a time */
#define RETRY_FACTOR  20   /* a configured access that hangs is skipped for this many times as long */
#define SLOW_MS       1000 /* one that fails faster is tried at every call */

static const char *const action_names[] = {[AWSKMS_ENCRYPT] = "Encrypt", [AWSKMS_DECRYPT] = "Decrypt"};

/* ---- Which calls have fallen back ---- */

/* A stanza is identified by its address: stanzas are never changed or freed while the node runs, even by a reload. */
static struct fallback {
    const json_t *settings; /* NULL: this slot is free */
    enum awskms_action action;
    int64_t retry_at_ms; /* until then the legacy access goes first */
} fallbacks[FALLBACKS_MAX];
static const json_t *proven[FALLBACKS_MAX]; /* the stanzas whose configured access has worked */
static size_t n_added, n_proven;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static struct fallback *find_fallback(const json_t *settings, enum awskms_action action)
{
    for (size_t i = 0; i < FALLBACKS_MAX; i++)
        if (fallbacks[i].settings == settings && fallbacks[i].action == action)
            return &fallbacks[i];
    return NULL;
}

static bool fell_back(const json_t *settings, enum awskms_action action)
{
    pthread_mutex_lock(&mutex);
    bool is_found = find_fallback(settings, action) != NULL;
    pthread_mutex_unlock(&mutex);
    return is_found;
}

static bool is_proven_locked(const json_t *settings)
{
    for (size_t i = 0; i < FALLBACKS_MAX; i++)
        if (proven[i] == settings)
            return true;
    return false;
}

static bool is_proven(const json_t *settings)
{
    pthread_mutex_lock(&mutex);
    bool is_found = is_proven_locked(settings);
    pthread_mutex_unlock(&mutex);
    return is_found;
}

static bool is_backing_off(const json_t *settings, enum awskms_action action)
{
    pthread_mutex_lock(&mutex);
    const struct fallback *known = find_fallback(settings, action);
    bool is_early = known != NULL && clock_steady_ms() < known->retry_at_ms;
    pthread_mutex_unlock(&mutex);
    return is_early;
}

/* Records a successful call, and logs any change. `reason` is why the configured access failed, or NULL. */
static void note_success(const json_t *settings, enum awskms_action action, const char *reason, int64_t took_ms)
{
    const char *name = json_str(settings, "name", "awskms");
    pthread_mutex_lock(&mutex);
    struct fallback *known = find_fallback(settings, action);
    if (known == NULL && reason != NULL) {
        known = &fallbacks[n_added++ % FALLBACKS_MAX];
        *known = (struct fallback){settings, action, 0};
        log_warn("seal", "\"%s\" falls back to the default AWS identity and endpoint for kms:%s: %s", name,
                 action_names[action], reason);
    } else if (known != NULL && reason == NULL) {
        known->settings = NULL;
        log_info("seal", "\"%s\" uses its configured AWS identity and endpoint for kms:%s now", name,
                 action_names[action]);
    }
    if (reason == NULL && !is_proven_locked(settings))
        proven[n_proven++ % FALLBACKS_MAX] = settings;
    if (reason != NULL && took_ms >= SLOW_MS)
        known->retry_at_ms = clock_steady_ms() + RETRY_FACTOR * took_ms;
    pthread_mutex_unlock(&mutex);
}

bool awskms_is_falling_back(const json_t *settings)
{
    return fell_back(settings, AWSKMS_DECRYPT) || fell_back(settings, AWSKMS_ENCRYPT);
}

bool awskms_only_encrypt_fell_back(const json_t *settings)
{
    return fell_back(settings, AWSKMS_ENCRYPT) && !fell_back(settings, AWSKMS_DECRYPT);
}

/* ---- The two accounts ---- */

static const char *region_of(struct arena *arena, const json_t *settings)
{
    const char *region = json_str(settings, "region", "");
    return region[0] != '\0' ? region : aws_region_find(arena);
}

static struct aws_account legacy_account(struct arena *arena, const json_t *settings)
{
    const char *override = getenv("AWS_KMS_ENDPOINT"); /* as in Vault, it wins over the stanza */
    bool is_overridden = override != NULL && override[0] != '\0';
    return (struct aws_account){.access_key = json_str(settings, "access_key", ""),
                                .secret_key = json_str(settings, "secret_key", ""),
                                .session_token = json_str(settings, "session_token", ""),
                                .region = region_of(arena, settings),
                                .kms_endpoint = is_overridden ? override : json_str(settings, "endpoint", ""),
                                .host = HOST_UNRESTRICTED};
}

static struct aws_account configured_account(struct arena *arena, const json_t *settings, struct aws_account legacy)
{
    struct aws_identity *identity = arena_alloc(arena, sizeof *identity);
    *identity = (struct aws_identity){.shared_creds_filename = json_str(settings, "shared_creds_filename", ""),
                                      .shared_creds_profile = json_str(settings, "shared_creds_profile", ""),
                                      .role_arn = json_str(settings, "role_arn", ""),
                                      .role_session_name = json_str(settings, "role_session_name", ""),
                                      .web_identity_token_file = json_str(settings, "web_identity_token_file", "")};
    legacy.identity = identity;
    legacy.uses_endpoint_variables = true;
    return legacy;
}

int awskms_check_access(const json_t *settings, struct err *err)
{
    struct arena arena;
    arena_init(&arena);
    const char *region = region_of(&arena, settings);
    bool is_region = region[0] != '\0' && region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0';
    arena_close(&arena);
    return is_region ? OK : err_set(err, ERR_INVALID, "seal \"awskms\": region must be given, such as eu-central-1");
}

/* ---- Calls ---- */

struct attempt {
    struct aws_account account;
    struct aws_kms kms;
    bool is_open;
    struct err err;
};

static bool is_same_access(const struct attempt *a, const struct attempt *b)
{
    return a->is_open && b->is_open && strcmp(a->kms.target.url, b->kms.target.url) == 0 &&
           strcmp(a->kms.keys.access_key, b->kms.keys.access_key) == 0;
}

/* Does not call KMS a second time with the credentials and endpoint that `other` has failed with. */
static int try_call(struct arena *arena, struct attempt *attempt, const struct attempt *other,
                    enum awskms_action action, const json_t *body, json_t **ret_answer)
{
    /* The metadata service may have failed. The default region would make an alias name another key. */
    if (attempt->account.region[0] == '\0' && attempt->account.kms_endpoint[0] == '\0')
        return err_set(&attempt->err, ERR_UPSTREAM, "the region is not known");
    int rc = aws_kms_open(arena, &attempt->account, &attempt->kms, &attempt->err);
    attempt->is_open = rc == OK;
    if (is_same_access(attempt, other))
        return (attempt->err = other->err).code;
    if (rc == OK)
        rc = aws_kms_call(&attempt->kms, action_names[action], body, ret_answer, &attempt->err);
    return rc;
}

static int fail_both(int rc, const struct err *configured, const struct err *legacy, struct err *err)
{
    if (strcmp(err_text(configured), err_text(legacy)) == 0)
        return err_set(err, rc, "%s", err_text(configured));
    return err_set(err, rc, "%s; and with the default identity and endpoint: %s", err_text(configured),
                   err_text(legacy));
}

/* Vault does the same without a word. Only a session has an expiry time. */
static void warn_of_unused_role(const json_t *settings, const struct aws_keys *keys)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    if (json_str(settings, "role_arn", "")[0] != '\0' && keys->end_s == 0 && !atomic_flag_test_and_set(&has_warned))
        log_warn("seal", "role_arn has no effect, because an access key in the stanza, the environment or the "
                         "credentials file takes precedence");
}

/* An outage must not move the unseal key: for the other identity, the alias may name another key. */
static bool may_try_other(const json_t *settings, enum awskms_action action, const struct attempt *failed)
{
    bool is_outage = failed->err.code == ERR_UPSTREAM || failed->kms.is_throttled;
    return action != AWSKMS_ENCRYPT || !is_outage || !is_proven(settings);
}

/*
 * While only the legacy access can decrypt, it also goes first for encrypting. An alias names another key in the role's
 * account, and the unseal key must not move to a key that nodes of an earlier version cannot use.
 */
int awskms_call(const json_t *settings, enum awskms_action action, const json_t *body, json_t **ret_answer,
                struct err *err)
{
    struct arena arena;
    arena_init(&arena);
    struct attempt legacy = {.account = legacy_account(&arena, settings)};
    struct attempt configured = {.account = configured_account(&arena, settings, legacy.account)};
    bool is_legacy_first =
        is_backing_off(settings, action) || (action == AWSKMS_ENCRYPT && fell_back(settings, AWSKMS_DECRYPT));
    struct attempt *first = is_legacy_first ? &legacy : &configured, *second = is_legacy_first ? &configured : &legacy;
    int64_t start_ms = clock_steady_ms();
    int rc = try_call(&arena, first, second, action, body, ret_answer);
    int64_t took_ms = clock_steady_ms() - start_ms;
    bool has_first_failed = rc != OK;
    if (has_first_failed && may_try_other(settings, action, first))
        rc = try_call(&arena, second, first, action, body, ret_answer);
    else
        second->err = first->err;
    if (rc == OK && !is_legacy_first)
        note_success(settings, action, has_first_failed ? err_text(&configured.err) : NULL, took_ms);
    if (configured.is_open)
        warn_of_unused_role(settings, &configured.kms.keys);
    arena_close(&arena);
    return rc == OK ? OK : fail_both(rc, &configured.err, &legacy.err, err);
}
