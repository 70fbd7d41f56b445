/* SPDX-License-Identifier: Apache-2.0 */
/* accounts.c — finds the accounts that creation statements create, such as "{{name}}_ro" or '{{name}}'@'10.%'. */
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

enum { OR_REPLACE = 2, KIND = 3, IF_NOT_EXISTS = 4, QUOTED = 6, UNQUOTED = 7, AT_HOST = 8, HOST = 9, GROUPS };
static regex_t create_user;

static void compile_create_user(void)
{
    int rc = regcomp(&create_user,
                     "^(CREATE\\s+(OR\\s+REPLACE\\s+)?(USER|ROLE)\\s+(IF\\s+NOT\\s+EXISTS\\s+)?|,\\s*|TO\\s+)"
                     "(" QUOTE "([-a-z0-9+=,.@_{}]+)" QUOTE "|([a-z0-9_{}]+))(\\s*@\\s*" QUOTE "?([-a-z0-9%._:/]+))?",
                     REG_EXTENDED | REG_ICASE);
    assert(rc == 0);
}

static char *regex_group(struct arena *arena, const char *text, regmatch_t match)
{
    return arena_printf(arena, "%.*s", (int)(match.rm_eo - match.rm_so), text + match.rm_so);
}

static char *fold_to_lower(char *name)
{
    for (char *at = name; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    return name;
}

/*
 * Returns the account (a new reference) if the text creates one that is named after the user, and NULL otherwise. In
 * MySQL, a list item or a GRANT can also create an account. *is_creating: its statement fails if the account exists.
 */
static json_t *account_at(const char *text, const char *username, bool has_hosts, bool *is_creating,
                          struct arena *arena)
{
    regmatch_t found[GROUPS];
    if (regexec(&create_user, text, GROUPS, found, 0) != 0)
        return NULL;
    if (found[KIND].rm_so < 0 ? found[AT_HOST].rm_so < 0
                              : has_hosts && strncasecmp(text + found[KIND].rm_so, "ROLE", 4) == 0)
        return NULL;
    *is_creating &= found[OR_REPLACE].rm_so < 0 && found[IF_NOT_EXISTS].rm_so < 0;
    bool is_quoted = found[QUOTED].rm_so >= 0;
    const char *pattern = regex_group(arena, text, found[is_quoted ? QUOTED : UNQUOTED]);
    if (!sql_has_place(pattern, "name"))
        return NULL;
    struct buf name = BUF_INIT;
    sql_fill(pattern, (const struct sql_place[]){{"name", username}, {0}}, sql_put_as_is, &name);
    if (!has_hosts && !is_quoted)
        fold_to_lower(buf_str(&name));
    json_t *account = json_pack("{s:b, s:s, s:s}", "is_new", *is_creating, "name", buf_str(&name), "host",
                                found[AT_HOST].rm_so >= 0 ? regex_group(arena, text, found[HOST]) : "%");
    buf_close(&name);
    return account;
}

static bool is_same_account(const json_t *one, const json_t *other)
{
    return json_str_is(one, "name", json_str(other, "name", "")) &&
           strcmp(json_str(one, "host", "%"), json_str(other, "host", "%")) == 0;
}

/* Takes over the reference. An account that is named again moves to the end. */
static void add_account(json_t *accounts, json_t *account)
{
    for (size_t i = 0; i < json_array_size(accounts); i++) {
        if (!is_same_account(account, json_array_get(accounts, i)))
            continue;
        if (json_flag(json_array_get(accounts, i), "is_new", false))
            json_object_set_new(account, "is_new", json_true());
        json_array_remove(accounts, i);
    }
    json_array_append_new(accounts, account);
}

/* Skips white space too, but no comment with an exclamation mark at its start, which MySQL or MariaDB may execute. */
static const char *skip_comments(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n");
        const char *end = strncmp(at, "/*", 2) == 0 ? strstr(at + 2, "*/") : NULL;
        if (*at == '#' || strncmp(at, "--", 2) == 0)
            at += strcspn(at, "\n");
        else if (end != NULL && at[2] != '!' && strncmp(at + 2, "M!", 2) != 0)
            at = end + 2;
        else
            return at;
    }
}

json_t *accounts_parse(const json_t *statements, const char *username, bool has_hosts, struct arena *arena)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, compile_create_user);
    json_t *accounts = must_have(json_array());
    bool has_plain = false, is_creating = false;
    for (const char *at = statements_join(statements, arena); *at != '\0' && json_array_size(accounts) < ACCOUNTS_MAX;
         at++) {
        char head[512] = "";
        if (*at == ';') /* a CREATE in the middle of a statement may be conditional */
            is_creating = strncasecmp(skip_comments(at + 1), "CREATE", 6) == 0;
        if (strncasecmp(at, "CREATE", 6) != 0 && !(has_hosts && (*at == ',' || strncasecmp(at, "TO", 2) == 0)))
            continue;
        memcpy(head, at, strnlen(at, sizeof head - 1));
        json_t *account = account_at(head, username, has_hosts, &is_creating, arena);
        has_plain |=
            strcmp(json_str(account, "name", ""), username) == 0 && strcmp(json_str(account, "host", ""), "%") == 0;
        if (account != NULL)
            add_account(accounts, account);
    }
    if (!has_plain) /* also try the unmodified user name, which a function or a GRANT may create */
        json_array_append_new(accounts, json_pack("{s:s, s:b}", "name", username, "is_new", false));
    return accounts;
}

json_t *accounts_find(const struct database *database, const json_t *statements, const char *username)
{
    json_t *accounts = accounts_parse(statements, username, database->sql->has_hosts, &database->req->arena);
    request_own(database->req, accounts);
    return accounts;
}

json_t *accounts_of_lease(const struct database *database, const json_t *stored, const json_t *statements,
                          const char *username)
{
    const json_t *first = json_array_get(stored, 0);
    if (json_object_get(first, "is_new") != NULL || json_flag(first, "was_found", false))
        return (json_t *)stored;
    json_t *parsed = accounts_find(database, statements, username), *accounts = json_deep_copy(stored);
    if (accounts == NULL)
        return parsed;
    request_own(database->req, accounts);
    for (size_t i = 0; i < json_array_size(accounts); i++)
        for (size_t j = 0; j < json_array_size(parsed); j++)
            if (is_same_account(json_array_get(accounts, i), json_array_get(parsed, j)))
                json_object_set(json_array_get(accounts, i), "is_new",
                                json_object_get(json_array_get(parsed, j), "is_new"));
    return accounts;
}

bool accounts_are_named(const json_t *accounts)
{
    return json_object_get(json_array_get(accounts, 0), "host") != NULL;
}

bool accounts_prove_absence(const json_t *accounts)
{
    const json_t *first = json_array_get(accounts, 0);
    return json_flag(first, "was_found", json_flag(first, "is_planned", false) && accounts_are_named(accounts));
}

bool accounts_were_missing(const json_t *accounts)
{
    return !json_flag(json_array_get(accounts, 0), "was_found", true);
}

static enum sql_user_state look_up(const struct database *database, const char *name)
{
    enum sql_user_state state;
    int rc = database->sql->find_user(database->connection, &(struct sql_user){.name = name}, &state, &(struct err){0});
    return rc == OK ? state : SQL_USER_UNKNOWN;
}

/* Some servers fold even quoted names to lower case. The account is then renamed to the server's spelling. */
static enum sql_user_state read_back(const struct database *database, json_t *account)
{
    char *name = arena_strdup(&database->req->arena, json_str(account, "name", ""));
    enum sql_user_state state = look_up(database, name);
    if (state != SQL_USER_ABSENT || json_object_get(account, "host") == NULL ||
        look_up(database, fold_to_lower(name)) < SQL_USER_LOCKED)
        return state;
    json_object_set_new(account, "name", json_string(name));
    return SQL_USER_EXISTS;
}

void accounts_read_back(const struct database *database, json_t *accounts)
{
    json_t *first = json_array_get(accounts, 0);
    enum sql_user_state highest = SQL_USER_ABSENT;
    for (size_t i = 0; i < json_array_size(accounts); i++) {
        enum sql_user_state state = read_back(database, json_array_get(accounts, i));
        highest = state > highest ? state : highest;
    }
    json_object_del(first, "is_planned");
    /* A replica's answer is not stored, since revocation may reach the primary. */
    if (highest != SQL_USER_UNKNOWN && database->mode != SQL_REPLICA)
        json_object_set_new(first, "was_found", json_boolean(highest != SQL_USER_ABSENT));
    lease_add_data(database->req, "accounts", json_incref(accounts));
}

/* An account that Coffer could look up was absent before the lease: otherwise Coffer would have chosen another name. */
struct sql_user accounts_get(const json_t *accounts, size_t i)
{
    const json_t *first = json_array_get(accounts, 0), *account = json_array_get(accounts, i);
    bool is_likely = json_object_get(account, "host") != NULL || json_array_size(accounts) == 1;
    return (struct sql_user){.name = json_str(account, "name", ""),
                             .host = json_str(account, "host", "%"),
                             .is_new = json_flag(first, "was_found", false) || json_flag(account, "is_new", false),
                             .is_expected = is_likely && !json_flag(first, "is_planned", false) &&
                                            !accounts_were_missing(accounts)};
}

int accounts_state(const struct database *database, const json_t *accounts, bool inspects,
                   enum sql_user_state *ret_state, struct err *err)
{
    enum sql_user_state highest = SQL_USER_ABSENT, state;
    for (size_t i = 0; i < json_array_size(accounts); i++) {
        const struct sql_user account = accounts_get(accounts, i);
        int rc = (inspects ? database->sql->inspect_user : database->sql->find_user)(database->connection, &account,
                                                                                     &state, err);
        if (rc != OK)
            return rc;
        highest = state > highest ? state : highest;
    }
    *ret_state = highest;
    return OK;
}
