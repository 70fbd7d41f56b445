# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(key_cache SOURCES key_cache_test.c LINK coffer_crypto)
coffer_unit_test(key_der ONE_THREAD SOURCES key_der_test.c LINK coffer_crypto)
