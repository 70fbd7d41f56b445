/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/policy_fmt.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/file.h"
#include "config/hcl.h"
#include "config/hcl_format.h"
#include "core/records/policy/policy.h"

const char policy_fmt_usage[] =
    "Usage: coffer policy fmt FILE\n\n"
    "  Formats the policy in FILE: two spaces of indentation per level, one setting per line. Comments are kept, and\n"
    "  the meaning does not change. An invalid policy is reported and left unchanged.\n\n"
    "      $ coffer policy fmt app.hcl\n";

static int check(const char *name, const struct buf *text, struct err *err)
{
    struct policy *policy;
    int rc = policy_parse(name, (const char *)text->data, text->len, &policy, err);
    if (rc == OK)
        policy_unref(policy);
    return rc;
}

/* Reads all before it writes anything; a file that is in order already is not touched. */
static int format_file(const char *path, struct err *err)
{
    struct buf before = BUF_INIT, after = BUF_INIT;
    int rc = file_read(path, HCL_SIZE_MAX, &before, err);
    if (rc == OK)
        rc = check(path, &before, err);
    if (rc == OK)
        rc = hcl_format(buf_str(&before), before.len, &after, err);
    if (rc == OK && (before.len != after.len || memcmp(buf_str(&before), buf_str(&after), after.len) != 0))
        rc = file_rewrite(path, after.data, after.len, err);
    buf_close(&before);
    buf_close(&after);
    return rc;
}

int policy_fmt_main(int argc, char **argv)
{
    struct err err = {0};
    if (argc == 2 && (strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "-help") == 0 || strcmp(argv[1], "--help") == 0)) {
        fputs(policy_fmt_usage, stdout);
        return 0;
    }
    if (argc != 2) {
        fprintf(stderr,
                "Expected one file.\n\n"
                "%s",
                policy_fmt_usage);
        return 1;
    }
    if (format_file(argv[1], &err) != OK) {
        fprintf(stderr, "Error formatting %s: %s\n", argv[1], err_text(&err));
        return 1;
    }
    printf("Success! Formatted policy: %s\n", argv[1]);
    return 0;
}
