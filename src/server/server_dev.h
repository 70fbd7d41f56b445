/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_dev.h — `coffer server -dev`: a node to try things out on, initialized and unsealed by itself.
 */
#ifndef COFFER_SERVER_DEV_H
#define COFFER_SERVER_DEV_H

#include "base/err.h"
#include "config/config.h"
#include "core/context/core.h"
#include "server/server_options.h"

/* -config counts, too, but for where data is kept. */
int server_dev_config(const struct server_options *options, struct config **ret_config, struct err *err) MUST_CHECK;
/* With -dev-tls: makes the listener's certificate, in `dir` if the options name no other, and tells them where. */
int server_dev_certify(struct server_options *options, const char *dir, struct config_listener *listener,
                       struct err *err) MUST_CHECK;
/*
 * Before anybody is listened to, so that who reaches it finds all of it: initializes, unseals, mounts kv at secret/.
 * ret_keys, a new reference, is for:
 */
int server_dev_prepare(const struct server_options *options, struct core *core, json_t **ret_keys,
                       struct err *err) MUST_CHECK;
/* Prints what is needed to use it, and stores the root token. */
void server_dev_welcome(const struct server_options *options, const char *api_addr, const json_t *keys);

/* Adds each file of the directory to the catalog, under its name. One that is refused is logged and left out. */
int server_dev_register_plugins(const char *dir, struct core *core, const char *token, struct err *err) MUST_CHECK;

#endif
