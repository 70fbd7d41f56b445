/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reference.h — the pages of docs/reference/, made of the tables that the program itself works with: commands,
 * settings, metrics and the routes of every engine. So they say what it does.
 */
#ifndef COFFER_REFERENCE_REFERENCE_H
#define COFFER_REFERENCE_REFERENCE_H

#include "cli/cli.h"
#include "core/engine/engine.h"

/* Writes them into the directory, which is there, and its folder "api". Returns the exit code. */
int reference_write(const char *dir, const struct engine *const *engines, const struct cli_foreign *foreign);

#endif
