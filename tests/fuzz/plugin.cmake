# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(plugin_output SOURCES fuzz_plugin_output.c LINK coffer_plugin)
coffer_fuzz(grpc_frame SOURCES fuzz_grpc_frame.c LINK coffer_plugin)
coffer_fuzz(protobuf SOURCES fuzz_protobuf.c LINK coffer_base)
