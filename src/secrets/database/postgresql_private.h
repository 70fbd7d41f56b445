/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql_private.h — between postgresql_connect.c and postgresql.c, which has statements and users. */
#ifndef COFFER_SECRETS_DATABASE_POSTGRESQL_PRIVATE_H
#define COFFER_SECRETS_DATABASE_POSTGRESQL_PRIVATE_H

#include <jansson.h>
#include <libpq-fe.h>

#include "secrets/database/sql.h"

#define POSTGRESQL_FUNCTIONS(X)                                                                                        \
    X(PQconnectdbParams)                                                                                               \
    X(PQconndefaults)                                                                                                  \
    X(PQconninfoParse)                                                                                                 \
    X(PQconninfoFree)                                                                                                  \
    X(PQtransactionStatus)                                                                                             \
    X(PQhost)                                                                                                          \
    X(PQport)                                                                                                          \
    X(PQdb)                                                                                                            \
    X(PQgetvalue)                                                                                                      \
    X(PQstatus)                                                                                                        \
    X(PQerrorMessage)                                                                                                  \
    X(PQfinish)                                                                                                        \
    X(PQsendQuery)                                                                                                     \
    X(PQsendQueryParams)                                                                                               \
    X(PQisBusy)                                                                                                        \
    X(PQsocket)                                                                                                        \
    X(PQconsumeInput)                                                                                                  \
    X(PQgetResult)                                                                                                     \
    X(PQresultStatus)                                                                                                  \
    X(PQresultErrorField)                                                                                              \
    X(PQntuples)                                                                                                       \
    X(PQencryptPasswordConn)                                                                                           \
    X(PQfreemem)                                                                                                       \
    X(PQclear)                                                                                                         \
    X(PQconnectionNeedsPassword)

/* Filled by the first connection. */
extern struct postgresql_library {
#define MEMBER(name) __typeof__(name) *name;
    POSTGRESQL_FUNCTIONS(MEMBER)
#undef MEMBER
} pq;

struct sql_connection {
    PGconn *pg;
    json_t *settings; /* of the session, from connection_url */
    bool has_failed;
};

int postgresql_connect(const struct sql_target *target, struct sql_connection **ret_connection, struct err *err);
void postgresql_close(void *handle);
/* Applies the settings of the session. */
int postgresql_set_up(struct sql_connection *connection, struct err *err) MUST_CHECK;
int postgresql_name_login(const struct sql_target *target, struct buf *ret, struct err *err);

/* The first line of it. */
int postgresql_say(const char *text, int code, struct err *err);
/* A setting of the session. */
int postgresql_set(struct sql_connection *connection, const char *name, const char *value, struct err *err) MUST_CHECK;

#endif
