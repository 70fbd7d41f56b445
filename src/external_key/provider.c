/* SPDX-License-Identifier: Apache-2.0 */
#include "external_key/provider.h"

#include <string.h>

static const struct key_provider *const providers[] = {&provider_pkcs11, &provider_awskms};

const struct key_provider *key_provider_find(const char *name)
{
    for (size_t i = 0; i < sizeof providers / sizeof providers[0]; i++)
        if (strcmp(providers[i]->name, name) == 0)
            return providers[i];
    return NULL;
}
