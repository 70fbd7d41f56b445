/* SPDX-License-Identifier: Apache-2.0 */
/* batch.c — one thing at a time, or many in a request: the same code does both. */
#include <string.h>

#include "base/json.h"
#include "base/json_text.h"
#include "core/engine/field.h"
#include "secrets/transit/transit_private.h"

#define MANY 256 /* short texts, which AES does in less than a millisecond */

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

/* N_MEMBERS for a name that means nothing. */
static size_t member_named(const char *name)
{
    size_t i = 0;
    while (i < N_MEMBERS && strcmp(members[i].name, name) != 0)
        i++;
    return i;
}

/* The first member in the table whose value has the wrong type; N_MEMBERS if there is none. */
static size_t find_misfit(json_t *item)
{
    size_t first = N_MEMBERS;
    const char *name;
    const json_t *value;
    json_object_foreach(item, name, value) {
        size_t i = member_named(name);
        if (i < first && !json_is_null(value) &&
            !(members[i].is_number ? json_is_integer(value) : json_is_string(value)))
            first = i;
    }
    return first;
}

static int check_item(struct request *req, size_t at, json_t *item)
{
    if (!json_is_object(item))
        return fail(req, ERR_INVALID, "failed to parse batch input: [%zu] expected a map", at);
    size_t i = find_misfit(item);
    return i == N_MEMBERS ? OK
                          : fail(req, ERR_INVALID, "failed to parse batch input: '[%zu].%s' expected type '%s'", at,
                                 members[i].name, members[i].is_number ? "int" : "string");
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
static json_t *with_version(json_t *version, json_t *item)
{
    if (json_integer_value(version) == 0 || !json_is_object(item) ||
        (json_object_get(item, "key_version") != NULL && !json_is_null(json_object_get(item, "key_version"))))
        return item;
    json_t *changed = json_copy(item);
    json_object_set(changed, "key_version", version);
    json_decref(item);
    return changed;
}

/* These cannot count for all items: ciphertexts that were made with them beside the batch would no longer decrypt. */
static void warn_of_ignored(struct request *req)
{
    static const char *const names[] = {"context", "nonce"};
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
    if (field_str(req, "associated_data", "")[0] != '\0')
        return fail(req, ERR_INVALID,
                    "associated_data cannot be beside batch_input: give it in each item, or leave it out for "
                    "ciphertexts that were made this way, which have none");
    warn_of_ignored(req);
    json_t *version = field_json(req, "key_version");
    *ret_items = json_array();
    request_own(req, *ret_items);
    json_array_foreach(given, i, item) {
        json_t *taken = with_version(version, takes_numbers ? with_digits(item) : json_incref(item));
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
    json_array_foreach(items, i, item) {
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

static void add_text(struct buf *out, const char *name, const struct buf *text, bool even_if_empty)
{
    if (text->len == 0 && !even_if_empty)
        return;
    json_put_name(out, name);
    buf_put_u8(out, '"');
    buf_put(out, text->data, text->len); /* base64 needs no escapes */
    buf_put_u8(out, '"');
}

/* The members are sorted by name. error: NULL for none. reference: NULL outside of a batch. */
static void put_result(struct buf *out, const struct item_result *result, const char *error, const char *reference)
{
    buf_put_u8(out, '{');
    add_text(out, "ciphertext", &result->ciphertext, false);
    if (error != NULL)
        json_add_text(out, "error", error);
    add_text(out, "hmac", &result->hmac, false);
    if (result->has_key_version)
        json_add_int(out, "key_version", result->key_version);
    add_text(out, "plaintext", &result->plaintext, result->has_plaintext);
    add_text(out, reference != NULL ? "publickey" : "public_key", &result->public_key, false);
    if (reference != NULL)
        json_add_text(out, "reference", reference);
    add_text(out, "signature", &result->signature, false);
    if (result->has_valid)
        json_add_bool(out, "valid", result->is_valid);
    buf_put_u8(out, '}');
}

/* reset: buf_clear() before the next item, buf_close() after the last. */
static void result_reset(struct item_result *result, void (*reset)(struct buf *buf))
{
    reset(&result->ciphertext);
    reset(&result->hmac);
    reset(&result->plaintext);
    reset(&result->public_key);
    reset(&result->signature);
    result->key_version = 0;
    result->is_valid = result->has_plaintext = result->has_key_version = result->has_valid = false;
}

/* What is done with the items, and the answer so far. */
struct run {
    struct key_batch batch;
    const json_t *items;
    item_fn *fn;
    const void *arg;
    struct item_result result;
    struct buf answer;
    size_t failures;
};

static int run_one(struct request *req, struct run *run)
{
    struct err err = {0};
    if (run->fn(&run->batch, json_array_get(run->items, 0), &run->result, run->arg, &err) != OK)
        return fail_with(req, &err);
    put_result(&run->answer, &run->result, NULL, NULL);
    return OK;
}

static void run_in_batch(struct run *run, const json_t *item)
{
    struct err err = {0};
    bool has_failed = run->fn(&run->batch, item, &run->result, run->arg, &err) != OK;
    run->failures += has_failed;
    json_put_comma(&run->answer);
    put_result(&run->answer, &run->result, has_failed ? err_text(&err) : NULL, json_str(item, "reference", ""));
    result_reset(&run->result, buf_clear);
}

static int run_all(struct request *req, struct run *run)
{
    buf_puts(&run->answer, "{\"batch_results\":[");
    for (; run->batch.at < run->batch.n; run->batch.at++) {
        int rc = request_in_time(req);
        if (rc != OK)
            return rc;
        run_in_batch(run, json_array_get(run->items, run->batch.at));
    }
    buf_puts(&run->answer, "]}");
    return OK;
}

/* How many short texts AES would do meanwhile. */
static size_t cost_of(const json_t *key)
{
    const struct key_type *type = key_type_of(key);
    if (type->kind == KEY_AEAD || type->kind == KEY_HMAC)
        return type->kind == KEY_AEAD && !json_flag(key, "derived", false) ? 1 : 4;
    bool is_quick = type->kind == KEY_ED25519 || (type->kind == KEY_EC && type->size == 32);
    return is_quick ? MANY / 4 : MANY + 1;
}

/* The versions of the key that the items name. */
static int bring_versions(struct request *req, json_t *key, const json_t *items)
{
    static const char *const texts[] = {"ciphertext", "signature", "hmac"};
    const json_t *item;
    size_t i;
    if (json_int(key, "latest_version", 0) == 1)
        return OK;
    json_array_foreach(items, i, item) {
        int rc = key_bring(req, key, json_int(item, "key_version", 0));
        for (size_t k = 0; rc == OK && k < sizeof texts / sizeof texts[0]; k++)
            rc = key_bring(req, key, versioned_number(json_str(item, texts[k], "")));
        if (rc != OK)
            return rc;
    }
    return OK;
}

static int refuse_pkcs1(struct request *req, const json_t *parameters)
{
    static const char *const names[] = {"padding_scheme", "encrypt_padding_scheme", "decrypt_padding_scheme"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcasecmp(json_str(parameters, names[i], ""), "pkcs1v15") == 0)
            return fail(req, ERR_INVALID, "%s is not supported: RSA keys use OAEP", names[i]);
    return OK;
}

static int check_rsa_padding(struct request *req, const json_t *items)
{
    int rc = refuse_pkcs1(req, request_data(req));
    for (size_t i = 0; rc == OK && i < json_array_size(items); i++)
        rc = refuse_pkcs1(req, json_array_get(items, i));
    return rc;
}

int batch_run(struct request *req, json_t *key, const json_t *items, item_fn *fn, const void *arg, bool counts)
{
    size_t n = json_array_size(items);
    struct run run = {.batch = {.key = key, .type = key_type_of(key), .owner = mount_key_owner(req), .n = n},
                      .items = items,
                      .fn = fn,
                      .arg = arg};
    int rc = n * cost_of(key) > MANY ? request_takes_time(req) : OK;
    if (rc == OK && run.batch.type->kind == KEY_RSA)
        rc = check_rsa_padding(req, items);
    if (rc == OK)
        rc = bring_versions(req, key, items);
    if (rc == OK)
        rc = field_given(req, "batch_input") ? run_all(req, &run) : run_one(req, &run);
    if (rc == OK)
        reply_data_text(req, &run.answer);
    if (rc == OK && counts && run.failures > 0)
        answer_status(req, run.failures < n);
    aead_close(&run.batch);
    result_reset(&run.result, buf_close);
    buf_close(&run.answer);
    return rc;
}
