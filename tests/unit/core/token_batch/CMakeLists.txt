# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(token_batch ONE_THREAD SOURCES token_batch_test.c ${CMAKE_SOURCE_DIR}/src/core/records/token/token_batch.c LINK storage_fixture)
