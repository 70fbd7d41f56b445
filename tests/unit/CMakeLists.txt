# SPDX-License-Identifier: Apache-2.0
foreach(part layers libraries base crypto target plugin archive config storage raft core secrets auth audit api cli)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
        add_subdirectory(${part})
    endif()
endforeach()
add_test(NAME one_version COMMAND sh ${CMAKE_SOURCE_DIR}/deploy/version.sh)
