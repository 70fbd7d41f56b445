/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command/login_aws.h"

#include <string.h>

#include "aws/signature.h"
#include "base/text.h"
#include "cli/client/api.h"

/* The question "who am I?" to STS, which the server asks on the client's behalf. */
#define QUESTION_URL  "https://sts.amazonaws.com/"
#define QUESTION_BODY "Action=GetCallerIdentity&Version=2011-06-15"

/* The pairs come first. */
static int find_keys(struct cli *cli, const json_t *config, struct aws_keys *ret)
{
    struct err err = {0};
    *ret = (struct aws_keys){.access_key = json_str(config, "aws_access_key_id", ""),
                             .secret_key = json_str(config, "aws_secret_access_key", ""),
                             .token = json_str(config, "aws_security_token", "")};
    if (aws_keys_are_whole(ret) || aws_keys_find(&cli->arena, ret, &err) == OK)
        return EXIT_OK;
    return cli_refuse("Error authenticating: %s", err_text(&err));
}

/* Returns the signed headers as Vault's clients send them: an object of lists. */
static json_t *sign_question(const json_t *config, const struct aws_keys *keys)
{
    struct aws_request request = {
        .method = "POST", .url = QUESTION_URL, .region = json_str(config, "region", "us-east-1"), .service = "sts"};
    json_t *headers = json_object();
    aws_hash(QUESTION_BODY, strlen(QUESTION_BODY), request.body_hash);
    aws_add_header(&request, "Content-Type", "application/x-www-form-urlencoded; charset=utf-8");
    aws_add_header(&request, "X-Vault-AWS-IAM-Server-ID", json_str(config, "header_value", ""));
    aws_sign(&request, keys);
    for (const struct curl_slist *line = request.headers; line != NULL; line = line->next) {
        size_t len = strcspn(line->data, ":");
        json_object_setn_new(headers, line->data, len, json_pack("[s]", line->data + len + 2));
    }
    curl_slist_free_all(request.headers);
    return headers;
}

int login_with_aws(struct cli *cli, const char *mount, json_t *config, json_t **ret_secret)
{
    struct aws_keys keys;
    int code = find_keys(cli, config, &keys);
    if (code)
        return code;
    json_t *headers = cli_keep(cli, sign_question(config, &keys));
    char *text = json_dumps(headers, JSON_COMPACT);
    json_t *body =
        json_pack("{s:s, s:s, s:o, s:o, s:o}", "role", json_str(config, "role", ""), "iam_http_request_method", "POST",
                  "iam_request_url", text_base64(QUESTION_URL, strlen(QUESTION_URL)), "iam_request_body",
                  text_base64(QUESTION_BODY, strlen(QUESTION_BODY)), "iam_request_headers",
                  text_base64(text, strlen(text)));
    json_text_free(text);
    api_set_token(cli, "");
    if (api_write(cli, cli_printf(cli, "auth/%s/login", mount), body, ret_secret))
        return cli_fail(cli, "Error authenticating");
    return EXIT_OK;
}
