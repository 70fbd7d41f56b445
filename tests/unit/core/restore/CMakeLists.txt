# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(core_restore ONE_THREAD SOURCES restore_test.c ${CMAKE_SOURCE_DIR}/src/core/node/snapshot/restore.c
                 ${CMAKE_SOURCE_DIR}/src/core/node/state/proposal.c LINK storage_fixture)
