/* SPDX-License-Identifier: Apache-2.0 */
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "aws/client_private.h"
#include "aws/identity.h"
#include "aws/signature.h"
#include "base/clock.h"
#include "base/job.h"
#include "base/json_text.h"
#include "base/wait.h"
#include "http/curl.h"
#include "base/secret.h"
#include "http/keep_alive.h"
#include "target/target.h"

#define CONNECT_MS_MAX    5000
#define FALLBACK_AFTER_MS 2000
#define RETRIES_DEFAULT   4
#define RETRIES_MAX       10
#define PAUSE_FIRST_MS    100
#define PAUSE_MS_MAX      5000

#define RETRY_AFTER_MS_MAX 10000 /* a longer one is passed on to our own client */

struct aws_client {
    CURL *curl;
    struct buf access_key, secret_key, token;
    struct aws_target iam, ec2, kms, sts[AWS_STS_MAX];
    size_t n_sts;
    int retries;
    int (*may_go)(void *arg);
    void *arg;
    aws_key_refresh *refresh; /* or NULL */
    const void *key_source;
    struct buf answer;
    struct target_caller *caller; /* NULL: its calls are not scheduled */
    struct target_slot *slot;
    enum aws_service slot_service;
};

/* What a call sends. */
struct message {
    enum aws_service service;
    const char *action;
    struct buf body;
    bool is_once; /* AWS_ONCE */
};

/* ---- libcurl ---- */

static void set_up(void)
{
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        abort();
}

/* Asked by libcurl about once a second: a call that nobody may wait for any more is let go. */
static int watch(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    (void)down_total, (void)down, (void)up_total, (void)up;
    struct aws_client *client = arg;
    return client->may_go(client->arg) != OK;
}

static CURL *handle_new(struct aws_client *client, struct host_access host)
{
    CURL *curl = aws_curl_new(host, NULL, CONNECT_MS_MAX, AWS_CALL_MS_MAX, &client->answer);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, watch);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, client);
    return curl;
}

void aws_client_set_keys(struct aws_client *client, const char *access_key, const char *secret_key, const char *token)
{
    buf_clear(&client->access_key);
    buf_puts(&client->access_key, access_key);
    buf_clear(&client->secret_key);
    buf_puts(&client->secret_key, secret_key);
    buf_clear(&client->token);
    buf_puts(&client->token, token);
    client->refresh = NULL;
}

int aws_client_switch_session(struct aws_client *client, const struct aws_keys *keys)
{
    if (strcmp(keys->access_key, buf_str(&client->access_key)) == 0)
        return ERR_NOTFOUND;
    aws_client_set_keys(client, keys->access_key, keys->secret_key, keys->token);
    return OK;
}

void aws_client_on_refused_key(struct aws_client *client, aws_key_refresh *refresh, const void *source)
{
    client->refresh = refresh;
    client->key_source = source;
}

const char *aws_client_access_key(struct aws_client *client)
{
    return buf_str(&client->access_key);
}

bool aws_client_is_temporary(const struct aws_client *client)
{
    return client->token.len > 0;
}

/* source: the account, if it has an identity; otherwise NULL. */
static int refresh_own_session(struct aws_client *client, void *arg, const void *source)
{
    (void)arg;
    const struct aws_account *account = source != NULL ? source : &(struct aws_account){0};
    struct aws_keys keys;
    struct arena arena;
    arena_init(&arena);
    bool is_found = aws_account_keys(&arena, account, buf_str(&client->access_key), &keys, &(struct err){0}) == OK;
    int rc = is_found ? aws_client_switch_session(client, &keys) : ERR_NOTFOUND;
    arena_close(&arena);
    return rc;
}

/* Those of the account; or, where it has none but needs them, who this server is in AWS. */
static int set_keys(struct aws_client *client, const struct aws_account *account, struct err *err)
{
    struct aws_keys keys = {.access_key = "", .secret_key = "", .token = ""};
    struct arena arena;
    arena_init(&arena);
    int rc = account->is_unsigned ? OK : aws_account_keys(&arena, account, NULL, &keys, err);
    if (rc == OK)
        aws_client_set_keys(client, keys.access_key, keys.secret_key, keys.token);
    if (keys.end_s != 0)
        aws_client_on_refused_key(client, refresh_own_session, account->identity != NULL ? account : NULL);
    else
        aws_client_on_refused_key(client, account->refresh, account->key_source);
    arena_close(&arena);
    return rc;
}

static int retries_of(const struct aws_account *account)
{
    if (account->max_retries < 0)
        return RETRIES_DEFAULT;
    return account->max_retries > RETRIES_MAX ? RETRIES_MAX : (int)account->max_retries;
}

/* Each of STS's has its turn. */
static struct aws_target *target_for(struct aws_client *client, enum aws_service service, int attempt)
{
    if (service == AWS_STS)
        return &client->sts[(size_t)attempt % client->n_sts];
    return service == AWS_IAM ? &client->iam : service == AWS_EC2 ? &client->ec2 : &client->kms;
}

/* A client of KMS finds no other endpoint, so that a bad variable for one cannot keep a node sealed. */
static int find_targets(struct aws_client *client, const struct aws_account *account, enum aws_service first,
                        struct err *err)
{
    int rc = aws_target_of(account, first, target_for(client, first, 0), err);
    if (rc != OK || first == AWS_KMS)
        return rc;
    rc = aws_target_of(account, AWS_EC2, &client->ec2, err);
    return rc == OK ? aws_sts_targets(account, client->sts, &client->n_sts, err) : rc;
}

/* first: AWS_KMS, or AWS_IAM for all Query APIs. */
static int client_new(const struct aws_account *account, enum aws_service first, int (*may_go)(void *arg), void *arg,
                      struct aws_client **ret_client, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, set_up);
    struct aws_client *client = must_have(calloc(1, sizeof *client));
    client->retries = retries_of(account);
    client->may_go = may_go;
    client->arg = arg;
    client->curl = handle_new(client, account->host);
    int rc = find_targets(client, account, first, err);
    if (rc == OK)
        rc = aws_account_permit(account, err);
    if (rc == OK)
        rc = set_keys(client, account, err);
    if (rc == OK) /* by access key: libcurl leaves the secret key with the connection */
        keep_alive_attach(client->curl, account->host, target_for(client, first, 0)->url,
                          (const char *[]){buf_str(&client->access_key), NULL});
    if (rc == OK)
        *ret_client = client;
    else
        aws_client_free(client);
    return rc;
}

int aws_client_new(const struct aws_account *account, int (*may_go)(void *arg), void *arg,
                   struct aws_client **ret_client, struct err *err)
{
    assert(account->identity == NULL); /* it would have to outlive the client */
    return client_new(account, AWS_IAM, may_go, arg, ret_client, err);
}

int aws_client_new_kms(const struct aws_account *account, int (*may_go)(void *arg), void *arg,
                       struct aws_client **ret_client, struct err *err)
{
    return client_new(account, AWS_KMS, may_go, arg, ret_client, err);
}

void aws_client_free(struct aws_client *client)
{
    if (client == NULL)
        return;
    curl_call_free(client->curl);
    target_leave(client->slot);
    buf_close(&client->access_key);
    buf_close(&client->secret_key);
    buf_close(&client->token);
    buf_close(&client->answer);
    free(client);
}

/* ---- One attempt, and several ---- */

static struct aws_request request_of(const struct message *message, const struct aws_target *target)
{
    struct aws_request request = {
        .method = "POST", .url = target->url, .region = target->region, .service = target->service};
    char action[64];
    aws_hash(message->body.data, message->body.len, request.body_hash);
    if (message->service != AWS_KMS) {
        aws_add_header(&request, "Content-Type", "application/x-www-form-urlencoded; charset=utf-8");
        return request;
    }
    snprintf(action, sizeof action, "TrentService.%s", message->action);
    aws_add_header(&request, "Content-Type", "application/x-amz-json-1.1");
    aws_add_header(&request, "X-Amz-Target", action);
    return request;
}

static CURLcode perform(struct aws_client *client, const struct message *message, const struct aws_target *target)
{
    const struct aws_keys keys = {buf_str(&client->access_key), buf_str(&client->secret_key), buf_str(&client->token),
                                  0};
    struct aws_request request = request_of(message, target);
    CURL *curl = client->curl;
    aws_sign(&request, &keys);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, request.headers);
    curl_easy_setopt(curl, CURLOPT_URL, target->url);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)message->body.len);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, message->body.data);
    /* On a connection used before, libcurl repeats by itself a call whose answer did not come. */
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, message->is_once ? 1L : 0L);
    CURLcode code = curl_call_perform(curl);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(request.headers);
    return code;
}

static int send_once(struct aws_client *client, const struct message *message, struct aws_target *target,
                     struct aws_answer *ret, struct err *err)
{
    CURL *curl = client->curl;
    bool is_kms = message->service == AWS_KMS;
    long status = 0;
    buf_clear(&client->answer);
    ret->code[0] = '\0';
    ret->is_throttled = false;
    CURLcode code = perform(client, message, target);
    ret->maybe_done |= keep_alive_has_resent(curl);
    if (code != CURLE_OK) {
        ret->maybe_done |= code != CURLE_COULDNT_CONNECT && code != CURLE_COULDNT_RESOLVE_HOST &&
                           code != CURLE_COULDNT_RESOLVE_PROXY && code != CURLE_SSL_CONNECT_ERROR &&
                           code != CURLE_PEER_FAILED_VERIFICATION;
        return err_set(err, ERR_UPSTREAM, "cannot reach %s: %s", is_kms ? target->url : "the AWS endpoint",
                       curl_call_strerror(code));
    }
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    if ((status == 429 || status == 503) && curl_call_retry_after_s(curl) > 0)
        target->not_before_ms = clock_steady_ms() + curl_call_retry_after_s(curl) * 1000;
    return (is_kms ? aws_answer_read_kms : aws_answer_read)(&client->answer, status, ret, err);
}

int aws_client_sleep(struct aws_client *client, int64_t ms)
{
    return wait_sleep(ms, client->may_go, client->arg);
}

static int pause_before_retry(struct aws_client *client, int attempt)
{
    int64_t most = backoff_ms(PAUSE_FIRST_MS, PAUSE_MS_MAX, attempt);
    return aws_client_sleep(client, backoff_jitter_ms(most / 4, most));
}

static bool is_worth_repeating(int rc, const struct message *message, const struct aws_answer *answer)
{
    if (message->is_once && answer->maybe_done)
        return false;
    return rc == ERR_UPSTREAM || rc == ERR_UPSTREAM_BUSY;
}

void aws_client_schedule(struct aws_client *client, struct target_caller *caller)
{
    client->caller = caller;
}

int aws_client_enter(struct aws_client *client, enum aws_service service, struct err *err)
{
    if (client->caller == NULL || (client->slot != NULL && client->slot_service == service))
        return OK;
    target_leave(client->slot);
    client->slot = NULL;
    client->slot_service = service;
    return aws_enter(client->caller, buf_str(&client->access_key), target_for(client, service, 0), &client->slot, err);
}

static enum target_outcome outcome_of(int rc, const struct aws_answer *answer)
{
    return answer->is_throttled ? TARGET_THROTTLED : rc == ERR_UPSTREAM ? TARGET_FAILED : TARGET_ANSWERED;
}

static void advise_retry(struct aws_client *client, int64_t in_ms)
{
    if (client->caller != NULL)
        client->caller->retry_after_s = MAX(1, (in_ms + 999) / 1000);
}

static int wait_for_turn(struct aws_client *client, const struct aws_target *target, struct aws_answer *ret,
                         struct err *err)
{
    int64_t left_ms = target->not_before_ms - clock_steady_ms();
    if (left_ms > RETRY_AFTER_MS_MAX) {
        ret->is_throttled = true;
        return err_set(err, ERR_UPSTREAM_BUSY, "Throttling: the AWS endpoint asks for a pause; try again later");
    }
    int rc = aws_client_sleep(client, left_ms);
    return rc == OK && client->slot != NULL ? target_call_begin(client->slot, err) : rc;
}

/* While the account serves others, a throttled call only waits for its next turn: that counts as no retry. */
static int send_in_turn(struct aws_client *client, const struct message *message, struct aws_target *target,
                        struct aws_answer *ret, struct err *err)
{
    for (;;) {
        int rc = wait_for_turn(client, target, ret, err);
        if (rc != OK)
            return rc;
        rc = send_once(client, message, target, ret, err);
        bool makes_progress = client->slot != NULL && target_call_end(client->slot, outcome_of(rc, ret));
        if (!ret->is_throttled || !makes_progress || (message->is_once && ret->maybe_done))
            return rc;
    }
}

/*
 * Gives each STS endpoint a short try, beginning with the one that answered last. If none is that fast, the ordinary
 * attempts follow.
 */
static int send_to_first_that_answers(struct aws_client *client, const struct message *message, struct aws_answer *ret,
                                      struct err *err)
{
    char account[AWS_FALLBACK_KEY_SIZE];
    snprintf(account, sizeof account, "%.128s %s", buf_str(&client->access_key), client->sts[0].url);
    size_t first = aws_fallback_first(account);
    int rc = ERR_UPSTREAM;
    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, (long)FALLBACK_AFTER_MS);
    for (size_t i = 0; i < client->n_sts && rc == ERR_UPSTREAM; i++) {
        size_t index = (first + i) % client->n_sts;
        rc = send_in_turn(client, message, &client->sts[index], ret, err);
        /* A call that merely followed the choice must not undo a probe that succeeded meanwhile. */
        if (rc == OK && (i > 0 || index == 0))
            aws_fallback_remember(account, index);
    }
    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, (long)AWS_CALL_MS_MAX);
    return rc;
}

static int send_with_retries(struct aws_client *client, const struct message *message, struct aws_answer *ret,
                             struct err *err)
{
    enum aws_service service = message->service;
    int others = service == AWS_STS ? (int)client->n_sts - 1 : 0;
    int rc = client->may_go(client->arg);
    if (rc == OK && others > 0 && !message->is_once) {
        int quick = send_to_first_that_answers(client, message, ret, err);
        if (!is_worth_repeating(quick, message, ret))
            return quick;
    }
    for (int attempt = 0; rc == OK; attempt++) {
        rc = send_in_turn(client, message, target_for(client, service, attempt), ret, err);
        if (!is_worth_repeating(rc, message, ret) || (attempt >= client->retries && attempt >= others))
            break;
        rc = pause_before_retry(client, attempt);
    }
    if (rc != ERR_UPSTREAM_BUSY || !ret->is_throttled)
        return rc;
    advise_retry(client, target_for(client, service, 0)->not_before_ms - clock_steady_ms());
    if (err != NULL)
        err->code = ERR_UNAVAILABLE;
    return ERR_UNAVAILABLE;
}

static int send_with_fresh_key(struct aws_client *client, const struct message *message, struct aws_answer *ret,
                               struct err *err)
{
    for (;;) {
        int rc = send_with_retries(client, message, ret, err);
        if (rc != ERR_INVALID || client->refresh == NULL ||
            !aws_answer_refuses_key(ret, aws_client_is_temporary(client)))
            return rc;
        int refreshed = client->refresh(client, client->arg, client->key_source);
        if (refreshed == ERR_UNAVAILABLE) {
            advise_retry(client, PAUSE_MS_MAX);
            return err_set(err, refreshed, "%s: AWS does not know the new access key yet; try again later", ret->code);
        }
        if (refreshed != OK)
            return rc;
    }
}

/* Consumes the message's body. */
static int send_message(struct aws_client *client, struct message *message, struct aws_answer *ret, struct err *err)
{
    *ret = (struct aws_answer){0};
    int rc = aws_client_enter(client, message->service, err);
    if (rc == OK)
        rc = send_with_fresh_key(client, message, ret, err);
    if (client->may_go(client->arg) != OK && ret->xml == NULL && ret->json == NULL) {
        rc = client->may_go(client->arg);
        err_set(err, rc, "%s", err_default_text(rc));
    }
    buf_close(&message->body);
    buf_clear(&client->answer);
    return rc;
}

int aws_call(struct aws_client *client, enum aws_service service, const char *action, const struct aws_params *params,
             unsigned flags, struct aws_answer *ret, struct err *err)
{
    static const char *const versions[] = {
        [AWS_IAM] = "2010-05-08", [AWS_STS] = "2011-06-15", [AWS_EC2] = "2016-11-15"};
    struct message message = {service, action, BUF_INIT, (flags & AWS_ONCE) != 0};
    assert(service <= AWS_EC2);
    buf_printf(&message.body, "Action=%s&Version=%s", action, versions[service]);
    if (params != NULL && params->form.len > 0)
        buf_put(&message.body, params->form.data, params->form.len);
    return send_message(client, &message, ret, err);
}

int aws_call_kms(struct aws_client *client, const char *action, const json_t *body, struct aws_answer *ret,
                 struct err *err)
{
    struct message message = {AWS_KMS, action, BUF_INIT, false};
    json_put(&message.body, body);
    return send_message(client, &message, ret, err);
}

int aws_call_user(struct aws_client *client, const char *action, const char *user, const char *name, const char *value,
                  struct aws_answer *ret, struct err *err)
{
    struct aws_params params = AWS_PARAMS_INIT;
    struct aws_answer own = {0};
    aws_param(&params, "UserName", user);
    if (name != NULL)
        aws_param(&params, name, value);
    int rc = aws_call(client, AWS_IAM, action, &params, 0, ret != NULL ? ret : &own, err);
    aws_answer_close(&own);
    aws_params_close(&params);
    return rc;
}
