/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/fetch.h"

#include <stdlib.h>
#include <string.h>

#include "base/encoding.h"
#include "http/curl.h"
#include "base/json.h"
#include "http/keep_alive.h"
#include "http/trust.h"
#include "core/engine/request.h"

#define CONNECT_MS 5000L
#define CALL_MS    10000L

/* Instead of whom the machine trusts, whose directory of certificates would hold besides. */
static void trust(CURL *curl, const struct fetch *fetch)
{
    if (fetch->ca_pem == NULL || fetch->ca_pem[0] == '\0')
        return;
    if (fetch->trusts_machine) {
        trust_machine(curl, fetch->ca_pem);
        return;
    }
    curl_set_pem(curl, CURLOPT_CAINFO_BLOB, fetch->ca_pem);
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
}

struct answer {
    struct buf *text;
    size_t size_max;
};

static size_t take(char *data, size_t size, size_t n, void *arg)
{
    struct answer *answer = arg;
    if (size * n > answer->size_max - answer->text->len)
        return 0;
    buf_put(answer->text, data, size * n);
    return size * n;
}

static CURL *call_new(struct host_access host, const struct fetch *fetch, struct answer *answer)
{
    const char *const settings[] = {fetch->ca_pem != NULL ? fetch->ca_pem : "", fetch->trusts_machine ? "+" : "", NULL};
    CURL *curl = curl_call_new(host, fetch->url, CONNECT_MS, CALL_MS, answer->text);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer);
    trust(curl, fetch);
    if (!fetch->is_once)
        keep_alive_attach(curl, host, fetch->url, settings);
    return curl;
}

/* As a plain header: libcurl would store credentials that are given as options with the connection. */
static struct curl_slist *authorization_of(const struct fetch *fetch)
{
    struct buf line = BUF_INIT;
    if (fetch->basic != NULL) {
        char *encoded = must_have(malloc(BASE64_SIZE(strlen(fetch->basic))));
        base64_encode(fetch->basic, strlen(fetch->basic), encoded);
        buf_printf(&line, "Authorization: Basic %s", encoded);
        free(encoded);
    } else if (fetch->bearer != NULL) {
        buf_printf(&line, "Authorization: Bearer %s", fetch->bearer);
    }
    struct curl_slist *headers = line.len > 0 ? curl_slist_append(NULL, buf_str(&line)) : NULL;
    buf_close(&line);
    return headers;
}

/* ret_headers and ret_text last until the call is over. */
static void set_request(CURL *curl, const struct fetch *fetch, struct curl_slist **ret_headers, char **ret_text)
{
    *ret_headers = authorization_of(fetch);
    *ret_text = NULL;
    if (fetch->body != NULL) {
        *ret_headers = curl_slist_append(*ret_headers, "Content-Type: application/json");
        *ret_text = json_format(fetch->body);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, *ret_text);
    } else if (fetch->form != NULL) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, fetch->form);
    } else if (fetch->bytes != NULL) {
        *ret_headers = curl_slist_append(*ret_headers, fetch->bytes_type);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)fetch->bytes_len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, fetch->bytes);
    }
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, *ret_headers);
}

/* Whoever logs in may have written it: a line of his own would be another header, or another request. */
static bool is_one_word(const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++)
        if (*at <= ' ' || *at >= 0x7f)
            return false;
    return true;
}

static void take_headers(CURL *curl, json_t *headers)
{
    const char *name;
    json_t *value;
    struct curl_header *header;
    json_object_foreach(headers, name, value)
    {
        if (curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK)
            json_object_set_new(headers, name, json_string(header->value));
    }
}

int fetch_bytes(struct request *req, const struct fetch *fetch, int *ret_status, struct buf *ret_answer,
                struct err *err)
{
    struct answer answer = {.text = ret_answer, .size_max = fetch->size_max != 0 ? fetch->size_max : BUF_TAKE_MAX};
    struct curl_slist *headers;
    char *text;
    const struct host_access host = namespace_host_access(req);
    long status = 0;
    int rc = request_still_leading(req);
    if (rc != OK)
        return err_set(err, rc, "%s", err_text(&req->err));
    if (fetch->bearer != NULL && !is_one_word(fetch->bearer))
        return err_set(err, ERR_INVALID, "a token must contain only ASCII characters, and no spaces");
    if ((rc = curl_check_url(host, fetch->url, err)) != OK)
        return rc;
    CURL *curl = call_new(host, fetch, &answer);
    set_request(curl, fetch, &headers, &text);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    take_headers(curl, fetch->headers);
    curl_call_free(curl);
    curl_slist_free_all(headers);
    json_text_free(text);
    *ret_status = (int)status;
    return code == CURLE_OK ? OK
                            : err_set(err, ERR_UPSTREAM, "cannot reach %s: %s", fetch->url, curl_call_strerror(code));
}

int fetch_json(struct request *req, const struct fetch *fetch, int *ret_status, json_t **ret_answer, struct err *err)
{
    struct buf answer = BUF_INIT;
    struct err why = {0};
    int rc = fetch_bytes(req, fetch, ret_status, &answer, err);
    if (rc == OK && json_parse((const char *)answer.data, answer.len, ret_answer, &why) != OK)
        rc = err_set(err, ERR_UPSTREAM, "%s responded with HTTP status %d, and without valid JSON", fetch->url,
                     *ret_status);
    buf_close(&answer);
    return rc;
}
