/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.h — the changes since the previous release for which a running server shows who is affected.
 *
 * To add one, add a row and its detector to rules.c, a case to tests/server/upgrade/test_check.py, and an entry to
 * CHANGELOG.md. A change that no record reveals gets only the entry.
 */
#ifndef COFFER_CLI_UPGRADE_RULES_H
#define COFFER_CLI_UPGRADE_RULES_H

#include "base/json.h"

struct upgrade_mount;

/* A record read from the server. */
struct upgrade_record {
    const json_t *data;
    const char *namespace;     /* "" for the root, else "team/" */
    const json_t *mount_entry; /* from sys/mounts or sys/auth; "config" is the mount's tuning */
    struct upgrade_mount *mount;
};

/*
 * Returns the data at another path of the same mount, cached after the first read. A path that ends in a slash is
 * listed. NULL if it is missing, or unreadable, which the report then says.
 */
const json_t *upgrade_related(const struct upgrade_record *record, const char *path);
/* The same in a namespace below the record's: "team/". */
const json_t *upgrade_related_below(const struct upgrade_record *record, const char *below, const char *path);

typedef bool upgrade_detector(const struct upgrade_record *record);

struct upgrade_rule {
    const char *id; /* NULL ends the table */
    /*
     * The records are certainly affected until the advice is followed: exit code 3. Otherwise the rule gives a notice.
     */
    bool needs_action;
    const char *change; /* whole sentences, with `code` as the only markup */
    const char *advice; /* the same; NULL if there is nothing to do */

    /* Which records to read. Separate several mount types or paths by spaces. */
    const char *mount;               /* "pki", "kv-v2", "auth/jwt auth/oidc", "sys", "identity" */
    upgrade_detector *affects_mount; /* optional; gets the mount's entry; if false, no records are read */
    const char *path;                /* "config": one record; "roles/": all below it; "": the mount's entry */
    const char *flag;                /* optional; a query parameter to send as true */
    bool is_optional;                /* a token for the check need not reach the path: a refusal is only a warning */

    /* Which of them are affected. Give one of the two. */
    upgrade_detector *affects;
    json_t *(*affected_items)(const struct upgrade_record *record); /* a new array of their names */
};

extern const struct upgrade_rule upgrade_rules[];

#endif
