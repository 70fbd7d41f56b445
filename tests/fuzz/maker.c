/* SPDX-License-Identifier: Apache-2.0 */
#include "maker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEPT_MAX     64
#define KEPT_LEN_MAX 300
#define WORDS_MAX    200

/* ---- What answers said ---- */

static struct {
    char *texts[KEPT_MAX];
    size_t n;
} kept;

void make_forget(void)
{
    for (size_t i = 0; i < KEPT_MAX; i++) {
        free(kept.texts[i]);
        kept.texts[i] = NULL;
    }
    kept.n = 0;
}

void make_keep(const json_t *value)
{
    const char *key, *text = json_string_value(value);
    json_t *item;
    size_t i;
    json_object_foreach((json_t *)value, key, item)
        make_keep(item);
    json_array_foreach(value, i, item)
        make_keep(item);
    if (text == NULL || *text == '\0' || strlen(text) > KEPT_LEN_MAX)
        return;
    char **place = &kept.texts[kept.n++ % KEPT_MAX];
    free(*place);
    *place = strdup(text);
}

/* ---- Texts ---- */

/* Between tildes. */
struct words {
    char *text;
    const char *list[WORDS_MAX];
    size_t n;
};

static const char *word(struct words *words, size_t at)
{
    if (words->n == 0)
        for (char *rest = words->text; rest != NULL && words->n < WORDS_MAX;)
            words->list[words->n++] = strsep(&rest, "~");
    return words->list[at % words->n];
}

static char all_text[] =
    "a~b~Role-1~default~root~limited~kv~kv1/~aws~auth/approle/~userpass~~/~*~+/a*~a/b/c~1~0~-1~true~5s~1h~768h~"
    "2562047h~9223372036854775807~1e300~10.0.0.0/8~127.0.0.1~::1/128~0.0.0.0/0~300.1.1.1/33~service~batch~"
    "default-service~version~2~iam_user~assumed_role~federation_token~session_token~"
    "arn:aws:iam::aws:policy/ReadOnlyAccess~arn:aws:iam::123456789012:role/a~us-east-1~http://127.0.0.1:4566~"
    "AKIAIOSFODNN7EXAMPLE~{{ printf \"%s-%s\" (.DisplayName) (random 20) }}~"
    "{\"Version\":\"2012-10-17\",\"Statement\":[]}~"
    "path \"*\" { capabilities = [\"create\",\"read\",\"update\",\"delete\",\"list\",\"sudo\",\"patch\"] }~"
    "path \"kv/+/a\" { capabilities = [\"read\"] allowed_parameters = { \"a\" = [\"b*\"] } min_wrapping_ttl = \"1s\" }~"
    "length = 8 rule \"charset\" { charset = \"abc\" min-chars = 2 }~sha2-256~base64~hex~url~all~"
    "2026-01-02T03:04:05Z~0001-01-01T00:00:00Z~9999-12-31T23:59:59.999999999Z~$2b$04$~YWJj~keybase:a~NoSuchEntity~"
    "EntityAlreadyExists~DeleteConflict~Throttling~unauth~hidden~file~discard~application/json~x-test~rate-limit~"
    "trace~\\u0000~é~%2f";

static struct words all = {.text = all_text};

/* What names files gets no other texts than these, and that of ours. */
static char tame_text[] = "file~socket~syslog~discard~local~aws-s3~127.0.0.1:1~tcp~true~1~a~~json~jsonx~0600~AUTH";
static struct words tame = {.text = tame_text};

static const char *make_own(struct maker *maker, uint8_t kind)
{
    size_t left = (size_t)(maker->input.end - maker->input.at), len = reader_u8(&maker->input);
    if (kind == 0xff) /* a long one */
        for (size_t i = 0; i < (size_t)16 << len % 13; i++)
            buf_put_u8(&maker->text, (uint8_t)('a' + len % 26));
    else
        for (size_t i = 0; i < len && i + 1 < left; i++)
            buf_put_u8(&maker->text, reader_u8(&maker->input));
    return buf_str(&maker->text);
}

const char *make_text(struct maker *maker)
{
    uint8_t kind = reader_u8(&maker->input);
    buf_clear(&maker->text);
    if (maker->dir != NULL && kind % 4 == 0) {
        buf_printf(&maker->text, "%s/made", maker->dir);
        return buf_str(&maker->text);
    }
    if (maker->dir != NULL)
        return word(&tame, kind / 4);
    if (kind >= 0xe0)
        return make_own(maker, kind);
    if (kind >= 0x80 && kept.n > 0)
        return kept.texts[kind % (kept.n < KEPT_MAX ? kept.n : KEPT_MAX)];
    return word(&all, kind);
}

/* ---- JSON ---- */

static void put_string(struct buf *body, const char *text)
{
    buf_puts(body, "\"");
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\' || (unsigned char)*text < ' ')
            buf_printf(body, "\\u%04x", (unsigned char)*text);
        else
            buf_put_u8(body, (uint8_t)*text);
    }
    buf_puts(body, "\"");
}

static char numbers_text[] = "0~1~2~3~10~60~3600~-1~255~65536~2147483648~1.5~-2147483649~4294967296~"
                             "9223372036854775807~-9223372036854775808~1e18~1e308~315360000~9000000000000";
static struct words numbers = {.text = numbers_text};

static void put_number(struct maker *maker, struct buf *body)
{
    uint8_t kind = reader_u8(&maker->input);
    if (kind < 0xc0)
        buf_puts(body, word(&numbers, kind));
    else
        buf_printf(body, "%d", (int16_t)reader_u16(&maker->input));
}

static void put_any(struct maker *maker, struct buf *body, int depth);

static void put_list(struct maker *maker, struct buf *body, enum field_type of, int depth)
{
    size_t n = reader_u8(&maker->input) % 4;
    buf_puts(body, "[");
    for (size_t i = 0; i < n; i++) {
        buf_puts(body, i > 0 ? "," : "");
        if (of == FIELD_ANY)
            put_any(maker, body, depth + 1);
        else if (of == FIELD_INT)
            put_number(maker, body);
        else
            put_string(body, make_text(maker));
    }
    buf_puts(body, "]");
}

static void put_map(struct maker *maker, struct buf *body, enum field_type of, int depth)
{
    size_t n = reader_u8(&maker->input) % 4;
    buf_puts(body, "{");
    for (size_t i = 0; i < n; i++) {
        buf_puts(body, i > 0 ? "," : "");
        put_string(body, make_text(maker));
        buf_puts(body, ":");
        if (of == FIELD_ANY)
            put_any(maker, body, depth + 1);
        else
            put_string(body, make_text(maker));
    }
    buf_puts(body, "}");
}

static void put_deep(struct maker *maker, struct buf *body)
{
    int depth = reader_u8(&maker->input);
    for (int i = 0; i < depth; i++)
        buf_puts(body, "[");
    for (int i = 0; i < depth; i++)
        buf_puts(body, "]");
}

static void put_value(struct maker *maker, struct buf *body, enum field_type type, int depth)
{
    switch (type) {
    case FIELD_STRING:
    case FIELD_COMMAS:
    case FIELD_DURATION_TEXT:
    case FIELD_SECRET:
    case FIELD_LINE:
    case FIELD_TIME:
    case FIELD_KV_TEXT:
        put_string(body, make_text(maker));
        break;
    case FIELD_BOOL:
        buf_puts(body, reader_u8(&maker->input) & 1 ? "true" : "false");
        break;
    case FIELD_INT:
    case FIELD_DURATION:
    case FIELD_SIGNED_DURATION:
        put_number(maker, body);
        break;
    case FIELD_LIST:
    case FIELD_STRINGS:
        put_list(maker, body, FIELD_STRING, depth);
        break;
    case FIELD_INTS:
        put_list(maker, body, FIELD_INT, depth);
        break;
    case FIELD_KV:
        put_map(maker, body, FIELD_STRING, depth);
        break;
    case FIELD_MAP:
    case FIELD_ANY:
    case FIELD_KEPT:
        put_map(maker, body, FIELD_ANY, depth);
    }
}

static void put_any(struct maker *maker, struct buf *body, int depth)
{
    uint8_t kind = reader_u8(&maker->input);
    if (kind == 0xff)
        put_deep(maker, body);
    else if (kind >= 0xf0)
        buf_puts(body, "null");
    else
        put_value(maker, body, depth < 4 ? kind % (FIELD_ANY + 1) : FIELD_STRING, depth);
}

/* Mostly what the route wants; now and then another type, a parameter that nobody knows, or none of it. */
void make_fields(struct maker *maker, struct buf *body, const struct field *fields)
{
    const char *comma = "";
    buf_puts(body, "{");
    for (const struct field *field = fields; field != NULL && field->name != NULL; field++) {
        uint8_t how = reader_u8(&maker->input);
        if (how < 0x60)
            continue;
        buf_printf(body, "%s\"%s\":", comma, field->name);
        if (how >= 0xe8)
            put_any(maker, body, 0);
        else
            put_value(maker, body, field->type, 0);
        comma = ",";
    }
    for (size_t n = fields == NULL ? 3 : reader_u8(&maker->input) > 0xe0; n > 0; n--) {
        buf_puts(body, comma);
        put_string(body, make_text(maker));
        buf_puts(body, ":");
        put_any(maker, body, 0);
        comma = ",";
    }
    buf_puts(body, "}");
}
