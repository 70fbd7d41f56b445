# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(key_cache SOURCES key_cache_test.c LINK coffer_crypto)
coffer_unit_test(key_der ONE_THREAD SOURCES key_der_test.c LINK coffer_crypto)
coffer_unit_test(rsa_pool SOURCES rsa_pool_test.c LINK coffer_crypto)
target_link_options(test_rsa_pool PRIVATE -Wl,--wrap=EVP_PKEY_CTX_set_rsa_keygen_bits,--wrap=EVP_PKEY_Q_keygen,--wrap=secret_alloc
                    -Wl,--wrap=clock_wall_ms,--wrap=clock_steady_ms,--wrap=failpoint,--wrap=setpriority,--wrap=OSSL_PROVIDER_available)
