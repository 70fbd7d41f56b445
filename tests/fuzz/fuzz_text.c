/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The small readers that everything else trusts: durations, times, blocks of addresses, patterns, encodings, JSON. What
 * is written and read again must be the same.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/cidr.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/encoding.h"
#include "base/glob.h"
#include "base/json.h"
#include "raft/net/net_addr.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_duration(const char *text, const char *rest)
{
    int64_t ns, again;
    char printed[40];
    (void)rest;
    if (duration_parse_ns(text, &ns) != OK)
        return;
    duration_format_go(ns, printed, sizeof printed);
    assert(duration_parse_ns(printed, &again) == OK && again == ns);
    duration_format_short(ns, printed, sizeof printed);
}

static void try_time(const char *text, const char *rest)
{
    char printed[40];
    int64_t ns = clock_parse_rfc3339(text);
    (void)rest;
    if (ns < 0)
        return;
    clock_format_rfc3339(ns, printed, sizeof printed);
    assert(clock_parse_rfc3339(printed) == ns);
}

static void try_block(const char *block, const char *address)
{
    if (cidr_has(block, address))
        assert(cidr_is_valid(block) && cidr_is_valid(address));
}

static void try_pattern(const char *pattern, const char *text)
{
    (void)glob_fits(pattern, text);
    assert(glob_fits("*", text) && (strchr(text, '*') != NULL || glob_fits(text, text)));
}

/* Decodes, encodes, and decodes that: by each of the three. */
static void try_encoding(const char *text, const char *rest)
{
    size_t len = strlen(text), size, again;
    unsigned char *bytes = malloc(len + 3), *back = malloc(len + 6);
    char *encoded = malloc(2 * len + 8);
    (void)rest;
    if (hex_decode(text, bytes, &size) == OK) {
        hex_encode(bytes, size, encoded);
        assert(strcasecmp(encoded, text) == 0);
    }
    if (base64_decode(text, bytes, len, &size) == OK) {
        base64_encode(bytes, size, encoded);
        assert(base64_decode(encoded, back, size, &again) == OK && again == size && memcmp(bytes, back, size) == 0);
    }
    if (base64url_decode(text, bytes, len, &size) == OK) {
        base64url_encode(bytes, size, encoded);
        assert(base64url_decode(encoded, back, size, &again) == OK && again == size && memcmp(bytes, back, size) == 0);
    }
    free(bytes);
    free(back);
    free(encoded);
}

/* What jansson reads is read alike. */
static void compare_with_jansson(const char *text)
{
    json_t *theirs = json_loads(text, JSON_DECODE_ANY, NULL), *ours = NULL;
    if (theirs != NULL && json_parse(text, strlen(text), &ours, NULL) == OK)
        assert(json_equal(theirs, ours));
    json_decref(theirs);
    json_decref(ours);
}

/* What was read exactly is written so, and usable in part. */
static void try_json(const char *text, const char *rest)
{
    json_t *value, *again;
    (void)rest;
    compare_with_jansson(text);
    if (json_parse_exactly(text, strlen(text), &value, NULL) != OK)
        return;
    char *printed = json_format(value);
    assert(json_parse_exactly(printed, strlen(printed), &again, NULL) == OK && json_equal(value, again));
    json_t *plain = json_plain(value);
    assert(plain == NULL || json_is_plain(plain));
    json_text_free(printed);
    json_decref(plain);
    json_decref(value);
    json_decref(again);
}

static void try_address(const char *text, const char *rest)
{
    struct addr_parts parts;
    struct sockaddr_storage address;
    char printed[NET_ADDR_MAX];
    (void)rest;
    if (addr_split(text, &parts, NULL) == OK && addr_literal(&parts, &address))
        addr_format(&address, printed, sizeof printed);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    json_setup();
    return 0;
}

/* Which of them, a text, a NUL, maybe another text. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const tries[])(const char *text, const char *rest) = {try_duration, try_time, try_block,  try_pattern,
                                                                        try_encoding, try_json, try_address};
    if (size == 0)
        return 0;
    char *text = strndup((const char *)data + 1, size - 1);
    size_t len = strlen(text) + 2;
    char *rest = len < size ? strndup((const char *)data + len, size - len) : strdup("");
    tries[data[0] % (sizeof tries / sizeof tries[0])](text, rest);
    free(text);
    free(rest);
    return 0;
}
