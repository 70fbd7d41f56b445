# SPDX-License-Identifier: Apache-2.0
# Runs the plugin programs of Vault and OpenBao. Start reading at plugin.h.
coffer_layer(coffer_plugin SOURCES
    host.c inspect.c instance.c registry.c spec.c verify.c well_known.c
    grpc/channel.c grpc/client.c grpc/frame.c grpc/server.c grpc/tls.c
    process/broker.c process/call.c process/handshake.c process/output.c process/process.c process/spawn.c
    sandbox/grants.c sandbox/landlock.c sandbox/launcher.c sandbox/program.c sandbox/seccomp.c
    LINK coffer_base)
target_include_directories(coffer_plugin SYSTEM PRIVATE ${NGHTTP2_INCLUDE})
