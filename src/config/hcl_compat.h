/* SPDX-License-Identifier: Apache-2.0 */
/* hcl_compat.h — finds syntax that hcl_parse() accepts, but that other parsers reject or read differently. */
#ifndef COFFER_CONFIG_HCL_COMPAT_H
#define COFFER_CONFIG_HCL_COMPAT_H

#include <stddef.h>

#include "base/err.h"

/*
 * ERR_INVALID, with the position, if an object in the JSON text has a key twice. hcl_parse() keeps only the last
 * value, whereas OpenBao merges lists and blocks.
 */
int hcl_check_unique_keys(const char *json, size_t len, struct err *err) MUST_CHECK;

/*
 * Like hcl_parse(), but a key that JSON has twice is an error that names it, unless both values are blocks and the key
 * is in `repeatable` (ended by NULL). Those count as several blocks.
 */
struct hcl;
int hcl_parse_repeated(const char *text, size_t len, const char *const *repeatable, struct hcl **ret_hcl,
                       struct err *err) MUST_CHECK;
/* For a JSON policy that hcl_parse() accepts: keeps all blocks and lists of a repeated key, instead of the last. */
int hcl_parse_joined(const char *json, size_t len, struct hcl **ret_hcl, struct err *err) MUST_CHECK;

#endif
