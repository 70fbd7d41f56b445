/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doubts.c — sessions that may outlive a revocation.
 *
 * If the server cannot say whose some sessions are, the user is dropped anyway, but its lease is kept. Coffer then
 * looks at those sessions on the lease's schedule, until each has shown its login or is gone. The lease's data gets:
 *
 *   "doubts"         {USERNAME: {SESSION_ID: true}}
 *   "doubted_since"  when the first of them were found
 */
#include <sys/param.h>

#include "base/json.h"
#include "core/engine/lease.h"
#include "secrets/database/database_private.h"

#define DOUBT_S_MAX   3600
#define RECHECK_S_MIN 2
#define RECHECK_S_MAX 30

void doubts_note(struct database *database, const char *username, json_t *ids)
{
    if (database->doubts == NULL) {
        database->doubts = json_object();
        request_own(database->req, database->doubts);
    }
    if (json_object_size(ids) > 0)
        json_object_set_nocheck(database->doubts, username, ids);
    else
        json_object_del(database->doubts, username);
    json_decref(ids);
}

/* ---- Warnings ---- */

static void warn_of(struct request *req, const json_t *doubts, const char *what_follows)
{
    struct buf text = BUF_INIT;
    const char *username;
    json_t *ids;
    json_object_foreach((json_t *)doubts, username, ids) {
        sql_put_session_ids(&text, ids);
    }
    if (text.len > 0)
        lease_warn(req, 0, SQL_UNIDENTIFIED "Sessions %.80s may be a revoked user's, and go on. %s. %s", buf_str(&text),
                   what_follows, SQL_HOW_TO_IDENTIFY);
    buf_close(&text);
}

static void warn_of_open(struct request *req, const json_t *doubts)
{
    warn_of(req, doubts, "While the lease exists, at most for an hour, Coffer ends those that turn out to be");
}

void doubts_give_up(struct request *req, const json_t *doubts)
{
    warn_of(req, doubts, "Coffer no longer looks at them");
}

void doubts_forecast(struct request *req, const struct ended_lease *lease)
{
    warn_of_open(req, json_map_at(lease->data, "doubts"));
    if (json_flag(lease->data, "has_peers", false))
        lease_warn(req, 0, "%s", DATABASE_PEERS_WARNING);
}

/* ---- Looking again ---- */

bool doubts_are_open(const struct ended_lease *lease)
{
    return json_object_size(json_map_at(lease->data, "doubts")) > 0;
}

/* The longer a call has run, the longer it is likely to go on, so the pauses grow. */
static struct revoke_result look_later(struct request *req, const struct ended_lease *lease, const json_t *doubts,
                                       int64_t since_s)
{
    int64_t now_s = request_time_s(req), pause_s = MIN(MAX((now_s - since_s) / 2, RECHECK_S_MIN), RECHECK_S_MAX);
    json_t *data = json_copy((json_t *)lease->data);
    json_object_set_new(data, "doubts", json_deep_copy(doubts));
    json_object_set_new(data, "doubted_since", json_integer(since_s));
    return (struct revoke_result){.outcome = REVOKE_AGAIN, .again_s = now_s + pause_s, .data = data};
}

struct revoke_result doubts_keep_lease(struct request *req, const struct ended_lease *lease, const json_t *doubts)
{
    int64_t since_s = json_int(lease->data, "doubted_since", request_time_s(req));
    if (json_object_size(doubts) == 0 || lease->mount_is_going || request_time_s(req) - since_s >= DOUBT_S_MAX) {
        doubts_give_up(req, doubts);
        return (struct revoke_result){.outcome = REVOKE_GONE, .access = ACCESS_ENDED};
    }
    if (!doubts_are_open(lease))
        warn_of_open(req, doubts);
    return look_later(req, lease, doubts, since_s);
}

/* The user is gone, so a look that fails is no failed revocation: the doubts just stay as they are. */
struct revoke_result doubts_recheck(struct request *req, const struct ended_lease *lease)
{
    struct database database;
    const json_t *doubts = json_map_at(lease->data, "doubts");
    int64_t doubted_s = request_time_s(req) - json_int(lease->data, "doubted_since", 0);
    int rc = database_open_to_revoke(req, lease->data, &database);
    if (rc == OK && database.sql != NULL &&
        builtin_recheck_sessions(&database, doubts, doubted_s, &(struct err){0}) == OK)
        doubts = database.doubts;
    database_close(&database);
    if (rc == ERR_NOTLEADER)
        return revoke_result_of(rc);
    req->err = (struct err){0};
    return doubts_keep_lease(req, lease, doubts);
}
