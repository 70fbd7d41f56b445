/* SPDX-License-Identifier: Apache-2.0 */
/*
 * conceal.c — what a database says of a statement, without the password that stood in it.
 *
 * A database may quote any part of a statement, cut off where it likes and escaped in its own way. So what is quoted is
 * looked up in the statement as it was sent: from there it is known which of its characters are the password's. What is
 * not found there is not passed on.
 */
#include <ctype.h>
#include <string.h>

#include "secrets/database/database_private.h"

static const char *const marks[] = {"'", "\"", "`", "«", "»", "„", "“", "”", "‚", "‘", "’", "「", "」"};

/* 0: none is there, or the one of "doesn't". */
static size_t mark_length(const char *text, const char *at)
{
    if (*at == '\'' && at > text && isalpha((unsigned char)at[-1]) && isalpha((unsigned char)at[1]))
        return 0;
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (strncmp(at, marks[i], strlen(marks[i])) == 0)
            return strlen(marks[i]);
    return 0;
}

/* From behind the first quotation mark to the last one: a password may have some of its own. */
static bool find_quoted(char *text, size_t size, char **ret_from, char **ret_to)
{
    *ret_from = *ret_to = NULL;
    for (char *at = text; *at != '\0'; at++) {
        size_t len = mark_length(text, at);
        if (len > 0 && *ret_from == NULL)
            *ret_from = at + len;
        else if (len > 0)
            *ret_to = at;
    }
    if (*ret_from != NULL && (*ret_to == NULL || strlen(text) + 1 == size)) /* it was cut off itself */
        *ret_to = text + strlen(text);
    return *ret_from != NULL;
}

static void hide_all(char *text, const char *secret)
{
    for (char *at = text; secret[0] != '\0' && (at = strstr(at, secret)) != NULL; at += strlen(secret))
        memset(at, '*', strlen(secret));
}

/* In every way in which it can have been put into a statement. */
static void hide_password(char *text, const char *password, sql_put *put)
{
    for (const char *quote = "'\"`"; password[0] != '\0'; quote++) {
        struct buf form = BUF_INIT;
        put(&form, password, *quote);
        hide_all(text, buf_str(&form));
        buf_close(&form);
        if (*quote == '\0')
            return;
    }
}

/* Wherever it may be from; hidden: the statement with its passwords hidden, each character in its place. */
static void hide_quoted(char *from, size_t len, const char *sent, const char *hidden)
{
    char *quoted = must_have(strndup(from, len));
    bool is_found = false;
    for (const char *at = sent; len > 0 && (at = strstr(at, quoted)) != NULL; at++) {
        is_found = true;
        for (size_t i = 0; i < len; i++)
            if (hidden[at - sent + (ptrdiff_t)i] == '*')
                from[i] = '*';
    }
    if (!is_found)
        memset(from, '*', len);
    explicit_bzero(quoted, len);
    free(quoted);
}

/* How long it was is nobody's business either. */
static void join_stars(char *text)
{
    char *to = text;
    for (const char *at = text; *at != '\0'; at++)
        if (*at != '*' || to == text || to[-1] != '*')
            *to++ = *at;
    *to = '\0';
}

void conceal_secret(struct err *err, const char *secret)
{
    hide_all(err->text, secret);
    join_stars(err->text);
}

void statements_conceal(struct err *err, const char *sent, const char *password, sql_put *put)
{
    char *from, *to, *hidden;
    if (err == NULL || password[0] == '\0')
        return;
    hidden = must_have(strdup(sent));
    hide_password(hidden, password, put);
    if (err->code != ERR_DENIED && find_quoted(err->text, sizeof err->text, &from, &to))
        hide_quoted(from, (size_t)(to - from), sent, hidden);
    hide_password(err->text, password, put);
    join_stars(err->text);
    explicit_bzero(hidden, strlen(hidden));
    free(hidden);
}
