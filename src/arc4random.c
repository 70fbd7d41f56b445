/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arc4random.c — for portable builds: Debian 12's libexpat.a calls it, and glibc has it only since 2.36.
 */
#include <stdlib.h>

#include "base/secret.h"

void arc4random_buf(void *buffer, size_t size)
{
    random_bytes(buffer, size);
}
