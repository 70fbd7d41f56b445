/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_disk.c — how much room, in bytes and inodes, is left on the disks of log and state, and what comes of it.
 *
 * Below the first mark the core refuses what makes the store grow, and a node with room leads; below the second, any
 * that is above it. Both are far from the end, so that deleting, revoking and handing over still work. For the case
 * that somebody else fills the disk to the last block, a file on each of these disks keeps some room: it is given up
 * when a write finds none, and made again when there is plenty. The same thread makes the log's files before they are
 * needed, and has the state's file written anew when it takes too much (cluster_compact.c).
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/log.h"
#include "raft/cluster/cluster_private.h"

#define LOW_MAX      (UINT64_C(1) << 30) /* the marks: so much, or a part of a small disk */
#define LOW_PART     10
#define SCARCE_MAX   (UINT64_C(128) << 20)
#define SCARCE_PART  40
#define RESERVE_MAX  (UINT64_C(32) << 20)
#define RESERVE_PART 80
#define PATH_SIZE    4200
#define SILENT_MS    5000 /* a member that is silent for longer is not expected to store anything */

/* A node needs few inodes: some for the growth of its log, whose files hold at least LOG_FILE_MIN bytes each. */
#define INODES_LOW    32
#define INODES_SCARCE 8
#define LOG_FILE_MIN  (UINT64_C(1) << 20)

struct marks {
    struct cluster_marks at;
    uint64_t reserve, free;
    uint64_t free_inodes; /* UINT64_MAX if the file system has no limit, such as btrfs */
};

static uint64_t part_of(uint64_t size, uint64_t part, uint64_t max)
{
    return size / part < max ? size / part : max;
}

void cluster_disk_marks(uint64_t size, struct cluster_marks *ret)
{
    ret->low = part_of(size, LOW_PART, LOW_MAX);
    ret->scarce = part_of(size, SCARCE_PART, SCARCE_MAX);
}

static bool read_marks(const char *dir, struct marks *ret)
{
    struct statvfs fs;
    if (statvfs(dir, &fs) != 0)
        return false;
    cluster_disk_marks((uint64_t)fs.f_blocks * fs.f_frsize, &ret->at);
    ret->free = (uint64_t)fs.f_bavail * fs.f_frsize;
    ret->free_inodes = fs.f_files > 0 ? fs.f_favail : UINT64_MAX;
    ret->reserve = part_of((uint64_t)fs.f_blocks * fs.f_frsize, RESERVE_PART, RESERVE_MAX);
    return true;
}

/* What was said before holds until there is an eighth more than its mark, so that it does not change back and forth. */
static enum cluster_room room_at(uint64_t free, struct cluster_marks at, enum cluster_room before)
{
    uint64_t scarce = before >= CLUSTER_ROOM_SCARCE ? at.scarce + at.scarce / 8 : at.scarce;
    uint64_t low = before >= CLUSTER_ROOM_LOW ? at.low + at.low / 8 : at.low;
    return free < scarce ? CLUSTER_ROOM_SCARCE : free < low ? CLUSTER_ROOM_LOW : CLUSTER_ROOM_ENOUGH;
}

static enum cluster_room room_for_files(const struct marks *marks, enum cluster_room before)
{
    return room_at(marks->free_inodes, (struct cluster_marks){.low = INODES_LOW, .scarce = INODES_SCARCE}, before);
}

static enum cluster_room room_of(const struct marks *marks, enum cluster_room before)
{
    return MAX(room_at(marks->free, marks->at, before), room_for_files(marks, before));
}

/* ---- The reserve ---- */

static void reserve_path(const char *dir, char ret[PATH_SIZE])
{
    snprintf(ret, PATH_SIZE, "%s/reserve", dir);
}

static void make_reserve(const char *dir, uint64_t size)
{
    char path[PATH_SIZE];
    reserve_path(dir, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    if (posix_fallocate(fd, 0, (off_t)size) != 0)
        unlink(path);
    close(fd);
}

/* On the state's disk, the log needs no reserve of its own. */
static bool needs_reserve(const char *dir, const char *state_dir)
{
    struct stat own, state;
    return dir == state_dir || stat(dir, &own) != 0 || stat(state_dir, &state) != 0 || own.st_dev != state.st_dev;
}

/* Where blocks are copied on write, what a file had is free only after that. */
static void settle(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)syncfs(fd);
    close(fd);
}

void cluster_disk_give_up(struct cluster *cluster)
{
    const char *dirs[] = {cluster->log_dir, store_dir(cluster->options.store)};
    char path[PATH_SIZE];
    for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++) {
        reserve_path(dirs[i], path);
        if (unlink(path) != 0)
            continue;
        log_warn("raft", "%s was deleted to free disk space", path);
        settle(dirs[i]);
    }
}

/* ---- Watching ---- */

enum cluster_room cluster_room(struct cluster *cluster)
{
    return (enum cluster_room)atomic_load(&cluster->room);
}

static void tell(struct cluster *cluster, enum cluster_room room, const char *dir, const struct marks *marks)
{
    static const char *const what[] = {
        [CLUSTER_ROOM_ENOUGH] = "there is enough free disk space again",
        [CLUSTER_ROOM_LOW] =
            "the disk is nearly full: requests that add data are refused, unless a node with more space can lead",
        [CLUSTER_ROOM_SCARCE] =
            "the disk is almost completely full: another node takes over leadership, if one has enough space",
    };
    if (room != CLUSTER_ROOM_ENOUGH && room_for_files(marks, room) == room)
        log_warn("raft", "%s: %s (%llu inodes free; the limits are %d and %d)", dir, what[room],
                 (unsigned long long)marks->free_inodes, INODES_LOW, INODES_SCARCE);
    else
        log_write(room == CLUSTER_ROOM_ENOUGH ? LOG_INFO : LOG_WARN, "raft",
                  "%s: %s (%llu MiB free; the limits are %llu and %llu)", dir, what[room],
                  (unsigned long long)marks->free >> 20, (unsigned long long)marks->at.low >> 20,
                  (unsigned long long)marks->at.scarce >> 20);
    atomic_store(&cluster->room, room);
    cluster_fitness_post(cluster);
}

void cluster_disk_check(struct cluster *cluster)
{
    const char *dirs[] = {cluster->log_dir, store_dir(cluster->options.store)};
    enum cluster_room before = (enum cluster_room)atomic_load(&cluster->room), worst = CLUSTER_ROOM_ENOUGH;
    struct marks marks, of_worst = {0};
    const char *dir = dirs[0];
    for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++) {
        if (!read_marks(dirs[i], &marks))
            continue;
        enum cluster_room room = room_of(&marks, before);
        if (room == CLUSTER_ROOM_ENOUGH && marks.free > marks.at.low + marks.reserve && needs_reserve(dirs[i], dirs[1]))
            make_reserve(dirs[i], marks.reserve);
        if (i == 0 || room > worst) {
            worst = room;
            of_worst = marks;
            dir = dirs[i];
        }
    }
    if (worst != before)
        tell(cluster, worst, dir, &of_worst);
    atomic_store(&cluster->spare_bytes, cluster_disk_spare(cluster));
    journal_tend(cluster->journal, worst == CLUSTER_ROOM_ENOUGH);
}

/* Where the disk is nearly full already, a file that gets smaller is worth coming near to the second mark. */
bool cluster_disk_has(struct cluster *cluster, uint64_t bytes)
{
    struct marks marks;
    if (!read_marks(store_dir(cluster->options.store), &marks))
        return false;
    uint64_t mark = marks.free < marks.at.low ? 2 * marks.at.scarce : marks.at.low + marks.reserve;
    return marks.free > bytes + mark;
}

/* Half of the second mark stays free for the log. */
uint64_t cluster_disk_spare(struct cluster *cluster)
{
    struct marks marks;
    if (!read_marks(store_dir(cluster->options.store), &marks))
        return UINT64_MAX;
    uint64_t spare = marks.free > marks.at.scarce / 2 ? marks.free - marks.at.scarce / 2 : 0;
    return marks.free_inodes < INODES_LOW ? MIN(spare, marks.free_inodes * LOG_FILE_MIN) : spare;
}

static bool member_has_room(const struct cluster_member *member, uint64_t bytes)
{
    return member->last_contact_ms >= 0 && member->last_contact_ms < SILENT_MS &&
           !(member->handicaps & HANDICAP_STUCK) && member->spare_bytes >= bytes;
}

bool cluster_majority_has_room(struct cluster *cluster, uint64_t bytes)
{
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    int n_voters = 0, n_with_room = 0;
    for (int i = 0, n = cluster_members(cluster, members, &index); i < n; i++) {
        if (members[i].self && !members[i].leader)
            return true;
        n_voters += members[i].voter;
        n_with_room += members[i].voter && member_has_room(&members[i], bytes);
    }
    return n_with_room > n_voters / 2;
}

/* The watcher's thread: its one task lasts as long as the cluster. */
void cluster_disk_watch(struct cluster *cluster, struct task *tasks)
{
    (void)tasks;
    do {
        cluster_disk_check(cluster);
        cluster_compact_watch(cluster);
    } while (worker_rest(&cluster->watcher, CLUSTER_DISK_MS));
}
