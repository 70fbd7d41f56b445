/* SPDX-License-Identifier: Apache-2.0 */
/* logins.h — the upgrade check's detectors for tokens and logins. */
#ifndef COFFER_CLI_UPGRADE_LOGINS_H
#define COFFER_CLI_UPGRADE_LOGINS_H

#include "cli/upgrade/rules.h"

upgrade_detector upgrade_creates_tokens;        /* a policy */
upgrade_detector upgrade_creates_any_tokens;    /* a policy; orphans count too */
upgrade_detector upgrade_allows_no_policies;    /* a token role without lists of allowed policies */
upgrade_detector upgrade_passes_on_entity;      /* a token role */
upgrade_detector upgrade_uses_alias_metadata;   /* any record with templates */
upgrade_detector upgrade_role_may_lack_groups;  /* a JWT or OIDC role */
upgrade_detector upgrade_mount_may_lack_groups; /* the configuration of LDAP or GitHub */
upgrade_detector upgrade_admits_everybody;      /* a JWT or OIDC role */

#endif
