/* SPDX-License-Identifier: Apache-2.0 */
/* import.h — taking over a mount of OpenBao or Vault for a plugin. */
#ifndef COFFER_PLUGIN_MOUNT_IMPORT_H
#define COFFER_PLUGIN_MOUNT_IMPORT_H

#include "import/import.h"

extern const struct importer plugin_importer;

#endif
