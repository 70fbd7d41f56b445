/* SPDX-License-Identifier: Apache-2.0 */
#include "base/semver.h"

#include <stdio.h>
#include <string.h>

#define DIGITS     "0123456789"
#define DIGITS_MAX 9
#define LETTERS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-"

/* Returns the text after the numbers, or NULL. */
static const char *read_numbers(const char *text, long ret[3])
{
    text += *text == 'v';
    for (int i = 0;; i++, text++) {
        size_t len = strspn(text, DIGITS);
        if (len == 0 || len > DIGITS_MAX)
            return NULL;
        ret[i] = strtol(text, NULL, 10);
        text += len;
        if (i == 2 || *text != '.')
            return text;
    }
}

/* Skips "-rc.1" or "+build.5", if it is there. NULL if an identifier is empty. */
static const char *skip_identifiers(const char *text, char mark)
{
    for (; text != NULL && *text == mark; mark = '.') {
        size_t len = strspn(text + 1, DIGITS LETTERS);
        text = len > 0 ? text + 1 + len : NULL;
    }
    return text;
}

bool semver_normalize(const char *text, char ret[SEMVER_SIZE])
{
    long numbers[3] = {0};
    const char *rest = read_numbers(text, numbers), *end = skip_identifiers(skip_identifiers(rest, '-'), '+');
    ret[0] = '\0';
    if (end == NULL || *end != '\0')
        return text[0] == '\0';
    return snprintf(ret, SEMVER_SIZE, "v%ld.%ld.%ld%s", numbers[0], numbers[1], numbers[2], rest) < SEMVER_SIZE;
}

static int compare_identifiers(const char *a, size_t a_len, const char *b, size_t b_len)
{
    bool a_is_number = strspn(a, DIGITS) == a_len, b_is_number = strspn(b, DIGITS) == b_len;
    int by_length = (a_len > b_len) - (a_len < b_len), by_text = memcmp(a, b, a_len < b_len ? a_len : b_len);
    if (a_is_number != b_is_number)
        return a_is_number ? -1 : 1;
    return by_text == 0 || (a_is_number && by_length != 0) ? by_length : by_text;
}

/* Both begin at the '-'. */
static int compare_prereleases(const char *a, const char *b)
{
    int order;
    do {
        size_t a_len = strcspn(++a, ".+"), b_len = strcspn(++b, ".+");
        order = compare_identifiers(a, a_len, b, b_len);
        a += a_len;
        b += b_len;
    } while (order == 0 && *a == '.' && *b == '.');
    return order != 0 ? order : (*a == '.') - (*b == '.');
}

int semver_compare(const char *a, const char *b)
{
    long a_numbers[3] = {0}, b_numbers[3] = {0};
    const char *a_rest = read_numbers(a, a_numbers), *b_rest = read_numbers(b, b_numbers);
    if (a_rest == NULL || b_rest == NULL)
        return (a_rest != NULL) - (b_rest != NULL);
    for (int i = 0; i < 3; i++)
        if (a_numbers[i] != b_numbers[i])
            return a_numbers[i] < b_numbers[i] ? -1 : 1;
    if (*a_rest != '-' || *b_rest != '-')
        return (*b_rest == '-') - (*a_rest == '-');
    return compare_prereleases(a_rest, b_rest);
}
