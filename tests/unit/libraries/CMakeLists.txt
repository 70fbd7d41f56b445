# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(lmdb_version SOURCES lmdb_version_test.c LINK coffer_storage -Wl,--wrap=mdb_version)

function(expect_report bug report)
    add_test(NAME planted_${bug}_is_reported
        COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/fails_with.sh "${report}" $<TARGET_FILE:planted> ${bug})
endfunction()

add_executable(planted planted.c) # in every build, so that the linter knows its flags
target_link_libraries(planted PRIVATE h2o jansson lmdb raft)

if(NOT COFFER_SANITIZE)
    foreach(test a_source_with_another_checksum_is_refused an_archive_without_hardening_is_refused
            without_apt_missing_dependencies_are_listed)
        add_test(NAME ${test} COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.sh ${test})
    endforeach()
endif()
if(COFFER_SANITIZE MATCHES address)
    expect_report(json_use_after_free heap-use-after-free)
    expect_report(lmdb_use_after_free heap-use-after-free)
    expect_report(raft_use_after_free heap-use-after-free)
    expect_report(h2o_overflow heap-buffer-overflow)
elseif(COFFER_SANITIZE MATCHES thread)
    expect_report(json_read_races_with_release "data race")
endif()
