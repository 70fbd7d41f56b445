/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.h — what an upgrade changes. The rules drive `coffer operator upgrade-check` and docs/reference/upgrades.md.
 *
 * To add a change, add a row to its area's table in rules/. If stored records show who is affected, give the row a
 * mount type, a path and a detector from detect.h, and add a case to tests/server/upgrade/test_check.py.
 */
#ifndef COFFER_CLI_UPGRADE_RULES_H
#define COFFER_CLI_UPGRADE_RULES_H

#include "base/json.h"

enum {
    FROM_58F3790 = 1 << 0,
    FROM_A75B8110 = 1 << 1,
    FROM_A63F8F64 = 1 << 2,
    FROM_A40FF679 = 1 << 3,
    UP_TO_A75B8110 = FROM_58F3790 | FROM_A75B8110,
    UP_TO_A63F8F64 = UP_TO_A75B8110 | FROM_A63F8F64,
    UP_TO_A40FF679 = UP_TO_A63F8F64 | FROM_A40FF679,
};

struct upgrade_release {
    const char *commit; /* NULL ends the table */
    const char *version;
    unsigned bit;
    const char *new_path; /* an API path that tells it from the release before, if both have the same version */
};

/* Oldest first. */
extern const struct upgrade_release upgrade_releases[];

struct upgrade_mount;

/* Something that the older server has returned. */
struct upgrade_record {
    const json_t *data;
    const char *namespace; /* "" for the root, else "team/" */
    bool has_child_namespaces;
    struct upgrade_mount *mount;
};

/* The data at another path of the same mount, which is read only once. NULL if it is missing or unreadable. */
const json_t *upgrade_related(const struct upgrade_record *record, const char *path);

typedef bool upgrade_detector(const struct upgrade_record *record);

struct upgrade_rule {
    const char *id;     /* NULL ends the table */
    unsigned from;      /* the releases that behave differently from this version */
    bool needs_action;  /* ignoring it can lock somebody out, lose data or leave credentials valid */
    const char *change; /* sentences, with `code` as the only markup */
    const char *advice; /* the same; NULL if there is nothing to do */
    const char *page;   /* below docs/, or NULL */

    /* The rest is NULL for a change that no record shows. */
    const char *mount;         /* types, separated by spaces: "pki", "kv-v2", "auth/jwt auth/oidc", "sys", "identity" */
    const char *path;          /* "config": one record; "roles/": all below it; "": the mount's entry in sys/mounts */
    upgrade_detector *affects; /* NULL: every record is affected */
    upgrade_detector *affects_mount; /* optional; gets the mount's entry, to save reading its records */
};

/* The tables in rules/. */
extern const struct upgrade_rule upgrade_namespace_rules[];
extern const struct upgrade_rule upgrade_access_rules[];
extern const struct upgrade_rule upgrade_database_rules[];
extern const struct upgrade_rule upgrade_aws_rules[];
extern const struct upgrade_rule upgrade_engine_rules[];
extern const struct upgrade_rule upgrade_command_rules[];
extern const struct upgrade_rule upgrade_server_rules[];

/* All of them as one table. Not thread-safe. */
const struct upgrade_rule *upgrade_rules(void);

#endif
