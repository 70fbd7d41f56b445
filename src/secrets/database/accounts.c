/* SPDX-License-Identifier: Apache-2.0 */
/* accounts.c — the accounts that creation statements make: "{{name}}_ro", or '{{name}}'@'10.%'. */
#include <assert.h>
#include <ctype.h>
#include <pthread.h>
#include <regex.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/lease.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

#define ACCOUNTS_MAX 16
#define QUOTE        "[\"'`]"

enum { KIND = 2, QUOTED = 5, UNQUOTED = 6, AT_HOST = 7, HOST = 8, GROUPS };
static regex_t create_user;

static void compile(void)
{
    int rc = regcomp(&create_user,
                     "^CREATE\\s+(OR\\s+REPLACE\\s+)?(USER|ROLE)\\s+(IF\\s+NOT\\s+EXISTS\\s+)?"
                     "(" QUOTE "([-a-z0-9+=,.@_{}]+)" QUOTE "|([a-z0-9_{}]+))(\\s*@\\s*" QUOTE "?([-a-z0-9%._:/]+))?",
                     REG_EXTENDED | REG_ICASE);
    assert(rc == 0);
}

static char *group(struct arena *arena, const char *text, regmatch_t match)
{
    return arena_printf(arena, "%.*s", (int)(match.rm_eo - match.rm_so), text + match.rm_so);
}

/* A new reference; NULL unless the text begins by creating an account that is named after the user. */
static json_t *account_at(const char *text, const char *username, bool has_hosts, struct arena *arena)
{
    regmatch_t found[GROUPS];
    if (regexec(&create_user, text, GROUPS, found, 0) != 0 ||
        (has_hosts && strncasecmp(text + found[KIND].rm_so, "ROLE", 4) == 0))
        return NULL;
    bool is_quoted = found[QUOTED].rm_so >= 0;
    const char *pattern = group(arena, text, found[is_quoted ? QUOTED : UNQUOTED]);
    if (!sql_has_place(pattern, "name"))
        return NULL;
    struct buf name = BUF_INIT;
    sql_fill(pattern, (const struct sql_place[]){{"name", username}, {0}}, sql_put_as_is, &name);
    for (size_t i = 0; !has_hosts && !is_quoted && i < name.len; i++)
        name.data[i] = (unsigned char)tolower(name.data[i]);
    json_t *account = json_pack("{s:s, s:s}", "name", buf_str(&name), "host",
                                found[AT_HOST].rm_so >= 0 ? group(arena, text, found[HOST]) : "%");
    buf_close(&name);
    return account;
}

json_t *accounts_parse(const json_t *statements, const char *username, bool has_hosts, struct arena *arena)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, compile);
    json_t *accounts = must_have(json_array());
    bool has_plain = false;
    for (const char *at = statements_join(statements, arena); *at != '\0' && json_array_size(accounts) < ACCOUNTS_MAX;
         at++) {
        char head[512] = "";
        if (strncasecmp(at, "CREATE", 6) != 0)
            continue;
        memcpy(head, at, strnlen(at, sizeof head - 1));
        json_t *account = account_at(head, username, has_hosts, arena);
        has_plain |= strcmp(json_str(account, "name", ""), username) == 0;
        if (account != NULL)
            json_array_append_new(accounts, account);
    }
    if (!has_plain) /* a function may create it */
        json_array_append_new(accounts, json_pack("{s:s}", "name", username));
    return accounts;
}

json_t *accounts_find(const struct database *database, const json_t *statements, const char *username)
{
    json_t *accounts = accounts_parse(statements, username, database->sql->has_hosts, &database->req->arena);
    request_own(database->req, accounts);
    return accounts;
}

bool accounts_are_known(const json_t *accounts)
{
    const json_t *first = json_array_get(accounts, 0);
    return json_object_get(first, "host") != NULL || json_flag(first, "was_found", false);
}

bool accounts_were_missing(const json_t *accounts)
{
    return !json_flag(json_array_get(accounts, 0), "was_found", true);
}

void accounts_note_creation(const struct database *database, json_t *accounts)
{
    enum sql_user_state state;
    if (accounts_are_known(accounts) || accounts_state(database, accounts, &state, &(struct err){0}) != OK ||
        state == SQL_USER_UNKNOWN)
        return;
    json_object_set_new(json_array_get(accounts, 0), "was_found", json_boolean(state != SQL_USER_ABSENT));
    lease_add_data(database->req, "accounts", json_incref(accounts));
}

struct sql_user accounts_get(const json_t *accounts, size_t i)
{
    const json_t *account = json_array_get(accounts, i);
    return (struct sql_user){
        .name = json_str(account, "name", ""), .host = json_str(account, "host", "%"), .owner = ""};
}

int accounts_state(const struct database *database, const json_t *accounts, enum sql_user_state *ret_state,
                   struct err *err)
{
    enum sql_user_state highest = SQL_USER_ABSENT, state;
    for (size_t i = 0; i < json_array_size(accounts); i++) {
        int rc = database->sql->find_user(database->connection, accounts_get(accounts, i).name, &state, err);
        if (rc != OK)
            return rc;
        highest = state > highest ? state : highest;
    }
    *ret_state = highest;
    return OK;
}
