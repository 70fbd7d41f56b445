/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/totp/totp.h"

#include <openssl/crypto.h>
#include <string.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "base/url.h"

/* While a period is good, which is for three with skew, so many can be spent: those from two before it to two after. */
#define SPENT_MAX 5

#define PERIOD_MAX   1000000000 /* later than now there is no first period yet */
#define KEY_SIZE_MAX 1024
#define QR_SIZE_MAX  2048

/* ---- Keys ---- */

int totp_check_limits(struct request *req, int64_t period, int64_t key_size, int64_t qr_size)
{
    const struct {
        const char *name;
        int64_t value;
        int max;
    } limits[] = {
        {"period", period, PERIOD_MAX}, {"key_size", key_size, KEY_SIZE_MAX}, {"qr_size", qr_size, QR_SIZE_MAX}};
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++)
        if (limits[i].value > limits[i].max)
            return fail(req, ERR_INVALID, "the %s value must be no greater than %d", limits[i].name, limits[i].max);
    return OK;
}

int totp_make(struct request *req, size_t size, json_t *key)
{
    unsigned char bytes[KEY_SIZE_MAX];
    const char *text;
    random_bytes(bytes, size);
    int rc = totp_base32(req, bytes, size, &text);
    secret_wipe(bytes, sizeof bytes);
    if (rc == OK)
        json_object_set_new(key, "key", json_string(text));
    return rc;
}

/* The form: https://github.com/google/google-authenticator/wiki/Key-Uri-Format */
static void write_url(const json_t *key, struct buf *ret_url)
{
    const char *issuer = json_str(key, "issuer", "");
    buf_puts(ret_url, "otpauth://totp/");
    url_put_escaped(ret_url, issuer, URL_PATH_PLAIN);
    buf_puts(ret_url, ":");
    url_put_escaped(ret_url, json_str(key, "account_name", ""), URL_PATH_PLAIN);
    buf_printf(ret_url, "?algorithm=%s&digits=%d&issuer=", json_str(key, "algorithm", ""),
               (int)json_int(key, "digits", 0));
    url_put_escaped(ret_url, issuer, "");
    buf_printf(ret_url, "&period=%d&secret=%s", (int)json_int(key, "period", 0), json_str(key, "key", ""));
}

int totp_show(struct request *req, const json_t *key, int64_t pixels)
{
    struct buf url = BUF_INIT, png = BUF_INIT;
    write_url(key, &url);
    json_t *data = json_pack("{s:s}", "url", buf_str(&url));
    int rc = pixels > 0 ? totp_barcode(req, buf_str(&url), pixels, &png) : OK;
    if (rc == OK && pixels > 0)
        json_object_set_new(data, "barcode", text_base64(png.data, png.len));
    if (rc == OK)
        reply_data(req, data);
    else
        json_decref(data);
    buf_close(&url);
    buf_close(&png);
    return rc;
}

/* ---- Codes ---- */

int totp_find_period(struct request *req, const json_t *key, const char *code, int64_t *ret_period)
{
    int64_t now = request_clock_s(req) / json_int(key, "period", 1), skew = json_int(key, "skew", 0);
    char right[TOTP_CODE_SIZE];
    int rc = OK;
    *ret_period = 0;
    if ((int64_t)strlen(code) != json_int(key, "digits", 0))
        return OK;
    for (int64_t period = now - skew; rc == OK && period <= now + skew; period++) {
        rc = totp_code_of(req, key, period, right);
        if (rc == OK && CRYPTO_memcmp(code, right, strlen(right)) == 0)
            *ret_period = period;
    }
    return rc;
}

bool totp_spend(json_t *key, int64_t period)
{
    json_t *spent = json_list_at(key, "spent"), *other;
    size_t i;
    json_array_foreach(spent, i, other) {
        if (json_integer_value(other) == period)
            return false;
    }
    json_array_append_new(spent, json_integer(period));
    if (json_array_size(spent) > SPENT_MAX)
        json_array_remove(spent, 0);
    return true;
}

static int64_t recent_failures(const struct request *req, const json_t *key)
{
    bool is_recent = request_clock_s(req) - json_int(key, "last", 0) < json_int(key, "period", 0);
    return is_recent ? json_int(key, "failed", 0) : 0;
}

bool totp_is_blocked(const struct request *req, const json_t *key, int64_t max_attempts)
{
    return recent_failures(req, key) >= max_attempts;
}

void totp_count_wrong(const struct request *req, json_t *key)
{
    json_object_set_new(key, "failed", json_integer(recent_failures(req, key) + 1));
    json_object_set_new(key, "last", json_integer(request_clock_s(req)));
}
