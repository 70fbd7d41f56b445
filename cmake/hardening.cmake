# SPDX-License-Identifier: Apache-2.0
# The hardening flags of Debian 13's dpkg-buildflags, for Coffer and for every library that is compiled for it.
# deploy/release/check-hardening.sh checks the result.
add_compile_options(-fstack-protector-strong)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT COFFER_SANITIZE)
    add_compile_options(-D_FORTIFY_SOURCE=2 -Wformat -Werror=format-security)
    include(CheckCCompilerFlag)
    foreach(flag -fstack-clash-protection -fcf-protection -mbranch-protection=standard) # each exists only for some processors
        string(MAKE_C_IDENTIFIER HAS${flag} supported)
        check_c_compiler_flag("-Werror ${flag}" ${supported})
        if(${supported})
            add_compile_options(${flag})
        endif()
    endforeach()
endif()
add_link_options(-Wl,-z,relro,-z,now,-z,noexecstack)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
