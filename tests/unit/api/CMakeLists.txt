# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(http_head ONE_THREAD SOURCES test_http_head.c LINK coffer_http)
coffer_unit_test(http SOURCES test_http.c test_http_load.c http_client.c LINK coffer_http)
coffer_unit_test(http_tls SOURCES test_http_tls.c http_client.c LINK coffer_http)
if(NOT COFFER_SANITIZE) # a sanitizer's memory is not for reading
    coffer_unit_test(http_wipe SOURCES test_http_wipe.c http_client.c LINK coffer_http)
endif()
coffer_unit_test(path ONE_THREAD SOURCES test_path.c LINK coffer_http)
coffer_unit_test(proxy_header ONE_THREAD SOURCES test_proxy_header.c LINK coffer_http)
coffer_unit_test(forwarded_for ONE_THREAD SOURCES test_forwarded_for.c LINK coffer_http)
coffer_unit_test(forward_message ONE_THREAD SOURCES test_forward_message.c LINK coffer_http)
coffer_unit_test(forward_mux ONE_THREAD SOURCES test_forward_mux.c LINK coffer_http)
coffer_unit_test(redirect ONE_THREAD SOURCES test_redirect.c LINK coffer_http)
coffer_unit_test(params ONE_THREAD SOURCES test_params.c LINK coffer_http)
coffer_unit_test(call_request ONE_THREAD SOURCES test_call_request.c LINK coffer_http)
# Without the core: the test has a pipeline of its own.
coffer_unit_test(gateway SOURCES test_gateway.c http_client.c ${CMAKE_SOURCE_DIR}/api/gateway/gateway.c ${CMAKE_SOURCE_DIR}/api/gateway/probe.c
    ${CMAKE_SOURCE_DIR}/api/gateway/outcome.c ${CMAKE_SOURCE_DIR}/api/gateway/upload.c
    LINK coffer_http coffer_config)
