# SPDX-License-Identifier: Apache-2.0
# The floors, from the bottom; each calls only those before it (docs/architecture.md). pipeline/request.c is where to begin to read.
add_subdirectory(context)
add_subdirectory(commit)
add_subdirectory(engine)
add_subdirectory(records)
add_subdirectory(pipeline)
add_subdirectory(node)
coffer_layer(coffer_core LINK coffer_core_node)
