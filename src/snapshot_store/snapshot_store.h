/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_store.h — between the schedule and the places that snapshots are kept in.
 */
#ifndef COFFER_SNAPSHOT_STORE_SNAPSHOT_STORE_H
#define COFFER_SNAPSHOT_STORE_SNAPSHOT_STORE_H

#include <jansson.h>
#include <stdatomic.h>

#include "base/err.h"
#include "base/file.h"

#define AUTO_SUFFIX  ".snap"
#define AUTO_URL_MAX 4096
/* Of the status: addresses of runs without a confirmed end, the oldest first. Each may hold a whole snapshot. */
#define AUTO_LEFT "left"

/* One snapshot that is to be put somewhere. */
struct auto_job {
    const json_t *config;
    json_t *status;            /* a place may note there what it needs the next time */
    const char *file_name;     /* "<file_prefix>-<time in ns>.snap" */
    struct file_range file;    /* all of it */
    const atomic_bool *is_off; /* it is to be given up */
};

/* A storage_type. */
struct auto_place {
    const char *type;
    /* Whether a configuration makes sense; says what does not. */
    int (*check)(const json_t *config, struct err *err);
    /* Whether this node could save there. NULL if only a call to another service would tell. */
    int (*probe)(const json_t *config, struct err *err);
    /* Where a snapshot of that name will be, for people. */
    void (*url)(const json_t *config, const char *file_name, char ret[AUTO_URL_MAX]);
    /* Puts it there, whole or not at all. OK only if the store has confirmed it. */
    int (*put)(struct auto_job *job, struct err *err);
    /* Removes the snapshots that have `retain` newer, confirmed ones, and drops them from AUTO_LEFT. */
    int (*trim)(struct auto_job *job, struct err *err);
};

extern const struct auto_place auto_place_local, auto_place_s3;

/* Whether a directory has room for so much more, and the server enough besides. ERR_NOSPACE, saying so. */
int snapshot_check_room(const char *dir, uint64_t size, struct err *err) MUST_CHECK;

#endif
