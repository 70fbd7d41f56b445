/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/release.h"

#include <string.h>

#include "base/format.h"
#include "cli/client/api.h"
#include "cli/options.h"

const struct upgrade_release upgrade_releases[] = {
    /* clang-format off */
    {"58f3790", "2.0.0", FROM_58F3790},
    {"a75b8110", "2.1.0", FROM_A75B8110},
    {"a63f8f64", "2.1.0", FROM_A63F8F64},
    {"a40ff679", "2.2.0", FROM_A40FF679},
    {"0533ff59", "2.3.0", FROM_0533FF59},
    {"30cebe31", "2.4.0", FROM_30CEBE31},
    {"0c1b5559", "2.5.0", FROM_0C1B5559},
    {0},
    /* clang-format on */
};

unsigned upgrade_releases_of(const char *version)
{
    unsigned bits = 0;
    for (const struct upgrade_release *release = upgrade_releases; release->commit != NULL; release++)
        if (strcmp(release->version, version) == 0)
            bits |= release->bit;
    return bits;
}

const struct upgrade_release *upgrade_release_find(const char *name)
{
    for (const struct upgrade_release *release = upgrade_releases; release->commit != NULL; release++)
        if (strcmp(release->commit, name) == 0 || upgrade_releases_of(name) == release->bit)
            return release;
    return NULL;
}

/* ---- What a cluster runs ---- */

/* Cluster members are listed only in the root namespace. Returns NULL if the token may not read the path. */
static const json_t *read_in_root(struct cli *cli, const char *path)
{
    const char *given = option_text(cli, "namespace");
    json_t *namespace = json_string_nocheck(given != NULL ? given : ""), *reply;
    json_object_set_new(cli->options, "namespace", json_string(""));
    int rc = api_read(cli, path, NULL, &reply);
    json_object_set_new(cli->options, "namespace", namespace);
    return rc == OK ? json_map_at(reply, "data") : NULL;
}

struct versions {
    unsigned releases; /* bits of all releases that some member may be running */
    bool has_current;
    const char *active; /* version of the active node, or of the responding node if members are unknown */
};

static void add_version(struct versions *versions, const json_t *node)
{
    const char *version = json_str(node, "version", "");
    versions->releases |= upgrade_releases_of(version);
    versions->has_current |= strcmp(version, COFFER_VERSION) == 0;
    if (versions->active == NULL || json_flag(node, "active_node", false))
        versions->active = version;
}

static int read_versions(struct cli *cli, struct versions *versions)
{
    json_t *reply;
    int rc = api_call(cli, "GET", "sys/seal-status", NULL, NULL, &reply);
    if (rc != OK)
        return rc;
    add_version(versions, reply);
    const json_t *nodes = json_list_at(read_in_root(cli, "sys/ha-status"), "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        add_version(versions, json_array_get(nodes, i));
    return OK;
}

static bool all_members_read(struct cli *cli, int format)
{
    const json_t *config = json_map_at(read_in_root(cli, "sys/storage/raft/configuration"), "config");
    const json_t *members = json_list_at(config, "servers");
    for (size_t i = 0; i < json_array_size(members); i++)
        if (json_int(json_array_get(members, i), "format", 0) < format)
            return false;
    return json_array_size(members) > 0;
}

/*
 * Two releases report version 2.1.0, and their formats differ. An active node of that version does not report formats,
 * so it is probed for a path that only the later release has. Returns false if in doubt.
 */
static bool runs_later_2_1(struct cli *cli, const struct versions *versions)
{
    if (strcmp(versions->active, "2.1.0") == 0)
        return api_fetch(cli, "GET", "sys/kv/move", json_pack("{s:s}", "help", "1"), NULL) == OK;
    return all_members_read(cli, FORMAT_EVENTS);
}

int upgrade_release_detect(struct cli *cli, const struct upgrade_release **ret_release)
{
    static const struct upgrade_release current = {.version = COFFER_VERSION};
    struct versions versions = {0};
    if (read_versions(cli, &versions) != OK)
        return cli_fail(cli, "Error reading the server's version");
    if (versions.releases == 0 && !versions.has_current)
        return cli_refuse("The server runs no earlier release of Coffer. Use the program that you are upgrading to.");
    const struct upgrade_release *release = upgrade_releases;
    while (release->commit != NULL && (versions.releases & release->bit) == 0)
        release++;
    if (release->bit == FROM_A75B8110 && runs_later_2_1(cli, &versions))
        release++;
    *ret_release = release->commit != NULL ? release : &current;
    return EXIT_OK;
}
