/* SPDX-License-Identifier: Apache-2.0 */
/* unicode.h — text files in the Unicode encodings that editors and PowerShell save. */
#ifndef COFFER_CLI_DATA_UNICODE_H
#define COFFER_CLI_DATA_UNICODE_H

#include "base/buf.h"

/* Error text for a file in a legacy encoding. The actual encoding cannot be detected. */
#define UNICODE_ADVICE "is not UTF-8; save the file as UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8"

/*
 * Appends the text as UTF-8, without its byte order mark. That mark tells UTF-16 and UTF-32; anything else is copied.
 * Returns ERR_INVALID for malformed UTF-16 or UTF-32, and for other text with a NUL byte.
 */
int unicode_to_utf8(const void *text, size_t len, struct buf *ret, struct err *err) MUST_CHECK;

#endif
