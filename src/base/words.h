/* SPDX-License-Identifier: Apache-2.0 */
/* words.h — lists in tables that are written as one string, separated by spaces. */
#ifndef COFFER_BASE_WORDS_H
#define COFFER_BASE_WORDS_H

#include <stdbool.h>
#include <string.h>

static inline bool has_word(const char *words, const char *word)
{
    for (size_t len; *words != '\0'; words += len + (words[len] == ' ')) {
        len = strcspn(words, " ");
        if (len == strlen(word) && strncmp(words, word, len) == 0)
            return true;
    }
    return false;
}

#endif
