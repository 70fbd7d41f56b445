# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(raft_message ONE_THREAD SOURCES message_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_journal ONE_THREAD SOURCES journal_test.c LINK coffer_raft)
coffer_unit_test(raft_journal_files ONE_THREAD SOURCES journal_files_test.c LINK coffer_raft)
coffer_unit_test(raft_journal_power ONE_THREAD SOURCES journal_power_test.c ${CMAKE_SOURCE_DIR}/tests/unit/power/power.c LINK coffer_raft)
# With a planted bug the same test must fail, at the first power failures.
if(COFFER_FAILPOINTS AND TARGET test_raft_journal_power)
    foreach(bug log_not_flushed torn_is_whole)
        add_test(NAME raft_journal_power_${bug} COMMAND test_raft_journal_power)
        set_tests_properties(raft_journal_power_${bug} PROPERTIES TIMEOUT 300 LABELS unit PASS_REGULAR_EXPRESSION "cut [0-9]+: "
            ENVIRONMENT "COFFER_FAILPOINTS=raft.small_files=error,bug.${bug}=error")
    endforeach()
endif()
coffer_unit_test(raft_tail ONE_THREAD SOURCES tail_test.c LINK coffer_raft)
coffer_unit_test(raft_read ONE_THREAD SOURCES read_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_rules ONE_THREAD SOURCES rules_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_driver ONE_THREAD SOURCES driver_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_ballot ONE_THREAD SOURCES ballot_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_patience ONE_THREAD SOURCES patience_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_known ONE_THREAD SOURCES known_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_time ONE_THREAD SOURCES time_test.c driver_rig.c LINK coffer_raft)
coffer_unit_test(raft_cluster SOURCES cluster_test.c cluster_rig.c LINK coffer_raft)
if(COFFER_SANITIZE STREQUAL "thread")
    target_compile_definitions(test_raft_cluster PRIVATE COFFER_THREAD_SANITIZED)
endif()
coffer_unit_test(raft_leader SOURCES cluster_leader_test.c cluster_rig.c LINK coffer_raft)
coffer_unit_test(raft_members SOURCES cluster_members_test.c cluster_rig.c LINK coffer_raft)
# Once a leader has removed itself its successor no longer lists it, even if the successor's event loop is slow.
if(COFFER_FAILPOINTS)
    add_test(NAME raft_members_slow_loop COMMAND test_raft_members "a removed member*")
    set_tests_properties(raft_members_slow_loop PROPERTIES TIMEOUT 300 LABELS unit
        FAIL_REGULAR_EXPRESSION "Running 0 test" # cmocka succeeds if the filter matches nothing
        ENVIRONMENT "COFFER_FAILPOINTS=raft.leader_before_publish=sleep:20")
endif()
# The longest first, so that nothing waits for it at the end.
set_tests_properties(raft_cluster raft_leader raft_members PROPERTIES COST 100)
add_executable(log_bench EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/tests/bench/log_bench.c)
target_link_libraries(log_bench PRIVATE coffer_raft)
