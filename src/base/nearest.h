/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nearest.h — finds the closest match to a mistyped name, for "did you mean" hints.
 *
 *     struct nearest nearest = nearest_to(typed);
 *     for (…)
 *         nearest_see(&nearest, name);
 *     if (nearest.name != NULL) …
 */
#ifndef COFFER_BASE_NEAREST_H
#define COFFER_BASE_NEAREST_H

struct nearest {
    const char *typed;
    const char *name; /* the closest name so far, or NULL if none is close enough */
    int distance;
};

struct nearest nearest_to(const char *typed);
/* Considers a candidate. Stores the pointer to `name` without copying the string. */
void nearest_see(struct nearest *nearest, const char *name);

#endif
