/* SPDX-License-Identifier: Apache-2.0 */
/* source_unlock.c — obtains the keys of the records from the operators' key shares or from an automatic seal. */
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/node/seal/seal.h"
#include "seal/seal_type.h"
#include "seal/shares.h"
#include "import/keys.h"
#include "import/source_private.h"
#include "storage/barrier/crypto.h"

#define PATH_SIZE 192

/* The seal of the server, or of a namespace. */
struct seal_place {
    const char *root; /* prefix of its records: "", or "namespaces/<uuid>/" */
    const json_t *config;
    unsigned char *people_key;
};

static struct seal_place seal_of_server(const struct import_source *source)
{
    return (struct seal_place){.root = "", .config = source->seal, .people_key = source->people_key};
}

static int combine_shares(struct seal_place seal, const json_t *texts, struct err *err)
{
    long long n = json_int(seal.config, "secret_shares", 0), threshold = json_int(seal.config, "secret_threshold", 0);
    struct shares *shares = shares_new("");
    json_t *text;
    bool is_new;
    size_t i;
    int rc = OK;
    json_array_foreach((json_t *)texts, i, text) {
        if (rc == OK)
            rc = shares_add(shares, json_string_value(text) != NULL ? json_string_value(text) : "", &is_new, err);
    }
    if (rc == OK && shares_count(shares) < threshold)
        rc = err_set(err, ERR_INVALID, "decrypting %s takes %lld of its %lld unseal keys (given: %d)",
                     *seal.root != '\0' ? "it" : "the snapshot", threshold, n, shares_count(shares));
    if (rc == OK)
        rc = shares_combine(shares, seal.people_key, err);
    shares_free(shares);
    return rc;
}

static bool is_shamir_seal(const json_t *config)
{
    return strcmp(json_str(config, "type", "shamir"), "shamir") == 0;
}

/* Decrypts a blob with the unseal key or the automatic seal. Only the automatic seal sets an error message. */
static int open_blob(struct import_source *source, struct seal_place seal, const void *data, size_t len,
                     struct buf *ret, struct err *err)
{
    struct foreign_blob blob;
    int rc = foreign_blob_read(data, len, &blob);
    if (rc != OK)
        return rc;
    const struct foreign_ciphertext foreign = {data, len, &blob.sealed, blob.key_id};
    if (!is_shamir_seal(seal.config))
        rc = seal_open_foreign(source->core, json_str(seal.config, "type", ""), &foreign, ret, err);
    else if (!aead_open_with(seal.people_key, &blob.sealed, ret))
        rc = ERR_DENIED;
    buf_close(&blob.sealed);
    return rc;
}

/* Old servers have no barrier-unseal-keys record. In that case the unseal key is the root key itself. */
static int open_root_key(struct import_source *source, struct seal_place seal, unsigned char ret_key[FOREIGN_KEY_SIZE],
                         struct err *err)
{
    struct foreign_record record;
    struct buf text = BUF_INIT;
    unsigned char bytes[2 * FOREIGN_KEY_SIZE];
    size_t size = 0;
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%score/hsm/barrier-unseal-keys", seal.root);
    memcpy(ret_key, seal.people_key, FOREIGN_KEY_SIZE);
    if (!source_find(source, path, &record))
        return OK;
    int rc = open_blob(source, seal, record.value, record.len, &text, err);
    json_t *keys = rc == OK ? json_read(text.data, text.len) : NULL;
    const char *key = json_string_value(json_array_get(keys, 0));
    if (rc == OK && (key == NULL || base64_decode(key, bytes, sizeof bytes, &size) != OK || size != FOREIGN_KEY_SIZE))
        rc = ERR_DENIED;
    if (rc == OK)
        memcpy(ret_key, bytes, FOREIGN_KEY_SIZE);
    secret_wipe(bytes, sizeof bytes);
    json_decref(keys);
    buf_close(&text);
    return rc;
}

static int read_keyring(struct import_source *source, struct seal_place seal, struct buf *ret_text, struct err *err)
{
    struct foreign_record record;
    char path[PATH_SIZE];
    unsigned char *root_key = secret_alloc(FOREIGN_KEY_SIZE);
    snprintf(path, sizeof path, "%score/keyring", seal.root);
    int rc = open_root_key(source, seal, root_key, err);
    if (rc == OK && !source_find(source, path, &record))
        rc = ERR_NOTFOUND;
    if (rc == OK)
        rc = foreign_value_open(root_key, path, record.value, record.len, ret_text);
    secret_free(root_key);
    return rc;
}

static int open_keyring(struct import_source *source, struct err *err)
{
    struct buf text = BUF_INIT;
    int rc = read_keyring(source, seal_of_server(source), &text, err);
    if (rc == OK && (source->keys = foreign_keys_new(&text)) == NULL)
        rc = ERR_CORRUPT;
    json_t *keyring = rc == OK ? json_read(text.data, text.len) : NULL;
    source->rotation = json_incref(json_map_at(keyring, "RotationConfig"));
    json_decref(keyring);
    buf_close(&text);
    return rc;
}

/* Compares line by line, because the server writes the lines in any order. */
static bool has_lines(const struct buf *text, const struct buf *lines)
{
    const char *at = (const char *)lines->data, *end = at + lines->len;
    while (at < end) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        if (newline == NULL || memmem(text->data, text->len, at, (size_t)(newline + 1 - at)) == NULL)
            return false;
        at = newline + 1;
    }
    return true;
}

static int check_sums(struct import_source *source, struct err *err)
{
    struct buf sums = BUF_INIT;
    if (source->sums.len == 0) /* a vault.db has no checksums */
        return OK;
    int rc = open_blob(source, seal_of_server(source), source->sealed.data, source->sealed.len, &sums, NULL);
    if (rc != OK || sums.len != source->sums.len || !has_lines(&sums, &source->sums))
        rc = err_set(err, ERR_INVALID,
                     "the snapshot was changed after the server had saved it: its checksums are not "
                     "those that the server has sealed");
    buf_close(&sums);
    return rc;
}

/*
 * With an automatic seal, operators may hold shares of a recovery key. It decrypts nothing, but is imported so that
 * their shares stay valid.
 */
static int read_recovery_key(struct import_source *source, struct err *err)
{
    struct foreign_record config, record;
    struct buf key = BUF_INIT;
    if (!source_find(source, "core/recovery-config", &config) || !source_find(source, "core/recovery-key", &record))
        return OK;
    int rc = open_blob(source, seal_of_server(source), record.value, record.len, &key, err);
    if (rc == OK && key.len == FOREIGN_KEY_SIZE) {
        source->people = json_read(config.value, config.len);
        memcpy(source->people_key, key.data, FOREIGN_KEY_SIZE);
    }
    buf_close(&key);
    return rc;
}

int source_unlock(struct import_source *source, const json_t *shares, struct err *err)
{
    struct err why = {0};
    source->people_key = secret_alloc(FOREIGN_KEY_SIZE);
    int rc = OK;
    if (is_shamir_seal(source->seal)) {
        source->people = json_incref(source->seal);
        rc = combine_shares(seal_of_server(source), shares, err);
    }
    if (rc == OK && open_keyring(source, &why) != OK)
        rc = is_shamir_seal(source->seal)
                 ? err_set(err, ERR_INVALID,
                           "these unseal keys cannot decrypt the snapshot: one of them is "
                           "mistyped, or belongs to another cluster, or is from before a rekey")
                 : err_set(err, ERR_INVALID,
                           "the snapshot comes from a server that unsealed itself with the seal "
                           "\"%.32s\", which cannot decrypt it here: %s",
                           json_str(source->seal, "type", ""), err_text(&why));
    if (rc == OK)
        rc = check_sums(source, err);
    return rc == OK && !is_shamir_seal(source->seal) ? read_recovery_key(source, err) : rc;
}

const json_t *source_people(const struct import_source *source)
{
    return source->people;
}

const unsigned char *source_people_key(const struct import_source *source)
{
    return source->people_key;
}

const json_t *source_rotation(const struct import_source *source)
{
    return source->rotation;
}

/* ---- Namespaces with a seal ---- */

/* The seal configuration is encrypted with the keys of the parent namespace. */
static json_t *read_seal_config(struct import_source *source, const char *root)
{
    struct buf text = BUF_INIT;
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%score/seal-config", root);
    json_t *config = source_get(source, path, &text) == OK ? json_read(text.data, text.len) : NULL;
    buf_close(&text);
    return config;
}

static int open_namespace(struct import_source *source, struct seal_place seal, const json_t *shares,
                          struct foreign_keys **ret_keys, struct err *err)
{
    struct buf text = BUF_INIT;
    if (!json_is_object(seal.config) || !is_shamir_seal(seal.config))
        return err_set(err, ERR_INVALID, "the settings of its seal are damaged, or it does not use key shares");
    int rc = combine_shares(seal, shares, err);
    if (rc == OK && (read_keyring(source, seal, &text, NULL) != OK || (*ret_keys = foreign_keys_new(&text)) == NULL))
        rc = err_set(err, ERR_INVALID,
                     "these unseal keys cannot decrypt it: one of them is mistyped, or belongs to another namespace, "
                     "or is from before a rotation");
    buf_close(&text);
    return rc;
}

int source_enter_seal(struct import_source *source, const char *root, const json_t *shares,
                      struct source_seal *ret_seal, struct err *err)
{
    json_t *config = read_seal_config(source, root);
    struct seal_place seal = {.root = root, .config = config, .people_key = secret_alloc(FOREIGN_KEY_SIZE)};
    struct foreign_keys *keys = NULL;
    int rc = open_namespace(source, seal, shares, &keys, err);
    if (rc == OK) {
        *ret_seal = (struct source_seal){.shares = shares_number(json_int(config, "secret_shares", 1)),
                                         .threshold = shares_number(json_int(config, "secret_threshold", 1)),
                                         .unseal_key = seal.people_key,
                                         .outer = source->keys};
        source->keys = keys;
    } else {
        secret_free(seal.people_key);
    }
    json_decref(config);
    return rc;
}

void source_leave_seal(struct import_source *source, struct source_seal *seal)
{
    foreign_keys_free(source->keys);
    source->keys = seal->outer;
    secret_free(seal->unseal_key);
}
