/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_s3_call.c — see snapshot_s3_private.h. */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "aws/keys.h"
#include "http/curl.h"
#include "base/encoding.h"
#include "base/json.h"
#include "snapshot_store/snapshot_s3_private.h"

#define CONNECT_MS  10000L
#define STALLED_S   60L /* so long without a byte: given up */
#define LAST_DEED_S 5L
#define READ_SIZE   (64u << 10)

struct call {
    struct auto_job *job;
    const struct s3_request *request;
    CURL *curl;
    struct curl_slist *headers;
    off_t at; /* of the file */
    struct buf answer;
};

static size_t give_file(char *data, size_t size, size_t n, void *arg)
{
    struct call *call = arg;
    const struct file_range *file = call->request->file;
    uint64_t left = (uint64_t)(file->offset + (off_t)file->size - call->at);
    ssize_t got = pread(file->fd, data, size * n < left ? size * n : left, call->at);
    if (got < 0)
        return CURL_READFUNC_ABORT;
    call->at += got;
    return (size_t)got;
}

/* libcurl goes back when a server wants a request again. */
static int seek_file(void *arg, curl_off_t offset, int origin)
{
    struct call *call = arg;
    if (origin != SEEK_SET)
        return CURL_SEEKFUNC_FAIL;
    call->at = call->request->file->offset + offset;
    return CURL_SEEKFUNC_OK;
}

static int watch(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    const struct call *call = arg;
    (void)down_total, (void)down, (void)up_total, (void)up;
    return *call->job->is_off && !call->request->is_last_deed;
}

static void add_header(struct call *call, const char *name, const char *value)
{
    struct buf line = BUF_INIT;
    buf_printf(&line, "%s: %s", name, value);
    call->headers = curl_slist_append(call->headers, buf_str(&line));
    buf_close(&line);
}

/* The configuration's, or who this server is in AWS. */
static int set_credentials(struct call *call, struct err *err)
{
    const json_t *config = call->job->config;
    struct aws_keys keys = {.access_key = json_str(config, "aws_access_key_id", ""),
                            .secret_key = json_str(config, "aws_secret_access_key", ""),
                            .token = json_str(config, "aws_session_token", "")};
    char signing[80];
    struct arena arena;
    arena_init(&arena);
    int rc = aws_keys_are_whole(&keys) ? OK : aws_keys_find(&arena, &keys, err);
    if (rc == OK) {
        snprintf(signing, sizeof signing, "aws:amz:%s:s3", json_str(config, "aws_s3_region", S3_REGION));
        curl_easy_setopt(call->curl, CURLOPT_AWS_SIGV4, signing);
        curl_easy_setopt(call->curl, CURLOPT_USERNAME, keys.access_key);
        curl_easy_setopt(call->curl, CURLOPT_PASSWORD, keys.secret_key);
        if (keys.token[0] != '\0')
            add_header(call, "X-Amz-Security-Token", keys.token);
    }
    arena_close(&arena);
    return rc;
}

static void set_encryption(struct call *call)
{
    const json_t *config = call->job->config;
    const char *key = json_str(config, "aws_s3_kms_key", "");
    bool by_kms = json_flag(config, "aws_s3_enable_kms", false);
    if (!by_kms && !json_flag(config, "aws_s3_server_side_encryption", false))
        return;
    add_header(call, "x-amz-server-side-encryption", by_kms ? "aws:kms" : "AES256");
    if (by_kms && *key != '\0')
        add_header(call, "x-amz-server-side-encryption-aws-kms-key-id", key);
}

static void set_body(struct call *call)
{
    const struct s3_request *request = call->request;
    CURL *curl = call->curl;
    const char *text = request->text != NULL ? request->text : "";
    if (request->file != NULL) {
        call->at = request->file->offset;
        curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        curl_easy_setopt(curl, CURLOPT_READFUNCTION, give_file);
        curl_easy_setopt(curl, CURLOPT_READDATA, call);
        curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, seek_file);
        curl_easy_setopt(curl, CURLOPT_SEEKDATA, call);
        curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)request->file->size);
    } else if (strcmp(request->method, "POST") == 0) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)strlen(text));
        curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, text);
    }
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    add_header(call, "Content-Type", request->makes_object ? "application/gzip" : "application/octet-stream");
    if (request->makes_object)
        set_encryption(call);
}

static void call_open(struct call *call)
{
    CURL *curl = call->curl = curl_call_new(HOST_UNRESTRICTED, call->request->address, CONNECT_MS, 0, &call->answer);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, call->request->is_last_deed ? LAST_DEED_S : STALLED_S);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, watch);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, call);
    set_body(call);
}

static void call_close(struct call *call)
{
    curl_call_free(call->curl);
    curl_slist_free_all(call->headers);
    buf_close(&call->answer);
}

/* What stands between <name> and </name>, on one line; "" when it is not there. */
static void take_element(const char *text, const char *name, char *ret, size_t size)
{
    char open[32], close[32];
    snprintf(open, sizeof open, "<%s>", name);
    snprintf(close, sizeof close, "</%s>", name);
    const char *begin = strstr(text, open), *end = begin != NULL ? strstr(begin, close) : NULL;
    size_t len = 0;
    if (end != NULL)
        for (begin += strlen(open); begin < end && len + 1 < size; begin++)
            ret[len++] = (unsigned char)*begin < ' ' || *begin == 0x7f ? ' ' : *begin;
    ret[len] = '\0';
}

/* S3 may find an error only after it has answered with 200. */
static int perform(struct call *call, struct err *err)
{
    char code[64], message[S3_TEXT_MAX];
    long status = 0;
    curl_easy_setopt(call->curl, CURLOPT_HTTPHEADER, call->headers);
    CURLcode result = curl_easy_perform(call->curl);
    if (result != CURLE_OK)
        return err_set(err, ERR_UPSTREAM, "cannot reach S3: %s", curl_easy_strerror(result));
    curl_easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 == 2 && strstr(buf_str(&call->answer), "<Error>") == NULL)
        return OK;
    take_element(buf_str(&call->answer), "Code", code, sizeof code);
    take_element(buf_str(&call->answer), "Message", message, sizeof message);
    return err_set(err, ERR_UPSTREAM, "S3 answered with HTTP status %ld: %s %s", status, code, message);
}

/* ---- The body's sums ---- */

/*
 * SHA-256, which is signed; and MD5, without one of which a bucket with Object Lock takes nothing. Of the sums that do
 * for that, it is the one that all who speak S3's protocol know. OpenSSL may be set up to have none.
 */
struct sums {
    EVP_MD_CTX *sha256, *md5;
};

static EVP_MD_CTX *sum_new(const char *name)
{
    EVP_MD *kind = EVP_MD_fetch(NULL, name, NULL);
    EVP_MD_CTX *sum = kind != NULL ? must_have(EVP_MD_CTX_new()) : NULL;
    if (sum != NULL && EVP_DigestInit_ex(sum, kind, NULL) != 1)
        abort();
    EVP_MD_free(kind);
    return sum;
}

static void sums_add(struct sums *sums, const void *data, size_t len)
{
    if (EVP_DigestUpdate(sums->sha256, data, len) != 1 ||
        (sums->md5 != NULL && EVP_DigestUpdate(sums->md5, data, len) != 1))
        abort();
}

static bool add_file(struct sums *sums, const struct file_range *file)
{
    unsigned char buffer[READ_SIZE];
    for (uint64_t done = 0; done < file->size;) {
        uint64_t left = file->size - done;
        ssize_t n = pread(file->fd, buffer, left < sizeof buffer ? left : sizeof buffer, file->offset + (off_t)done);
        if (n <= 0)
            return false;
        sums_add(sums, buffer, (size_t)n);
        done += (uint64_t)n;
    }
    return true;
}

static void put_sums(struct call *call, struct sums *sums)
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    char text[2 * EVP_MAX_MD_SIZE + 1];
    unsigned len;
    if (EVP_DigestFinal_ex(sums->sha256, sum, &len) != 1)
        abort();
    hex_encode(sum, len, text);
    add_header(call, "x-amz-content-sha256", text);
    if (sums->md5 == NULL)
        return;
    if (EVP_DigestFinal_ex(sums->md5, sum, &len) != 1)
        abort();
    EVP_EncodeBlock((unsigned char *)text, sum, (int)len);
    add_header(call, "Content-MD5", text);
}

static int add_sums(struct call *call, struct err *err)
{
    const struct s3_request *request = call->request;
    struct sums sums = {must_have(sum_new("SHA256")), request->file != NULL ? sum_new("MD5") : NULL};
    bool is_read = request->file == NULL || add_file(&sums, request->file);
    if (request->text != NULL)
        sums_add(&sums, request->text, strlen(request->text));
    put_sums(call, &sums);
    EVP_MD_CTX_free(sums.sha256);
    EVP_MD_CTX_free(sums.md5);
    return is_read ? OK : err_set(err, ERR_IO, "the snapshot that was put together cannot be read");
}

int s3_run(struct auto_job *job, const struct s3_request *request, struct s3_answer *ret_answer, struct err *err)
{
    struct call call = {.job = job, .request = request};
    struct curl_header *etag;
    call_open(&call);
    int rc = add_sums(&call, err);
    if (rc == OK)
        rc = set_credentials(&call, err);
    if (rc == OK)
        rc = perform(&call, err);
    *ret_answer = (struct s3_answer){.etag = ""};
    if (rc == OK && curl_easy_header(call.curl, "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK)
        snprintf(ret_answer->etag, sizeof ret_answer->etag, "%s", etag->value);
    if (rc == OK)
        take_element(buf_str(&call.answer), "UploadId", ret_answer->upload_id, sizeof ret_answer->upload_id);
    call_close(&call);
    return rc;
}
