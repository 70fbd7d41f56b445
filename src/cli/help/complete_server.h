/* SPDX-License-Identifier: Apache-2.0 */
/* complete_server.h — candidates for completion that come from the server. It is only ever asked for names. */
#ifndef COFFER_CLI_COMPLETE_SERVER_H
#define COFFER_CLI_COMPLETE_SERVER_H

#include "cli/cli_private.h"

/* Appends to the array `ret`; see complete_values.h. */
typedef void completer(struct cli *cli, const char *typed, json_t *ret);

completer complete_mount, complete_auth_mount, complete_audit_device, complete_namespace, complete_policy;
/* Paths as the API has them; as `coffer kv` takes them; and the latter together with those of other engines. */
completer complete_api_path, complete_kv_path, complete_secret_path;

#endif
