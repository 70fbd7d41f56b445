# SPDX-License-Identifier: Apache-2.0
# HTTP requests to other services.
coffer_layer(coffer_http_client SOURCES curl.c go_errors.c http.c keep_alive.c pod.c trust.c trust_store.c websocket.c
    websocket_handshake.c LINK coffer_crypto PkgConfig::CURL)
