/* SPDX-License-Identifier: Apache-2.0 */
/* position.c — up to where the log is applied, and the members as of then: written with what was applied. */
#include <stdbool.h>
#include <string.h>

#include "storage/state/store_private.h"

#define FORMAT 3

/*
 * While records are being moved to the file this stands where the newest form of an applied entry is at other times; so
 * programs that know nothing of moves refuse the file as one of a newer program. What it hides is in a record of its
 * own.
 */
#define IS_MOVING UINT8_MAX

static MDB_val key_of(const char *name)
{
    return (MDB_val){.mv_size = strlen(name), .mv_data = (void *)name};
}

static int put(MDB_txn *txn, const struct store_env *env, EVP_MAC_CTX *checksum, const char *name, struct buf *value)
{
    int code = env_put(txn, env->own, checksum, key_of(name), value->data, value->len, 0);
    buf_close(value);
    return code;
}

static int write_moving(MDB_txn *txn, const struct store_env *env, EVP_MAC_CTX *checksum,
                        const struct file_position *position)
{
    struct buf bytes = BUF_INIT;
    MDB_val key = key_of(MOVING_KEY);
    if (position->until == 0) {
        int code = mdb_del(txn, env->own, &key, NULL);
        return code == MDB_NOTFOUND ? 0 : code;
    }
    buf_put_u64(&bytes, position->until);
    buf_put_u8(&bytes, position->at.format);
    return put(txn, env, checksum, MOVING_KEY, &bytes);
}

int position_write(MDB_txn *txn, const struct store_env *env, EVP_MAC_CTX *checksum,
                   const struct file_position *position, const struct buf *configuration)
{
    struct buf bytes = BUF_INIT;
    buf_put_u8(&bytes, FORMAT);
    buf_put_u64(&bytes, position->at.index);
    buf_put_u64(&bytes, position->at.term);
    buf_put_u64(&bytes, position->at.configuration_index);
    buf_put_u64(&bytes, (uint64_t)position->at.time_ms);
    buf_put_u8(&bytes, position->until == 0 ? position->at.format : IS_MOVING);
    buf_put_u64(&bytes, mdb_txn_id(txn));
    int code = put(txn, env, checksum, POSITION_KEY, &bytes);
    if (code == 0)
        code = write_moving(txn, env, checksum, position);
    if (code == 0 && configuration != NULL && position->at.configuration_index != 0)
        code = env_put(txn, env->own, checksum, key_of(CONFIGURATION_KEY), configuration->data, configuration->len, 0);
    return code;
}

static int own_get(MDB_txn *txn, const struct store_env *env, const char *name, const void **ret_value, size_t *ret_len)
{
    MDB_val key = key_of(name), stored;
    int code = mdb_get(txn, env->own, &key, &stored);
    if (code != 0)
        return env_error(NULL, code, name, NULL);
    return env_value(&stored, ret_value, ret_len) ? OK : ERR_CORRUPT;
}

bool position_parse(const void *value, size_t len, struct store_position *ret_position, uint64_t *ret_txnid)
{
    struct reader reader = reader_of(value, len);
    uint8_t format = reader_u8(&reader);
    ret_position->index = reader_u64(&reader);
    ret_position->term = reader_u64(&reader);
    ret_position->configuration_index = reader_u64(&reader);
    ret_position->time_ms = (int64_t)reader_u64(&reader);
    ret_position->format = reader_u8(&reader);
    *ret_txnid = reader_u64(&reader);
    return reader_done(&reader) && format == FORMAT;
}

static int read_moving(MDB_txn *txn, const struct store_env *env, struct file_position *ret)
{
    const void *value;
    size_t len;
    int rc = own_get(txn, env, MOVING_KEY, &value, &len);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
    struct reader reader = reader_of(value, len);
    ret->until = reader_u64(&reader);
    ret->at.format = reader_u8(&reader);
    return reader_done(&reader) && ret->until > ret->at.index ? OK : ERR_CORRUPT;
}

int position_read(MDB_txn *txn, const struct store_env *env, struct file_position *ret_position, uint64_t *ret_txnid,
                  struct buf *ret_configuration)
{
    const void *value;
    size_t len;
    struct file_position position = {0};
    uint64_t txnid;
    int rc = own_get(txn, env, POSITION_KEY, &value, &len);
    if (rc == OK && !position_parse(value, len, &position.at, &txnid))
        rc = ERR_CORRUPT;
    if (rc == OK && position.at.format == IS_MOVING)
        rc = read_moving(txn, env, &position);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
    if (ret_configuration != NULL && position.at.configuration_index != 0) {
        rc = own_get(txn, env, CONFIGURATION_KEY, &value, &len);
        if (rc != OK)
            return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
        buf_put(ret_configuration, value, len);
    }
    *ret_position = position;
    if (ret_txnid != NULL)
        *ret_txnid = txnid;
    return OK;
}
