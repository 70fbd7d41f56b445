# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_core_pipeline SOURCES
    envelope.c in_flight.c inline_login.c metrics_routes.c request.c request_enter.c request_audit.c request_finish.c request_handle.c request_limit.c request_long.c
    request_namespace.c request_queue.c request_use.c request_repeat.c request_secondary.c unsupported.c wrapping.c
    request_backlog.c help/help.c help/openapi.c
    probe.c verdict.c
    LINK coffer_core_records)
