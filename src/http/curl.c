/* SPDX-License-Identifier: Apache-2.0 */
#include "http/curl.h"

#include <stdlib.h>
#include <string.h>

#include "crypto/pem.h"
#include "http/keep_alive.h"
#include "http/trust.h"

CURL *curl_call_new(const char *url, long connect_ms, long total_ms, struct buf *answer)
{
    CURL *handle = must_have(curl_easy_init());
    curl_easy_setopt(handle, CURLOPT_URL, url);
    curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, connect_ms);
    curl_easy_setopt(handle, CURLOPT_TIMEOUT_MS, total_ms);
    curl_easy_setopt(handle, CURLOPT_QUICK_EXIT, 1L); /* or it waits for the name server beyond that */
    curl_easy_setopt(handle, CURLOPT_USERAGENT, "coffer");
    curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, buf_take);
    curl_easy_setopt(handle, CURLOPT_WRITEDATA, answer);
    trust_machine(handle, NULL);
    return handle;
}

void curl_call_free(CURL *handle)
{
    keep_alive_detach(handle);
    curl_easy_cleanup(handle);
}

void curl_set_pem(CURL *handle, CURLoption option, const char *pem)
{
    struct buf clean = BUF_INIT;
    if (pem == NULL || pem[0] == '\0')
        return;
    pem_clean(pem, strlen(pem), &clean);
    struct curl_blob blob = {clean.data, clean.len, CURL_BLOB_COPY};
    if (curl_easy_setopt(handle, option, &blob) != CURLE_OK) {
        curl_easy_setopt(handle, CURLOPT_CAINFO, "/dev/null");
        curl_easy_setopt(handle, CURLOPT_CAPATH, NULL);
    }
    buf_close(&clean);
}
