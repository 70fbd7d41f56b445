/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script.h — runs requests on the node of node.h, as a text describes them. Each line is a template (template.h):
 *
 *   200 POST path?query body    a request below /v1/, after the status that it is meant to get
 *   > name: value               a header of the next request, or of the next reply
 *   < key reply                 what a stand-in replies (stand_ins.h)
 *   = name value                sets a variable
 *   : name template             defines a macro; only in the set-up
 *
 * Other lines are ignored, and a line that begins with blanks continues the one before. A response sets variables, too:
 * $body, and one for each header and each string in its JSON, by its name in lower case, with "_" for "-". If a name
 * occurs again in the same response, it is numbered: $token, $token2, …
 */
#ifndef COFFER_TESTS_FUZZ_SCRIPT_H
#define COFFER_TESTS_FUZZ_SCRIPT_H

#include <stdbool.h>
#include <stddef.h>

#include "template.h"

struct script {
    struct template_scope scope;
    bool is_setup;         /* requests have the root token, and there may be any number of them */
    bool checks_statuses;  /* another status than the expected one ends the process */
    bool shows;            /* prints the requests and responses */
    const char *forbidden; /* a text that no response may contain, or NULL */
};

void script_run(const struct script *script, const char *text, size_t len);

#endif
