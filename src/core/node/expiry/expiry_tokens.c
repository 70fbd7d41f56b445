/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_tokens.c — ending the tokens whose time has come, and what hung on others: many in one transaction, by one
 * thread of the pool. Nobody waits for it, since a token that has ended is refused anyway.
 */
#include <stdlib.h>

#include "base/failpoint.h"
#include "base/log.h"
#include "base/pool.h"
#include "core/context/core.h"
#include "core/node/expiry/expiry_private.h"
#include "core/records/lease/held.h"
#include "core/records/lease/lease_private.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token.h"
#include "core/records/token/token_grace.h"
#include "storage/txn/txn.h"

#define TOKENS_AT_ONCE 32

/* In one transaction. */
struct token_run {
    const struct due *dues;
    size_t n;
    bool more;
};

static int expire_token(struct request *req, const struct due *due, bool *ret_more)
{
    json_t *entry;
    struct token *token;
    bool more = false, is_held;
    int rc = txn_get(req->txn, due->entry, &entry);
    if (rc != OK) /* a renewal was quicker, and has filed it for later */
        return rc == ERR_NOTFOUND ? OK : rc;
    expiry_load_cause(req, entry);
    json_decref(entry);
    if ((rc = token_find_in_grace(req, due->target, due->when_s, &token)) != OK)
        return rc;
    if (token != NULL)
        return token_settle_grace(req, token);
    if ((rc = held_add_token(req, due, &is_held)) != OK || is_held)
        return rc;
    rc = token_expire(req, due->target, &more);
    *ret_more |= more;
    return rc == OK && !more ? txn_delete(req->txn, due->entry) : rc;
}

static int expire_tokens(struct request *req, void *arg)
{
    struct token_run *run = arg;
    int rc = OK;
    run->more = false;
    for (size_t i = 0; rc == OK && i < run->n; i++)
        rc = expire_token(req, &run->dues[i], &run->more);
    return rc;
}

/* What a thread of the pool is at. */
struct token_job {
    struct expiry *expiry;
    bool more; /* of one of them there is more to end */
    bool has_failed;
    size_t n;
    struct due dues[DUE_MAX];
};

static bool still_leads(const struct expiry *expiry)
{
    return core_epoch(expiry->core) == expiry->epoch;
}

/* Many at a time; when that fails, one by one, so that one bad record holds up nobody else. */
static void end_tokens(struct token_job *job, const struct due *dues, size_t n)
{
    struct token_run run = {.dues = dues, .n = n};
    struct err err = {0};
    int rc = request_run_internal(job->expiry->core, job->expiry->epoch, expire_tokens, &run, &err);
    job->more |= rc == OK && run.more;
    job->has_failed |= rc != OK;
    if (rc != OK && rc != ERR_SEALED && n == 1 && still_leads(job->expiry))
        log_warn("lease", "cannot delete an expired token, which will be retried: %s", err_text(&err));
    for (size_t i = 0; rc != OK && rc != ERR_SEALED && n > 1 && i < n && still_leads(job->expiry); i++)
        end_tokens(job, &dues[i], 1);
}

static void run_job(void *arg)
{
    struct token_job *job = arg;
    struct expiry *expiry = job->expiry;
    (void)failpoint("expiry.before_tokens");
    for (size_t i = 0; i < job->n && still_leads(expiry); i += TOKENS_AT_ONCE)
        end_tokens(job, &job->dues[i], job->n - i < TOKENS_AT_ONCE ? job->n - i : TOKENS_AT_ONCE);
    pthread_mutex_lock(&expiry->mutex);
    expiry->ends_tokens = false;
    if (!job->has_failed && (job->more || expiry->has_more_tokens))
        job_wake(&expiry->job);
    pthread_mutex_unlock(&expiry->mutex);
    for (size_t i = 0; i < job->n; i++)
        due_close(&job->dues[i]);
    free(job);
}

/* Moves the tokens from the list into a new job. */
static struct token_job *take_tokens(struct expiry *expiry, struct due_list *list)
{
    struct token_job *job = must_have(calloc(1, sizeof *job));
    job->expiry = expiry;
    for (size_t i = 0; i < list->n; i++)
        if (list->items[i].kind == 't')
            job->dues[job->n++] = due_move(&list->items[i]);
    return job;
}

static bool has_tokens(const struct due_list *list)
{
    size_t i = 0;
    while (i < list->n && list->items[i].kind != 't')
        i++;
    return i < list->n;
}

void expiry_offer_tokens(struct expiry *expiry, struct due_list *list)
{
    if (!has_tokens(list))
        return;
    pthread_mutex_lock(&expiry->mutex);
    bool is_free = !expiry->ends_tokens;
    expiry->ends_tokens = true;
    expiry->has_more_tokens = !is_free;
    pthread_mutex_unlock(&expiry->mutex);
    if (is_free)
        pool_run(expiry->clearing_pool, run_job, take_tokens(expiry, list));
}
