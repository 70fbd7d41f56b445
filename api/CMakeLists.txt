# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_http SOURCES call_reply.c call_request.c forward_message.c forwarded_for.c http_body.c http_call.c http_gate.c http_head.c inline_auth.c http_linger.c http_listen.c http_proxy.c http_reply.c http_server.c http_socket_file.c
    http_stream.c http_sweep.c http_tls.c http_turns.c http_worker.c params.c path.c
    proxy_header.c redirect.c tls_watch.c LINK coffer_crypto h2o)
coffer_layer(coffer_api SOURCES forward.c forward_channel.c forward_serve.c forward_stream.c gateway.c outcome.c second_stop.c upload.c probe.c cors.c ui.c
    ${CMAKE_CURRENT_BINARY_DIR}/ui_files.c LINK coffer_core coffer_config coffer_http)
# The pages of the user interface are part of the program.
file(GLOB_RECURSE UI_FILES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/ui/*)
add_custom_command(OUTPUT ui_files.c
    COMMAND ${CMAKE_COMMAND} "-DFILES=${UI_FILES}" -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR}/ui -DOUTPUT=ui_files.c -P ${CMAKE_SOURCE_DIR}/cmake/embed.cmake
    DEPENDS ${UI_FILES} ${CMAKE_SOURCE_DIR}/cmake/embed.cmake VERBATIM)
