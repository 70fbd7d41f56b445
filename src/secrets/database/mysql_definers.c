/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mysql_definers.c — MariaDB and MySQL: which users are the definers of stored objects.
 *
 * To answer that, MariaDB opens a file for each table. A user that is locked out defines nothing more, so one listing
 * serves all users that were locked out before it.
 */
#include <stdatomic.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "secrets/database/mysql_private.h"

#define LISTING_LIFE_MS 1000 /* an administrator can change a definer at any time */
#define DEFINERS(table) "SELECT DISTINCT CAST(definer AS BINARY) FROM information_schema." table

/* A later row overrides an earlier one. */
static const struct {
    const char *query;
    enum mysql_defines kind;
} sources[] = {
    {DEFINERS("views"), MYSQL_DEFINES_OBJECTS},
    {DEFINERS("routines"), MYSQL_DEFINES_OBJECTS},
    {DEFINERS("triggers"), MYSQL_DEFINES_OBJECTS},
    {DEFINERS("events"), MYSQL_DEFINES_EVENTS},
};

/* One for all connections, because a user may be locked out on one and dropped on another. */
static atomic_uint_fast64_t generation;

void mysql_definers_invalidate(void)
{
    generation++;
}

struct listing {
    json_t *kinds;
    enum mysql_defines kind;
};

static void add_definer(void *arg, const char *account)
{
    const struct listing *listing = arg;
    const char *at = account != NULL ? strrchr(account, '@') : NULL;
    if (at != NULL)
        json_object_setn_new_nocheck(listing->kinds, account, (size_t)(at - account), json_integer(listing->kind));
}

static int list_definers(struct sql_connection *connection, struct err *err)
{
    struct mysql_definers *definers = &connection->definers;
    int rc = OK;
    json_decref(definers->kinds);
    *definers = (struct mysql_definers){.kinds = json_object(), .generation = generation};
    for (size_t i = 0; rc == OK && i < sizeof sources / sizeof sources[0]; i++) {
        struct listing listing = {definers->kinds, sources[i].kind};
        rc = mysql_each_row(connection, sources[i].query, add_definer, &listing, err);
    }
    if (rc == OK)
        definers->expires_ms = clock_steady_ms() + LISTING_LIFE_MS;
    return rc;
}

int mysql_definers_find(struct sql_connection *connection, const char *username, enum mysql_defines *ret_kind,
                        struct err *err)
{
    const struct mysql_definers *definers = &connection->definers;
    bool is_current = definers->generation == generation && clock_steady_ms() < definers->expires_ms;
    int rc = is_current ? OK : list_definers(connection, err);
    *ret_kind = (enum mysql_defines)json_int(definers->kinds, username, MYSQL_DEFINES_NOTHING);
    return rc;
}
