/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nodes.c — ends a locked user's sessions at the other nodes of a cluster, and those that Coffer's login may not end.
 *
 * Coffer's own password goes only to the hosts of connection_url. But any user may end its own sessions, so elsewhere:
 *
 *     unlock with a throwaway password → log in as the user at each node → lock again → end its other sessions
 *
 * Sessions are ended after the lock has reached their node, since their client could reconnect before.
 */
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/wait.h"
#include "secrets/database/database_private.h"

#define REPLICATION_MS       2000 /* how long a change of the user may take to reach a node */
#define SHORT_REPLICATION_MS 50   /* the same, after such a wait was in vain */
#define SLOW_FAILURE_MS      1000
#define PASSWORD_RANDOM      48
#define PASSWORD_PREFIX      "aA1-bB2-cC3-dD4-eE5-fF6-gG7-hH8-" /* for servers that validate passwords */

#define BY_HAND       "End them by hand; lease revoke -force -prefix then removes this lease. "
#define BEHIND        "it has not replicated the user's lock yet"
#define REMEDY_BEHIND "Let that node catch up, or stop it."
#define REMEDY_HERE   BY_HAND "The manual lists the privileges that let Coffer's login do that."
#define REMEDY_ELSEWHERE                                                                                               \
    BY_HAND "For later users, let Coffer's hosts log in at every node, or set skip_other_nodes=true in the "           \
            "connection."
#define REMEDY_NOT_NEW                                                                                                 \
    BY_HAND "For later users, let the role use a plain CREATE USER, without IF NOT EXISTS or OR REPLACE."

struct visit {
    const json_t *node; /* see list_nodes(); NULL for this server, if it is not listed */
    struct sql_connection *connection;
    bool needs_user;    /* it is still to be made as the revoked user */
    bool is_behind;     /* the node has not replicated the lock, and so still admits the user */
    struct err failure; /* its code is OK if the sessions there have ended */
};

struct sweep {
    struct database *database;
    struct sql_user user;
    struct visit *visits;
    size_t n;
};

static bool is_own(const struct visit *visit)
{
    return visit->node == NULL || json_flag(visit->node, "is_own", false);
}

static const char *name_of(const struct visit *visit)
{
    return visit->node != NULL ? json_str(visit->node, "name", "") : "the server";
}

static const char *outage_key(const struct sweep *sweep, const struct visit *visit, const char *kind)
{
    return arena_join(&sweep->database->req->arena, sweep->database->key, kind, "/", name_of(visit), NULL);
}

/* ---- One node ---- */

typedef int attempt(const struct sweep *sweep, struct visit *visit, const struct sql_visit *login);

/* Repeats an attempt while it returns ERR_DENIED, because the node may be behind. */
static int await_replication(const struct sweep *sweep, struct visit *visit, const struct sql_visit *login,
                             attempt *try, const char *kind)
{
    const char *key = outage_key(sweep, visit, kind);
    int64_t until_ms = clock_steady_ms() + (outage_is_known(key) ? SHORT_REPLICATION_MS : REPLICATION_MS);
    int rc = try(sweep, visit, login);
    for (int pause_ms = 5; rc == ERR_DENIED && visit->node != NULL && clock_steady_ms() < until_ms; pause_ms *= 2) {
        wait_pause(pause_ms);
        rc = try(sweep, visit, login);
    }
    outage_note(key, rc == ERR_DENIED);
    return rc;
}

static void hang_up(const struct sweep *sweep, struct visit *visit)
{
    if (visit->connection != NULL)
        sweep->database->sql->close(visit->connection);
    visit->connection = NULL;
}

static int connect_once(const struct sweep *sweep, struct visit *visit, const struct sql_visit *login)
{
    const struct sql_driver *sql = sweep->database->sql;
    int rc = builtin_visit(sweep->database, login, &visit->connection, &visit->failure);
    if (rc != OK || visit->node == NULL || sql->is_at_node == NULL || sql->is_at_node(visit->connection, visit->node))
        return rc;
    hang_up(sweep, visit);
    return err_set(&visit->failure, ERR_UPSTREAM, "its address leads to another node");
}

/* Returns ERR_UPSTREAM if the node's address is of no use. Otherwise the caller must try it with connect_directly(). */
static int check_address(const struct sweep *sweep, struct visit *visit)
{
    const char *obstacle = json_str(visit->node, "obstacle", NULL);
    if (obstacle == NULL && outage_is_known(outage_key(sweep, visit, "silent")))
        obstacle = "it has not answered a moment ago";
    return obstacle != NULL ? err_set(&visit->failure, ERR_UPSTREAM, "%s", obstacle) : OK;
}

static int connect_directly(const struct sweep *sweep, struct visit *visit, const char *username, const char *password)
{
    const struct sql_visit login = {visit->node, username, password};
    int64_t began_ms = clock_steady_ms();
    int rc = username != NULL ? await_replication(sweep, visit, &login, connect_once, "login")
                              : connect_once(sweep, visit, &login);
    outage_note(outage_key(sweep, visit, "silent"),
                rc == ERR_UPSTREAM && clock_steady_ms() - began_ms >= SLOW_FAILURE_MS);
    return rc;
}

static int check_locked(const struct sweep *sweep, struct visit *visit, const struct sql_visit *login)
{
    (void)login;
    return sweep->database->sql->admits_user(visit->connection, &sweep->user) ? ERR_DENIED : OK;
}

/* connected: the result of connecting. A node that is not running has no sessions. */
static void finish_visit(const struct sweep *sweep, struct visit *visit, int connected)
{
    int rc = connected == ERR_NOTFOUND ? OK : connected;
    if (connected == OK) {
        visit->is_behind = await_replication(sweep, visit, NULL, check_locked, "lock") != OK;
        rc = sweep->database->sql->end_node_sessions(visit->connection, &sweep->user, &visit->failure);
        if (rc == OK && visit->is_behind)
            rc = err_set(&visit->failure, ERR_UPSTREAM, BEHIND);
        hang_up(sweep, visit);
    }
    visit->failure.code = rc;
}

/* ---- As Coffer's login ---- */

static void visit_as_coffer(const struct sweep *sweep, struct visit *visit)
{
    int rc = check_address(sweep, visit);
    finish_visit(sweep, visit, rc == OK ? connect_directly(sweep, visit, NULL, NULL) : rc);
    visit->needs_user = visit->failure.code == ERR_DENIED;
}

/* ---- As the user ---- */

static int unlock(const struct sweep *sweep, const char *password, struct err *err)
{
    const struct database *database = sweep->database;
    const struct sql_driver *sql = database->sql;
    struct buf hash = BUF_INIT;
    int rc = sql->hash_password != NULL
                 ? sql->hash_password(database->connection, sweep->user.name, password, &hash, err)
                 : OK;
    if (rc == OK)
        rc = sql->unlock_user(database->connection, &sweep->user, hash.len > 0 ? buf_str(&hash) : password, err);
    if (rc != OK)
        conceal_secret(err, password);
    buf_close(&hash);
    return rc;
}

/* Any candidate may be another node, or none, so each is tried until one proves to be this node. */
static int connect_by_candidates(const struct sweep *sweep, struct visit *visit, const char *password)
{
    const json_t *candidates = json_list_at(visit->node, "candidates");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        struct visit trial = {.node = json_array_get(candidates, i)};
        if (check_address(sweep, &trial) == OK && connect_directly(sweep, &trial, sweep->user.name, password) == OK) {
            visit->connection = trial.connection;
            return OK;
        }
    }
    return err_set(&visit->failure, ERR_UPSTREAM, "%s", json_str(visit->node, "obstacle", ""));
}

static bool has_candidates(const struct visit *visit)
{
    return json_array_size(json_list_at(visit->node, "candidates")) > 0;
}

static int connect_to_node(const struct sweep *sweep, struct visit *visit, const char *password)
{
    return has_candidates(visit) ? connect_by_candidates(sweep, visit, password)
                                 : connect_directly(sweep, visit, sweep->user.name, password);
}

static bool is_worth_trying(const struct sweep *sweep, struct visit *visit)
{
    return has_candidates(visit) || check_address(sweep, visit) == OK;
}

/* This server is tried by the URL first, since its own address may be out of reach. */
static int connect_as_user(const struct sweep *sweep, struct visit *visit, const char *password)
{
    if (!is_own(visit))
        return connect_to_node(sweep, visit, password);
    int rc = connect_once(sweep, visit, &(struct sql_visit){NULL, sweep->user.name, password});
    if (rc == OK || visit->node == NULL)
        return rc;
    return is_worth_trying(sweep, visit) ? connect_to_node(sweep, visit, password) : ERR_UPSTREAM;
}

static void fail_remaining(const struct sweep *sweep, const char *why)
{
    for (struct visit *visit = sweep->visits; visit < sweep->visits + sweep->n; visit++) {
        const struct err earlier = visit->failure;
        if (visit->needs_user)
            err_set(&visit->failure, ERR_UPSTREAM, "%s%s%s", earlier.code != OK ? err_text(&earlier) : "",
                    earlier.code != OK ? ", and " : "", why);
    }
}

static void connect_all_as_user(const struct sweep *sweep)
{
    char password[sizeof PASSWORD_PREFIX + PASSWORD_RANDOM] = PASSWORD_PREFIX;
    struct err why = {0};
    random_base62(password + sizeof PASSWORD_PREFIX - 1, PASSWORD_RANDOM);
    int rc = unlock(sweep, password, &why);
    if (rc != OK)
        fail_remaining(sweep, arena_join(&sweep->database->req->arena,
                                         "Coffer cannot log in as the user: ", err_text(&why), NULL));
    for (struct visit *visit = sweep->visits; rc == OK && visit < sweep->visits + sweep->n; visit++)
        if (visit->needs_user)
            visit->failure.code = connect_as_user(sweep, visit, password);
    secret_wipe(password, sizeof password);
}

/* The user is locked again whatever has happened, even if the statement that unlocks it has failed. */
static int visit_as_user(const struct sweep *sweep, struct err *err)
{
    const struct database *database = sweep->database;
    bool is_needed = false;
    for (struct visit *visit = sweep->visits; visit < sweep->visits + sweep->n; visit++) {
        visit->needs_user = visit->needs_user && (is_own(visit) || is_worth_trying(sweep, visit));
        is_needed |= visit->needs_user;
    }
    if (!is_needed)
        return OK;
    connect_all_as_user(sweep);
    int rc = database->sql->lock_user(database->connection, &sweep->user, err);
    for (struct visit *visit = sweep->visits; visit < sweep->visits + sweep->n; visit++)
        if (visit->needs_user)
            finish_visit(sweep, visit, visit->failure.code);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* ---- All nodes ---- */

static void add_visit(struct sweep *sweep, const json_t *node, const char *refusal)
{
    struct visit *visit = &sweep->visits[sweep->n++];
    *visit = (struct visit){.node = node, .needs_user = true};
    if (refusal != NULL)
        err_set(&visit->failure, ERR_DENIED, "%s", refusal);
}

/*
 * Plans a visit to each other node. The configured server gets one only if it has refused Coffer's own login the right
 * to end sessions.
 */
static int plan_visits(struct sweep *sweep, bool lists_nodes, const char *refusal, struct err *err)
{
    struct database *database = sweep->database;
    json_t *nodes = json_array();
    const json_t *own = NULL;
    request_own(database->req, nodes);
    lists_nodes &= !json_flag(database->config, "skip_other_nodes", false);
    int rc = lists_nodes ? database->sql->list_nodes(database->connection, nodes, err) : OK;
    sweep->visits = arena_alloc(&database->req->arena, (json_array_size(nodes) + 1) * sizeof *sweep->visits);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (json_flag(json_array_get(nodes, i), "is_own", false))
            own = json_array_get(nodes, i);
        else
            add_visit(sweep, json_array_get(nodes, i), NULL);
    }
    if (refusal != NULL)
        add_visit(sweep, own, refusal);
    return rc;
}

static const char *remedy_for(const struct sweep *sweep, const struct visit *visit)
{
    if (visit->is_behind)
        return REMEDY_BEHIND;
    if (is_own(visit))
        return REMEDY_HERE;
    return sweep->user.is_new || sweep->database->sql->nodes_are_configured ? REMEDY_ELSEWHERE : REMEDY_NOT_NEW;
}

static void report(const struct sweep *sweep)
{
    struct arena *arena = &sweep->database->req->arena;
    struct survivor survivor = {.id = sweep->user.id, .check = sweep->user.id != NULL ? CHECK_SESSIONS : CHECK_NOTHING};
    for (const struct visit *visit = sweep->visits; visit < sweep->visits + sweep->n; visit++) {
        if (visit->failure.code == OK)
            continue;
        if (survivor.what != NULL) {
            survivor.what = arena_join(arena, survivor.what, " and ", name_of(visit), NULL);
            continue;
        }
        survivor.what = arena_printf(arena, "%sopen sessions of %s at %s", visit->is_behind ? "the login and " : "",
                                     sweep->user.name, name_of(visit));
        survivor.why = visit->is_behind ? BEHIND : err_text(&visit->failure);
        survivor.remedy = remedy_for(sweep, visit);
    }
    survivors_note(sweep->database, sweep->user.name, survivor.what != NULL ? &survivor : NULL);
}

/*
 * The nodes are visited once for each user name. If that has left a survivor, the user's account at another host gets a
 * try, since it may admit Coffer.
 */
static bool is_due(struct database *database, const struct sql_user *user, bool is_locked)
{
    const char *host = json_str(database->visited, user->name, NULL);
    if (!is_locked)
        return host == NULL && user->is_expected;
    return host == NULL || (strcmp(host, user->host) != 0 && json_object_get(database->survivors, user->name) != NULL);
}

static void note_visited(struct database *database, const struct sql_user *user)
{
    if (database->visited == NULL) {
        database->visited = json_object();
        request_own(database->req, database->visited);
    }
    json_object_set_new_nocheck(database->visited, user->name, json_string_nocheck(user->host));
}

int nodes_end_sessions(struct database *database, const struct sql_user *user, bool is_locked, const char *refusal,
                       struct err *err)
{
    const struct sql_driver *sql = database->sql;
    struct sweep sweep = {.database = database, .user = *user};
    database->lacks_kill |= refusal != NULL;
    if (!is_due(database, user, is_locked))
        return OK;
    note_visited(database, user);
    if (sql->user_id != NULL)
        sweep.user.id = arena_strdup(&database->req->arena, sql->user_id(database->connection, user->name));
    int rc = plan_visits(&sweep, database->is_locking_out, refusal, err);
    for (size_t i = 0; rc == OK && sql->nodes_are_configured && i < sweep.n; i++)
        if (!is_own(&sweep.visits[i]))
            visit_as_coffer(&sweep, &sweep.visits[i]);
    if (rc == OK && is_locked && user->is_new)
        rc = visit_as_user(&sweep, err);
    else
        fail_remaining(&sweep, is_locked
                                   ? "Coffer gives no password to an account that may have existed before its lease"
                                   : "Coffer cannot log in as a user that it did not get to lock");
    report(&sweep);
    return rc;
}

void nodes_recheck(struct database *database, const char *username, const char *id)
{
    struct sweep sweep = {.database = database, .user = {.name = username, .id = id, .is_recheck = true}};
    struct err err = {0};
    int rc = database->sql->end_node_sessions(database->connection, &sweep.user, &err);
    if (plan_visits(&sweep, true, rc != OK ? err_text(&err) : NULL, &(struct err){0}) != OK)
        return;
    for (size_t i = 0; i < sweep.n; i++)
        if (!is_own(&sweep.visits[i]))
            visit_as_coffer(&sweep, &sweep.visits[i]);
    report(&sweep);
}
