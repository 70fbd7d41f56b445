/* SPDX-License-Identifier: Apache-2.0 */
/* env.c — LMDB as the store uses it, and the only place where its codes are translated. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/file.h"
#include "storage/barrier/crypto.h"
#include "storage/lmdb/guard.h"
#include "storage/lmdb/open.h"
#include "storage/snapshot/restore_private.h"
#include "storage/state/store_private.h"

/* The map is address space, not memory: as much as a store may ever hold. */
#ifdef COFFER_SANITIZED
#define MAP_SIZE_MAX (UINT64_C(1) << 33)
#else
#define MAP_SIZE_MAX (UINT64_C(1) << 40)
#endif

#define READERS       4096
#define READERS_TESTS 64
#define PROBE_SIZE    (1u << 20)
#define REST_US_MAX   200000

static const char *const table_names[LMDB_TREES] = {ENV_TABLE_0, ENV_TABLE_1};

/* Whether a file of moderate size can still be made here. */
static bool disk_is_full(const char *dir)
{
    char path[STORE_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/probe", dir);
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno == ENOSPC || errno == EDQUOT;
    int code = posix_fallocate(fd, 0, PROBE_SIZE);
    close(fd);
    unlink(path);
    return code == ENOSPC || code == EDQUOT;
}

int env_error(const char *dir, int code, const char *what, struct err *err)
{
    switch (code) {
    case MDB_SUCCESS:
        return OK;
    case MDB_NOTFOUND:
        return ERR_NOTFOUND;
    case ENOSPC:
    case EDQUOT:
    case MDB_MAP_FULL:
        return err_set(err, ERR_NOSPACE, "%s: no space left on the disk", what);
    case MDB_READERS_FULL:
        return err_set(err, ERR_UNAVAILABLE, "%s: too many requests read at the same time", what);
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
    case MDB_INCOMPATIBLE:
    case MDB_KEYEXIST:
        return err_set(err, ERR_CORRUPT, "%s: %s", what, mdb_strerror(code));
    case EIO: /* LMDB says so, too, when only a part of what it wrote found room */
        if (dir != NULL && disk_is_full(dir))
            return err_set(err, ERR_NOSPACE, "%s: no space left on the disk", what);
        break;
    default:
        break;
    }
    return err_set(err, ERR_IO, "%s: %s", what, mdb_strerror(code));
}

static int open_databases(struct store_env *env, unsigned flags)
{
    MDB_txn *txn = NULL;
    int code = mdb_txn_begin(env->mdb, NULL, flags & MDB_CREATE ? 0 : MDB_RDONLY, &txn);
    if (code != 0)
        return code;
    code = mdb_dbi_open(txn, NULL, 0, &env->own);
    for (int i = 0; i < 2 && code == 0; i++) {
        unsigned found = 0;
        code = mdb_dbi_open(txn, table_names[i], flags, &env->tables[i]);
        if (code == 0)
            code = mdb_dbi_flags(txn, env->tables[i], &found);
        if (code == 0 && found != 0)
            code = MDB_INCOMPATIBLE;
    }
    if (code == 0)
        return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
}

/* From here on it can be read, and is changed only by change_file(). */
static int open_map(struct store_env *env)
{
    int code = lmdb_map_new(env->mdb, env->own, table_names, &env->map);
    return code == 0 ? lmdb_map_update(env->map, env->trees) : code;
}

/* NOTLS: a read transaction belongs to a view, not to a thread. */
static int open_with(const char *dir, unsigned flags, struct guard *guard, struct store_env **ret_env, struct err *err)
{
    const struct lmdb_wish wish = {.map_size = MAP_SIZE_MAX,
                                   .readers = failpoint("store.few_readers") ? READERS_TESTS : READERS,
                                   .tables = 2,
                                   .flags = MDB_NOTLS | MDB_NOMETASYNC | MDB_NORDAHEAD};
    char path[STORE_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/data.mdb", dir);
    struct store_env *env = must_have(calloc(1, sizeof *env));
    env->guard = guard;
    atomic_init(&env->refs, 1);
    env->witness_fd = -1;
    int code = lmdb_open(dir, &wish, &env->mdb);
    if (code == 0)
        code = guard_pin(guard, env->mdb);
    if (code == 0)
        code = open_databases(env, flags);
    if (code == 0 && !(flags & MDB_CREATE))
        code = open_map(env);
    if (code == 0 && (env->witness_fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
        code = errno;
    if (code != 0) {
        env_unref(env);
        return env_error(dir, code, path, err);
    }
    *ret_env = env;
    return OK;
}

int env_open(const char *dir, struct guard *guard, struct store_env **ret_env, struct err *err)
{
    return open_with(dir, 0, guard, ret_env, err);
}

/* What store_peek() and store_peek_record() read in. */
struct glance {
    struct store_env env;
    MDB_txn *txn;
    char path[STORE_PATH_MAX + 16];
};

static int glance_result(const struct glance *glance, int rc, struct err *err)
{
    return rc == OK ? OK : err_set(err, rc, "%s cannot be read: %s", glance->path, err_default_text(rc));
}

/* Without LMDB's table of readers: a writer may use pages again that are being read. End it also if this fails. */
static int glance_begin(const char *dir, struct glance *glance, struct err *err)
{
    snprintf(glance->path, sizeof glance->path, "%s/data.mdb", dir);
    if (file_is_absent(glance->path))
        return err_set(err, ERR_NOTFOUND, "there is no %s", glance->path);
    if (lmdb_require_version(err) != OK)
        return ERR_IO;
    struct store_env *env = &glance->env;
    bool is_open = mdb_env_create(&env->mdb) == 0 && mdb_env_set_maxdbs(env->mdb, 1) == 0 &&
                   mdb_env_set_mapsize(env->mdb, 1) == 0 && /* as much as the file needs */
                   mdb_env_open(env->mdb, dir, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS | MDB_NORDAHEAD, 0600) == 0 &&
                   mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &glance->txn) == 0 &&
                   mdb_dbi_open(glance->txn, NULL, 0, &env->own) == 0;
    return is_open ? OK : glance_result(glance, ERR_IO, err);
}

static void glance_end(struct glance *glance)
{
    if (glance->txn != NULL)
        mdb_txn_abort(glance->txn);
    if (glance->env.mdb != NULL)
        mdb_env_close(glance->env.mdb);
}

int store_peek(const char *dir, struct store_position *ret_position, struct buf *ret_configuration, struct err *err)
{
    struct glance glance = {0};
    struct file_position position = {0};
    int rc = glance_begin(dir, &glance, err);
    if (rc == OK)
        rc = glance_result(&glance, position_read(glance.txn, &glance.env, &position, NULL, ret_configuration), err);
    *ret_position = position.at;
    glance_end(&glance);
    return rc;
}

static int peek_record(struct glance *glance, const unsigned char key[STORE_KEY_SIZE], struct buf *ret)
{
    MDB_val name = {STORE_KEY_SIZE, (void *)key}, stored;
    MDB_dbi table;
    unsigned live;
    const void *value;
    size_t len;
    if (restore_live(glance->txn, &glance->env, &live) != OK ||
        mdb_dbi_open(glance->txn, table_names[live], 0, &table) != 0)
        return ERR_CORRUPT;
    int code = mdb_get(glance->txn, table, &name, &stored);
    if (code != 0 || !env_value(&stored, &value, &len))
        return code == MDB_NOTFOUND ? ERR_NOTFOUND : ERR_CORRUPT;
    buf_put(ret, value, len);
    return OK;
}

int store_peek_record(const char *dir, const unsigned char key[STORE_KEY_SIZE], struct buf *ret, struct err *err)
{
    struct glance glance = {0};
    int rc = glance_begin(dir, &glance, err);
    if (rc == OK)
        rc = glance_result(&glance, peek_record(&glance, key, ret), err);
    glance_end(&glance);
    return rc;
}

int env_create(const char *dir, struct store_env **ret_env, struct err *err)
{
    int rc = file_remove_tree(dir, err);
    if (rc == OK)
        rc = file_make_dir(dir, 0700, err);
    if (rc == OK)
        rc = open_with(dir, MDB_CREATE, NULL, ret_env, err);
    if (rc == OK)
        mdb_env_set_flags((*ret_env)->mdb, MDB_NOSYNC, 1);
    return rc;
}

int env_flush_piece(struct store_env *env)
{
    int64_t began_us = clock_steady_us();
    int code = mdb_env_sync(env->mdb, 1);
    int64_t took_us = clock_steady_us() - began_us;
    usleep((useconds_t)(took_us < REST_US_MAX ? took_us : REST_US_MAX));
    return code;
}

int env_publish(struct store_env *env, const char *from, const char *to, struct err *err)
{
    char source[STORE_PATH_MAX + 16], target[STORE_PATH_MAX + 16];
    snprintf(source, sizeof source, "%s/data.mdb", from);
    snprintf(target, sizeof target, "%s/data.mdb", to);
    mdb_env_set_flags(env->mdb, MDB_NOSYNC, 0);
    int code = open_map(env);
    if (code == 0)
        code = mdb_env_sync(env->mdb, 1);
    if (code == 0 && rename(source, target) != 0)
        code = errno;
    if (code != 0)
        return env_error(to, code, target, err);
    return file_sync_dir(to, err) == OK ? OK : ERR_IO;
}

struct store_env *env_ref(struct store_env *env)
{
    atomic_fetch_add(&env->refs, 1);
    return env;
}

void env_unref(struct store_env *env)
{
    if (env == NULL || atomic_fetch_sub(&env->refs, 1) > 1)
        return;
    guard_free(env->guard);
    lmdb_map_free(env->map);
    if (env->mdb != NULL)
        mdb_env_close(env->mdb);
    if (env->witness_fd >= 0)
        close(env->witness_fd);
    free(env);
}

uint64_t record_checksum(EVP_MAC_CTX *checksum, const void *key, size_t key_len, const void *value, size_t len)
{
    const struct aead_part parts[] = {{key, key_len}, {value, len}};
    return checksum_compute(checksum, parts, 2);
}

int env_put(MDB_txn *txn, MDB_dbi dbi, EVP_MAC_CTX *checksum, struct MDB_val key, const void *data, size_t len,
            unsigned flags)
{
    MDB_val value = {.mv_size = STORE_CHECKSUM_SIZE + len};
    uint64_t sum = htobe64(record_checksum(checksum, key.mv_data, key.mv_size, data, len));
    int code = mdb_put(txn, dbi, &key, &value, flags | MDB_RESERVE);
    if (code != 0)
        return code;
    memcpy(value.mv_data, &sum, sizeof sum);
    if (len > 0)
        memcpy((char *)value.mv_data + sizeof sum, data, len);
    return 0;
}

bool env_value(const MDB_val *stored, const void **ret_value, size_t *ret_len)
{
    if (stored->mv_size < STORE_CHECKSUM_SIZE)
        return false;
    *ret_value = (const char *)stored->mv_data + STORE_CHECKSUM_SIZE;
    *ret_len = stored->mv_size - STORE_CHECKSUM_SIZE;
    return true;
}
