/* SPDX-License-Identifier: Apache-2.0 */
/* statements.c — what operators have written, with names and passwords put in. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/encoding.h"
#include "base/json.h"
#include "secrets/database/database_private.h"

/* Clients may send text in base64; what is no text then was none. */
static char *decode(const char *given)
{
    struct buf text = BUF_INIT;
    bool is_base64 = strlen(given) % 4 == 0 && base64_append(given, &text) == OK && text.len > 0;
    for (size_t i = 0; i < text.len && is_base64; i++)
        is_base64 = isprint(text.data[i]) || isspace(text.data[i]);
    if (!is_base64) {
        buf_clear(&text);
        buf_puts(&text, given);
    }
    return buf_detach(&text);
}

static bool is_blank(const char *text)
{
    return text[strspn(text, " \t\r\n;")] == '\0';
}

/* Adds those that are not blank: what was given as one may be a list in JSON. */
static void add_given(json_t *all, const char *given)
{
    char *text = decode(given);
    json_t *list = json_loads(text, 0, NULL), *item;
    size_t i;
    if (!json_is_array(list) && !is_blank(text))
        json_array_append_new(all, json_string(text));
    json_array_foreach(list, i, item)
    {
        if (json_is_string(item) && !is_blank(json_string_value(item)))
            json_array_append(all, item);
    }
    json_decref(list);
    free(text);
}

/* A new reference. */
static json_t *read_all(const json_t *statements)
{
    json_t *all = must_have(json_array());
    const json_t *statement;
    size_t i;
    json_array_foreach(statements, i, statement)
    {
        add_given(all, json_string_value(statement));
    }
    return all;
}

bool statements_are_blank(const json_t *statements)
{
    json_t *all = read_all(statements);
    bool are_blank = json_array_size(all) == 0;
    json_decref(all);
    return are_blank;
}

json_t *statements_first_object(const json_t *statements)
{
    json_t *all = read_all(statements);
    json_t *object = json_array_size(all) > 0 ? json_loads(json_string_value(json_array_get(all, 0)), 0, NULL) : NULL;
    json_decref(all);
    return object;
}

bool statements_contain(const json_t *statements, const char *text, struct arena *arena)
{
    return strcasestr(statements_join(statements, arena), text) != NULL;
}

char *statements_join(const json_t *statements, struct arena *arena)
{
    json_t *all = read_all(statements);
    struct buf joined = BUF_INIT;
    for (size_t i = 0; i < json_array_size(all); i++) {
        buf_puts(&joined, ";");
        sql_fill(json_string_value(json_array_get(all, i)),
                 (const struct sql_place[]){{"name", "{{name}}"}, {"username", "{{name}}"}, {0}}, sql_put_quoted,
                 &joined);
    }
    char *text = arena_strdup(arena, buf_str(&joined));
    buf_close(&joined);
    json_decref(all);
    return text;
}

const char *statements_normalize(const json_t *statements, struct arena *arena)
{
    char *text = statements_join(statements, arena), *end = text;
    for (const char *at = text; *at != '\0'; at++)
        if (!isspace((unsigned char)*at))
            *end++ = (char)tolower((unsigned char)*at);
    *end = '\0';
    return text;
}

/* In MySQL's syntax: whether anything but line comments follows the last semicolon. */
static bool needs_semicolon(const char *text, bool has_escapes)
{
    char quote = '\0', last = ';';
    for (const char *at = text; *at != '\0'; at++) {
        if (has_escapes && quote != '\0' && quote != '`' && *at == '\\' && at[1] != '\0')
            at++;
        else if (quote != '\0')
            quote = *at == quote ? '\0' : quote;
        else if (*at == '#' || (strncmp(at, "--", 2) == 0 && (unsigned char)at[2] <= ' '))
            at += strcspn(at, "\n") - 1;
        else if (!isspace((unsigned char)*at)) {
            last = *at;
            quote = strchr("'\"`", *at) != NULL ? *at : '\0';
        }
    }
    return last != ';';
}

/* Without the end of it: several are put together, and an empty one is a mistake for some databases. */
static void put_statement(struct buf *all, const char *text, const struct sql_place *places, sql_put *put)
{
    char *statement = must_have(strdup(text));
    size_t len = strlen(statement);
    while (len > 0 && (isspace((unsigned char)statement[len - 1]) || statement[len - 1] == ';'))
        statement[--len] = '\0';
    sql_fill(statement, places, put, all);
    free(statement);
}

static void fill_all(const json_t *statements, const struct statement_values *values, sql_put *put, bool refuses_empty,
                     struct buf *ret)
{
    char expires[32] = "infinity";
    time_t expires_s = (time_t)values->expires_s;
    struct tm utc;
    if (expires_s != 0)
        strftime(expires, sizeof expires, "%Y-%m-%d %H:%M:%S+0000", gmtime_r(&expires_s, &utc));
    const struct sql_place places[] = {{"name", values->username},
                                       {"username", values->username},
                                       {"password", values->password},
                                       {"expiration", expires},
                                       {0}};
    json_t *all = read_all(statements), *statement;
    size_t i;
    json_array_foreach(all, i, statement)
    {
        size_t start = ret->len;
        put_statement(ret, json_string_value(statement), places, put);
        /* It may end in a comment. Only MySQL refuses a semicolon too many. */
        if (i + 1 < json_array_size(all))
            buf_puts(ret,
                     !refuses_empty || needs_semicolon(buf_str(ret) + start, put == sql_put_escaped) ? "\n;" : "\n");
    }
    json_decref(all);
}

/* The server may have become a replica meanwhile. The new primary may or may not have the change. */
static int confirm_at_primary(struct database *database, struct err *err)
{
    if (!database->sql->writes_to_replicas ||
        (builtin_find_mode(database, err) == OK && builtin_check_mode(database, SQL_PRIMARY, err) == OK))
        return OK;
    return err->code = ERR_TIMEOUT;
}

/* Statements that set MySQL's sql_mode do not run under the session's, so they get the default. */
static sql_put *quoting_for(const struct database *database, const json_t *statements)
{
    if (database->sql->quoting == NULL)
        return sql_put_quoted;
    return statements_contain(statements, "sql_mode", &database->req->arena)
               ? sql_put_escaped
               : database->sql->quoting(database->connection);
}

static int run(struct database *database, const json_t *statements, const struct statement_values *values,
               struct err *err)
{
    sql_put *put = quoting_for(database, statements);
    struct buf text = BUF_INIT;
    if (statements_are_blank(statements))
        return OK;
    if (sql_is_read_only_by_default(database->mode) && json_flag(database->config, "allow_read_only", false))
        buf_puts(&text, "SET TRANSACTION READ WRITE;");
    fill_all(statements, values, put, database->sql->refuses_empty_statements, &text);
    int rc = database->sql->run(database->connection, buf_str(&text), err);
    if (rc != OK)
        statements_conceal(err, buf_str(&text), values->password, put);
    buf_close(&text);
    return rc == OK ? confirm_at_primary(database, err) : rc == ERR_DENIED ? ERR_UPSTREAM : rc;
}

void statements_conceal_as_if_run(struct err *err, const json_t *statements, const struct statement_values *values)
{
    struct buf text = BUF_INIT;
    fill_all(statements, values, sql_put_quoted, false, &text);
    statements_conceal(err, buf_str(&text), values->password, sql_put_quoted);
    buf_close(&text);
}

int statements_run(struct database *database, const json_t *statements, const struct statement_values *values,
                   struct err *err)
{
    struct statement_values hashed = *values;
    struct buf hash = BUF_INIT;
    if (!database_hashes_passwords(database->config) || database->sql->hash_password == NULL ||
        values->password[0] == '\0')
        return run(database, statements, values, err);
    int rc = database->sql->hash_password(database->connection, values->username, values->password, &hash, err);
    hashed.password = buf_str(&hash);
    if (rc == OK)
        rc = run(database, statements, &hashed, err);
    buf_close(&hash);
    return rc;
}

int statements_run_to_revoke(struct database *database, const json_t *statements, const char *username,
                             const struct sql_user *account, struct err *err)
{
    const struct sql_driver *sql = database->sql;
    const struct statement_values values = {username, "", 0};
    int rc = run(database, statements, &values, err);
    if (rc != ERR_UPSTREAM || sql->run_as_member == NULL ||
        sql->last_failure(database->connection, username) != SQL_DENIED)
        return rc;
    struct buf text = BUF_INIT;
    struct err second = {0};
    fill_all(statements, &values, sql_put_quoted, false, &text);
    rc = sql->run_as_member(database->connection, buf_str(&text), account, &second);
    buf_close(&text);
    const struct err first = *err;
    if (rc == OK || rc == ERR_DENIED)
        return rc == OK ? OK : ERR_UPSTREAM;
    return err_set(err, rc, "%s. With the user's privileges: %s", err_text(&first), err_text(&second));
}
