/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.h — what an upgrade changes. The rules drive `coffer operator upgrade-check` and docs/reference/upgrades.md.
 *
 * To add a change, add a row to its area's table in rules/. A bug fix that changes a result is documented there and
 * nowhere else. If stored records show who is affected, give the row a mount type, a path and a detector from detect.h,
 * and add a case to tests/server/upgrade/test_check.py.
 */
#ifndef COFFER_CLI_UPGRADE_RULES_H
#define COFFER_CLI_UPGRADE_RULES_H

#include "base/json.h"
#include "cli/upgrade/release.h"

struct upgrade_mount;

/* A record read from the older server. */
struct upgrade_record {
    const json_t *data;
    const char *namespace; /* "" for the root, else "team/" */
    bool has_child_namespaces;
    struct upgrade_mount *mount;
};

/* Returns the data at another path of the same mount, cached after the first read. NULL if missing or unreadable. */
const json_t *upgrade_related(const struct upgrade_record *record, const char *path);

typedef bool upgrade_detector(const struct upgrade_record *record);

struct upgrade_rule {
    const char *id; /* NULL ends the table */
    unsigned from;  /* the releases that behave differently from this version */
    /* Ignoring the change can stop a program, lock a user out, lose data or leave access open. */
    bool needs_action;
    bool changes_exit_code; /* a command's exit code changes; always shown, since scripts are affected */
    const char *change;     /* description in whole sentences, with `code` as the only markup */
    const char *advice;     /* same format; NULL if there is nothing to do */
    const char *page;       /* path relative to docs/, or NULL */

    /* The rest is NULL if no stored record reveals the change. Separate several mount types or paths by spaces. */
    const char *mount;         /* "pki", "kv-v2", "auth/jwt auth/oidc", "sys", "identity" */
    const char *path;          /* "config": one record; "roles/": all below it; "": the mount's entry in sys/mounts */
    upgrade_detector *affects; /* NULL: every record is affected */
    /* optional; gets the mount's entry, and if it returns false, no records are read */
    upgrade_detector *affects_mount;
    json_t *(*names)(const struct upgrade_record *record); /* optional; new array of the affected items */
};

/* The tables in rules/. */
extern const struct upgrade_rule upgrade_namespace_rules[];
extern const struct upgrade_rule upgrade_access_rules[];
extern const struct upgrade_rule upgrade_login_rules[];
extern const struct upgrade_rule upgrade_approval_rules[];
extern const struct upgrade_rule upgrade_provider_rules[];
extern const struct upgrade_rule upgrade_database_rules[];
extern const struct upgrade_rule upgrade_aws_rules[];
extern const struct upgrade_rule upgrade_engine_rules[];
extern const struct upgrade_rule upgrade_ssh_rules[];
extern const struct upgrade_rule upgrade_command_rules[];
extern const struct upgrade_rule upgrade_server_rules[];

/* Returns all rules as one table. Not thread-safe. */
const struct upgrade_rule *upgrade_rules(void);

#endif
