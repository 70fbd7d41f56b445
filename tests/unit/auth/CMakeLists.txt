# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(bcrypt ONE_THREAD SOURCES bcrypt_test.c ${CMAKE_SOURCE_DIR}/src/crypto/bcrypt.c
    LINK coffer_base)
