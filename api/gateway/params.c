/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/params.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "base/text.h"
#include "base/url.h"
#include "base/utf8.h"

/* ---- Queries ---- */

int params_read_query(const char *query, json_t **ret_data, struct err *err)
{
    int rc = url_read_pairs(query != NULL ? query : "", query != NULL ? strlen(query) : 0, ret_data);
    if (rc != OK)
        return err_set(err, rc, "the query is malformed, or has more than %d parameters", URL_PAIRS_MAX);
    json_object_del(*ret_data, "help");
    json_object_del(*ret_data, "list");
    json_object_del(*ret_data, "scan");
    return OK;
}

static bool find_pair(const char *query, const char *name, struct url_pair *ret_pair)
{
    const char *at = query, *end = query != NULL ? query + strlen(query) : NULL;
    while (query != NULL && url_next_pair(&at, end, ret_pair)) {
        if (ret_pair->name_len == strlen(name) && memcmp(ret_pair->name, name, ret_pair->name_len) == 0)
            return true;
    }
    return false;
}

bool params_query_has(const char *query, const char *name)
{
    struct url_pair pair;
    return find_pair(query, name, &pair) && pair.value_len > 0;
}

static bool is_one_of(const struct url_pair *pair, const char *const *words)
{
    for (; *words != NULL; words++) {
        if (pair->value_len == strlen(*words) && memcmp(pair->value, *words, pair->value_len) == 0)
            return true;
    }
    return false;
}

int params_query_flag(const char *query, const char *name, bool *ret_flag)
{
    static const char *const yes[] = {"1", "t", "T", "true", "TRUE", "True", NULL};
    static const char *const no[] = {"0", "f", "F", "false", "FALSE", "False", "", NULL};
    struct url_pair pair;
    *ret_flag = find_pair(query, name, &pair) && is_one_of(&pair, yes);
    if (*ret_flag || !find_pair(query, name, &pair) || is_one_of(&pair, no))
        return OK;
    return ERR_INVALID;
}

/* ---- Bodies ---- */

static bool is_form(const char *content_type)
{
    static const char form[] = "application/x-www-form-urlencoded";
    size_t n = sizeof form - 1;
    return content_type != NULL && strncasecmp(content_type, form, n) == 0 &&
           (content_type[n] == '\0' || strchr("; \t", content_type[n]) != NULL);
}

static json_t *joined(const json_t *values)
{
    struct buf text = BUF_INIT;
    json_t *value;
    size_t i;
    json_array_foreach(values, i, value)
    {
        buf_puts(&text, i > 0 ? "," : "");
        buf_put(&text, json_string_value(value), json_string_length(value));
    }
    json_t *all = json_stringn(buf_str(&text), text.len);
    buf_close(&text);
    return all;
}

/* Where a query has an array, a form has one text, with commas. */
static int read_form(const char *body, size_t len, json_t **ret_data, struct err *err)
{
    const char *name;
    json_t *value;
    int rc = url_read_pairs(body, len, ret_data);
    if (rc != OK)
        return err_set(err, rc, "error parsing form data");
    json_object_foreach(*ret_data, name, value)
    {
        if (json_is_array(value))
            json_object_set_new(*ret_data, name, joined(value));
    }
    return OK;
}

static const char *kind_of(const json_t *value)
{
    if (json_number_text(value) != NULL)
        return "number";
    switch (json_typeof(value)) {
    case JSON_ARRAY:
        return "array";
    case JSON_STRING:
        return "string";
    case JSON_INTEGER:
    case JSON_REAL:
        return "number";
    default:
        return "bool";
    }
}

static int read_json(const char *body, size_t len, json_t **ret_data, struct err *err)
{
    json_t *data;
    int rc = json_parse_exactly(body, len, &data, err);
    if (rc != OK)
        return err_wrap(err, "failed to decode JSON input");
    if (json_is_null(data))
        data = json_object();
    if (!json_is_object(data)) {
        const char *kind = kind_of(data);
        json_decref(data);
        return err_set(err, ERR_INVALID,
                       "failed to decode JSON input: json: cannot unmarshal %s into Go value of type "
                       "map[string]interface {}",
                       kind);
    }
    *ret_data = data;
    return OK;
}

/* Bytes of another protocol: {"request": …, in base64}, as its GET has them in the path (RFC 6960, A.1). */
static bool is_ocsp(const char *content_type)
{
    return content_type != NULL && strcasecmp(content_type, "application/ocsp-request") == 0;
}

int params_read_body(const char *content_type, const char *body, size_t len, json_t **ret_data, struct err *err)
{
    size_t blanks = utf8_mark_size(body, len);
    if (is_ocsp(content_type)) {
        *ret_data = json_pack("{s:o}", "request", text_base64(body, len));
        return OK;
    }
    while (blanks < len && strchr(" \t\r\n", body[blanks]) != NULL && body[blanks] != '\0')
        blanks++;
    if (blanks == len) {
        *ret_data = json_object();
        return OK;
    }
    if (!is_form(content_type) || body[blanks] == '{' || body[blanks] == '[')
        return read_json(body, len, ret_data, err);
    return read_form(body, len, ret_data, err);
}
