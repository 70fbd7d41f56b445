/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/database/sql.h"

#include <string.h>

#include "base/url.h"

static const struct {
    const char *name;
    const struct sql_driver *driver;
} plugins[] = {
    {"postgresql-database-plugin", &sql_postgresql}, {"mysql-database-plugin", &sql_mysql},
    {"mysql-aurora-database-plugin", &sql_mysql},    {"mysql-rds-database-plugin", &sql_mysql},
    {"mariadb-database-plugin", &sql_mysql},         {"mysql-legacy-database-plugin", &sql_mysql_legacy},
};

const struct sql_driver *sql_driver_find(const char *plugin_name)
{
    for (size_t i = 0; i < sizeof plugins / sizeof plugins[0]; i++)
        if (strcmp(plugins[i].name, plugin_name) == 0)
            return plugins[i].driver;
    return NULL;
}

/* The length of "{{name}}" at this place, blanks allowed within; 0 when something else stands there. */
static size_t place_length(const char *at, const char *name)
{
    const char *next = at + 2;
    if (strncmp(at, "{{", 2) != 0)
        return 0;
    next += strspn(next, " ");
    if (strncmp(next, name, strlen(name)) != 0)
        return 0;
    next += strlen(name);
    next += strspn(next, " ");
    return strncmp(next, "}}", 2) == 0 ? (size_t)(next - at) + 2 : 0;
}

bool sql_has_place(const char *text, const char *name)
{
    for (const char *at = strstr(text, "{{"); at != NULL; at = strstr(at + 1, "{{"))
        if (place_length(at, name) > 0)
            return true;
    return false;
}

/* A quotation mark within a text is written twice: then it ends and begins again, which comes to the same. */
static char quote_after(char quote, char next)
{
    if (quote != '\0')
        return next == quote ? '\0' : quote;
    return next == '\'' || next == '"' || next == '`' ? next : '\0';
}

void sql_put_quoted(struct buf *buf, const char *value, char quote)
{
    for (; *value != '\0'; value++) {
        if (*value == quote)
            buf_put_u8(buf, (uint8_t)quote);
        buf_put_u8(buf, (uint8_t)*value);
    }
}

void sql_put_escaped(struct buf *buf, const char *value, char quote)
{
    for (; *value != '\0'; value++) {
        if (*value == quote || (*value == '\\' && quote != '`'))
            buf_put_u8(buf, (uint8_t)*value);
        buf_put_u8(buf, (uint8_t)*value);
    }
}

void sql_put_in_url(struct buf *buf, const char *value, char quote)
{
    (void)quote;
    url_put_escaped(buf, value, "");
}

void sql_put_as_is(struct buf *buf, const char *value, char quote)
{
    (void)quote;
    buf_puts(buf, value);
}

void sql_fill(const char *text, const struct sql_place *places, sql_put *put, struct buf *ret)
{
    char quote = '\0';
    while (*text != '\0') {
        size_t len = 0;
        for (const struct sql_place *place = places; place->name != NULL && len == 0; place++) {
            len = place_length(text, place->name);
            if (len > 0)
                put(ret, place->value, quote);
        }
        if (len == 0) {
            quote = quote_after(quote, *text);
            buf_put_u8(ret, (uint8_t)*text);
        }
        text += len > 0 ? len : 1;
    }
}

void sql_put_session_ids(struct buf *buf, const json_t *ids)
{
    const char *id;
    json_t *value;
    json_object_foreach((json_t *)ids, id, value) {
        buf_printf(buf, "%s%s", buf->len > 0 ? ", " : "", id);
    }
}
