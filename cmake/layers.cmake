# SPDX-License-Identifier: Apache-2.0
# coffer_layer(name SOURCES … LINK …): one static library for a layer.
function(coffer_layer name)
    cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
    if(ARG_SOURCES)
        add_library(${name} STATIC ${ARG_SOURCES})
        target_link_libraries(${name} PUBLIC ${ARG_LINK})
    else()
        add_library(${name} INTERFACE)
        target_link_libraries(${name} INTERFACE ${ARG_LINK})
    endif()
endfunction()

# coffer_engines(kind): adds each folder of the current one. Its library, coffer_<kind>_<folder>, is linked into coffer_<kind>.
function(coffer_engines kind)
    add_library(coffer_${kind} INTERFACE)
    file(GLOB lists CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
    foreach(list ${lists})
        get_filename_component(folder ${list} DIRECTORY)
        add_subdirectory(${folder})
        target_link_libraries(coffer_${kind} INTERFACE coffer_${kind}_${folder})
    endforeach()
endfunction()

# coffer_unit_test(name [ONE_THREAD] SOURCES … LINK …): a cmocka program, run by ctest. (Never name one "unit-test": libraft looks
# for that.) ONE_THREAD: it has no other, which is checked, and so ThreadSanitizer is spared it.
function(coffer_unit_test name)
    cmake_parse_arguments(ARG "ONE_THREAD" "" "SOURCES;LINK" ${ARGN})
    if(ARG_ONE_THREAD AND COFFER_SANITIZE STREQUAL "thread")
        return()
    endif()
    add_executable(test_${name} ${ARG_SOURCES})
    target_link_libraries(test_${name} PRIVATE ${ARG_LINK} cmocka)
    if(NOT COFFER_SANITIZE) # it is compiled more often than it runs
        target_compile_options(test_${name} PRIVATE -O1)
    endif()
    add_test(NAME ${name} COMMAND test_${name})
    set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS unit)
    if(ARG_ONE_THREAD)
        target_sources(test_${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/one_thread.c)
    endif()
endfunction()
