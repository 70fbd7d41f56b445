/* SPDX-License-Identifier: Apache-2.0 */
/* schedule.c — which target a call to AWS belongs to. AWS limits the rate for each account and service. */
#include <stdio.h>
#include <string.h>

#include "aws/client_private.h"
#include "target/target.h"

#define KEY_ID_LEN     20
#define KEY_PREFIX_LEN 4 /* "AKIA", "ASIA" */
#define ACCOUNT_DIGITS 9 /* of base32: a marker bit, 40 bits of the account's ID, and 4 others */

/*
 * Key IDs since 2019 contain their account's ID, so mounts with different keys of one account share a pace without
 * asking AWS. AWS does not promise this format. A key that does not fit has a target of its own, which works too.
 */
static void put_account(struct buf *name, const char *key_id)
{
    static const char base32[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    bool is_base32 = strlen(key_id) == KEY_ID_LEN && strspn(key_id, base32) == KEY_ID_LEN;
    unsigned long long bits = 0;
    for (int i = 0; is_base32 && i < ACCOUNT_DIGITS; i++)
        bits = bits << 5 | (unsigned)(strchr(base32, key_id[KEY_PREFIX_LEN + i]) - base32);
    if (bits >> 44 == 1)
        buf_printf(name, "%012llu", bits >> 4 & ((1ULL << 40) - 1));
    else
        buf_printf(name, "%.*s", (int)strspn(key_id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"), key_id);
}

int aws_enter(struct target_caller *caller, const char *key_id, const struct aws_target *endpoint,
              struct target_slot **ret_slot, struct err *err)
{
    const char *address = strstr(endpoint->url, "://") + 3;
    struct buf name = BUF_INIT;
    buf_printf(&name, "%s:", strrchr(endpoint->signing, ':') + 1);
    put_account(&name, key_id);
    buf_printf(&name, "@%.*s", (int)strlen(address) - 1, address); /* without the slash at its end */
    const struct target_spec spec = {
        .key = buf_str(&name), .label = buf_str(&name), .slots_max = TARGET_SLOTS_MAX, .is_paced = true};
    int rc = target_enter(caller, &spec, ret_slot, err);
    buf_close(&name);
    return rc;
}
