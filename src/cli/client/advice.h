/* SPDX-License-Identifier: Apache-2.0 */
/*
 * advice.h — what to do about a call that failed: a line "Hint: …" after the error.
 */
#ifndef COFFER_CLI_ADVICE_H
#define COFFER_CLI_ADVICE_H

#include "cli/cli_private.h"

/* The sentence, out of cli->status and cli->failure; NULL when there is nothing to add. */
const char *advice_for(struct cli *cli);
/* What to do about a node whose status (sys/seal-status) names a missing seal; NULL if it names none. */
const char *advice_for_missing_seal(struct cli *cli, const json_t *status);
/* The same, but asks for the status. */
const char *advice_ask_missing_seal(struct cli *cli);

#endif
