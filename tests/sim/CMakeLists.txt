# SPDX-License-Identifier: Apache-2.0
# The simulation builds the driver a second time: without failpoints.
set(DRIVER_SOURCES driver driver_autopilot driver_ballot driver_known driver_lead driver_members driver_promise driver_read driver_receive
    driver_committed driver_health driver_history driver_lost driver_patience driver_send driver_slow driver_start driver_state
    driver_step driver_tell driver_witness entry fifo member message tail)
list(TRANSFORM DRIVER_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/../../raft/driver/)
list(TRANSFORM DRIVER_SOURCES APPEND .c)
add_executable(coffer_sim sim_main.c sim_run.c sim_world.c sim_disk.c sim_check.c sim_net.c sim_node.c sim_faults.c
    sim_removed.c sim_replace.c sim_restore.c sim_trials.c sim_copies.c sim_damage.c sim_clone.c sim_busy.c
    ${DRIVER_SOURCES} ${PROJECT_SOURCE_DIR}/raft/net/clone.c ${PROJECT_SOURCE_DIR}/raft/fitness.c ${PROJECT_SOURCE_DIR}/src/base/format.c)
# Failpoints, and format.c's pretended format, would search the environment for every message.
target_compile_definitions(coffer_sim PRIVATE COFFER_WITHOUT_FAILPOINTS)
target_link_libraries(coffer_sim PRIVATE coffer_base raft)

# One thread on its own memory: a sanitizer would only make it slow. It can be built by name.
if(COFFER_SANITIZE)
    set_target_properties(coffer_sim PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
endif()

# A leader gives up the last entry of a restore, and leads on: no write that rests on the old state may follow it.
add_test(NAME sim_undecided_restore COMMAND coffer_sim --seeds 2306-2306)
# All members are replaced while a node joins, so it has to join again.
add_test(NAME sim_stranded_joiner COMMAND coffer_sim --seeds 21722-21722)
