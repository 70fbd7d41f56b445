# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_secrets_kv SOURCES kv.c kv_attribution.c kv_config.c kv_data.c kv_event.c kv_import.c kv_key.c kv_metadata.c
    kv_record.c kv_move.c kv_scan.c kv_upgrade.c kv_v1.c LINK coffer_import)
