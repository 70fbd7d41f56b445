/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/release.h"

#include <string.h>

#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/output/printable.h"

#define ADVICE_FOR_OLDER                                                                                               \
    "This check covers only the upgrade from " PREVIOUS_VERSION ". For an older release, first run the check of "      \
    "Coffer " PREVIOUS_VERSION ". Then upgrade one release at a time, or stop all nodes and start this version: see "  \
    "docs/operating/how-to/upgrading.md."

/* Only the root namespace lists the nodes. Returns NULL if the token may not read them. */
static const json_t *read_nodes(struct cli *cli)
{
    const char *given = option_text(cli, "namespace");
    json_t *namespace = json_string_nocheck(given != NULL ? given : ""), *reply;
    json_object_set_new(cli->options, "namespace", json_string(""));
    int rc = api_read(cli, "sys/ha-status", NULL, &reply);
    json_object_set_new(cli->options, "namespace", namespace);
    return rc == OK ? json_list_at(json_map_at(reply, "data"), "nodes") : NULL;
}

static int read_oldest_version(struct cli *cli, const char **ret_version)
{
    json_t *status;
    int rc = api_call(cli, "GET", "sys/seal-status", NULL, NULL, &status);
    if (rc != OK)
        return rc;
    const json_t *nodes = read_nodes(cli);
    *ret_version = json_str(status, "version", "unknown");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *version = json_str(json_array_get(nodes, i), "version", "");
        if (*version != '\0' && strverscmp(version, *ret_version) < 0)
            *ret_version = version;
    }
    return OK;
}

static int check_server(struct cli *cli, bool *ret_is_upgraded)
{
    const char *version = NULL;
    if (read_oldest_version(cli, &version) != OK)
        return cli_fail(cli, "Error reading the server's version");
    if (strverscmp(version, PREVIOUS_VERSION) < 0)
        return cli_refuse("A node runs version %s. " ADVICE_FOR_OLDER, printable_line(cli, version));
    if (strverscmp(version, COFFER_VERSION) > 0)
        return cli_refuse("The server runs no earlier release of Coffer. Use the program that you are upgrading to.");
    *ret_is_upgraded = strcmp(version, COFFER_VERSION) == 0;
    return EXIT_OK;
}

int upgrade_release_check(struct cli *cli, bool *ret_is_upgraded)
{
    const char *from = option_text(cli, "from");
    if (from == NULL)
        return check_server(cli, ret_is_upgraded);
    if (strcmp(from, PREVIOUS_VERSION) != 0 && strcmp(from, PREVIOUS_COMMIT) != 0)
        return cli_mistake("-from must be " PREVIOUS_VERSION " or " PREVIOUS_COMMIT ". " ADVICE_FOR_OLDER);
    *ret_is_upgraded = false;
    return EXIT_OK;
}
