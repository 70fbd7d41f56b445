# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(plugin_reply SOURCES fuzz_plugin_reply.c ${CMAKE_SOURCE_DIR}/src/plugin_mount/message.c LINK coffer_base)
