/* SPDX-License-Identifier: Apache-2.0 */
#include "aws/echo.h"

#include <string.h>

/* The header and the parameters whose values are secret, as a quoted request spells them. */
static const char *const secret_names[] = {
    "X-Amz-Security-Token:", "X-Amz-Security-Token=", "WebIdentityToken=", "\"Plaintext\":"};

int aws_cut_echo(int rc, struct err *err)
{
    for (size_t i = 0; rc != OK && err != NULL && i < sizeof secret_names / sizeof secret_names[0]; i++) {
        char *name = strcasestr(err->text, secret_names[i]);
        if (name != NULL)
            explicit_bzero(name, strlen(name));
    }
    return rc;
}
