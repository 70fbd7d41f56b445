/* SPDX-License-Identifier: Apache-2.0 */
/* access_hint.h — tells the operator why the server may not use a file, and what to do. */
#ifndef COFFER_SERVER_ACCESS_HINT_H
#define COFFER_SERVER_ACCESS_HINT_H

#include "base/err.h"
#include "config/config.h"

/* For an error that contains "PATH: Permission denied", returns ERR_DENIED with the hint. Otherwise OK. */
int access_hint_for(const char *error, struct err *ret_hint) MUST_CHECK;
/* Logs the hint for the files that are first opened after the start: those of joins, seals and audit devices. */
void access_hint_warn(const struct config *config);

#endif
