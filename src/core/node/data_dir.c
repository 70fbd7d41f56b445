/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/data_dir.h"

#include <stdio.h>
#include <sys/vfs.h>

#include "base/file.h"

static bool has(const char *dir, const char *name)
{
    char path[4300];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return file_exists(path);
}

int data_dir_check(const char *dir, struct err *err)
{
    /* Of their integrated storage, and of their storage "file". */
    static const char *const theirs[] = {"vault.db", "raft/raft.db", "core/_keyring"};
    for (size_t i = 0; i < sizeof theirs / sizeof theirs[0]; i++)
        if (has(dir, theirs[i]) && !has(dir, "state/data.mdb"))
            return err_set(err, ERR_INVALID,
                           "%s/%s: this directory contains the data of OpenBao or Vault. Use an empty directory. To "
                           "take over the data, save a snapshot on the other server, and import it with \"coffer "
                           "operator import\" (docs/operating/migrating.md)",
                           dir, theirs[i]);
    return OK;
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
