/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "core/records/mount/mount.h"

const char *mount_shown_type(const struct mount *mount)
{
    static const char *const below[][2] = {
        {"system", "ns_system"}, {"cubbyhole", "ns_cubbyhole"}, {"identity", "ns_identity"}, {"token", "ns_token"}};
    for (size_t i = 0; mount->is_below && i < sizeof below / sizeof below[0]; i++)
        if (strcmp(mount->type, below[i][0]) == 0)
            return below[i][1];
    return mount->type;
}
