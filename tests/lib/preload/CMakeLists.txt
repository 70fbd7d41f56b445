# SPDX-License-Identifier: Apache-2.0
# Loaded before the C library by tests that move the clock or break the disk of one process (tests/lib/faults.py).
add_library(faults SHARED faults.c)
target_compile_options(faults PRIVATE -fno-sanitize=all -U_FORTIFY_SOURCE)
target_link_options(faults PRIVATE -fno-sanitize=all)
target_link_libraries(faults PRIVATE ${CMAKE_DL_LIBS})

# SoftHSM in another's manners (tests/lib/softhsm.py).
add_library(own_iv SHARED own_iv.c)
target_include_directories(own_iv SYSTEM PRIVATE ${P11_INCLUDE})
target_compile_options(own_iv PRIVATE -fno-sanitize=all)
target_link_options(own_iv PRIVATE -fno-sanitize=all)
target_link_libraries(own_iv PRIVATE ${CMAKE_DL_LIBS})

# SoftHSM with faults on demand (tests/lib/key_devices.py).
add_library(faulty_hsm SHARED faulty_hsm.c)
target_include_directories(faulty_hsm SYSTEM PRIVATE ${P11_INCLUDE})
target_compile_options(faulty_hsm PRIVATE -fno-sanitize=all)
target_link_options(faulty_hsm PRIVATE -fno-sanitize=all)
target_link_libraries(faulty_hsm PRIVATE ${CMAKE_DL_LIBS})

# libmariadb without TLS (tests/server/secrets/test_database_tls.py).
add_library(no_tls SHARED no_tls.c)
target_include_directories(no_tls SYSTEM PRIVATE ${MARIADB_INCLUDE})
target_compile_options(no_tls PRIVATE -fno-sanitize=all)
target_link_options(no_tls PRIVATE -fno-sanitize=all)

# A system without IPv6 (tests/server/node/test_config.py).
add_library(no_ipv6 SHARED no_ipv6.c)
target_compile_options(no_ipv6 PRIVATE -fno-sanitize=all)
target_link_options(no_ipv6 PRIVATE -fno-sanitize=all)
