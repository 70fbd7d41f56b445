/* SPDX-License-Identifier: Apache-2.0 */
/* diagnose_storage.c — the data directory: who may read it, how much room it has, and which members it knows. */
#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "core/node/state/data_dir.h"
#include "diagnose/diagnose_private.h"
#include "raft/cluster.h"
#include "raft/files.h"

static void check_directory(struct report *report, const char *dir)
{
    const char *name = "Check Folder Permissions";
    struct stat info;
    if (stat(dir, &info) != 0 && errno == ENOENT)
        report_add(report, VERDICT_WARN, name, "%s does not exist yet: the server will create it if it has permission",
                   dir);
    else if (stat(dir, &info) != 0)
        report_add(report, VERDICT_FAIL, name, "cannot access %s: %s", dir, strerror(errno));
    else if (!S_ISDIR(info.st_mode))
        report_add(report, VERDICT_FAIL, name, "%s is not a directory", dir);
    else if (access(dir, R_OK | W_OK | X_OK) != 0)
        report_add(report, VERDICT_FAIL, name, "%s: this user has no permission to read and write there", dir);
    else if ((info.st_mode & 077) != 0)
        report_add(report, VERDICT_WARN, name, "%s is accessible to other users (mode %03o): run chmod 700", dir,
                   info.st_mode & 0777);
    else if (info.st_uid != geteuid())
        report_add(report, VERDICT_WARN, name,
                   "%s belongs to user %u, but this is user %u: run this command as the server's user", dir,
                   (unsigned)info.st_uid, (unsigned)geteuid());
    else
        report_add(report, VERDICT_OK, name, "%s", dir);
}

static void check_contents(struct report *report, const char *dir)
{
    struct err err = {0};
    if (data_dir_check(dir, &err) != OK)
        report_add(report, VERDICT_FAIL, "Check Folder Contents", "%s", err_text(&err));
}

/* The file system of a directory that may not be there yet: that of the nearest one above it. */
static void nearest(const char *dir, char *ret, size_t size)
{
    snprintf(ret, size, "%s", dir);
    for (char *slash; !file_exists(ret) && (slash = strrchr(ret, '/')) != NULL && slash != ret;)
        *slash = '\0';
}

static void check_place(struct report *report, const char *dir)
{
    char place[4200];
    nearest(dir, place, sizeof place);
    const char *network = data_dir_network(place);
    if (network != NULL)
        report_add(report, VERDICT_WARN, "Check File System", "%s is on %s, where data may be damaged or lost", dir,
                   network);
}

static void check_room(struct report *report, const char *name, const char *dir)
{
    char place[4200];
    struct statvfs fs;
    nearest(dir, place, sizeof place);
    if (statvfs(place, &fs) != 0) {
        report_add(report, VERDICT_WARN, name, "%s: %s", place, strerror(errno));
        return;
    }
    struct cluster_marks marks;
    cluster_disk_marks((uint64_t)fs.f_blocks * fs.f_frsize, &marks);
    uint64_t free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    enum verdict verdict = free_bytes < marks.scarce ? VERDICT_FAIL
                           : free_bytes < marks.low  ? VERDICT_WARN
                                                     : VERDICT_OK;
    report_add(report, verdict, name, "%s: %llu MiB free%s", dir, (unsigned long long)free_bytes >> 20,
               verdict == VERDICT_OK     ? ""
               : verdict == VERDICT_WARN ? ", which is low: the server refuses requests that add data"
                                         : ", which is too little: this node will not lead while another node can");
}

/* Whether a server has the store open. */
static bool is_in_use(const char *state_dir)
{
    char path[4300];
    snprintf(path, sizeof path, "%s/lock", state_dir);
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return false;
    bool in_use = flock(fileno(file), LOCK_EX | LOCK_NB) != 0;
    fclose(file);
    return in_use;
}

static void check_use(struct diagnosis *diagnosis)
{
    const char *name = "Check Storage Use";
    bool in_use = is_in_use(diagnosis->state_dir);
    if (in_use && diagnosis->health == NULL)
        report_add(diagnosis->report, VERDICT_WARN, name,
                   "a process has locked the storage, but no server responds at %s: another server cannot start here",
                   diagnosis->api_addr);
    else
        report_add(diagnosis->report, VERDICT_OK, name, "%s", in_use ? "in use by the running server" : "not in use");
}

/* False if they are damaged. */
static bool check_files(const struct diagnosis *diagnosis)
{
    const char *name = "Check Storage Files";
    struct report *report = diagnosis->report;
    struct err harmless = {0}, err = {0};
    if (is_in_use(diagnosis->state_dir)) {
        report_add(report, VERDICT_SKIPPED, name, "they can be read only while the server is stopped");
        return true;
    }
    int rc = cluster_files_check(diagnosis->raft_dir, diagnosis->state_dir, &harmless, &err);
    if (rc == ERR_NOTFOUND)
        report_add(report, VERDICT_SKIPPED, name, "there are none yet");
    else if (rc != OK)
        report_add(report, VERDICT_FAIL, name, "%s", err_text(&err));
    else if (harmless.code != OK)
        report_add(report, VERDICT_WARN, name, "%s. The server does not need that part, but check the disk",
                   err_text(&harmless));
    else
        report_add(report, VERDICT_OK, name, "the state, the log and the vote are intact");
    return rc == OK || rc == ERR_NOTFOUND;
}

static void check_quorum(struct report *report, const char *state_dir)
{
    const char *name = "Check For Raft Quorum";
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    struct err err = {0};
    int n = 0, voters = 0;
    int rc = cluster_peek_members(state_dir, members, &n, &err);
    for (int i = 0; i < n; i++)
        voters += members[i].voter;
    if (rc == ERR_NOTFOUND || (rc == OK && n == 0))
        report_add(report, VERDICT_SKIPPED, name, "this node does not belong to a cluster yet");
    else if (rc != OK)
        report_add(report, VERDICT_FAIL, name, "%s", err_text(&err));
    else if (voters < 3 || voters % 2 == 0)
        report_add(report, VERDICT_WARN, name,
                   "%d voters of %d members; %d must be up. Use three voters to survive the loss of one, or five to "
                   "survive the loss of two",
                   voters, n, voters / 2 + 1);
    else
        report_add(report, VERDICT_OK, name, "%d voters of %d members; %d must be up", voters, n, voters / 2 + 1);
}

void diagnose_storage(struct diagnosis *diagnosis)
{
    struct report *report = diagnosis->report;
    char log_dir[4300];
    report_begin(report, "Check Storage");
    if (diagnosis->data_dir[0] == '\0') {
        report_add(report, VERDICT_WARN, "Create Storage Backend", "data is lost when the server stops: storage \"%s\"",
                   diagnosis->config->storage_type);
    } else {
        snprintf(log_dir, sizeof log_dir, "%s/log", diagnosis->raft_dir);
        check_directory(report, diagnosis->data_dir);
        check_contents(report, diagnosis->data_dir);
        check_place(report, diagnosis->data_dir);
        check_room(report, "Check Disk Usage Of The Log", log_dir);
        check_room(report, "Check Disk Usage Of The State", diagnosis->state_dir);
        check_use(diagnosis);
        diagnosis->is_state_readable = check_files(diagnosis);
        if (diagnosis->is_state_readable)
            check_quorum(report, diagnosis->state_dir);
    }
    report_end(report);
}
