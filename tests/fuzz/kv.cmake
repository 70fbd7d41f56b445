# SPDX-License-Identifier: Apache-2.0
target_compile_options(coffer_secrets_kv PRIVATE -fsanitize=fuzzer-no-link)
coffer_fuzz(kv_record SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_kv_record.c LINK coffer_secrets_kv)
