/* SPDX-License-Identifier: Apache-2.0 */
/* external_keys.h — the handlers of sys/external-keys. The captures are "config", "key" and "mount". */
#ifndef COFFER_SYS_EXTERNAL_KEYS_H
#define COFFER_SYS_EXTERNAL_KEYS_H

#include "core/engine/engine.h"

#define EXTERNAL_REDACTED "(redacted)"

extern const struct field sys_external_config_fields[], sys_external_key_fields[];

int sys_external_configs_list(struct request *req);
int sys_external_config_read(struct request *req);
int sys_external_config_write(struct request *req);
int sys_external_config_delete(struct request *req);

int sys_external_keys_list(struct request *req);
int sys_external_key_read(struct request *req);
int sys_external_key_write(struct request *req);
int sys_external_key_delete(struct request *req);

int sys_external_grants_list(struct request *req);
int sys_external_grant_write(struct request *req);
int sys_external_grant_delete(struct request *req);

/* ---- external_keys_settings.c ---- */

/*
 * Returns the settings that a write results in, owned by the request. A PATCH changes `stored`, and a POST replaces it.
 * ERR_INVALID for a setting that is not in `allowed`, the provider's list.
 */
int external_settings_take(struct request *req, const char *const *allowed, const json_t *stored,
                           json_t **ret_settings) MUST_CHECK;
/* Returns a new copy without secrets. */
json_t *external_settings_redact(const json_t *settings);

#endif
