# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_core_commit SOURCES
    commit.c commit_flight.c commit_pace.c commit_queue.c
    LINK coffer_core_context)
