/* SPDX-License-Identifier: Apache-2.0 */
/* schedule.c — selects the scheduler (target) of a call to AWS. AWS has a rate limit for each account and service. */
#include <stdio.h>
#include <string.h>

#include "aws/client_private.h"
#include "aws/keys.h"
#include "target/target.h"

/* Mounts with different keys of one account share a scheduler. A key whose ID encodes no account gets its own. */
static void put_account(struct buf *name, const char *key_id)
{
    char account[AWS_ACCOUNT_SIZE];
    if (aws_key_account(key_id, account))
        buf_puts(name, account);
    else
        buf_printf(name, "%.*s", (int)strspn(key_id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"), key_id);
}

int aws_enter(struct target_caller *caller, const char *key_id, const struct aws_target *endpoint,
              struct target_slot **ret_slot, struct err *err)
{
    const char *address = strstr(endpoint->url, "://") + 3;
    struct buf name = BUF_INIT;
    buf_printf(&name, "%s:", endpoint->service);
    put_account(&name, key_id);
    buf_printf(&name, "@%.*s", (int)strlen(address) - 1, address); /* without the trailing slash */
    const struct target_spec spec = {
        .key = buf_str(&name), .label = buf_str(&name), .slots_max = TARGET_SLOTS_MAX, .is_paced = true};
    int rc = target_enter(caller, &spec, ret_slot, err);
    buf_close(&name);
    return rc;
}
