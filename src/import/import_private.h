/* SPDX-License-Identifier: Apache-2.0 */
/* import_private.h — shared by the files of the import. Each kind of core record has its own file. */
#ifndef COFFER_IMPORT_IMPORT_PRIVATE_H
#define COFFER_IMPORT_IMPORT_PRIVATE_H

#include "core/node/snapshot/beside.h"
#include "import/import.h"
#include "import/report.h"
#include "import/source.h"

struct import_version {
    long major, minor;
};

struct import {
    struct core *core; /* the node's core; import_request()->core is that of the new state */
    uint64_t epoch;
    struct import_source *source;
    struct import_version vault; /* 0.0 if the old server was OpenBao */
    struct beside *beside;
    struct import_report *report;
    json_t *mounts;         /* old mount table entries of the imported mounts, by path: "kv/", "auth/approle/" */
    json_t *cubbyholes;     /* for imported tokens: old cubbyhole ID → new token hash */
    json_t *enrollments;    /* entity ID → method ID → TOTP parameters; collected by identity.c for mfa.c */
    json_t *plugin_trials;  /* cached results of the trial runs in plugins.c; or NULL */
    json_t *token_config;   /* the old config of auth/token/ in the root namespace */
    json_t *namespace_keys; /* path → key shares, for sealed namespaces that have not been found yet */
    /* The namespace being imported (namespaces.c), and the prefix of its old records. All "" for the root namespace. */
    const char *namespace_id, *namespace_path, *root;
    const char *old_id;        /* its ID on the old server; under a namespace seal it gets a new ID */
    const char *base;          /* prefix of old paths: "logical/<uuid>/", or "" for core records */
    const char *place;         /* the mount's full path, as the report shows it; or "" */
    const json_t *row;         /* old mount table entry of the mount being imported; or NULL */
    int depth;                 /* nesting depth of import_each() */
    size_t n_read;             /* bytes read since the last commit, as an estimate of the bytes written */
    bool had_audit, has_audit; /* whether the old server had an audit device; whether one was imported */
    struct err *err;
};

/* Sets the prefix of old paths, and points the request at the mount of `row`. row is NULL for core records. */
int import_enter(struct import *import, const char *base, const json_t *row) MUST_CHECK;

typedef int import_part(struct import *import);
/*
 * Imports a namespace by running the NULL-terminated parts in order, each starting at the core records. Then reports
 * the records that no part has read.
 */
int import_parts(struct import *import, import_part *const *parts) MUST_CHECK;

/* Writes a core record at its full path. Takes ownership of value. */
int import_put_core(struct import *import, const char *path, json_t *value) MUST_CHECK;

/* Like import_each_json(), but only visits records that have not been read yet. */
int import_each_left(struct import *import, const char *prefix, import_visit_json *visit, void *arg) MUST_CHECK;

/* The path of the mount or namespace being imported, for the report. */
const char *import_place(const struct import *import);

/* Reports one unknown member, as import_check_members() does. */
void import_lose_member(struct import *import, const char *kind, const char *member);

/* Runs import_check_members() on the lease record of a token or a secret. */
void import_check_lease(struct import *import, const json_t *lease);

/* Returns the engine for an old mount table entry, or NULL if there is none of its type. */
const struct engine *import_engine_of(struct import *import, const json_t *row);
/* Returns the old entry of the imported mount that contains the path, or NULL. */
const json_t *import_mount_at(const struct import *import, const char *path);

/* Test-starts the plugins of the mount that was just imported. A plugin that fails is reported, but is not an error. */
int import_try_plugins(struct import *import) MUST_CHECK;

/* ---- Parts that import core records, in this order. Each starts with no mount selected. ---- */

int import_find_version(struct import *import) MUST_CHECK;
int import_mounts(struct import *import) MUST_CHECK;
int import_policies(struct import *import) MUST_CHECK;
int import_identity(struct import *import) MUST_CHECK;
/* Imports nothing. Reports policies whose templates locked somebody out on the old server. */
int import_templates(struct import *import) MUST_CHECK;
int import_external_keys(struct import *import) MUST_CHECK;
/* Runs the importer of each mount's engine. */
int import_engines(struct import *import) MUST_CHECK;
/* Imports tokens and their cubbyholes. */
int import_tokens(struct import *import) MUST_CHECK;
/* Imports the leases of secrets. A token's lease becomes part of the token's record. */
int import_leases(struct import *import) MUST_CHECK;
int import_mfa(struct import *import) MUST_CHECK;
int import_lockouts(struct import *import) MUST_CHECK;
int import_token_roles(struct import *import) MUST_CHECK;
/* Imports nothing: reports policy rules that decide differently here. */
int import_rules(struct import *import) MUST_CHECK;
/* Settings of the server: audit devices, rate limits, CORS, headers. */
int import_system(struct import *import) MUST_CHECK;
/* Imports nothing. Reports the settings of autopilot and of encryption key rotation. */
int import_cluster(struct import *import) MUST_CHECK;
/* Imports all namespaces below the root, with their contents. */
int import_namespaces(struct import *import) MUST_CHECK;
/* Reports the records of the current namespace that were never read. */
void import_list_left(struct import *import);

#endif
