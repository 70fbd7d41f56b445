# SPDX-License-Identifier: Apache-2.0
foreach(part policy audit token_batch token_params quota pure commit events restore site guide mount)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
        add_subdirectory(${part})
    endif()
endforeach()
