# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(core_commit SOURCES commit_test.c ${CMAKE_SOURCE_DIR}/src/core/commit/commit.c LINK storage_fixture)
