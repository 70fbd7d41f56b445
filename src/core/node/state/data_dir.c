/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/state/data_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/str.h"
#include "core/node/state/node_private.h"

#define IMAGE_VOLUME "/var/lib/coffer/"

static bool may_have(const char *dir, const char *name)
{
    char path[4300];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return !file_is_absent(path);
}

/* The name may be a pattern, which is looked for only in `dir` itself. */
static bool may_have_match(const char *dir, const char *name)
{
    if (strchr(name, '*') == NULL)
        return may_have(dir, name);
    DIR *entries = opendir(dir);
    bool is_found = false;
    for (const struct dirent *entry; entries != NULL && !is_found && (entry = readdir(entries)) != NULL;)
        is_found = fnmatch(name, entry->d_name, 0) == 0;
    if (entries != NULL)
        closedir(entries);
    return is_found;
}

int data_dir_check(const char *dir, struct err *err)
{
    static const struct {
        const char *file, *advice;
    } theirs[] = {
        {"vault.db", "save a snapshot on the other server, and import it"},
        {"raft/raft.db", "save a snapshot on the other server, and import it"},
        {"core/_keyring", "stop the other server, copy its file storage to Raft with its \"operator migrate\", and "
                          "import the resulting vault.db"},
        {"MANIFEST-*", "stop OpenBao, copy its pebbledb storage to Raft with its \"operator migrate\", and import the "
                       "resulting vault.db"},
    };
    for (size_t i = 0; i < sizeof theirs / sizeof theirs[0]; i++)
        if (may_have_match(dir, theirs[i].file) && !may_have(dir, "state/data.mdb"))
            return err_set(err, ERR_INVALID,
                           "%s/%s: this directory contains the data of OpenBao or Vault. Use an empty directory. To "
                           "take over the data, %s with \"coffer operator import\" (docs/operating/migrating.md)",
                           dir, theirs[i].file, theirs[i].advice);
    return OK;
}

int data_dir_check_access(const char *dir, struct err *err)
{
    unsigned user = geteuid(), group = getegid();
    struct stat info;
    if (stat(dir, &info) != 0)
        return err_set(
            err, ERR_IO,
            "the server runs as user %u. To create its directory, run as root: install -d -m 700 -o %u -g %u %s", user,
            user, group, dir);
    if (info.st_uid == user || faccessat(AT_FDCWD, dir, R_OK | W_OK | X_OK, AT_EACCESS) == 0 || errno != EACCES)
        return OK;
    return err_set(err, ERR_IO,
                   "%s belongs to user %u, and the server runs as user %u. Run \"chown -R %u:%u %s\" as root; for a "
                   "container, on the directory that is mounted there. Not if OpenBao or Vault has written it: see "
                   "docs/operating/migrating.md.",
                   dir, (unsigned)info.st_uid, user, user, group, dir);
}

/* Docker and Podman create a marker file. Other runtimes are recognized by an overlay root file system. */
static bool is_in_container(void)
{
    struct statfs fs;
    return file_exists("/.dockerenv") || file_exists("/run/.containerenv") ||
           (statfs("/", &fs) == 0 && fs.f_type == OVERLAYFS_SUPER_MAGIC);
}

bool data_dir_is_in_container_layer(const char *dir)
{
    struct stat own, root;
    return is_in_container() && stat(dir, &own) == 0 && stat("/", &root) == 0 && own.st_dev == root.st_dev;
}

bool data_dir_is_linked_into_volume(const char *dir, char ret_target[PATH_MAX])
{
    return !str_starts_with(dir, IMAGE_VOLUME) && realpath(dir, ret_target) != NULL &&
           (str_starts_with(ret_target, IMAGE_VOLUME "vault-") || str_starts_with(ret_target, IMAGE_VOLUME "openbao-"));
}

const char *data_dir_network(const char *dir)
{
    static const struct {
        unsigned magic;
        const char *name;
    } known[] = {{0x6969, "NFS"},        {0xff534d42, "CIFS"}, {0xfe534d42, "SMB"},    {0x517b, "SMB"},
                 {0x5346414f, "AFS"},    {0x6b414653, "AFS"},  {0x00c36400, "CephFS"}, {0x01021997, "9P"},
                 {0x0bd00bd0, "Lustre"}, {0x47504653, "GPFS"}};
    struct statfs fs;
    if (statfs(dir, &fs) != 0)
        return NULL;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if ((unsigned)fs.f_type == known[i].magic)
            return known[i].name;
    return NULL;
}

/* ---- An initialization that is under way ---- */

#define INIT_MARK "init-unfinished"

static void data_path(const struct core *core, const char *name, char *ret, size_t size)
{
    snprintf(ret, size, "%s/%s", core->options.data_dir, name);
}

int core_mark_init(struct core *core, bool is_running, struct err *err)
{
    char mark[4096];
    data_path(core, INIT_MARK, mark, sizeof mark);
    if (is_running)
        return file_replace(mark, "", 0, 0600, err);
    if (unlink(mark) != 0)
        return err_set(err, ERR_IO, "%s cannot be removed: %s", mark, strerror(errno));
    /* if the marker returned after a power loss, all data would be deleted */
    return file_sync_dir(core->options.data_dir, err);
}

int core_forget_init(struct core *core, struct err *err)
{
    char mark[4096];
    data_path(core, INIT_MARK, mark, sizeof mark);
    return file_exists(mark) ? core_mark_init(core, false, err) : OK;
}

/* An init that was interrupted by a crash has not returned any keys, so its data is useless and can be deleted. */
int core_clear_unfinished_init(struct core *core, struct err *err)
{
    char mark[4096], state[4096], raft[4096];
    data_path(core, INIT_MARK, mark, sizeof mark);
    if (!file_exists(mark))
        return OK;
    log_warn("core", "the last initialization did not finish. Starting over");
    data_path(core, STATE_DIR, state, sizeof state);
    data_path(core, "raft", raft, sizeof raft);
    int rc = file_remove_tree(state, err);
    if (rc == OK)
        rc = file_remove_tree(raft, err);
    return rc == OK ? core_mark_init(core, false, err) : rc;
}
