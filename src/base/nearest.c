/* SPDX-License-Identifier: Apache-2.0 */
#include "base/nearest.h"

#include <string.h>

#define TYPED_MAX 63

/* Counts the insertions, deletions, substitutions and swaps of adjacent letters needed to turn a into b. */
static int edit_distance(const char *a, const char *b)
{
    int rows[3][TYPED_MAX + 2] = {{0}};
    int a_len = (int)strlen(a), b_len = (int)strlen(b);
    for (int j = 0; j <= b_len; j++)
        rows[0][j] = j;
    for (int i = 1; i <= a_len; i++) {
        int *row = rows[i % 3], *above = rows[(i + 2) % 3], *above2 = rows[(i + 1) % 3];
        row[0] = i;
        for (int j = 1; j <= b_len; j++) {
            int best = above[j - 1] + (a[i - 1] != b[j - 1]);
            best = above[j] + 1 < best ? above[j] + 1 : best;
            best = row[j - 1] + 1 < best ? row[j - 1] + 1 : best;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] && above2[j - 2] + 1 < best)
                best = above2[j - 2] + 1;
            row[j] = best;
        }
    }
    return rows[a_len % 3][b_len];
}

/* Allows two mistakes, or one in a word of up to two letters. A more distant suggestion would only confuse. */
struct nearest nearest_to(const char *typed)
{
    return (struct nearest){.typed = typed, .distance = strlen(typed) > 2 ? 3 : 2};
}

void nearest_see(struct nearest *nearest, const char *name)
{
    if (strlen(name) > TYPED_MAX || strlen(nearest->typed) > TYPED_MAX)
        return;
    int distance = edit_distance(nearest->typed, name);
    if (distance < nearest->distance) {
        nearest->distance = distance;
        nearest->name = name;
    }
}
