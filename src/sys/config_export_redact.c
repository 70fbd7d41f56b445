/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_export_redact.c — removes the secrets that may be inside a value which is no secret as a whole.
 *
 * These are not URL parsers, because a malformed URL must lose its password too. In doubt, more is removed.
 */
#include <string.h>

#include "base/str.h"
#include "sys/config_export.h"

#define LOGIN_TEMPLATE "{{username}}:{{password}}@"

/* Whether "name=value" says only where and how to connect. Changes to these must show as drift. */
static bool is_plain_pair(const char *name, const char *value)
{
    return str_is_one_of(name, PARAMETERS("host", "hostaddr", "port", "dbname", "user", "sslmode", "sslrootcert",
                                          "sslcert", "sslkey", "channel_binding", "target_session_attrs",
                                          "connect_timeout", "application_name", "tls", "timeout", "charset",
                                          "parseTime", "allowCleartextPasswords", "multiStatements")) ||
           str_is_one_of(value, PARAMETERS("{{username}}", "{{password}}", "'{{username}}'", "'{{password}}'"));
}

/* Returns false if the value is quoted or escaped, so that what follows may still belong to it. */
static bool put_pair(char *pair, struct buf *out)
{
    char *value = strchr(pair, '=');
    bool is_whole = strpbrk(pair, "'\"{\\") == NULL;
    if (value == NULL || value[1] == '\0' || value[1] == '=') { /* a bare token, perhaps in base64 */
        buf_puts(out, pair[0] != '\0' ? EXPORT_REDACTED : "");
        return is_whole;
    }
    *value++ = '\0';
    bool is_plain = is_plain_pair(pair, value);
    buf_printf(out, "%s=%s", pair, is_plain ? value : EXPORT_REDACTED);
    return is_plain || is_whole;
}

static void put_pairs(char *text, struct buf *out)
{
    for (;;) {
        size_t len = strcspn(text, "?&;# \t\r\n");
        char separator = text[len];
        text[len] = '\0';
        if (!put_pair(text, out) || separator == '\0')
            return;
        buf_put_u8(out, (uint8_t)separator);
        text += len + 1;
    }
}

/*
 * Returns what follows the user info, or NULL if that cannot be told. An unescaped password may contain '/', '?' and
 * '@', so the user info reaches to the last '@'.
 */
static char *put_login(char *address, bool is_dsn, struct buf *out)
{
    char *at = strrchr(address, '@');
    if (str_starts_with(address, LOGIN_TEMPLATE)) {
        buf_puts(out, LOGIN_TEMPLATE);
        return address + strlen(LOGIN_TEMPLATE);
    }
    if (at == NULL || (!is_dsn && strcspn(address, ":@") > strcspn(address, "/?#")))
        return address;
    buf_puts(out, EXPORT_REDACTED);
    return address + strcspn(address, "?;#") > at ? at : NULL; /* otherwise the '@' may be in a parameter's value */
}

/* An address is a URL without its scheme. */
static void put_address(const char *text, size_t len, bool is_dsn, struct buf *out)
{
    struct buf copy = BUF_INIT;
    buf_put(&copy, text, len);
    char *rest = put_login(buf_str(&copy), is_dsn, out);
    if (rest != NULL) {
        size_t place = strcspn(rest, "?;#");
        buf_put(out, rest, place);
        put_pairs(rest + place, out);
    }
    buf_close(&copy);
}

/* An address ends at one of `ends`, or where the next URL of a comma-separated list begins. */
static size_t address_length(const char *text, const char *ends)
{
    size_t len = 0;
    for (; text[len] != '\0' && strchr(ends, text[len]) == NULL; len++)
        if (text[len] == ',' && str_starts_with(text + len + 1 + strspn(text + len + 1, "adhlpst"), "://"))
            break;
    return len;
}

/* Returns the length of the user info with its '@', as a parser of URLs sees it; 0 if there is none. */
static size_t user_info_length(const char *address)
{
    const char *at = memrchr(address, '@', strcspn(address, "/?# \t\r\n"));
    return at != NULL ? (size_t)(at + 1 - address) : 0;
}

/*
 * The length of the private key in PEM that begins here; 0 if none does. It ends at a quote or brace at the latest, so
 * that a comment in a policy cannot hide the rules after it.
 */
static size_t private_key_length(const char *text)
{
    static const char begin[] = "-----BEGIN ", end[] = "-----END ", label[] = "PRIVATE KEY";
    if (!str_starts_with(text, begin) ||
        memmem(text, strlen(begin) + strcspn(text + strlen(begin), "-\n"), label, strlen(label)) == NULL)
        return 0;
    size_t len = 0;
    while (strchr("\"{}", text[len]) == NULL && !str_starts_with(text + len, end))
        len++;
    return len + strcspn(text + len, "\"{}\n");
}

void export_put_redacted(const char *text, enum export_text kind, struct buf *out)
{
    while (*text != '\0') {
        size_t len = *text == '-' ? private_key_length(text) : 0;
        if (len > 0) {
            buf_puts(out, EXPORT_REDACTED);
        } else if (*text == ':' && str_starts_with(text, "://")) {
            buf_puts(out, "://");
            text += strlen("://");
            len = kind == EXPORT_PATTERN ? user_info_length(text)
                                         : address_length(text, kind == EXPORT_URLS ? "" : " \t\r\n\"<>");
            put_address(text, len, false, out);
        } else {
            buf_put(out, text, len = 1 + strcspn(text + 1, "-:"));
        }
        text += len;
    }
}

void export_put_redacted_dsn(const char *dsn, struct buf *out)
{
    const char *mark = dsn + strcspn(dsn, "=:@/(");
    if (*mark == '=') {
        struct buf copy = BUF_INIT;
        buf_puts(&copy, dsn);
        put_pairs(buf_str(&copy), out);
        buf_close(&copy);
        return;
    }
    const char *address = str_starts_with(mark, "://") ? mark + strlen("://") : dsn;
    buf_put(out, dsn, (size_t)(address - dsn));
    put_address(address, strlen(address), true, out);
}
