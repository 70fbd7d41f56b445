/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deny_store.c — which deny policies a mount has put on an AWS role, and when they can go.
 *
 *   denies/<SHA-256 of the role's ARN>
 *       "arn"
 *       "waiting"    the denies for the next call, by access key ID
 *       "policies"   by name: "denies", "created", "timeline", "last" (the time in its name), "is_open", and
 *                    "written" once IAM has confirmed these denies, for the revoking "command"
 *
 * A role has room for 10,240 characters of inline policies, so the sessions revoked within an hour share one. But IAM
 * has no conditional write, and no write may undo another. So:
 *
 *   - A policy is written from this record, never from what IAM returns, and under a lock.
 *   - Its name is random, so no other mount, namespace or cluster writes it.
 *   - It is closed before each call, and opened again only after a clear answer. A call that was lost, or made by a
 *     former leader, may arrive late, and must not replace a longer list.
 *   - One that came with a restore is not written again, because AWS may have a later version.
 */
#include <openssl/sha.h>
#include <string.h>
#include <sys/param.h>

#include "base/encoding.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/engine/revoke.h"
#include "core/engine/rotation.h"
#include "core/engine/timeline.h"
#include "secrets/aws/aws_private.h"

#define DIR          "denies/"
#define OPEN_S       3600         /* how long a policy takes further sessions */
#define FRESH_S      60           /* how long IAM's confirmation stands for the other sessions of a policy */
#define GIVE_UP_S    (7 * 86400L) /* how long the deletion of a policy is retried */
#define WAITING_MAX  600          /* more than fit into a role */
#define POLICIES_MAX 200          /* likewise; only calls without an answer can lead to so many */

struct book {
    struct aws_role_call call;
    const char *path, *timeline;
    json_t *record, *waiting, *policies;
    const char *key; /* the session that the caller wants denied */
    json_t *deny;
    const char *command; /* the ID of the command that revokes the session */
    bool was_denied;
    bool is_repeat; /* see aws_deny_session() */
    int (*job)(struct request *req, struct book *book);
};

/* ---- The record ---- */

static int load(struct request *req, struct book *book)
{
    int rc = mount_get_settings(req, book->path, "{\"waiting\": {}, \"policies\": {}}", &book->record);
    if (rc != OK)
        return rc;
    json_object_set_new(book->record, "arn", json_string(book->call.role_arn));
    book->waiting = json_map_at(book->record, "waiting");
    book->policies = json_map_at(book->record, "policies");
    return timeline_current(req, &book->timeline);
}

static int commit(struct request *req, const struct book *book)
{
    bool is_empty = json_object_size(book->waiting) + json_object_size(book->policies) == 0;
    int rc = is_empty ? mount_delete(req, book->path) : mount_put(req, book->path, book->record);
    return rc == OK ? request_commit(req) : rc;
}

static int run_job(struct request *req, void *arg)
{
    struct book *book = arg;
    int rc = load(req, book);
    if (rc == OK)
        rc = book->job(req, book);
    aws_client_free(book->call.client);
    return rc;
}

static int with_book(struct request *req, const char *role_arn, struct book *book)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof digest + 1] = "";
    hex_encode(SHA256((const unsigned char *)role_arn, strlen(role_arn), digest), sizeof digest, hex);
    book->call.role_arn = role_arn;
    book->path = arena_join(&req->arena, DIR, hex, NULL);
    return rotation_with_lock(req, book->path, run_job, book);
}

static bool is_own(const struct book *book, const json_t *policy)
{
    return json_str_is(policy, "timeline", book->timeline);
}

static int64_t needed_until_s(json_t *denies)
{
    int64_t until_s = 0;
    const char *key;
    json_t *deny;
    json_object_foreach(denies, key, deny)
        until_s = MAX(until_s, json_int(deny, "until", 0));
    return until_s;
}

/* ---- Writing a policy ---- */

/* Stores the policy before the call, so that it is deleted in the end even if the leader dies. */
static int write_policy(struct request *req, struct book *book, const char *name, json_t *policy)
{
    json_t *former = json_incref(json_object_get(book->policies, name));
    bool was_open = json_flag(policy, "is_open", false);
    request_own(req, former);
    json_object_del(policy, "is_open");
    json_object_set(book->policies, name, policy);
    int rc = commit(req, book);
    if (rc != OK)
        return rc;
    rc = aws_deny_policy_put(req, &book->call, name, json_map_at(policy, "denies"));
    if (rc == OK)
        json_object_update_new(policy, json_pack("{s:b, s:s, s:I}", "is_open", was_open && !book->call.is_in_doubt,
                                                 "command", book->command, "written", (json_int_t)request_time_s(req)));
    else if (book->call.is_in_doubt)
        return rc;
    else if (former != NULL)
        json_object_set(book->policies, name, former);
    else
        json_object_del(book->policies, name);
    int committed = commit(req, book);
    return committed == OK ? rc : committed;
}

static json_t *copy_of(struct request *req, const json_t *policy)
{
    json_t *copy = json_deep_copy(policy);
    request_own(req, copy);
    return copy;
}

static const char *find_open(struct request *req, const struct book *book, int64_t until_s)
{
    const char *name;
    json_t *policy;
    json_object_foreach(book->policies, name, policy) {
        if (is_own(book, policy) && json_flag(policy, "is_open", false) && until_s <= json_int(policy, "last", 0) &&
            request_time_s(req) < json_int(policy, "created", 0) + OPEN_S)
            return arena_strdup(&req->arena, name);
    }
    return NULL;
}

/* The name tells a person when the policy can safely be deleted, whichever sessions it gets. */
static int add_policy(struct request *req, struct book *book, json_t *denies)
{
    char random[AWS_SUFFIX_LEN + 1] = "";
    json_int_t now_s = request_time_s(req);
    json_int_t last_s = MAX(needed_until_s(denies), now_s + OPEN_S + AWS_ROLE_SESSION_S_MAX + AWS_DENY_BEYOND_S);
    if (json_object_size(book->policies) >= POLICIES_MAX)
        return fail(req, ERR_UPSTREAM, "IAM has not answered the last calls about its role");
    json_t *policy = json_pack("{s:O, s:I, s:I, s:s, s:b}", "denies", denies, "created", now_s, "last", last_s,
                               "timeline", book->timeline, "is_open", true);
    request_own(req, policy);
    random_base62(random, AWS_SUFFIX_LEN);
    return write_policy(req, book, aws_deny_policy_name(req, last_s, random), policy);
}

static int add_denies(struct request *req, struct book *book, json_t *denies)
{
    const char *name = find_open(req, book, needed_until_s(denies));
    if (name == NULL)
        return add_policy(req, book, denies);
    json_t *policy = copy_of(req, json_object_get(book->policies, name));
    json_object_update(json_map_at(policy, "denies"), denies);
    json_object_del(policy, "written");
    return write_policy(req, book, name, policy);
}

/* ---- Denying ---- */

static const char *find_with_session(struct request *req, const struct book *book, const char *key)
{
    const char *name;
    json_t *policy;
    json_object_foreach(book->policies, name, policy) {
        if (is_own(book, policy) && json_object_get(json_map_at(policy, "denies"), key) != NULL)
            return arena_strdup(&req->arena, name);
    }
    return NULL;
}

/* The caller's deny, and up to n of those that wait. */
static json_t *batch_of(struct request *req, const struct book *book, size_t n)
{
    json_t *denies = json_pack("{s:O}", book->key, book->deny), *deny;
    const char *key;
    request_own(req, denies);
    json_object_foreach(book->waiting, key, deny) {
        if (json_object_size(denies) <= n && json_object_get(denies, key) == NULL &&
            find_with_session(req, book, key) == NULL)
            json_object_set(denies, key, deny);
    }
    return denies;
}

/* Only IAM knows how much room the role has, so a batch that is too large is halved. */
static int add_with_waiting(struct request *req, struct book *book)
{
    json_t *denies = batch_of(req, book, WAITING_MAX);
    int rc = aws_role_call_open(req, &book->call);
    while (rc == OK && (rc = add_denies(req, book, denies)) == ERR_NOSPACE && json_object_size(denies) > 1 &&
           !book->call.is_in_doubt) {
        denies = batch_of(req, book, json_object_size(denies) / 2 - 1);
        rc = OK;
    }
    bool are_left = rc == OK && json_object_size(batch_of(req, book, 1)) > 1;
    if (are_left || json_object_size(book->waiting) == 0)
        return rc;
    json_object_clear(book->waiting); /* after a failure, each lease tries for itself */
    int committed = commit(req, book);
    return rc != OK ? rc : committed;
}

static bool is_first_with_id(const struct book *book, const json_t *policy)
{
    const char *key;
    json_t *deny;
    json_object_foreach(json_map_at(policy, "denies"), key, deny) {
        if (json_str_is(deny, "id", json_str(book->deny, "id", "")) && strcmp(key, book->key) < 0)
            return false;
    }
    return true;
}

/* A session that has its deny already gets it again from each command, because somebody may have deleted the policy. */
static int deny_now(struct request *req, struct book *book)
{
    const char *name = find_with_session(req, book, book->key);
    if (name == NULL)
        return add_with_waiting(req, book);
    const json_t *policy = json_object_get(book->policies, name);
    book->is_repeat = !is_first_with_id(book, policy);
    bool is_fresh = request_time_s(req) < json_int(policy, "written", 0) + FRESH_S &&
                    (!book->was_denied || json_str_is(policy, "command", book->command));
    return is_fresh ? OK : write_policy(req, book, name, copy_of(req, policy));
}

int aws_deny_session(struct request *req, const struct ended_lease *lease, const char *role_arn, json_t *deny,
                     bool *ret_is_repeat)
{
    struct book book = {.job = deny_now,
                        .key = json_str(lease->data, "key", ""),
                        .deny = deny,
                        .command = lease->command,
                        .was_denied = json_flag(lease->data, "denied", false)};
    int rc = with_book(req, role_arn, &book);
    if (rc == OK)
        *ret_is_repeat = book.is_repeat;
    return rc;
}

static int add_to_waiting(struct request *req, struct book *book)
{
    if (json_object_size(book->waiting) >= WAITING_MAX)
        return OK;
    json_object_set(book->waiting, book->key, book->deny);
    return commit(req, book);
}

int aws_deny_announce(struct request *req, const char *role_arn, const char *key, json_t *deny)
{
    return with_book(req, role_arn, &(struct book){.job = add_to_waiting, .key = key, .deny = deny});
}

/* ---- Deleting ---- */

static int delete_if_over(struct request *req, struct book *book, const char *name, const json_t *policy)
{
    int64_t end_s = is_own(book, policy) ? needed_until_s(json_map_at(policy, "denies")) : json_int(policy, "last", 0);
    if (request_time_s(req) < end_s)
        return OK;
    int rc = aws_deny_policy_delete(req, &book->call, name);
    if (rc != OK && request_time_s(req) < end_s + GIVE_UP_S)
        return rc;
    if (rc != OK)
        aws_deny_policy_log_left(req, book->call.role_arn, name);
    json_object_del(book->policies, name);
    return commit(req, book);
}

static int delete_all_over(struct request *req, struct book *book)
{
    json_t *policies = copy_of(req, book->policies), *policy;
    const char *name;
    int rc = OK;
    json_object_foreach(policies, name, policy) {
        if (rc == OK)
            rc = delete_if_over(req, book, name, policy);
    }
    if (rc != OK || json_object_size(book->waiting) == 0 || request_time_s(req) < needed_until_s(book->waiting))
        return rc;
    json_object_clear(book->waiting);
    return commit(req, book);
}

int aws_deny_delete_over(struct request *req, const char *role_arn)
{
    return with_book(req, role_arn, &(struct book){.job = delete_all_over});
}

int aws_deny_tidy(struct request *req)
{
    json_t *names, *record;
    int rc = mount_list(req, DIR, &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *path = arena_join(&req->arena, DIR, json_string_value(json_array_get(names, i)), NULL);
        int one = mount_get_settings(req, path, "{}", &record);
        if (one == OK)
            one = aws_deny_delete_over(req, json_str(record, "arn", ""));
        rc = one != OK ? one : rc; /* one role must not keep the policies on the others */
    }
    return rc;
}
