/* SPDX-License-Identifier: Apache-2.0 */
/*
 * totp.h — one-time passwords by the clock (RFC 6238): what the engine totp and second factors at logins have in
 * common.
 *
 * A key is a record: {"key" in base32, "issuer", "account_name", "period" (s), "algorithm", "digits", "skew", "spent"}.
 * Periods are counted since 1970, and spent are the last that a code was taken of: so no code is good twice.
 * After a wrong code it also has "failed", their count, and "last", the time of the latest one.
 *
 * Devices count by the time of day, so this does, too, and not by the cluster's time.
 */
#ifndef COFFER_CORE_TOTP_H
#define COFFER_CORE_TOTP_H

#include "base/buf.h"
#include "core/engine/request.h"

#define TOTP_CODE_SIZE    9
#define TOTP_ATTEMPTS_MAX 5 /* wrong codes in a row, unless an MFA method sets another number */

/* Loads liboath, which keys and codes need. Errors as of library_load(). */
int totp_load_library(struct err *err) MUST_CHECK;

/* All of these say what is wrong. */

/* ERR_INVALID when a period (s), a key (bytes) or a QR code (pixels) would be larger than anybody can use. */
int totp_check_limits(struct request *req, int64_t period, int64_t key_size, int64_t qr_size) MUST_CHECK;
/* Sets a key's "key": so many random bytes, within the limits. */
int totp_make(struct request *req, size_t size, json_t *key) MUST_CHECK;
/* Answers with the key as {"url", "barcode"}, for an app; the QR code is so many pixels wide, and left out with 0. */
int totp_show(struct request *req, const json_t *key, int64_t pixels) MUST_CHECK;

/* The code of a period. ERR_INVALID: also when the key is no base32. */
int totp_code_of(struct request *req, const json_t *key, int64_t period, char ret_code[TOTP_CODE_SIZE]) MUST_CHECK;
/* The period whose code it is; 0: it is none that is good now. */
int totp_find_period(struct request *req, const json_t *key, const char *code, int64_t *ret_period) MUST_CHECK;
/* Notes in the record, which the caller stores, that a code was taken of the period. False: one was before. */
bool totp_spend(json_t *key, int64_t period);

/* Whether the key has had max_attempts wrong codes, the last one less than a period ago. Check no code then. */
bool totp_is_blocked(const struct request *req, const json_t *key, int64_t max_attempts);
/* Counts a wrong code in the record, which the caller stores. The count starts anew after a period without one. */
void totp_count_wrong(const struct request *req, json_t *key);

/* ---- Between the files ---- */

/* Bytes in base32 (RFC 4648, 6), without padding; the arena's. */
int totp_base32(struct request *req, const void *data, size_t len, const char **ret_text) MUST_CHECK;
/* Appends a PNG with the QR code of a text, so many pixels wide. */
int totp_barcode(struct request *req, const char *text, int64_t pixels, struct buf *ret_png) MUST_CHECK;

#endif
