# SPDX-License-Identifier: Apache-2.0
set(SITE ${CMAKE_SOURCE_DIR}/src/core/node/site)
coffer_unit_test(site_roles ONE_THREAD SOURCES roles_test.c ${SITE}/transitions.c ${SITE}/map.c LINK coffer_base)
