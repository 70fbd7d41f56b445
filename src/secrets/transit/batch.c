/* SPDX-License-Identifier: Apache-2.0 */
/* batch.c — one thing at a time, or many in a request: the same code does both. */
#include <string.h>

#include "base/json.h"
#include "core/engine/field.h"
#include "secrets/transit/transit_private.h"

#define MANY 64 /* short texts, which AES or an HMAC does in a millisecond */

static const struct {
    const char *name;
    bool is_number;
} members[] = {
    {"plaintext", false}, {"ciphertext", false},      {"input", false},     {"signature", false}, {"hmac", false},
    {"context", false},   {"associated_data", false}, {"reference", false}, {"nonce", false},     {"key_version", true},
};

#define N_MEMBERS (sizeof members / sizeof members[0])

/* ---- What is asked for ---- */

static json_t *only_item(struct request *req)
{
    json_t *item = json_object();
    for (size_t i = 0; i < N_MEMBERS; i++) {
        const char *name = members[i].name;
        if (field_given(req, name))
            json_object_set_new(item, name,
                                members[i].is_number ? json_integer(field_int(req, name, 0))
                                                     : json_string(field_str(req, name, "")));
    }
    return item;
}

static int check_item(struct request *req, size_t at, const json_t *item)
{
    if (!json_is_object(item))
        return fail(req, ERR_INVALID, "failed to parse batch input: [%zu] expected a map", at);
    for (size_t i = 0; i < N_MEMBERS; i++) {
        const json_t *value = json_object_get(item, members[i].name);
        bool fits = value == NULL || json_is_null(value) ||
                    (members[i].is_number ? json_is_integer(value) : json_is_string(value));
        if (!fits)
            return fail(req, ERR_INVALID, "failed to parse batch input: '[%zu].%s' expected type '%s'", at,
                        members[i].name, members[i].is_number ? "int" : "string");
    }
    return OK;
}

/* The item, with their digits for numbers that stand where texts belong. A new reference. */
static json_t *with_digits(json_t *item)
{
    json_t *changed = NULL;
    for (size_t i = 0; i < N_MEMBERS; i++) {
        const json_t *value = json_object_get(item, members[i].name);
        if (members[i].is_number || (!json_is_number(value) && json_number_text(value) == NULL))
            continue;
        if (changed == NULL)
            changed = json_copy(item); /* what the client has sent stays as it is, for the audit log */
        json_object_set_new(changed, members[i].name, field_to_text(value));
    }
    return changed != NULL ? changed : json_incref(item);
}

/* A key_version beside the batch is for the items that name none. Takes over the item, and returns a new reference. */
static json_t *with_version(struct request *req, json_t *item)
{
    if (field_int(req, "key_version", 0) == 0 || !json_is_object(item) ||
        (json_object_get(item, "key_version") != NULL && !json_is_null(json_object_get(item, "key_version"))))
        return item;
    json_t *changed = json_copy(item);
    json_object_set(changed, "key_version", field_json(req, "key_version"));
    json_decref(item);
    return changed;
}

/* These cannot count for all items: ciphertexts that were made with them beside the batch would no longer decrypt. */
static void warn_of_ignored(struct request *req)
{
    static const char *const names[] = {"associated_data", "context", "nonce"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (field_str(req, names[i], "")[0] != '\0')
            reply_warn(req, "%s is ignored beside batch_input: give it in each item", names[i]);
}

int batch_items(struct request *req, bool takes_numbers, json_t **ret_items)
{
    json_t *given = field_given(req, "batch_input") ? json_object_get(request_data(req), "batch_input") : NULL, *item;
    size_t i;
    if (given == NULL) {
        *ret_items = json_pack("[o]", only_item(req));
        request_own(req, *ret_items);
        return OK;
    }
    if (!json_is_array(given))
        return fail(req, ERR_INVALID, "failed to parse batch input: source data must be an array or slice");
    if (json_array_size(given) == 0)
        return fail(req, ERR_INVALID, "missing batch input to process");
    warn_of_ignored(req);
    *ret_items = json_array();
    request_own(req, *ret_items);
    json_array_foreach(given, i, item)
    {
        json_t *taken = with_version(req, takes_numbers ? with_digits(item) : json_incref(item));
        json_array_append_new(*ret_items, taken);
        int rc = check_item(req, i, taken);
        if (rc != OK)
            return rc;
    }
    return OK;
}

int batch_check_contexts(struct request *req, const json_t *items)
{
    bool has_first = json_str(json_array_get(items, 0), "context", "")[0] != '\0';
    const json_t *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        if ((json_str(item, "context", "")[0] != '\0') != has_first)
            return fail(req, ERR_INVALID, "context should be set either in all the request blocks or in none");
    }
    return OK;
}

int item_bytes(const json_t *item, const char *member, const char *what, struct buf *ret, struct err *err)
{
    return text_decode(json_str(item, member, ""), false, ret) == OK
               ? OK
               : err_set(err, ERR_INVALID, "%sillegal base64 data", what);
}

/* ---- Answering ---- */

static void answer_status(struct request *req, bool has_success)
{
    int64_t wanted = field_int(req, "partial_failure_response_code", 0);
    bool is_code = wanted >= 200 && wanted <= 599;
    if (has_success && field_given(req, "partial_failure_response_code") && !is_code)
        reply_warn(req, "invalid HTTP response code override from partial_failure_response_code, reverting to 400");
    reply_status(req, has_success && is_code ? (int)wanted : 400);
}

static int run_one(struct request *req, struct key_batch *batch, const json_t *item, item_fn *fn, const void *arg)
{
    struct err err = {0};
    json_t *result = json_object();
    int rc = fn(batch, item, result, arg, &err);
    if (rc == OK)
        reply_data(req, result);
    else
        json_decref(result);
    return rc == OK ? OK : fail_with(req, &err);
}

static json_t *run_in_batch(struct key_batch *batch, const json_t *item, item_fn *fn, const void *arg, size_t *failures)
{
    struct err err = {0};
    json_t *result = json_object();
    if (fn(batch, item, result, arg, &err) != OK) {
        json_object_set_new(result, "error", json_string(err_text(&err)));
        (*failures)++;
    }
    json_object_set_new(result, "reference", json_string(json_str(item, "reference", "")));
    return result;
}

/* How many short texts AES would do meanwhile. */
static size_t cost_of(const struct key_type *type)
{
    if (type->kind == KEY_AEAD || type->kind == KEY_HMAC)
        return 1;
    bool is_quick = type->kind == KEY_ED25519 || (type->kind == KEY_EC && type->size == 32);
    return is_quick ? MANY / 4 : MANY + 1;
}

/* The versions of the key that the items name. */
static int bring_versions(struct request *req, json_t *key, const json_t *items)
{
    static const char *const texts[] = {"ciphertext", "signature", "hmac"};
    const json_t *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        int rc = key_bring(req, key, json_int(item, "key_version", 0));
        for (size_t k = 0; rc == OK && k < sizeof texts / sizeof texts[0]; k++)
            rc = key_bring(req, key, versioned_number(json_str(item, texts[k], "")));
        if (rc != OK)
            return rc;
    }
    return OK;
}

static int run_all(struct request *req, struct key_batch *batch, const json_t *items, item_fn *fn, const void *arg,
                   bool counts)
{
    size_t failures = 0;
    json_t *results = json_array();
    request_own(req, results);
    for (; batch->at < batch->n; batch->at++) {
        int rc = request_in_time(req);
        if (rc != OK)
            return rc;
        json_array_append_new(results, run_in_batch(batch, json_array_get(items, batch->at), fn, arg, &failures));
    }
    reply_data(req, json_pack("{s:O}", "batch_results", results));
    if (counts && failures > 0)
        answer_status(req, failures < batch->n);
    return OK;
}

int batch_run(struct request *req, json_t *key, const json_t *items, item_fn *fn, const void *arg, bool counts)
{
    struct key_batch batch = {
        .key = key, .type = key_type_of(key), .owner = mount_key_owner(req), .n = json_array_size(items)};
    int rc = batch.n * cost_of(batch.type) > MANY ? request_takes_time(req) : OK;
    if (rc == OK)
        rc = bring_versions(req, key, items);
    if (rc == OK)
        rc = field_given(req, "batch_input") ? run_all(req, &batch, items, fn, arg, counts)
                                             : run_one(req, &batch, json_array_get(items, 0), fn, arg);
    aead_close(&batch);
    return rc;
}
