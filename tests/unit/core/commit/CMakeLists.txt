# SPDX-License-Identifier: Apache-2.0
file(GLOB committer CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/core/commit/*.c)
coffer_unit_test(core_commit SOURCES commit_test.c ${committer} LINK storage_fixture)
target_link_options(test_core_commit PRIVATE -Wl,--wrap=clock_steady_us)
