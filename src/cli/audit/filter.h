/* SPDX-License-Identifier: Apache-2.0 */
/* filter.h — which entries the options of `audit search` select. All memory is the command's. */
#ifndef COFFER_CLI_AUDIT_FILTER_H
#define COFFER_CLI_AUDIT_FILTER_H

#include "cli/audit/client.h"
#include "cli/audit/moves.h"
#include "cli/cli_private.h"

struct log_filter {
    struct cli *cli;
    struct coverage *coverage;
    const char *namespace; /* "" or with a last slash */
    int64_t since_ns, until_ns;
    bool takes_requests;
    struct log_client client;
    const struct moves *moves;
    json_t *patterns;
    json_t *values;     /* those to be hashed */
    json_t *needles;    /* the values and their hashes, as JSON text */
    json_t *tokens;     /* with -value and -to-rotate, a set: the needles, and the tokens that those have obtained */
    json_t *recipients; /* a set: the other tokens that have unwrapped something */
    json_t *key_ids;    /* a set: the HMAC keys for which there are needles */
};

/* Both may call the server. They print their errors, and return exit codes. */
int log_filter_init(struct log_filter *filter, struct cli *cli, struct coverage *coverage,
                    const struct moves *moves) MUST_CHECK;
/* Takes all entries, oldest first: it follows new tokens. */
int log_filter_test(struct log_filter *filter, struct log_entry *entry, const struct kv_access *access,
                    bool *ret_is_match) MUST_CHECK;

#endif
