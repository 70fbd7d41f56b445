/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/path.h"

#include <stdbool.h>
#include <string.h>

#include "base/api_path.h"
#include "base/url.h"
#include "base/utf8.h"

/*
 * A question by OCSP (RFC 6960, appendix A.1) is base64, in which two slashes may follow each other. Then it is written
 * in the alphabet for names (RFC 4648, section 5), so that it is one segment.
 */
static void spare_ocsp(char *path)
{
    char *question = strstr(path, "/ocsp/");
    if (question == NULL || strstr(question + strlen("/ocsp/"), "//") == NULL)
        return;
    for (question += strlen("/ocsp/"); *question != '\0'; question++)
        if (*question == '/')
            *question = '_';
}

static int decode(const char *raw, char *ret, size_t size, struct err *err)
{
    size_t len = strlen(raw);
    if (len < size && utf8_plain_length(raw, len) == len && strchr(raw, '%') == NULL) { /* nearly all */
        memcpy(ret, raw, len + 1);
        return OK;
    }
    int rc = url_unescape(raw, len, false, ret, size, &len);
    if (rc == ERR_TOO_LARGE)
        return err_set(err, rc, "the path is too long");
    if (rc != OK)
        return err_set(err, rc, "the path is not UTF-8, or not well encoded");
    return api_path_check_characters(ret, len, err);
}

int path_canonical(const char *raw, char *ret, size_t size, struct err *err)
{
    int rc = decode(raw, ret, size, err);
    if (rc != OK)
        return rc;
    spare_ocsp(ret);
    return api_path_check_segments(ret, err);
}

bool path_has_double_slash(const char *raw)
{
    return strstr(raw, "//") != NULL;
}

void path_squeeze_slashes(const char *raw, char *ret)
{
    for (; *raw != '\0'; raw++) {
        if (raw[0] != '/' || raw[1] != '/')
            *ret++ = *raw;
    }
    *ret = '\0';
}
