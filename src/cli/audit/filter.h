/* SPDX-License-Identifier: Apache-2.0 */
/* filter.h — which entries the options of `audit search` select. All memory is owned by the command. */
#ifndef COFFER_CLI_AUDIT_FILTER_H
#define COFFER_CLI_AUDIT_FILTER_H

#include "cli/audit/client.h"
#include "cli/audit/moves.h"
#include "cli/cli_private.h"

struct log_filter {
    struct cli *cli;
    struct coverage *coverage;
    const char *namespace; /* "" or ending in a slash */
    int64_t since_ns, until_ns;
    bool takes_requests;
    struct log_client client;
    const struct moves *moves;
    json_t *patterns;
    json_t *values;           /* the values that still need hashing */
    json_t *needles;          /* the values and their hashes, as JSON text */
    struct string_set tokens; /* searched values and the tokens they created; needs -value, -to-rotate */
    json_t *recipients;       /* set of the other tokens that have unwrapped a response */
    json_t *key_ids;          /* set of the HMAC keys for which the values have been hashed */
};

/* Both functions may call the server. They print their errors and return exit codes. */
int log_filter_init(struct log_filter *filter, struct cli *cli, struct coverage *coverage,
                    const struct moves *moves) MUST_CHECK;
/* Whether a skimmed entry may match, or may show a token that a selected client has created. Not for -to-rotate. */
bool log_filter_needs(const struct log_filter *filter, const struct log_entry *entry);
/* Must be called for every entry that it needs, oldest first, because the filter tracks newly created tokens. */
int log_filter_test(struct log_filter *filter, struct log_entry *entry, const struct kv_access *access,
                    bool *ret_is_match) MUST_CHECK;

#endif
