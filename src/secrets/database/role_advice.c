/* SPDX-License-Identifier: Apache-2.0 */
/*
 * role_advice.c — warns of a role whose users cannot come and go without an effect on others.
 *
 * Writing a role must work while the database is down, so this recognizes common statements. Nothing else relies on it.
 */
#include <assert.h>
#include <pthread.h>
#include <regex.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/settings.h"
#include "secrets/database/database_private.h"

#define SET_ROLE    "ALTER ROLE \"{{name}}\" SET ROLE <owner>"
#define SCANNED_MAX 4096 /* bytes of a field; the time of a search can grow with their square */

/* Patterns apply to the text of statements_normalize(). */
static const struct advice {
    const char *database, *field, *pattern;
    const char *unless; /* a text in creation_statements that shows the remedy; or NULL */
    const char *text;
    bool if_removed_by_role; /* only if revocation_statements drop the user or revoke privileges */
} advice[] = {
    {"PostgreSQL", "creation_statements", ";grant([a-z,]*create[a-z,]*|all|allprivileges)on(schema|database)",
     "setrole",
     .text =
         "users own what they create: others may lack access to it, and an owner of views or functions stays after its "
         "lease. To avoid that, create them IN ROLE <owner>, and add " SET_ROLE},
    {"PostgreSQL", "creation_statements", "onall(tables|sequences)inschema[^;]*to\"?[{]", NULL,
     .text = "unless Coffer's login is a superuser, GRANT ... ON ALL fails while a leased user owns a table in that "
             "schema. To "
             "avoid that, add " SET_ROLE " to the roles whose users create tables"},
    {"PostgreSQL", "creation_statements", "with(grant|admin)option|([}\"']|with|login|inherit|createdb)createrole",
     "setrole",
     .text = "a user that has granted rights to others stays after its lease, locked, or they would lose them. To "
             "avoid that, "
             "give these options to <owner>, create the users IN ROLE <owner>, and add " SET_ROLE},
    {"PostgreSQL", "revocation_statements", "dropowned", "setrole",
     .text = "DROP OWNED revokes what a user has granted to others, and drops its tables unless they were reassigned. "
             "To avoid "
             "that, leave revocation_statements empty, or add " SET_ROLE " to creation_statements"},
    {"MySQL", "creation_statements", ";grant([a-z,]*event[a-z,]*|all|allprivileges)on", "revokeevent",
     .text = "when the lease of a user who has defined an event ends, its events, views, routines and triggers stop "
             "working. "
             "To avoid that, add REVOKE EVENT ON <database>.* FROM '{{name}}'@'%'"},
    {"MySQL", "creation_statements",
     ";grant([a-z,]*(trigger|createview|createroutine)[a-z,]*|all|allprivileges)on|defaultrole", NULL,
     .text = "if a user has defined views, routines or triggers, revocation_statements that drop it or revoke its "
             "privileges break them, and writes to their tables. To avoid that, leave revocation_statements empty, or "
             "use only ALTER USER '{{name}}'@'%' ACCOUNT LOCK",
     .if_removed_by_role = true},
};
#define N_ADVICE (sizeof advice / sizeof advice[0])
static regex_t patterns[N_ADVICE];

static void compile(void)
{
    for (size_t i = 0; i < N_ADVICE; i++) {
        int rc = regcomp(&patterns[i], advice[i].pattern, REG_EXTENDED | REG_NOSUB);
        assert(rc == 0);
    }
}

static const char *text_of(struct request *req, const json_t *role, const char *field)
{
    return arena_printf(&req->arena, "%.*s", SCANNED_MAX, statements_normalize(json_list_at(role, field), &req->arena));
}

static void advise(struct request *req, const json_t *role, const struct sql_driver *sql)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, compile);
    const char *creation = text_of(req, role, "creation_statements");
    const char *revocation = text_of(req, role, "revocation_statements");
    bool is_removed_by_role = strstr(revocation, "dropuser") != NULL || strstr(revocation, "revoke") != NULL;
    for (size_t i = 0; i < N_ADVICE; i++) {
        const struct advice *row = &advice[i];
        if (row->if_removed_by_role && !is_removed_by_role)
            continue;
        if (strcmp(row->database, sql->name) == 0 && (row->unless == NULL || strstr(creation, row->unless) == NULL) &&
            regexec(&patterns[i], text_of(req, role, row->field), 0, NULL, 0) == 0)
            settings_warn(req, "%s", row->text);
    }
    if (json_str(role, "object_owner", "")[0] != '\0' && strstr(creation, "setrole") == NULL)
        settings_warn(req, "object_owner gets a user's tables only when its lease ends, and until then other users may "
                           "lack access to them. To avoid that, add " SET_ROLE);
}

int database_role_advise(struct request *req, const json_t *role)
{
    json_t *config;
    int rc = record_load(req, &(struct record_kind){.dir = "config/"}, json_str(role, "db_name", ""), &config);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    const struct sql_driver *sql = sql_driver_find(json_str(config, "plugin_name", ""));
    if (sql != NULL && !database_is_plugin(config))
        advise(req, role, sql);
    return OK;
}
