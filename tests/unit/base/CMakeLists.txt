# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(base SOURCES base_test.c LINK coffer_crypto coffer_archive)
coffer_unit_test(cron SOURCES cron_test.c LINK coffer_base)
coffer_unit_test(pgp ONE_THREAD SOURCES pgp_test.c LINK coffer_crypto)
coffer_unit_test(random SOURCES random_test.c LINK coffer_base)
coffer_unit_test(host_access SOURCES host_access_test.c LINK coffer_http_client)
if(COFFER_SANITIZE STREQUAL "thread")
    coffer_unit_test(tsan_close SOURCES tsan_close_test.c LINK coffer_base PkgConfig::UV)
endif()
