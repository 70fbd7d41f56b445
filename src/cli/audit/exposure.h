/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exposure.h — which secrets somebody has seen, and whether they have changed since. It compares the HMACs in the log,
 * so nobody has to read the secrets again. What cannot be shown to have changed is reported.
 */
#ifndef COFFER_CLI_AUDIT_EXPOSURE_H
#define COFFER_CLI_AUDIT_EXPOSURE_H

#include "cli/audit/kv_access.h"

struct exposure;

struct exposure *exposure_new(void);
void exposure_free(struct exposure *exposure);

/* Takes all entries, oldest first. is_exposed: the entry is one of those that are searched for. */
void exposure_add(struct exposure *exposure, const struct log_entry *entry, const struct kv_access *access,
                  bool is_exposed);

/* A new reference to [{"path", "state", "fields", "last_seen"}], sorted by path. */
json_t *exposure_report(const struct exposure *exposure);

#endif
