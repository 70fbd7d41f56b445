/* SPDX-License-Identifier: Apache-2.0 */
#include "aws/kms.h"

#include <string.h>

#include "aws/client_private.h"
#include "aws/echo.h"
#include "http/curl.h"
#include "base/json.h"

#define CONNECT_MS 3000L
#define CALL_MS    8000L

int aws_kms_open(struct arena *arena, const struct aws_account *account, struct aws_kms *ret, struct err *err)
{
    *ret = (struct aws_kms){.arena = arena, .account = account};
    int rc = aws_target_of(account, AWS_KMS, &ret->target, err);
    if (rc == OK)
        rc = aws_account_permit(account, err);
    return rc == OK ? aws_account_keys(arena, account, NULL, &ret->keys, err) : rc;
}

/* What it says when it does not want to: {"__type": "com.amazonaws.kms#NotFoundException", "message": "…"} */
static int read_answer(struct aws_kms *kms, long status, const struct buf *text, json_t **ret_answer, struct err *err)
{
    json_t *answer = NULL;
    if (json_parse((const char *)text->data, text->len, &answer, NULL) != OK)
        return err_set(err, ERR_UPSTREAM, "KMS responded with HTTP status %ld, and without valid JSON", status);
    if (status == 200) {
        *ret_answer = answer;
        return OK;
    }
    const char *type = json_str(answer, "__type", ""), *hash = strchr(type, '#');
    kms->is_throttled = status == 429 || strcmp(hash != NULL ? hash + 1 : type, "ThrottlingException") == 0;
    int rc = err_set(err, status >= 500 ? ERR_UPSTREAM : ERR_INVALID, "KMS refuses: %.64s: %.300s",
                     hash != NULL ? hash + 1 : type, json_str(answer, "message", json_str(answer, "Message", "")));
    json_decref(answer);
    return aws_cut_echo(rc, err);
}

static int call_once(struct aws_kms *kms, const char *action, const json_t *body, json_t **ret_answer, struct err *err)
{
    struct buf answer = BUF_INIT;
    struct curl_slist *headers = NULL;
    char *text = json_format(body);
    long status = 0;
    kms->is_throttled = false;
    CURL *curl = aws_curl_new(kms->account->host, kms->target.url, CONNECT_MS, CALL_MS, &answer);
    aws_add_header(&headers, "Content-Type", "application/x-amz-json-1.1");
    aws_add_header(&headers, "X-Amz-Target", arena_join(kms->arena, "TrentService.", action, NULL));
    aws_sign(curl, &kms->target, &kms->keys, &headers);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, text);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    int rc = code == CURLE_OK
                 ? read_answer(kms, status, &answer, ret_answer, err)
                 : err_set(err, ERR_UPSTREAM, "cannot reach %s: %s", kms->target.url, curl_call_strerror(code));
    curl_call_free(curl);
    curl_slist_free_all(headers);
    json_text_free(text);
    buf_close(&answer);
    return rc;
}

/* A revoked session looks like one that lacks a permission, so any refusal is a reason to try a new one. */
static bool replace_session(struct aws_kms *kms)
{
    struct aws_keys fresh;
    if (kms->keys.end_s == 0 ||
        aws_account_keys(kms->arena, kms->account, kms->keys.access_key, &fresh, &(struct err){0}) != OK ||
        strcmp(fresh.access_key, kms->keys.access_key) == 0)
        return false;
    kms->keys = fresh;
    return true;
}

int aws_kms_call(struct aws_kms *kms, const char *action, const json_t *body, json_t **ret_answer, struct err *err)
{
    struct err why = {0};
    int rc = call_once(kms, action, body, ret_answer, &why);
    if (rc == ERR_INVALID && !kms->is_throttled && replace_session(kms))
        return call_once(kms, action, body, ret_answer, err);
    return rc == OK ? OK : err_set(err, rc, "%s", err_text(&why));
}
