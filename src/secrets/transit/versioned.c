/* SPDX-License-Identifier: Apache-2.0 */
/* versioned.c — texts that say which version of a key made them: "vault:v1:…". */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/json_text.h"
#include "secrets/transit/transit_private.h"

#define PREFIX "vault:v"

const struct versioned_kind versioned_ciphertext = {
    .name = "ciphertext",
    .no_prefix = "invalid ciphertext: no prefix",
    .too_old = "ciphertext or signature version is disallowed by policy (too old)",
    .no_base64 = "invalid ciphertext: could not decode base64",
    .began_at_0 = true,
};
const struct versioned_kind versioned_signature = {
    .name = "signature",
    .no_prefix = "invalid signature: no prefix",
    .too_old = "ciphertext or signature version is disallowed by policy (too old)",
    .no_base64 = "invalid base64 signature value",
};
const struct versioned_kind versioned_hmac = {
    .name = "HMAC",
    .no_prefix = "invalid HMAC to verify: no prefix",
    .too_old = "cannot verify HMAC: version is too old (disallowed by policy)",
    .no_base64 = "unable to decode verification HMAC as base64: illegal base64 data",
};

static int read_version(const json_t *key, const struct versioned_kind *kind, const char *number, const char *colon,
                        int64_t *ret_version, struct err *err)
{
    char *end;
    errno = 0;
    *ret_version = strtoll(number, &end, 10);
    if (end != colon || end == number || errno != 0)
        return err_set(err, ERR_INVALID, "invalid %s: version number could not be decoded", kind->name);
    if (*ret_version == 0 && kind->began_at_0)
        *ret_version = 1;
    if (*ret_version > json_int(key, "latest_version", 0))
        return err_set(err, ERR_INVALID, "invalid %s: version is too new", kind->name);
    return *ret_version < json_int(key, "min_decryption_version", 1) ? err_set(err, ERR_INVALID, "%s", kind->too_old)
                                                                     : OK;
}

int versioned_read(const json_t *key, const struct versioned_kind *kind, const char *text, bool for_urls,
                   int64_t *ret_version, struct buf *ret, struct err *err)
{
    if (strncmp(text, PREFIX, strlen(PREFIX)) != 0)
        return err_set(err, ERR_INVALID, "%s", kind->no_prefix);
    const char *number = text + strlen(PREFIX), *colon = strchr(number, ':');
    if (colon == NULL)
        return err_set(err, ERR_INVALID, "invalid %s: wrong number of fields", kind->name);
    int rc = read_version(key, kind, number, colon, ret_version, err);
    if (rc != OK)
        return rc;
    return text_decode(colon + 1, for_urls, ret) == OK ? OK : err_set(err, ERR_INVALID, "%s", kind->no_base64);
}

int64_t versioned_number(const char *text)
{
    if (strncmp(text, PREFIX "0:", strlen(PREFIX "0:")) == 0)
        return 1;
    return strncmp(text, PREFIX, strlen(PREFIX)) == 0 ? strtoll(text + strlen(PREFIX), NULL, 10) : 0;
}

void versioned_put(struct buf *text, int64_t version, const void *data, size_t len, bool for_urls)
{
    buf_puts(text, PREFIX);
    json_put_int(text, version);
    buf_put_u8(text, ':');
    text_put_base64(text, data, len, for_urls);
}

int versioned_choose(const json_t *key, int64_t asked, const char *purpose, int64_t *ret_version, struct err *err)
{
    int64_t latest = json_int(key, "latest_version", 0);
    *ret_version = asked == 0 ? latest : asked;
    if (asked < 0)
        return err_set(err, ERR_INVALID, "requested version for %s is negative", purpose);
    if (asked > latest)
        return err_set(err, ERR_INVALID, "requested version for %s is higher than the latest key version", purpose);
    if (*ret_version < json_int(key, "min_encryption_version", 0) || key_version(key, *ret_version) == NULL)
        return err_set(err, ERR_INVALID, "requested version for %s is less than the minimum encryption key version",
                       purpose);
    return OK;
}
