/* SPDX-License-Identifier: Apache-2.0 */
/*
 * self_init.h — a cluster that is initialized by its configuration: the stanzas initialize "name" { … }, as config.h
 * has them, are requests that are made once, as root.
 */
#ifndef COFFER_SERVER_SELF_INIT_H
#define COFFER_SERVER_SELF_INIT_H

#include <jansson.h>

#include "base/err.h"
#include "core/context/core.h"

/*
 * Unless there is a cluster already, here or at a node of retry_join: makes one, runs the requests, and revokes the
 * root token, which nobody has seen. Before anybody is listened to. After a failure the next start begins anew.
 */
int self_init(struct core *core, const json_t *stanzas, struct err *err) MUST_CHECK;
/* The requests alone. */
int self_init_requests(struct core *core, const json_t *stanzas, const char *token, struct err *err) MUST_CHECK;

#endif
