/* SPDX-License-Identifier: Apache-2.0 */
/*
 * code.c — the code of this moment, and whether one is right. A code that was right is good no more: its period is
 * spent, on all nodes, since that is a write like any other.
 */
#include <string.h>

#include "base/duration.h"
#include "base/format.h"
#include "secrets/totp/totp_private.h"

static int find_key(struct request *req, json_t **ret_key)
{
    int rc = record_load(req, &totp_keys, capture(req, "name"), ret_key);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "unknown key: %s", capture(req, "name")) : rc;
}

int totp_code_read(struct request *req)
{
    char code[TOTP_CODE_SIZE], length[40];
    json_t *key;
    int rc = find_key(req, &key);
    if (rc != OK)
        return rc;
    int64_t generated_s = request_clock_s(req), period_s = json_int(key, "period", 1), period = generated_s / period_s;
    duration_format_go(period_s * 1000000000, length, sizeof length);
    rc = totp_code_of(req, key, period, code);
    if (rc == OK)
        reply_data(req, json_pack("{s:s, s:I, s:I, s:s}", "code", code, "generated", (json_int_t)generated_s,
                                  "expire_time", (json_int_t)((period + 1) * period_s), "period", length));
    return rc;
}

static int accept_code(struct request *req, json_t *key, int64_t period)
{
    if (!totp_spend(key, period))
        return fail(req, ERR_INVALID, "code already used; wait until the next time period");
    json_object_del(key, "failed");
    json_object_del(key, "last");
    return record_save(req, &totp_keys, capture(req, "name"), key);
}

/* Version 2.6 would ignore the count, and show it as a setting of the key. */
static int count_wrong_code(struct request *req, json_t *key)
{
    if (request_format(req) < FORMAT_2_7)
        return OK;
    totp_count_wrong(req, key);
    return record_save(req, &totp_keys, capture(req, "name"), key);
}

int totp_code_check(struct request *req)
{
    const char *code = field_str(req, "code", "");
    int64_t period;
    json_t *key;
    if (code[0] == '\0')
        return fail(req, ERR_INVALID, "the code value is required");
    int rc = find_key(req, &key);
    if (rc == OK && (int64_t)strlen(code) != json_int(key, "digits", 0))
        return fail(req, ERR_INVALID, "invalid number of digits for the code");
    if (rc == OK && totp_is_blocked(req, key, TOTP_ATTEMPTS_MAX))
        return fail(req, ERR_INVALID, "too many wrong codes; try again in %lld seconds",
                    (long long)(json_int(key, "last", 0) + json_int(key, "period", 0) - request_clock_s(req)));
    if (rc == OK)
        rc = totp_find_period(req, key, code, &period);
    if (rc == OK)
        rc = period != 0 ? accept_code(req, key, period) : count_wrong_code(req, key);
    if (rc == OK)
        reply_data(req, json_pack("{s:b}", "valid", period != 0));
    return rc;
}
