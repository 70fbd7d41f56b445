# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_telemetry SOURCES metrics_format.c metrics_gather.c metrics_push.c metrics_site.c metrics_table.c host_info.c host_machine.c
    LINK coffer_core)
