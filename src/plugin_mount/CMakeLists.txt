# SPDX-License-Identifier: Apache-2.0
add_compile_options(-Wno-missing-field-initializers) # its routes leave out `records`
# Secrets engines and auth methods that are plugins.
coffer_layer(coffer_plugin_mount SOURCES answer.c backend.c call.c echo.c engine.c event.c import.c login.c message.c rollback.c secret.c services.c storage.c
    system_view.c LINK coffer_import coffer_core coffer_plugin)
