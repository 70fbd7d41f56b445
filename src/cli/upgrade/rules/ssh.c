/* SPDX-License-Identifier: Apache-2.0 */
/* ssh.c — upgrade rules for the ssh engine. */
#include "cli/upgrade/detect.h"

const struct upgrade_rule upgrade_ssh_rules[] = {
    {.id = "ssh-generate-lease",
     .from = UP_TO_0C1B5559,
     .change =
         "`ssh` roles take `generate_lease` and `outlives_token`, which were ignored with a warning. Stored roles "
         "do not change. Signing also returns `expiration`.",
     .advice = "If a script already sends these fields, remove them, or expect its certificates to have leases. Until "
               "the last node is upgraded, setting them gets 400.",
     .page = "using/how-to/ssh-revocation.md"},
    {0},
};
