# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_core_context SOURCES
    core.c
    LINK coffer_raft coffer_storage)
