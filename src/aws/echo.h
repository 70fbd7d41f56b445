/* SPDX-License-Identifier: Apache-2.0 */
/* echo.h — AWS's errors can quote the request, as SignatureDoesNotMatch does, and so its credentials. */
#ifndef COFFER_AWS_ECHO_H
#define COFFER_AWS_ECHO_H

#include "base/err.h"

/* Cuts the error's text short where it begins to quote a secret. Returns rc. err may be NULL. */
int aws_cut_echo(int rc, struct err *err);

#endif
