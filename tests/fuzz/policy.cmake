# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(policy SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_policy.c LINK coffer_core)
