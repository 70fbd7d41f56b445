/* SPDX-License-Identifier: Apache-2.0 */
#include "aws/kms.h"

#include <stdio.h>
#include <string.h>

#include "aws/partition.h"
#include "http/curl.h"
#include "base/json.h"

#define CONNECT_MS 3000L
#define CALL_MS    8000L

/* A bare host is spoken to over TLS, too. */
static void put_url(const struct aws_kms *kms, struct buf *ret)
{
    if (kms->endpoint[0] != '\0')
        buf_printf(ret, "%s%s/", strstr(kms->endpoint, "://") == NULL ? "https://" : "", kms->endpoint);
    else
        buf_printf(ret, "https://kms.%s.%s/", kms->region, aws_partition_of(kms->region)->domain);
}

static struct curl_slist *put_header(struct curl_slist *headers, const char *name, const char *value)
{
    struct buf line = BUF_INIT;
    buf_printf(&line, "%s: %s", name, value);
    headers = curl_slist_append(headers, buf_str(&line));
    buf_close(&line);
    return headers;
}

static struct curl_slist *headers_of(const struct aws_kms *kms, const char *action)
{
    char target[64];
    snprintf(target, sizeof target, "TrentService.%s", action);
    struct curl_slist *headers = put_header(NULL, "Content-Type", "application/x-amz-json-1.1");
    headers = put_header(headers, "X-Amz-Target", target);
    return kms->keys.token[0] != '\0' ? put_header(headers, "X-Amz-Security-Token", kms->keys.token) : headers;
}

/* What it says when it does not want to: {"__type": "com.amazonaws.kms#NotFoundException", "message": "…"} */
static int read_answer(long status, const struct buf *text, json_t **ret_answer, struct err *err)
{
    json_t *answer = NULL;
    if (json_parse((const char *)text->data, text->len, &answer, NULL) != OK)
        return err_set(err, ERR_UPSTREAM, "KMS responded with HTTP status %ld, and without valid JSON", status);
    if (status == 200) {
        *ret_answer = answer;
        return OK;
    }
    const char *type = json_str(answer, "__type", ""), *hash = strchr(type, '#');
    int rc = err_set(err, status >= 500 ? ERR_UPSTREAM : ERR_INVALID, "KMS refuses: %.64s: %.300s",
                     hash != NULL ? hash + 1 : type, json_str(answer, "message", json_str(answer, "Message", "")));
    json_decref(answer);
    return rc;
}

int aws_kms_call(const struct aws_kms *kms, const char *action, const json_t *body, json_t **ret_answer,
                 struct err *err)
{
    struct buf url = BUF_INIT, answer = BUF_INIT;
    struct curl_slist *headers = headers_of(kms, action);
    char *text = json_format(body), signing[80];
    long status = 0;
    put_url(kms, &url);
    CURL *curl = curl_call_new(HOST_UNRESTRICTED, buf_str(&url), CONNECT_MS, CALL_MS, &answer);
    snprintf(signing, sizeof signing, "aws:amz:%.40s:kms", kms->region);
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, signing);
    curl_easy_setopt(curl, CURLOPT_USERNAME, kms->keys.access_key);
    curl_easy_setopt(curl, CURLOPT_PASSWORD, kms->keys.secret_key);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, text);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    int rc = code == CURLE_OK
                 ? read_answer(status, &answer, ret_answer, err)
                 : err_set(err, ERR_UPSTREAM, "cannot reach %s: %s", buf_str(&url), curl_easy_strerror(code));
    curl_call_free(curl);
    curl_slist_free_all(headers);
    json_text_free(text);
    buf_close(&url);
    buf_close(&answer);
    return rc;
}
