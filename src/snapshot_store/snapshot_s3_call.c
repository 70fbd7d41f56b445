/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_s3_call.c — sends one request to S3, and checks that the response confirms it. */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "aws/echo.h"
#include "aws/identity.h"
#include "aws/signature.h"
#include "http/curl.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/utf8.h"
#include "snapshot_store/snapshot_s3_private.h"

#define CONNECT_MS       10000L
#define STALLED_MS       60000 /* without a byte in either direction */
#define ABORT_STALLED_MS 5000  /* an upload is aborted even when the job is off, so somebody may be waiting */
#define TEST_STALLED_MS  3000
#define WITHOUT_FILE_MS  1800000L /* S3 sends blanks while it completes an upload, which can take several minutes */
#define READ_SIZE        (64u << 10)
#define ERROR_TEXT_MAX   256

/* S3 may send 200 before it knows the result, and other servers send 200 for anything: a status proves nothing. */
static const struct action {
    const char *name, *method;
    bool makes_object;   /* then the request says how the object is encrypted */
    const char *element; /* of the body, that confirms it; NULL: the body must be empty */
    bool needs_etag;     /* as a header */
    long only_status;    /* the only one that confirms it; 0: any of 2xx */
    const char *gone;    /* the error code that means that there is nothing to delete */
} actions[] = {
    [S3_PUT] = {"PutObject", "PUT", .makes_object = true, .needs_etag = true},
    [S3_HEAD] = {"HeadObject", "HEAD"},
    [S3_DELETE] = {"DeleteObject", "DELETE", .gone = "NoSuchKey"},
    [S3_BEGIN_UPLOAD] = {"CreateMultipartUpload", "POST", .makes_object = true, .element = "UploadId"},
    [S3_PUT_PART] = {"UploadPart", "PUT", .needs_etag = true},
    [S3_COMPLETE_UPLOAD] = {"CompleteMultipartUpload", "POST", .element = "ETag"},
    [S3_ABORT_UPLOAD] = {"AbortMultipartUpload", "DELETE", .only_status = 204},
};

struct call {
    struct auto_job *job;
    const struct s3_request *request;
    const struct action *action;
    CURL *curl;
    struct aws_request http;
    off_t at;         /* of the file */
    curl_off_t moved; /* bytes in both directions */
    int64_t moved_ms, stalled_ms;
    bool has_stalled;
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

/* libcurl's own check of the speed would give up on a response that consists of a blank every few seconds. */
static int watch(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    struct call *call = arg;
    (void)down_total, (void)up_total;
    if (down + up != call->moved) {
        call->moved = down + up;
        call->moved_ms = clock_steady_ms();
    }
    call->has_stalled = clock_steady_ms() - call->moved_ms > call->stalled_ms;
    return call->has_stalled || (*call->job->is_off && call->request->action != S3_ABORT_UPLOAD);
}

static void add_header(struct call *call, const char *name, const char *value)
{
    aws_add_header(&call->http, name, value);
}

static int sign(struct call *call, struct err *err)
{
    const struct aws_account account = s3_account(call->job->config);
    struct aws_target target;
    struct aws_keys keys;
    struct arena arena;
    arena_init(&arena);
    int rc = aws_target_of(&account, AWS_S3, &target, err);
    if (rc == OK)
        rc = aws_account_keys(&arena, &account, NULL, &keys, err);
    if (rc == OK) {
        call->http.region = target.region;
        call->http.service = target.service;
        aws_sign(&call->http, &keys);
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
    } else if (strcmp(call->action->method, "POST") == 0) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)strlen(text));
        curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, text);
    }
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call->action->method);
    if (request->action == S3_HEAD)
        curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    add_header(call, "Content-Type", call->action->makes_object ? "application/gzip" : "application/octet-stream");
    if (call->action->makes_object)
        set_encryption(call);
}

static void call_open(struct call *call)
{
    const struct s3_request *request = call->request;
    CURL *curl = call->curl = aws_curl_new(HOST_UNRESTRICTED, request->address, CONNECT_MS,
                                           request->file != NULL ? 0 : WITHOUT_FILE_MS, &call->answer);
    call->http = (struct aws_request){.method = call->action->method, .url = request->address};
    call->stalled_ms = failpoint("s3.impatient")            ? TEST_STALLED_MS
                       : request->action == S3_ABORT_UPLOAD ? ABORT_STALLED_MS
                                                            : STALLED_MS;
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, watch);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, call);
    set_body(call);
}

static void call_close(struct call *call)
{
    curl_call_free(call->curl);
    curl_slist_free_all(call->http.headers);
    buf_close(&call->answer);
}

/* ---- The response ---- */

/* For an error message: cut short, and on one line. "" if there is no such element, or no XML. */
static void copy_element(const struct aws_xml *xml, const char *name, char ret[ERROR_TEXT_MAX])
{
    snprintf(ret, ERROR_TEXT_MAX, "%s", xml != NULL ? aws_xml_text(xml, name) : "");
    utf8_mend(ret);
    for (char *c = ret; *c != '\0'; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            *c = ' ';
}

/* Returns the ETag or the upload's ID, whole, or "" if the action has neither. NULL if it is not confirmed. */
static const char *confirmation_of(struct call *call, long status, const char *body, const struct aws_xml *xml)
{
    const struct action *action = call->action;
    struct curl_header *etag;
    if (action->element != NULL)
        return xml != NULL && *aws_xml_text(xml, action->element) != '\0' ? aws_xml_text(xml, action->element) : NULL;
    if (body[0] != '\0' || (action->only_status != 0 && status != action->only_status))
        return NULL;
    if (!action->needs_etag)
        return "";
    bool has_etag = curl_easy_header(call->curl, "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK;
    return has_etag && etag->value[0] != '\0' ? etag->value : NULL;
}

static int take_confirmation(struct call *call, long status, const char *body, const struct aws_xml *xml,
                             struct err *err)
{
    const char *result = confirmation_of(call, status, body, xml);
    if (result == NULL)
        return err_set(err, ERR_UPSTREAM, "S3 answered with HTTP status %ld, but did not confirm %s", status,
                       call->action->name);
    if (call->request->result != NULL)
        buf_puts(call->request->result, result);
    return OK;
}

static int judge(struct call *call, const char *body, const struct aws_xml *xml, struct s3_answer *answer,
                 struct err *err)
{
    char code[ERROR_TEXT_MAX], message[ERROR_TEXT_MAX];
    bool is_error = xml != NULL && aws_xml_only_text(xml, "Error") != NULL;
    if (answer->status / 100 == 2 && !is_error)
        return take_confirmation(call, answer->status, body, xml, err);
    copy_element(xml, "Code", code);
    copy_element(xml, "Message", message);
    if (answer->status == 404 && call->action->gone != NULL && strcmp(code, call->action->gone) == 0)
        return OK;
    err_set(err, ERR_UPSTREAM, "S3 answered with HTTP status %ld: %.63s %s", answer->status, code, message);
    return aws_cut_echo(ERR_UPSTREAM, err);
}

static int read_answer(struct call *call, struct s3_answer *answer, struct err *err)
{
    struct aws_xml *xml = NULL;
    const char *body = buf_str(&call->answer);
    body += strspn(body, " \t\r\n");
    curl_easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &answer->status);
    if (aws_xml_parse(body, strlen(body), &xml, NULL) != OK)
        xml = NULL;
    int rc = judge(call, body, xml, answer, err);
    aws_xml_free(xml);
    return rc;
}

static int perform(struct call *call, struct s3_answer *answer, struct err *err)
{
    curl_easy_setopt(call->curl, CURLOPT_HTTPHEADER, call->http.headers);
    call->moved_ms = clock_steady_ms();
    CURLcode result = curl_call_perform(call->curl);
    if (result == CURLE_OK)
        return read_answer(call, answer, err);
    return err_set(err, ERR_UPSTREAM, "cannot reach S3: %s",
                   curl_easy_strerror(call->has_stalled ? CURLE_OPERATION_TIMEDOUT : result));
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
    hex_encode(sum, len, call->http.body_hash);
    add_header(call, "x-amz-content-sha256", call->http.body_hash);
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
    struct call call = {.job = job, .request = request, .action = &actions[request->action]};
    *ret_answer = (struct s3_answer){0};
    call_open(&call);
    int rc = add_sums(&call, err);
    if (rc == OK)
        rc = sign(&call, err);
    if (rc == OK)
        rc = perform(&call, ret_answer, err);
    call_close(&call);
    return rc;
}
