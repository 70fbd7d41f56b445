/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ui.h — the user interface: the few files of api/ui/, which a browser gets at /ui/, and which ask this server's API
 * as every client does. Only with `ui = true`.
 */
#ifndef COFFER_API_UI_H
#define COFFER_API_UI_H

#include <stdbool.h>
#include <stddef.h>

#include "api/http/http.h"

struct core;

struct ui_file {
    const char *name;
    const unsigned char *bytes;
    size_t len;
};

/* Made by cmake/embed.cmake. */
extern const struct ui_file ui_files[]; /* {0} ends it */
extern const char ui_build[];           /* another one whenever a file has changed */

/*
 * Answers what is asked of the user interface; false: something else is. follows: a standby leads to the active node,
 * since a browser keeps an answer of another address from the page.
 */
bool ui_answer(struct core *core, bool follows, struct http_call *call);
/* Without `ui = true`: tells a browser that asks for it how to turn it on. false: the call is another. */
bool ui_answer_disabled(struct http_call *call);

#endif
