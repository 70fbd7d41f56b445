# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(event_filter SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_event_filter.c LINK coffer_core)
