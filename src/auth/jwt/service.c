/* SPDX-License-Identifier: Apache-2.0 */
/*
 * service.c — what whoever signs tells of himself: the keys that tokens are checked by, and where people log in there.
 * It is kept for a while in this process: it is public, and another node asks for it itself.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auth/fetch.h"
#include "auth/jwt/jwt_private.h"
#include "base/clock.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "crypto/jwt.h"

#define KEPT_MAX 1000
#define KEYS_MAX 100
#define FRESH_MS 900000 /* so long nobody asks again */
#define PAUSE_MS 5000   /* not even when a signature does not fit: anybody can bring one */
#define SOON_MS  1000 /* but so long one waits for what another is asking for, and asks again where nothing is known */

struct kept {
    char *source; /* the mount, the address, and whom to believe that it is there */
    json_t *told;
    int64_t asked_ms;
    bool is_awaited; /* somebody is asking for newer ones */
};

static struct kept kept[KEPT_MAX];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* The row of a source, or else the one that was asked for the longest time ago. Under the lock. */
static struct kept *row_of(const char *source)
{
    struct kept *oldest = &kept[0];
    for (size_t i = 0; i < KEPT_MAX; i++) {
        if (kept[i].source != NULL && strcmp(kept[i].source, source) == 0)
            return &kept[i];
        if (kept[i].asked_ms < oldest->asked_ms)
            oldest = &kept[i];
    }
    return oldest;
}

/* Under the lock. Takes over what was told; NULL: nothing yet. */
static void set_row(struct kept *row, const char *source, json_t *told)
{
    char *name = must_have(strdup(source));
    free(row->source);
    json_decref(row->told);
    *row = (struct kept){.source = name, .told = told, .asked_ms = clock_steady_ms()};
}

/*
 * A new reference; NULL: nothing is known. ret_is_due: it was asked for longer ago than that, and the caller is the one
 * who asks anew: all others go by this until he has an answer, however long it takes.
 */
static json_t *recall(const char *source, int64_t age_ms, bool *ret_is_due)
{
    pthread_mutex_lock(&lock);
    struct kept *row = row_of(source);
    bool is_new = row->source == NULL || strcmp(row->source, source) != 0;
    if (is_new)
        set_row(row, source, NULL);
    *ret_is_due = is_new || clock_steady_ms() - row->asked_ms >= (row->told != NULL ? age_ms : SOON_MS);
    if (*ret_is_due) {
        row->asked_ms = clock_steady_ms();
        row->is_awaited = true;
    }
    json_t *told = json_incref(row->told);
    pthread_mutex_unlock(&lock);
    return told;
}

static bool is_awaited(const char *source)
{
    pthread_mutex_lock(&lock);
    const struct kept *row = row_of(source);
    bool is = row->source != NULL && strcmp(row->source, source) == 0 && row->is_awaited;
    pthread_mutex_unlock(&lock);
    return is;
}

/* For whom this does not fit: what another is asking for, if it comes soon. */
static json_t *recall_next(const char *source, json_t *told)
{
    for (int ms = 0; ms < SOON_MS && is_awaited(source); ms += 10)
        usleep(10000);
    json_decref(told);
    pthread_mutex_lock(&lock);
    const struct kept *row = row_of(source);
    told = row->source != NULL && strcmp(row->source, source) == 0 ? json_incref(row->told) : NULL;
    pthread_mutex_unlock(&lock);
    return told;
}

static void keep(const char *source, json_t *told)
{
    pthread_mutex_lock(&lock);
    set_row(row_of(source), source, json_incref(told));
    pthread_mutex_unlock(&lock);
}

/* ---- Asking ---- */

static int ask(struct request *req, const char *url, const char *ca_pem, json_t **ret_answer, struct err *err)
{
    const struct fetch fetch = {.url = url, .ca_pem = ca_pem};
    json_t *answer = NULL;
    int status;
    int rc = fetch_json(req, &fetch, &status, &answer, err);
    if (rc == OK)
        request_own(req, answer);
    if (rc == OK && status != 200)
        rc = err_set(err, ERR_UPSTREAM, "%s answered with HTTP status %d", url, status);
    *ret_answer = answer;
    return rc;
}

/* https://openid.net/specs/openid-connect-discovery-1_0.html: it must call itself as we do. The request's. */
static int discover(struct request *req, const char *issuer, const char *ca_pem, json_t **ret_answer, struct err *err)
{
    size_t len = strlen(issuer);
    const char *url = arena_printf(&req->arena, "%.*s/.well-known/openid-configuration",
                                   (int)(len - (issuer[len - 1] == '/')), issuer);
    int rc = ask(req, url, ca_pem, ret_answer, err);
    if (rc == OK && strcmp(json_str(*ret_answer, "issuer", ""), issuer) != 0)
        rc = err_set(err, ERR_UPSTREAM, "issuer did not match the returned issuer, expected \"%.200s\" got \"%.200s\"",
                     issuer, json_str(*ret_answer, "issuer", ""));
    return rc;
}

/* Keys for other things, and of kinds that nobody here can check by, are left out. */
static json_t *read_keys(const json_t *answer)
{
    json_t *keys = json_array(), *jwk, *key;
    size_t i;
    json_array_foreach(json_list_at(answer, "keys"), i, jwk)
    {
        if (json_array_size(keys) < KEYS_MAX && jwt_key_of_jwk(jwk, &key) == OK)
            json_array_append_new(keys, key);
    }
    return keys;
}

/* Of all that it says, what logins need. */
static json_t *take(const json_t *discovered, const json_t *keys)
{
    static const char *const members[] = {"authorization_endpoint", "token_endpoint", "userinfo_endpoint",
                                          "token_endpoint_auth_methods_supported"};
    json_t *told = json_pack("{s:o}", "keys", read_keys(keys));
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        json_t *value = json_object_get(discovered, members[i]);
        if (value != NULL)
            json_object_set(told, members[i], value);
    }
    return told;
}

static int ask_anew(struct request *req, const json_t *config, const char *source, json_t **ret_told, struct err *err)
{
    const char *issuer = json_str(config, "oidc_discovery_url", "");
    const char *ca_pem = json_str(config, issuer[0] != '\0' ? "oidc_discovery_ca_pem" : "jwks_ca_pem", "");
    json_t *discovered = NULL, *keys;
    int rc = issuer[0] != '\0' ? discover(req, issuer, ca_pem, &discovered, err) : OK;
    const char *url = issuer[0] != '\0' ? json_str(discovered, "jwks_uri", "") : json_str(config, "jwks_url", "");
    if (rc == OK)
        rc = ask(req, url, ca_pem, &keys, err);
    if (rc != OK)
        return rc;
    *ret_told = take(discovered, keys);
    keep(source, *ret_told);
    return OK;
}

/* One service, as a configuration names it, or one of its jwks_pairs. */
static int get_one(struct request *req, const json_t *config, bool is_unfit, json_t **ret_told, struct err *err)
{
    bool is_due;
    const char *source =
        arena_join(&req->arena, req->mount->uuid, " ", json_str(config, "oidc_discovery_url", ""), " ",
                   json_str(config, "jwks_url", ""), " ", json_str(config, "oidc_discovery_ca_pem", ""), " ",
                   json_str(config, "jwks_ca_pem", ""), NULL);
    json_t *told = recall(source, is_unfit ? PAUSE_MS : FRESH_MS, &is_due);
    if (!is_due && (is_unfit || told == NULL))
        told = recall_next(source, told);
    if (!is_due && told == NULL)
        return err_set(err, ERR_UPSTREAM, "the service that publishes the keys did not respond a moment ago");
    if (!is_due) {
        *ret_told = told;
        return OK;
    }
    int rc = ask_anew(req, config, source, ret_told, err);
    if (rc != OK)
        keep(source, told);
    if (rc == ERR_UPSTREAM && told != NULL) { /* out of reach: what it said last holds, and nobody waits for it anew */
        *ret_told = told;
        return OK;
    }
    json_decref(told);
    return rc;
}

/* One that is away does not keep out who has a token of another. */
static int get_all(struct request *req, const json_t *pairs, bool is_unfit, json_t **ret_told, struct err *err)
{
    json_t *keys = json_array(), *told;
    const json_t *pair;
    int rc = OK;
    bool has_one = false;
    size_t i;
    json_array_foreach(pairs, i, pair)
    {
        if (rc != OK && rc != ERR_UPSTREAM)
            break;
        rc = get_one(req, pair, is_unfit, &told, err);
        if (rc != OK)
            continue;
        has_one = true;
        json_array_extend(keys, json_list_at(told, "keys"));
        json_decref(told);
    }
    if (rc == OK || (rc == ERR_UPSTREAM && has_one)) {
        *ret_told = json_pack("{s:o}", "keys", keys);
        return OK;
    }
    json_decref(keys);
    return rc;
}

int jwt_service_get(struct request *req, const json_t *config, bool is_unfit, json_t **ret_told, struct err *err)
{
    const json_t *pairs = json_list_at(config, "jwks_pairs");
    if (json_array_size(pairs) > 0)
        return get_all(req, pairs, is_unfit, ret_told, err);
    if (json_array_size(json_list_at(config, "keys")) == 0)
        return get_one(req, config, is_unfit, ret_told, err);
    *ret_told = json_pack("{s:O}", "keys", json_list_at(config, "keys"));
    return OK;
}
