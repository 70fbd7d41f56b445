/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_blocks.h — the blocks of a configuration file, each read by a function of its own. Private to src/config.
 */
#ifndef COFFER_CONFIG_CONFIG_BLOCKS_H
#define COFFER_CONFIG_CONFIG_BLOCKS_H

#include "base/err.h"
#include "config/config.h"
#include "config/config_keys.h"
#include "config/hcl.h"

/* What may stand in them: config_keys.h. */
extern const struct config_key config_storage_keys[], config_join_keys[], config_listener_keys[], config_static_keys[],
    config_awskms_keys[], config_transit_keys[], config_pkcs11_keys[], config_telemetry_keys[], config_audit_keys[],
    config_lockout_keys[], config_request_keys[], config_registration_keys[], config_namespace_keys[],
    config_plugin_keys[], config_kms_library_keys[];

/* The one label of a block that has a type: `listener "tcp" { … }`. NULL, and the sentence, when it has none. */
const char *config_block_type(const char *file, const struct hcl_item *item, struct err *err);

/* Adds requests that a new cluster begins with. */
int config_read_initialize(const char *file, const struct hcl_item *item, struct config *config,
                           struct err *err) MUST_CHECK;
/* Adds a listener. */
int config_read_listener(const char *file, const struct hcl_item *item, struct config *config,
                         struct err *err) MUST_CHECK;
/* Sets the storage; what an earlier file said of it is forgotten. */
int config_read_storage(const char *file, const struct hcl_item *item, struct config *config,
                        struct err *err) MUST_CHECK;
/* Adds the nodes of a retry_join to those that a new node asks. */
int config_add_joins(const char *file, const struct hcl_item *item, json_t *joins, struct err *err) MUST_CHECK;
int config_read_telemetry(const char *file, const struct hcl_item *item, struct config *config,
                          struct err *err) MUST_CHECK;
int config_read_registration(const char *file, const struct hcl_item *item, struct config *config,
                             struct err *err) MUST_CHECK;
void config_free_registration(struct config_registration *registration);
void config_free_telemetry(struct config_telemetry *telemetry);
/* Reads a listener's lists and inner blocks, after config_listener_keys. */
int config_read_access(const char *file, const struct hcl_item *block, struct config_listener *listener,
                       struct err *err) MUST_CHECK;
/* Sets the listener's headers. */
int config_read_headers(const char *file, const struct hcl_item *item, struct config_listener *listener,
                        struct err *err) MUST_CHECK;
void config_free_headers(struct config_listener *listener);
/* Adds to user_lockout; what an earlier stanza said of the same type is forgotten. */
int config_read_lockout(const char *file, const struct hcl_item *item, struct config *config,
                        struct err *err) MUST_CHECK;
/* Adds to the rules of a namespace; of two values for one setting, the later one holds. */
int config_read_namespace(const char *file, const struct hcl_item *item, struct config *config,
                          struct err *err) MUST_CHECK;
/* After the last file: completes each namespace's rules with those of the blocks above it. */
void config_inherit_namespaces(struct config *config);
/* Adds to kms_libraries, and never fails; of two blocks with one name, the later one holds. */
int config_read_kms_library(const char *file, const struct hcl_item *item, struct config *config,
                            struct err *err) MUST_CHECK;
/* Declares a plugin, or several: JSON can have them in one block. */
int config_read_plugin(const char *file, const struct hcl_item *item, struct config *config,
                       struct err *err) MUST_CHECK;
/* After the last file: adds the settings of the top level to config->plugins. */
int config_finish_plugins(struct config *config, struct err *err) MUST_CHECK;
/* Adds a device, or several: JSON can say them in one. */
int config_read_audit(const char *file, const struct hcl_item *item, struct config *config, struct err *err) MUST_CHECK;
/* Sets the seal, or the one that it replaces; a second one of either is refused. */
int config_read_seal(const char *file, const struct hcl_item *item, struct config *config, struct err *err) MUST_CHECK;
/* After the last file: each seal that is not built in needs a `plugin "kms"` of its name. */
int config_check_plugin_seals(const struct config *config, struct err *err) MUST_CHECK;
/* Whatever stanza there is, or none; its settings stay. ERR_INVALID. */
int config_set_seal_type(struct config *config, const char *type, struct err *err) MUST_CHECK;

#endif
