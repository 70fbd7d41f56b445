/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sts.c — passes on to STS what a client has signed. It goes where the configuration says, never where the client says;
 * and an answer counts only if it is what STS would answer.
 */
#include <string.h>

#include "auth/aws/aws_auth_private.h"
#include "core/engine/request.h"
#include "http/curl.h"
#include "base/json.h"
#include "http/keep_alive.h"

#define CONNECT_MS 5000L
#define CALL_MS    10000L
#define GLOBAL_URL "https://sts.amazonaws.com/"

/* As us-east-1. In the place of a region, the name of another service would make the address one of its hosts. */
static bool is_region(const char *text)
{
    size_t words = strspn(text, "abcdefghijklmnopqrstuvwxyz-"), digits = strspn(text + words, "0123456789");
    return words > 0 && text[words - 1] == '-' && digits > 0 && text[words + digits] == '\0';
}

static int find_target(struct request *req, const json_t *config, const struct signed_request *signed_request,
                       const char **ret_url)
{
    bool by_client = json_flag(config, "use_sts_region_from_client", false);
    const char *endpoint = json_str(config, "sts_endpoint", ""), *query = signed_request->query;
    const struct aws_account account = {.region = by_client ? signed_request->region : "",
                                        .sts_endpoint = by_client ? "" : endpoint};
    struct aws_target target = {.url = GLOBAL_URL};
    struct err err = {0};
    if (by_client && !is_region(signed_request->region))
        return fail(req, ERR_INVALID, "the request is signed for \"%.64s\", which is not a region",
                    signed_request->region);
    if ((by_client || endpoint[0] != '\0') && aws_target_of(&account, AWS_STS, &target, &err) != OK)
        return fail_with(req, &err);
    if (curl_check_url(namespace_host_access(req), target.url, &err) != OK)
        return fail_with(req, &err);
    *ret_url = arena_join(&req->arena, target.url, query[0] != '\0' ? "?" : "", query, NULL);
    return OK;
}

static struct curl_slist *headers_of(const struct signed_request *signed_request)
{
    struct buf line = BUF_INIT;
    struct curl_slist *list = NULL;
    const char *name;
    json_t *value;
    buf_printf(&line, "Host: %s", signed_request->host);
    list = curl_slist_append(list, buf_str(&line));
    list = curl_slist_append(list, "Expect:");
    json_object_foreach((json_t *)signed_request->headers, name, value)
    {
        buf_clear(&line);
        buf_printf(&line, "%s: %s", name, json_string_value(value));
        list = curl_slist_append(list, buf_str(&line));
    }
    buf_close(&line);
    return list;
}

/* ---- The answer ---- */

static int read_caller(struct request *req, const struct aws_xml *xml, struct principal *ret)
{
#define RESULT "GetCallerIdentityResponse/GetCallerIdentityResult/"
    const char *arn = aws_xml_only_text(xml, RESULT "Arn"), *id = aws_xml_only_text(xml, RESULT "UserId"),
               *account = aws_xml_only_text(xml, RESULT "Account");
    if (arn == NULL || id == NULL || account == NULL)
        return fail(req, ERR_INVALID, "error making upstream request: body of GetCallerIdentity is invalid");
    int rc = principal_parse(req, arn, ret);
    if (rc == OK && strcmp(ret->account, account) != 0)
        return fail(req, ERR_INVALID, "error making upstream request: body of GetCallerIdentity is invalid");
    ret->id = arena_strndup(&req->arena, id, strcspn(id, ":")); /* behind it is the session */
    return rc;
}

/* A namespace could point sts_endpoint at a page that only the server can reach: it gets STS's errors and no others. */
static bool may_repeat(const struct request *req, const struct buf *answer)
{
    struct aws_xml *xml = NULL;
    if (answer->len == 0 || namespace_host_access(req).is_unrestricted)
        return answer->len > 0;
    bool is_of_sts = aws_xml_parse(answer->data, answer->len, &xml, NULL) == OK &&
                     aws_xml_only_text(xml, "ErrorResponse/Error/Code") != NULL;
    aws_xml_free(xml);
    return is_of_sts;
}

static int read_answer(struct request *req, long status, const char *type, const struct buf *answer,
                       struct principal *ret)
{
    struct aws_xml *xml = NULL;
    if (status != 200)
        return fail(req, status >= 500 ? ERR_UPSTREAM : ERR_INVALID,
                    "error making upstream request: received error code %ld from STS: %.400s", status,
                    may_repeat(req, answer) ? (const char *)answer->data : "");
    if (type == NULL || strncmp(type, "text/xml", 8) != 0 || (type[8] != '\0' && type[8] != ';') ||
        aws_xml_parse(answer->data, answer->len, &xml, NULL) != OK)
        return fail(req, ERR_INVALID, "error making upstream request: body of GetCallerIdentity is invalid");
    int rc = read_caller(req, xml, ret);
    aws_xml_free(xml);
    return rc;
}

int signed_request_send(struct request *req, const json_t *config, const struct signed_request *signed_request,
                        struct principal *ret_caller)
{
    struct buf answer = BUF_INIT;
    const char *url, *type = NULL;
    long status = 0;
    int rc = find_target(req, config, signed_request, &url);
    if (rc == OK)
        rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    CURL *curl = curl_call_new(namespace_host_access(req), url, CONNECT_MS, CALL_MS, &answer);
    struct curl_slist *headers = headers_of(signed_request);
    keep_alive_attach(curl, namespace_host_access(req), url, (const char *[]){NULL});
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    if (signed_request->body != NULL)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, signed_request->body);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(curl, CURLINFO_CONTENT_TYPE, &type);
    buf_str(&answer);
    rc = code == CURLE_OK ? read_answer(req, status, type, &answer, ret_caller)
                          : fail(req, ERR_UPSTREAM, "error making upstream request: %s", curl_call_strerror(code));
    curl_call_free(curl);
    curl_slist_free_all(headers);
    buf_close(&answer);
    return rc;
}
