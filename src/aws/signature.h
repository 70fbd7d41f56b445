/* SPDX-License-Identifier: Apache-2.0 */
/*
 * signature.h — Signature Version 4. libcurl's own does not do: version 8.14 signs "%2B" in a query wrongly, and none
 * signs a request that somebody else will send.
 * https://docs.aws.amazon.com/IAM/latest/UserGuide/create-signed-request.html
 */
#ifndef COFFER_AWS_SIGNATURE_H
#define COFFER_AWS_SIGNATURE_H

#include <curl/curl.h>

#include "aws/keys.h"

#define AWS_HASH_SIZE 65

struct aws_request {
    const char *method;
    const char *url; /* it is signed as it is, so its query must be sorted and percent-encoded */
    const char *region, *service;
    char body_hash[AWS_HASH_SIZE];
    struct curl_slist *headers; /* the caller frees them */
};

/* SHA-256, in hex. */
void aws_hash(const void *data, size_t size, char ret[AWS_HASH_SIZE]);
/* Trims the value, and turns each run of white space into one blank, as it is signed. Skips an empty value. */
void aws_add_header(struct aws_request *request, const char *name, const char *value);
/*
 * Signs all headers, and adds Host, X-Amz-Date, the session token and Authorization. Does nothing without an access
 * key, or with a URL that libcurl will refuse anyway.
 */
void aws_sign(struct aws_request *request, const struct aws_keys *keys);

#endif
