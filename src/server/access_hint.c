/* SPDX-License-Identifier: Apache-2.0 */
#include "server/access_hint.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "base/log.h"

/* If the file is missing or hidden, the obstacle is the nearest directory above it that can be seen. */
static int explain(const char *path, struct err *ret_hint)
{
    char copy[PATH_MAX], *obstacle = copy;
    unsigned user = geteuid();
    struct stat info;
    snprintf(copy, sizeof copy, "%s", path);
    while (stat(obstacle, &info) != 0) {
        if (strcmp(obstacle, ".") == 0 || strcmp(obstacle, "/") == 0)
            return OK;
        obstacle = dirname(obstacle);
    }
    if (info.st_uid == user)
        return err_set(ret_hint, ERR_DENIED,
                       "%s belongs to the server's user %u, but has mode %04o. Check that, and any sandbox that the "
                       "server runs in.",
                       obstacle, user, (unsigned)info.st_mode & 07777);
    return err_set(
        ret_hint, ERR_DENIED,
        "%s belongs to user %u and group %u, with mode %04o, and the server runs as user %u. Give that user access "
        "with chown or chmod, or run the server as the owner; in a container, with user: \"%u:%u\"%s.",
        obstacle, (unsigned)info.st_uid, (unsigned)info.st_gid, (unsigned)info.st_mode & 07777, user,
        (unsigned)info.st_uid, (unsigned)info.st_gid, info.st_uid == 0 ? " and VAULT_SKIP_DROP_ROOT=1" : "");
}

/* Errors of all layers end up here as text. An absolute path may contain blanks; a relative one is the last word. */
int access_hint_for(const char *error, struct err *ret_hint)
{
    char text[sizeof ret_hint->text], *path = NULL;
    const char *end = strstr(error, ": Permission denied");
    if (end == NULL)
        return OK;
    snprintf(text, sizeof text, " %.*s", (int)(end - error), error);
    for (char *at = text; (at = strstr(at, " /")) != NULL; at++)
        path = at;
    if (path == NULL || strstr(path, ": ") != NULL)
        path = strrchr(text, ' ');
    return explain(path + 1, ret_hint);
}

static void warn_if_denied(const char *path, int mode)
{
    struct err hint = {0};
    if (path != NULL && faccessat(AT_FDCWD, path, mode, AT_EACCESS) != 0 && errno == EACCES &&
        explain(path, &hint) != OK)
        log_warn("server", "cannot use %s: %s", path, err_text(&hint));
}

static void warn_of_settings(const json_t *settings)
{
    static const char *const files[] = {"leader_ca_cert_file",
                                        "leader_client_cert_file",
                                        "leader_client_key_file",
                                        "tls_ca_cert",
                                        "tls_client_cert",
                                        "tls_client_key",
                                        "lib"};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        warn_if_denied(json_str(settings, files[i], NULL), R_OK);
}

/* A new audit file needs a directory that the server may write to. */
static void warn_of_audit_file(const char *path)
{
    char copy[PATH_MAX];
    if (path[0] != '/')
        return;
    snprintf(copy, sizeof copy, "%s", path);
    warn_if_denied(access(path, F_OK) == 0 ? path : dirname(copy), W_OK);
}

void access_hint_warn(const struct config *config)
{
    const char *name;
    json_t *device;
    for (size_t i = 0; i < json_array_size(config->retry_join); i++)
        warn_of_settings(json_array_get(config->retry_join, i));
    for (size_t i = 0; i < json_array_size(config->seals); i++)
        warn_of_settings(json_map_at(json_array_get(config->seals, i), "settings"));
    warn_of_settings(config->old_seal);
    json_object_foreach(config->audit, name, device)
        warn_of_audit_file(json_str(json_map_at(device, "options"), "file_path", ""));
}
