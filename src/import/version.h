/* SPDX-License-Identifier: Apache-2.0 */
/* version.h — which server wrote the data, for records that Vault and OpenBao store alike but treat differently. */
#ifndef COFFER_IMPORT_VERSION_H
#define COFFER_IMPORT_VERSION_H

#include <stdbool.h>

struct import;

/* Whether the old server last ran this version of Vault or a later one. */
bool import_is_vault_since(const struct import *import, int major, int minor);

#endif
