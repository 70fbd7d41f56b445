/* SPDX-License-Identifier: Apache-2.0 */
/* engine_limits.h — detectors for the roles of secrets engines whose limits are stricter than in 2.6.0. */
#ifndef COFFER_CLI_UPGRADE_ENGINE_LIMITS_H
#define COFFER_CLI_UPGRADE_ENGINE_LIMITS_H

#include "cli/upgrade/rules.h"

upgrade_detector upgrade_ssh_imposes_options, upgrade_ssh_has_shorter_default, upgrade_ssh_has_shorter_maximum;
upgrade_detector upgrade_pki_permits_any_date, upgrade_acme_exceeds_mount, upgrade_aws_exceeds_mount;

#endif
