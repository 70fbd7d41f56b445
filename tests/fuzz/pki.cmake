# SPDX-License-Identifier: Apache-2.0
target_compile_options(coffer_secrets_pki PRIVATE -fsanitize=fuzzer-no-link)
coffer_fuzz(certificate_summary SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_certificate_summary.c LINK coffer_secrets_pki)
