# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_config SOURCES
    auto_join.c config.c config_access.c config_audit.c config_blocks.c config_headers.c config_initialize.c config_interfaces.c config_join.c config_keys.c config_kms_library.c config_lockout.c config_machine.c config_namespace.c config_places.c config_sanitized.c
    config_plugin.c config_seal.c config_registration.c config_telemetry.c hcl.c hcl_format.c hcl_json.c hcl_lex.c
    control_group.c policy_lint.c
    LINK coffer_base)
