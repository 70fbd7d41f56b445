/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/skim.h"

#include <endian.h>
#include <limits.h>
#include <sys/param.h>

#define LENGTH_BITS     64
#define LANES           16
#define EACH_BYTE(byte) (UINT64_C(0x0101010101010101) * (byte))

/* A comparison of two vectors gives -1 in each lane in which it holds, and 0 in the others. */
typedef signed char lanes __attribute__((vector_size(LANES)));
typedef unsigned char counters __attribute__((vector_size(LANES)));

/* The last bit stands for all greater lengths too. */
static uint64_t length_bit(size_t len)
{
    return UINT64_C(1) << MIN(len, LENGTH_BITS - 1);
}

void string_set_add(struct string_set *set, const char *text)
{
    json_object_set_nocheck(set->members, text, json_true());
    set->lengths |= length_bit(strlen(text));
}

bool string_set_has(const struct string_set *set, const char *text)
{
    return json_object_get(set->members, text) != NULL;
}

/* The counters wrap around, which does not change whether their sums are zero or even. */
struct tally {
    counters depth, quotes, unusual;
};

static inline void count_bytes(struct tally *tally, const char *bytes)
{
    lanes text;
    memcpy(&text, bytes, LANES);
    lanes folded = text | ('{' - '['); /* makes braces of square brackets */
    tally->depth += (counters)((folded == '{') - (folded == '}'));
    tally->quotes += (counters)(text == '"');
    tally->unusual |= (counters)((text == '\\') | (text <= 0));
}

bool skim_is_plain(struct json_span text)
{
    struct tally tally = {0};
    char rest[LANES];
    size_t whole = text.len - text.len % LANES;
    for (size_t i = 0; i < whole; i += LANES)
        count_bytes(&tally, text.text + i);
    memset(rest, ' ', LANES);
    memcpy(rest, text.text + whole, text.len - whole);
    count_bytes(&tally, rest);
    unsigned depth = 0, quotes = 0, unusual = 0;
    for (int i = 0; i < LANES; i++) {
        depth += tally.depth[i];
        quotes += tally.quotes[i];
        unusual |= tally.unusual[i];
    }
    return (uint8_t)depth == 0 && quotes % 2 == 0 && unusual == 0;
}

/* Returns the high bit of each of eight ASCII bytes that is a quote; the first byte is the lowest. */
static uint64_t quotes_in(const char *bytes, size_t len)
{
    uint64_t word = 0;
    if (len >= sizeof word)
        memcpy(&word, bytes, sizeof word);
    else
        memcpy(&word, bytes, len);
    return (EACH_BYTE(0x80) - (le64toh(word) ^ EACH_BYTE('"'))) & EACH_BYTE(0x80);
}

/* What stands between two strings is looked up too, which is harmless and saves a branch. */
bool skim_mentions(struct json_span text, const struct string_set *set)
{
    size_t start = 0;
    for (size_t at = 0; set->lengths != 0 && at < text.len; at += sizeof(uint64_t))
        for (uint64_t quotes = quotes_in(text.text + at, text.len - at); quotes != 0; quotes &= quotes - 1) {
            size_t end = at + (size_t)__builtin_ctzll(quotes) / CHAR_BIT, len = end - start;
            if ((set->lengths & length_bit(len)) != 0 && json_object_getn(set->members, text.text + start, len) != NULL)
                return true;
            start = end + 1;
        }
    return false;
}
