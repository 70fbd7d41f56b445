/* SPDX-License-Identifier: Apache-2.0 */
/* echo.h — a plugin's error can quote its input, and errors go to the server's log and the audit log in clear. */
#ifndef COFFER_PLUGIN_MOUNT_ECHO_H
#define COFFER_PLUGIN_MOUNT_ECHO_H

#include <jansson.h>

#include "base/arena.h"

/* Returns a copy of the text in which the secret members of the object `input` are masked. input may be NULL. */
const char *echo_mask(struct arena *arena, const char *text, const json_t *input);

#endif
