/* SPDX-License-Identifier: Apache-2.0 */
/*
 * handshake.h — how a plugin is greeted, by its environment, and how it answers, by its first line of output:
 *
 *   1|5|unix|<socket>|grpc|<its certificate: DER, in base64>
 */
#ifndef COFFER_PLUGIN_PROCESS_HANDSHAKE_H
#define COFFER_PLUGIN_PROCESS_HANDSHAKE_H

#include "base/buf.h"
#include "plugin/spec.h"

/* The plugin's name for its own directory. It keeps the paths of sockets short, wherever that directory is. */
#define PLUGIN_OWN_DIR "/proc/self/cwd"

struct handshake {
    char socket[64]; /* a file name in the plugin's directory */
    struct buf certificate;
};

/* A new array of "NAME=value". certificate: ours, in PEM. */
json_t *handshake_environment(enum plugin_type type, const char *certificate);
/* NULL, or what is wrong with the line, as a constant that completes "the plugin …". The caller closes `certificate`.
 */
const char *handshake_parse(enum plugin_type type, const char *line, struct handshake *ret);

/* Plugins from before Vault 1.12 want their TLS key in a wrapping token, and exit with this instead of a handshake. */
bool handshake_is_legacy_error(const char *line);
#define HANDSHAKE_REBUILD "Build it with the SDK of Vault 1.12 or later: see docs/operating/plugins.md#old-plugins"

#endif
