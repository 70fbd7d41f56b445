/* SPDX-License-Identifier: Apache-2.0 */
#include "base/json_walk.h"

#define INT_DIGITS_MAX 19

struct json_walk json_walk_of(const void *text, size_t len)
{
    const char *at = len > 0 ? text : "";
    return (struct json_walk){.at = at, .end = at + len};
}

static void fail_walk(struct json_walk *walk)
{
    walk->at = walk->end;
    walk->failed = true;
}

/* The next character that is not a blank; 0 at the end. */
static inline char peek(struct json_walk *walk)
{
    for (; walk->at < walk->end; walk->at++)
        if ((unsigned char)*walk->at > ' ')
            return *walk->at;
    return '\0';
}

static inline bool take_if(struct json_walk *walk, char c)
{
    bool is_next = peek(walk) == c;
    walk->at += is_next;
    return is_next;
}

bool json_walk_is_done(struct json_walk *walk)
{
    return peek(walk) == '\0' && !walk->failed;
}

void json_walk_take(struct json_walk *walk, char c)
{
    if (!take_if(walk, c))
        fail_walk(walk);
}

bool json_walk_member(struct json_walk *walk, struct json_span *ret_name)
{
    if (take_if(walk, '}'))
        return false;
    take_if(walk, ',');
    *ret_name = json_walk_string(walk);
    json_walk_take(walk, ':');
    return !walk->failed;
}

int64_t json_walk_int(struct json_walk *walk)
{
    bool is_negative = take_if(walk, '-');
    const char *at = walk->at, *end = walk->end - at > INT_DIGITS_MAX ? at + INT_DIGITS_MAX : walk->end;
    uint64_t number = 0;
    for (; at < end && *at >= '0' && *at <= '9'; at++)
        number = 10 * number + (unsigned)(*at - '0');
    bool has_more = at < walk->end && *at >= '0' && *at <= '9';
    if (at == walk->at || has_more || number > (uint64_t)INT64_MAX + is_negative) {
        fail_walk(walk);
        return 0;
    }
    walk->at = at;
    return (int64_t)(is_negative ? 0 - number : number);
}

static bool take_word(struct json_walk *walk, const char *word)
{
    size_t len = strlen(word);
    bool is_next = peek(walk) == word[0] && (size_t)(walk->end - walk->at) >= len && memcmp(walk->at, word, len) == 0;
    walk->at += is_next ? len : 0;
    return is_next;
}

bool json_walk_bool(struct json_walk *walk)
{
    if (take_word(walk, "true"))
        return true;
    if (!take_word(walk, "false"))
        fail_walk(walk);
    return false;
}

static bool is_escaped(const char *start, const char *quote)
{
    const char *at = quote;
    while (at > start && at[-1] == '\\')
        at--;
    return (quote - at) % 2 != 0;
}

struct json_span json_walk_string(struct json_walk *walk)
{
    json_walk_take(walk, '"');
    const char *start = walk->at, *at = start;
    while ((at = memchr(at, '"', (size_t)(walk->end - at))) != NULL && is_escaped(start, at))
        at++;
    if (at == NULL) {
        fail_walk(walk);
        return (struct json_span){start, 0};
    }
    walk->at = at + 1;
    return (struct json_span){start, (size_t)(at - start)};
}

static bool ends_value(char c)
{
    return c == ',' || c == '}' || c == ']' || c == '\0';
}

struct json_span json_walk_value(struct json_walk *walk)
{
    size_t depth = 0;
    char c = peek(walk);
    const char *start = walk->at, *end = start;
    for (; c != '\0' && (depth > 0 || !ends_value(c)); c = peek(walk)) {
        depth += c == '{' || c == '[';
        depth -= c == '}' || c == ']';
        if (c == '"')
            json_walk_string(walk);
        else
            walk->at++;
        end = walk->at;
    }
    if (depth > 0 || end == start)
        fail_walk(walk);
    return (struct json_span){start, walk->failed ? 0 : (size_t)(end - start)};
}
