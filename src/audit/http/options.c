/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/http/options.h"

#include <stdlib.h>
#include <strings.h>

#include "base/duration.h"
#include "base/file.h"
#include "base/json.h"
#include "base/str.h"
#include "core/records/audit/audit.h"

#define TIMEOUT_MAX_MS  60000
#define FILE_MAX        (1 << 20)
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!#$%&'*+-.^_`|~"

/* ---- References ---- */

struct options_reader {
    struct audit_http_options *options;
    bool follows_references;
    struct err *err;
};

bool audit_http_is_reference(const char *text)
{
    return str_starts_with(text, "file://") || str_starts_with(text, "env://");
}

static int read_reference(const char *reference, struct buf *ret, struct err *err)
{
    if (str_starts_with(reference, "file://"))
        return file_read(reference + strlen("file://"), FILE_MAX, ret, err);
    const char *value = getenv(reference + strlen("env://"));
    if (value == NULL)
        return err_set(err, ERR_INVALID, "%.128s is not set", reference);
    buf_puts(ret, value);
    return OK;
}

static int follow_reference(struct options_reader *reader, const char *name, const char *reference,
                            const char **ret_text)
{
    struct buf text = BUF_INIT;
    struct err cause = {0};
    int rc = read_reference(reference, &text, &cause);
    while (text.len > 0 && (text.data[text.len - 1] == '\n' || text.data[text.len - 1] == '\r'))
        text.len--;
    if (rc == OK && text.len == 0)
        rc = err_set(&cause, ERR_INVALID, "%.128s is empty", reference);
    if (rc == OK)
        *ret_text = arena_strdup(&reader->options->arena, buf_str(&text));
    buf_close(&text);
    return rc == OK ? OK : err_set(reader->err, ERR_INVALID, "%s: %s", name, err_text(&cause));
}

/* Whoever may enable devices through the API must not be able to send the server's files or environment anywhere. */
static int resolve(struct options_reader *reader, const char *name, const char *given, const char **ret_text)
{
    if (audit_http_is_reference(given) && !reader->follows_references)
        return err_set(reader->err, ERR_INVALID, "%s: file:// and env:// work only in an audit stanza", name);
    if (audit_http_is_reference(given))
        return follow_reference(reader, name, given, ret_text);
    size_t skipped = str_starts_with(given, "string://") ? strlen("string://") : 0;
    *ret_text = arena_strdup(&reader->options->arena, given + skipped);
    return OK;
}

/* ---- Headers ---- */

/* A single value may stand for a list of one. Returns a new reference, or NULL. */
static json_t *values_of(json_t *given)
{
    json_t *value;
    size_t i;
    json_array_foreach(given, i, value) {
        if (!json_is_string(value))
            return NULL;
    }
    return json_is_array(given) ? json_incref(given) : json_is_string(given) ? json_pack("[O]", given) : NULL;
}

static bool is_header_name(const char *name)
{
    return name[0] != '\0' && name[strspn(name, NAME_CHARACTERS)] == '\0';
}

json_t *audit_http_parse_headers(const char *text)
{
    json_t *parsed, *given;
    const char *name;
    if (json_parse(text, strlen(text), &parsed, &(struct err){0}) != OK)
        return NULL;
    json_t *headers = json_object();
    bool is_valid = json_is_object(parsed);
    json_object_foreach(parsed, name, given)
        is_valid = is_valid && is_header_name(name) && json_object_set_new(headers, name, values_of(given)) == 0;
    json_decref(parsed);
    if (is_valid)
        return headers;
    json_decref(headers);
    return NULL;
}

static bool has_control_character(const char *text)
{
    for (; *text != '\0'; text++)
        if (((unsigned char)*text < ' ' && *text != '\t') || *text == 0x7f)
            return true;
    return false;
}

/* Returns the first header of that name, or the end of the list for NULL or if there is none. */
static const char **find_header(struct audit_http_options *options, const char *name)
{
    const char **line = options->headers;
    while (*line != NULL &&
           (name == NULL || strcspn(*line, ":;") != strlen(name) || strncasecmp(*line, name, strlen(name)) != 0))
        line++;
    return line;
}

/* libcurl takes "Name;" for an empty header. */
static int add_header(struct options_reader *reader, const char *name, const char *given)
{
    const char **end = find_header(reader->options, NULL), *value = "";
    if (end - reader->options->headers == AUDIT_HTTP_HEADERS_MAX)
        return err_set(reader->err, ERR_INVALID, "headers: there may be at most %d", AUDIT_HTTP_HEADERS_MAX);
    if (strcasecmp(name, "Content-Length") == 0 || strcasecmp(name, "Transfer-Encoding") == 0)
        return err_set(reader->err, ERR_INVALID, "headers: %s cannot be set", name);
    if (strcmp(given, AUDIT_REDACTED) == 0)
        return err_set(reader->err, ERR_INVALID, "headers: give the real value of %.64s, not the redacted one", name);
    int rc = resolve(reader, "headers", given, &value);
    if (rc == OK && has_control_character(value))
        rc = err_set(reader->err, ERR_INVALID, "headers: the value of %.64s has a control character", name);
    if (rc == OK)
        *end = arena_join(&reader->options->arena, name, value[0] != '\0' ? ": " : ";", value, NULL);
    return rc;
}

static int read_headers(struct options_reader *reader, const json_t *options)
{
    json_t *headers = audit_http_parse_headers(json_str(options, "headers", "{}")), *values;
    const char *name;
    int rc = OK;
    if (headers == NULL)
        return err_set(reader->err, ERR_INVALID, "failed to parse headers: write them as {\"Name\": [\"value\"]}");
    json_object_foreach(headers, name, values) {
        for (size_t i = 0; rc == OK && i < json_array_size(values); i++)
            rc = add_header(reader, name, json_string_value(json_array_get(values, i)));
    }
    json_decref(headers);
    const char **type = find_header(reader->options, "Content-Type");
    if (*type == NULL)
        *type =
            audit_http_takes_batches(options) ? "Content-Type: application/x-ndjson" : "Content-Type: application/json";
    return rc;
}

/* ---- The other options ---- */

static bool has_scheme(const char *uri, const char *scheme)
{
    return strncasecmp(uri, scheme, strlen(scheme)) == 0;
}

static int read_uri(struct options_reader *reader, const json_t *options)
{
    const char **uri = &reader->options->uri;
    int rc = resolve(reader, "uri", json_str(options, "uri", ""), uri);
    if (rc == OK && **uri == '\0')
        return err_set(reader->err, ERR_INVALID, "uri is required");
    if (rc == OK && !has_scheme(*uri, "http://") && !has_scheme(*uri, "https://"))
        return err_set(reader->err, ERR_INVALID, "failed to parse uri: it must begin with https:// or http://");
    if (rc == OK && (strstr(*uri, "//" AUDIT_REDACTED "@") != NULL || strstr(*uri, "?" AUDIT_REDACTED) != NULL))
        return err_set(reader->err, ERR_INVALID, "give the real uri, not the redacted one");
    return rc;
}

static int read_pem(struct options_reader *reader, const char *name, const char *given, const char **ret_pem)
{
    int rc = resolve(reader, name, given, ret_pem);
    if (rc == OK && **ret_pem != '\0' && strstr(*ret_pem, "-----BEGIN ") == NULL)
        return err_set(reader->err, ERR_INVALID, "%s must be PEM text, or file://PATH in an audit stanza", name);
    return rc;
}

static int check_tls(const struct audit_http_options *read, struct err *err)
{
    if ((*read->cert_pem == '\0') != (*read->key_pem == '\0'))
        return err_set(err, ERR_INVALID, "tls_client_cert and tls_client_key must be given together");
    bool expects_tls = *read->ca_pem != '\0' || *read->cert_pem != '\0' || *read->server_name != '\0';
    if (expects_tls && !has_scheme(read->uri, "https://"))
        return err_set(err, ERR_INVALID, "the options for TLS need a uri that begins with https://");
    return OK;
}

static int read_tls(struct options_reader *reader, const json_t *options)
{
    struct audit_http_options *read = reader->options;
    read->server_name = arena_strdup(&read->arena, json_str(options, "tls_server_name", ""));
    int rc = read_pem(reader, "tls_ca_cert", json_str(options, "tls_ca_cert", ""), &read->ca_pem);
    if (rc == OK)
        rc = read_pem(reader, "tls_client_cert", json_str(options, "tls_client_cert", ""), &read->cert_pem);
    if (rc == OK)
        rc = read_pem(reader, "tls_client_key", json_str(options, "tls_client_key", ""), &read->key_pem);
    return rc == OK ? check_tls(read, reader->err) : rc;
}

static int read_timeout(const json_t *options, int *ret_ms, struct err *err)
{
    int64_t ns;
    if (duration_parse_ns(json_str(options, "write_timeout", "5s"), &ns) != OK || ns / 1000000 < 1 ||
        ns / 1000000 > TIMEOUT_MAX_MS)
        return err_set(err, ERR_INVALID, "write_timeout must be from 1ms to 60s");
    *ret_ms = (int)(ns / 1000000);
    return OK;
}

int audit_http_bound_ms(const json_t *options)
{
    int ms;
    return read_timeout(options, &ms, NULL) == OK ? ms : TIMEOUT_MAX_MS; /* an invalid device does not open anyway */
}

bool audit_http_takes_batches(const json_t *options)
{
    return json_str_is(options, "batch", "true") || json_str_is(options, "batch", "1");
}

static int read_options(struct options_reader *reader, const json_t *options)
{
    static const char *const bools[] = {"true", "false", "1", "0", NULL};
    if (!str_is_one_of(json_str(options, "batch", "false"), bools))
        return err_set(reader->err, ERR_INVALID, "the option batch must be true or false");
    int rc = read_uri(reader, options);
    if (rc == OK)
        rc = read_headers(reader, options);
    if (rc == OK)
        rc = read_tls(reader, options);
    return rc == OK ? read_timeout(options, &reader->options->timeout_ms, reader->err) : rc;
}

int audit_http_read_options(const json_t *options, struct audit_http_options *ret, struct err *err)
{
    return read_options(&(struct options_reader){ret, .follows_references = true, .err = err}, options);
}

int audit_http_check_api_options(const json_t *options, struct err *err)
{
    struct audit_http_options read = {0};
    int rc = read_options(&(struct options_reader){&read, .follows_references = false, .err = err}, options);
    arena_close(&read.arena);
    return rc;
}
