/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/encoding.h"

#define PEM_LINE_BYTES 48 /* 64 characters */

json_t *text_base64(const void *data, size_t len)
{
    char *text = must_have(malloc(BASE64_SIZE(len)));
    base64_encode(data, len, text);
    json_t *value = json_string_nocheck(text);
    free(text);
    return value;
}

void text_put_base64(struct buf *text, const void *data, size_t len, bool for_urls)
{
    buf_reserve(text, BASE64_SIZE(len));
    char *end = (char *)text->data + text->len;
    if (for_urls)
        base64url_encode(data, len, end);
    else
        base64_encode(data, len, end);
    text->len += strlen(end);
}

json_t *text_pem(const char *label, const void *der, size_t len, bool is_trimmed)
{
    struct buf text = BUF_INIT;
    buf_reserve(&text, BASE64_SIZE(len) + len / PEM_LINE_BYTES + 2 * strlen(label) + 40);
    buf_printf(&text, "-----BEGIN %s-----\n", label);
    for (size_t at = 0; at < len; at += PEM_LINE_BYTES) {
        text_put_base64(&text, (const char *)der + at, len - at < PEM_LINE_BYTES ? len - at : PEM_LINE_BYTES, false);
        buf_put_u8(&text, '\n');
    }
    buf_printf(&text, "-----END %s-----%s", label, is_trimmed ? "" : "\n");
    json_t *value = json_stringn_nocheck((const char *)text.data, text.len);
    buf_close(&text);
    return value;
}

json_t *text_time(int64_t time_ns)
{
    char text[40];
    clock_format_rfc3339(time_ns, text, sizeof text);
    return json_string(text);
}

bool text_bytes(const char *text, struct buf *ret)
{
    size_t before = ret->len;
    return text[0] != '\0' && base64_append(text, ret) == OK && ret->len > before; /* "==" is base64 of nothing, too */
}

/* A text without its line ends. */
static void put_joined(const char *text, struct buf *ret)
{
    while (*text != '\0') {
        size_t len = strcspn(text, "\r\n");
        buf_put(ret, text, len);
        text += len + strspn(text + len, "\r\n");
    }
}

int text_decode(const char *text, bool for_urls, struct buf *ret)
{
    struct buf joined = BUF_INIT;
    if (strpbrk(text, "\r\n") != NULL) {
        put_joined(text, &joined);
        text = buf_str(&joined);
    }
    int rc = for_urls ? base64url_append(text, ret) : base64_append(text, ret);
    buf_close(&joined);
    return rc;
}
