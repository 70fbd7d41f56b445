/* SPDX-License-Identifier: Apache-2.0 */
/* release.h — the earlier releases, and which of them a cluster runs. */
#ifndef COFFER_CLI_UPGRADE_RELEASE_H
#define COFFER_CLI_UPGRADE_RELEASE_H

enum {
    FROM_58F3790 = 1 << 0,
    FROM_A75B8110 = 1 << 1,
    FROM_A63F8F64 = 1 << 2,
    FROM_A40FF679 = 1 << 3,
    FROM_0533FF59 = 1 << 4,
    FROM_30CEBE31 = 1 << 5,
    FROM_0C1B5559 = 1 << 6,
    UP_TO_A75B8110 = FROM_58F3790 | FROM_A75B8110,
    UP_TO_A63F8F64 = UP_TO_A75B8110 | FROM_A63F8F64,
    UP_TO_A40FF679 = UP_TO_A63F8F64 | FROM_A40FF679,
    UP_TO_0533FF59 = UP_TO_A40FF679 | FROM_0533FF59,
    UP_TO_30CEBE31 = UP_TO_0533FF59 | FROM_30CEBE31,
    UP_TO_0C1B5559 = UP_TO_30CEBE31 | FROM_0C1B5559,
};

struct upgrade_release {
    const char *commit; /* NULL ends the table */
    const char *version;
    unsigned bit;
};

/* Oldest first. */
extern const struct upgrade_release upgrade_releases[];

/* The bits of all releases that report this version. */
unsigned upgrade_releases_of(const char *version);

/* Finds a release by its commit, or by a version that no other release has. Returns NULL if there is none. */
const struct upgrade_release *upgrade_release_find(const char *name);

struct cli;

/* Finds the oldest release among the members. Its commit is NULL if all run this version. Returns an exit code. */
int upgrade_release_detect(struct cli *cli, const struct upgrade_release **ret_release);

#endif
