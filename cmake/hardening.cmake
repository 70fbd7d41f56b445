# SPDX-License-Identifier: Apache-2.0
# The hardening flags of Debian 13's dpkg-buildflags and of the OpenSSF's guide, for Coffer and for every library that is compiled
# for it. deploy/release/check-hardening.sh checks the result.
include(CheckCSourceCompiles)

# Adds the flags, as one group, if the compiler and the C library have them. Sets HAS_<name>.
function(harden_if_supported name)
    list(JOIN ARGN " " flags)
    set(CMAKE_REQUIRED_FLAGS "-O1 -Werror ${flags}")
    check_c_source_compiles("#include <string.h>\nint main(void) { return 0; }" HAS_${name})
    if(HAS_${name})
        add_compile_options(${ARGN})
    endif()
endfunction()

add_compile_options(-fstack-protector-strong)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT COFFER_SANITIZE)
    add_compile_options(-Wformat -Werror=format-security -fno-strict-overflow -fno-strict-aliasing -fno-delete-null-pointer-checks)
    harden_if_supported(FORTIFY_3 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
    if(NOT HAS_FORTIFY_3)
        add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
    endif()
    harden_if_supported(ZEROED_VARIABLES -ftrivial-auto-var-init=zero)
    if(PROJECT_NAME STREQUAL "coffer") # a trap stops the node, and no sanitizer build tries the release's libcurl
        harden_if_supported(BOUNDS_TRAPS -fsanitize=bounds,object-size -fsanitize-undefined-trap-on-error)
    endif()
    harden_if_supported(STACK_CLASH -fstack-clash-protection)
    harden_if_supported(X86_BRANCHES -fcf-protection)
    harden_if_supported(ARM_BRANCHES -mbranch-protection=standard)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_C_COMPILER_ID STREQUAL "GNU") # most flags leave no other trace to check
    add_compile_options(-frecord-gcc-switches)
endif()
add_link_options(-Wl,-z,relro,-z,now,-z,noexecstack)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
