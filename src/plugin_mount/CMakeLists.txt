# SPDX-License-Identifier: Apache-2.0
# Secrets engines and auth methods that are plugins.
coffer_layer(coffer_plugin_mount SOURCES answer.c backend.c call.c engine.c event.c import.c login.c message.c rollback.c secret.c services.c storage.c
    system_view.c LINK coffer_import coffer_core coffer_plugin)
