/* SPDX-License-Identifier: Apache-2.0 */
/* From JSON to the tree that HCL makes, and from the tree to JSON. */
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "base/json_walk.h"
#include "base/str.h"
#include "base/utf8.h"
#include "config/hcl_compat.h"
#include "config/hcl_private.h"

static void add_value(struct hcl *hcl, struct hcl_body *body, const char *key, json_t *value)
{
    struct hcl_item *item = hcl_add_item(hcl, body);
    item->key = arena_strdup(&hcl->arena, key);
    item->value = json_incref(value);
}

static void add_block(struct hcl *hcl, struct hcl_body *body, const char *key, const char *label, json_t *object)
{
    struct hcl_item *item = hcl_add_item(hcl, body);
    const char *name;
    json_t *value;
    item->key = arena_strdup(&hcl->arena, key);
    item->body = arena_alloc(&hcl->arena, sizeof *item->body);
    if (label != NULL) {
        const char *copy = arena_strdup(&hcl->arena, label);
        item->labels = arena_dup(&hcl->arena, &copy, sizeof copy);
        item->n_labels = 1;
    }
    struct hcl_body *inner = item->body;
    json_object_foreach(object, name, value)
        add_value(hcl, inner, name, value);
}

/* An object, or a list of nothing else: a block for each. */
static bool is_block(const json_t *value)
{
    const json_t *element;
    size_t i;
    json_array_foreach(value, i, element) {
        if (!json_is_object(element))
            return false;
    }
    return json_is_object(value) || json_array_size(value) > 0;
}

static bool holds_only_blocks(const json_t *object)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)object, name, value) {
        if (!is_block(value))
            return false;
    }
    return json_object_size(object) > 0;
}

static void add_labelled(struct hcl *hcl, struct hcl_body *body, const char *key, const char *label, json_t *block)
{
    json_t *element;
    size_t i;
    if (json_is_object(block))
        add_block(hcl, body, key, label, block);
    json_array_foreach(block, i, element)
        add_block(hcl, body, key, label, element);
}

static void add_object(struct hcl *hcl, struct hcl_body *body, const char *key, json_t *object)
{
    const char *label;
    json_t *inner;
    if (!holds_only_blocks(object)) {
        add_block(hcl, body, key, NULL, object);
        return;
    }
    json_object_foreach(object, label, inner)
        add_labelled(hcl, body, key, label, inner);
}

static void add_member(struct hcl *hcl, const char *key, json_t *value)
{
    json_t *element;
    size_t i;
    if (!is_block(value)) {
        add_value(hcl, &hcl->root, key, value);
        return;
    }
    if (json_is_object(value))
        add_object(hcl, &hcl->root, key, value);
    json_array_foreach(value, i, element)
        add_object(hcl, &hcl->root, key, element);
}

/* Returns the position of the quote that ends the string, or one at or after `len` if there is none. */
static size_t skip_string(const unsigned char *text, size_t len, size_t at)
{
    for (at++; at < len && text[at] != '"'; at++)
        at += text[at] == '\\';
    return at;
}

static bool is_blank(unsigned char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static bool is_last_token(const unsigned char *text, size_t len, size_t at)
{
    for (at++; at < len && is_blank(text[at]); at++)
        ;
    return at == len || text[at] == ']' || text[at] == '}';
}

/*
 * HCL's dialect of JSON allows a comma after the last value. Replacing it with a space keeps the columns in error
 * messages right.
 */
static void blank_trailing_commas(unsigned char *text, size_t len)
{
    bool follows_value = false;
    for (size_t at = 0; at < len; at++) {
        unsigned char c = text[at];
        if (c == '"')
            at = skip_string(text, len, at);
        if (c == ',' && follows_value && is_last_token(text, len, at))
            text[at] = ' ';
        if (!is_blank(c))
            follows_value = strchr("{[,:", c) == NULL;
    }
}

int hcl_check_unique_keys(const char *json, size_t len, struct err *err)
{
    struct buf copy = BUF_INIT;
    json_t *value = NULL;
    buf_put(&copy, json, len);
    blank_trailing_commas(copy.data, len);
    int rc = json_parse_strictly(buf_str(&copy), len, &value, err);
    json_decref(value);
    buf_close(&copy);
    return rc;
}

int hcl_read_json(struct hcl *hcl, const char *text, size_t len, struct err *err)
{
    json_t *object;
    const char *key;
    json_t *value;
    struct buf copy = BUF_INIT;
    buf_put(&copy, text, len);
    blank_trailing_commas(copy.data, len);
    int rc = json_parse(buf_str(&copy), len, &object, err);
    buf_close(&copy);
    if (rc != OK)
        return rc;
    json_object_foreach(object, key, value)
        add_member(hcl, key, value);
    json_decref(object);
    return OK;
}

/* ---- Repeated keys ---- */

/* Reads valid JSON without trailing commas, so the only error is a repeated key. */
struct merger {
    struct json_walk walk;
    const char *text;
    const char *const *repeatable; /* NULL: see hcl_parse_joined() */
    struct err *err;
    int rc;
};

static json_t *merge_value(struct merger *merger);

static char next_token(struct json_walk *walk)
{
    while (walk->at < walk->end && is_blank((unsigned char)*walk->at))
        walk->at++;
    return walk->at < walk->end ? *walk->at : '\0';
}

static void refuse_repeated(struct merger *merger, struct json_span name)
{
    int line = 1;
    for (const char *at = merger->text; at < name.text; at++)
        line += *at == '\n';
    if (merger->rc == OK)
        merger->rc = err_set(merger->err, ERR_INVALID, "line %d: a key appears twice: \"%.*s\"", line,
                             name.len < 64 ? (int)name.len : 64, name.text);
}

/* Blocks add up, and so do lists. Of other values the last counts, except that nothing replaces a "deny". */
static void join_member(json_t *object, const char *key, json_t *value)
{
    json_t *earlier = json_object_get(object, key);
    if (json_is_object(earlier) && json_is_array(value))
        json_object_set_new(object, key, earlier = json_pack("[O]", earlier));
    if (is_block(earlier) && json_is_object(value))
        hcl_merge_block(object, key, json_incref(value));
    else if (json_is_array(earlier))
        json_array_extend(earlier, value);
    else if (!json_is_object(earlier) && strcmp(json_str(object, key, ""), "deny") != 0)
        json_object_set(object, key, value);
}

static void merge_member(struct merger *merger, json_t *object, struct json_span name)
{
    json_t *decoded = json_read(name.text - 1, name.len + 2), *value = merge_value(merger), *element;
    const char *key = json_is_string(decoded) ? json_string_value(decoded) : "";
    const json_t *earlier = json_object_get(object, key);
    size_t i;
    if (earlier == NULL)
        json_object_set(object, key, value);
    else if (merger->repeatable == NULL)
        join_member(object, key, value);
    else if (!str_is_one_of(key, merger->repeatable) || !is_block(earlier) || !is_block(value))
        refuse_repeated(merger, name);
    else if (json_is_object(value))
        hcl_merge_block(object, key, json_incref(value));
    else
        json_array_foreach(value, i, element)
            hcl_merge_block(object, key, json_incref(element));
    json_decref(value);
    json_decref(decoded);
}

static json_t *merge_object(struct merger *merger)
{
    json_t *object = json_object();
    struct json_span name;
    json_walk_take(&merger->walk, '{');
    while (json_walk_member(&merger->walk, &name))
        merge_member(merger, object, name);
    return object;
}

static json_t *merge_array(struct merger *merger)
{
    json_t *array = json_array();
    json_walk_take(&merger->walk, '[');
    while (!merger->walk.failed && next_token(&merger->walk) != ']') {
        json_array_append_new(array, merge_value(merger));
        if (next_token(&merger->walk) != ']')
            json_walk_take(&merger->walk, ',');
    }
    json_walk_take(&merger->walk, ']');
    return array;
}

static json_t *merge_value(struct merger *merger)
{
    char first = next_token(&merger->walk);
    if (first == '{' || first == '[')
        return first == '{' ? merge_object(merger) : merge_array(merger);
    struct json_span scalar = json_walk_value(&merger->walk);
    return json_read(scalar.text, scalar.len);
}

static int put_piece(const char *text, size_t len, void *out)
{
    buf_put(out, text, len);
    return 0;
}

static int parse_merged(const char *text, size_t len, const char *const *repeatable, struct hcl **ret_hcl,
                        struct err *err)
{
    struct buf copy = BUF_INIT;
    buf_put(&copy, text, len);
    blank_trailing_commas(copy.data, len);
    struct merger merger = {json_walk_of(copy.data, len), (const char *)copy.data, repeatable, err, OK};
    json_t *merged = merge_object(&merger);
    buf_clear(&copy);
    json_dump_callback(merged, put_piece, &copy, JSON_COMPACT); /* unlike json_put(), it keeps the order */
    int rc = merger.rc == OK ? hcl_parse(buf_str(&copy), copy.len, ret_hcl, err) : merger.rc;
    json_decref(merged);
    buf_close(&copy);
    return rc;
}

int hcl_parse_repeated(const char *text, size_t len, const char *const *repeatable, struct hcl **ret_hcl,
                       struct err *err)
{
    int rc = hcl_parse(text, len, ret_hcl, err);
    if (rc != OK || !hcl_is_json(*ret_hcl) || hcl_check_unique_keys(text, len, &(struct err){0}) == OK)
        return rc;
    hcl_free(*ret_hcl);
    *ret_hcl = NULL;
    size_t mark = utf8_mark_size(text, len);
    return parse_merged(text + mark, len - mark, repeatable, ret_hcl, err);
}

int hcl_parse_joined(const char *json, size_t len, struct hcl **ret_hcl, struct err *err)
{
    size_t mark = utf8_mark_size(json, len);
    return parse_merged(json + mark, len - mark, NULL, ret_hcl, err);
}

/* ---- To JSON ---- */

void hcl_merge_block(json_t *object, const char *key, json_t *block)
{
    json_t *there = json_object_get(object, key);
    if (there == NULL) {
        json_object_set_new(object, key, block);
    } else if (json_is_array(there)) {
        json_array_append_new(there, block);
    } else {
        json_t *list = json_pack("[O,o]", there, block);
        json_object_set_new(object, key, list);
    }
}

json_t *hcl_item_json(const struct hcl_item *item)
{
    if (item->value != NULL)
        return json_incref(item->value);
    json_t *object = json_object();
    for (size_t i = 0; i < item->body->n_items; i++)
        hcl_merge_block(object, item->body->items[i].key, hcl_item_json(&item->body->items[i]));
    for (size_t i = item->n_labels; i > 0; i--)
        object = json_pack("{s:o}", item->labels[i - 1], object);
    return object;
}
