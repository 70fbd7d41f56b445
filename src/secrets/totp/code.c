/* SPDX-License-Identifier: Apache-2.0 */
/*
 * code.c — the code of this moment, and whether one is right. A code that was right is good no more: its period is
 * spent, on all nodes, since that is a write like any other.
 */
#include <string.h>

#include "base/duration.h"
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
    if (rc == OK)
        rc = totp_find_period(req, key, code, &period);
    if (rc == OK && period != 0 && !totp_spend(key, period))
        rc = fail(req, ERR_INVALID, "code already used; wait until the next time period");
    if (rc == OK && period != 0)
        rc = record_save(req, &totp_keys, capture(req, "name"), key);
    if (rc == OK)
        reply_data(req, json_pack("{s:b}", "valid", period != 0));
    return rc;
}
