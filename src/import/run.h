/* SPDX-License-Identifier: Apache-2.0 */
/*
 * run.h — a running OpenBao or Vault moves in, from its Raft snapshot and its unseal keys.
 *
 * The new state is put together beside the present one (core/node/snapshot/beside.h) and takes its place with one entry
 * of the log, so that it has either happened or not. People's key shares then open this cluster.
 */
#ifndef COFFER_IMPORT_RUN_H
#define COFFER_IMPORT_RUN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/file.h"

struct core;

struct import_wish {
    const json_t *keys;           /* the other server's key shares: an array of texts */
    const json_t *namespace_keys; /* those of its namespaces with a seal: path, "team/own/" → such an array */
    const json_t *accepted;       /* the names of restrictions that may be lost: an array of texts */
    const char *token;            /* hash of the token that asks: a root token goes on working; or "" */
    bool only_check;              /* does everything but the swap */
    bool force;                   /* also where there are mounts already: what is there is replaced */
};

/*
 * ret_report: see report.h, with "has_unseal_keys": whether the other server's replace this one's; a new reference.
 * Waits. Errors: ERR_INVALID, saying what is wrong with the file, the keys,
 * or this cluster; ERR_BUSY; ERR_NOSPACE; ERR_UNAVAILABLE when the leadership was lost in the last step: then nobody
 * knows whether it took effect. Nothing has changed after any other.
 */
int import_run(struct core *core, uint64_t epoch, const struct file_range *file, const struct import_wish *wish,
               json_t **ret_report, struct err *err) MUST_CHECK;

#endif
