/* SPDX-License-Identifier: Apache-2.0 */
/* provider.c — upgrade rules for the OIDC provider. */
#include "cli/upgrade/detect.h"

const struct upgrade_rule upgrade_provider_rules[] = {
    {.id = "provider-prompt",
     .from = UP_TO_0C1B5559,
     .change = "The OIDC provider's login page ignored `prompt`. Now `prompt=login` asks for a new login, and "
               "`prompt=none` returns `login_required` instead of showing the form, or `invalid_request` if it is "
               "combined with another value. Refusals that ended on an error page are sent to the application.",
     .advice = "If an application sends `prompt` but should not, remove it there.",
     .page = "using/identity.md"},
    {.id = "provider-discovery",
     .from = UP_TO_0C1B5559,
     .change = "The OIDC provider's discovery document also lists the `client_credentials` grant and "
               "`code_challenge_methods_supported`. Its endpoints accept `Bearer` and `Basic` in any case.",
     .page = "using/identity.md"},
    {0},
};
