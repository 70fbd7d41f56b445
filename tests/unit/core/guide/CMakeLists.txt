# SPDX-License-Identifier: Apache-2.0
# The C blocks of the guide, in their order, become files that the test includes.
set(guide ${CMAKE_SOURCE_DIR}/docs/developing/adding-an-engine.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${guide})
file(READ ${guide} rest)
foreach(block counter builtin tickets ticket_routes)
    string(REGEX MATCH "```c\n([^`]*)```(.*)" found "${rest}")
    set(code "${CMAKE_MATCH_1}")
    set(rest "${CMAKE_MATCH_2}")
    file(CONFIGURE OUTPUT guide_${block}.inc CONTENT "@code@" @ONLY)
endforeach()
coffer_unit_test(guide SOURCES guide_test.c LINK coffer_builtin)
target_include_directories(test_guide PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
