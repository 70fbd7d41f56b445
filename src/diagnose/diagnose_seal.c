/* SPDX-License-Identifier: Apache-2.0 */
/* diagnose_seal.c — whether the node's seals encrypt a key and open it again, and whether they open the stored one. */
#include <string.h>

#include "base/json.h"
#include "base/secret.h"
#include "core/node/seal/seal_copies.h"
#include "seal/seal_static.h"
#include "seal/seal_type.h"
#include "diagnose/diagnose_private.h"
#include "storage/state/store.h"
#include "storage/txn/txn.h"

int diagnose_try_seals(const json_t *from, const json_t *to, struct err *err)
{
    const char *type = json_str(from, "type", "");
    const struct seal_type *seal = seal_type_find(type);
    const json_t *settings = json_object_get(from, "settings");
    if (seal == NULL || seal->encrypt == NULL || strcmp(type, json_str(to, "type", "")) != 0)
        return err_set(err, ERR_INVALID, "seal \"%s\" is not configured", type);
    unsigned char *key = secret_alloc((size_t)2 * BARRIER_KEY_SIZE), *opened = key + BARRIER_KEY_SIZE;
    json_t *stored = NULL;
    random_bytes(key, BARRIER_KEY_SIZE);
    int rc = seal->check(settings, err);
    if (rc == OK)
        rc = seal->encrypt(settings, key, &stored, err);
    if (rc == OK)
        rc = seal->decrypt(json_object_get(to, "settings"), stored, opened, NULL, err);
    if (rc == OK && !secret_equal(key, opened, BARRIER_KEY_SIZE))
        rc = err_set(err, ERR_UPSTREAM, "decrypting the test key returned a different key");
    json_decref(stored);
    secret_free(key);
    return rc;
}

#define CHECK "Check Automatic Unsealing"

static void report_seal(struct diagnosis *diagnosis, const json_t *stanza)
{
    const char *name = json_str(stanza, "name", "");
    struct err err = {0};
    if (diagnose_try_seals(stanza, stanza, &err) == OK)
        report_add(diagnosis->report, VERDICT_OK, CHECK, "seal \"%s\" can encrypt and decrypt", name);
    else if (json_array_size(diagnosis->config->seals) > 1)
        report_add(diagnosis->report, VERDICT_FAIL, CHECK, "\"%s\": %s", name, err_text(&err));
    else
        report_add(diagnosis->report, VERDICT_FAIL, CHECK, "%s", err_text(&err));
}

/* The record with the encrypted unseal key, as a new reference. NULL if the node has none, or it cannot be read. */
static json_t *read_seal_record(const struct diagnosis *diagnosis)
{
    unsigned char key[STORE_KEY_SIZE];
    struct buf text = BUF_INIT;
    json_t *record = NULL;
    txn_clear_key(TXN_CLEAR_SEAL, key);
    if (diagnosis->is_state_readable && store_peek_record(diagnosis->state_dir, key, &text, NULL) == OK)
        record = json_read(buf_str(&text), text.len);
    buf_close(&text);
    return record;
}

/* One seal suffices, as at a start. Skipped if the record has no copy for these seals, as before a migration. */
static enum verdict try_stored_key(const struct seals *seals, const json_t *record, struct err *err)
{
    unsigned char *key = secret_alloc(BARRIER_KEY_SIZE);
    enum verdict verdict = VERDICT_SKIPPED;
    for (size_t i = 0; verdict != VERDICT_OK && i < seals->n; i++)
        if (seal_copies_have_type(record, seals->all[i].type))
            verdict = seal_copy_decrypt(&seals->all[i], record, key, NULL, err) == OK ? VERDICT_OK : VERDICT_FAIL;
    secret_free(key);
    return verdict;
}

/* A test key does not show this: a seal may work, but with another key or identity than the data needs. */
static void report_stored_key(struct diagnosis *diagnosis)
{
    const char *name = "Check Stored Unseal Key";
    const struct seals seals = seals_of(diagnosis->config->seals);
    json_t *record = diagnosis->config->old_seal_type == NULL ? read_seal_record(diagnosis) : NULL;
    struct err err = {0};
    enum verdict verdict = try_stored_key(&seals, record, &err);
    if (verdict == VERDICT_FAIL)
        report_add(diagnosis->report, verdict, name, "the node would stay sealed after a restart: %s", err_text(&err));
    else
        report_add(diagnosis->report, verdict, name,
                   verdict == VERDICT_OK ? "a seal decrypts it" : "none was read, or the seal is being migrated");
    json_decref(record);
}

void diagnose_seal_settings(struct report *report, const struct config *config)
{
    struct err err = {0};
    if (seal_static_check_config(config, &err) != OK)
        report_add(report, VERDICT_FAIL, CHECK, "%s", err_text(&err));
}

void diagnose_seal(struct diagnosis *diagnosis)
{
    const struct config *config = diagnosis->config;
    const struct seal_type *first = config->seal_type != NULL ? seal_type_find(config->seal_type) : NULL;
    bool is_auto = first != NULL && first->encrypt != NULL;
    report_begin(diagnosis->report, "Check Seal");
    if (!is_auto)
        report_add(diagnosis->report, VERDICT_SKIPPED, CHECK,
                   "auto-unseal is not configured: this node is unsealed with key shares");
    for (size_t i = 0; is_auto && i < json_array_size(config->seals); i++)
        report_seal(diagnosis, json_array_get(config->seals, i));
    if (is_auto)
        report_stored_key(diagnosis);
    report_end(diagnosis->report);
}
