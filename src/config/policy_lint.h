/* SPDX-License-Identifier: Apache-2.0 */
/* policy_lint.h — finds rules of a valid policy that no request can match. */
#ifndef COFFER_CONFIG_POLICY_LINT_H
#define COFFER_CONFIG_POLICY_LINT_H

#include <jansson.h>
#include <stdbool.h>

struct arena;

/* Returns a new array with a warning for each such rule. `mounts` maps path → {"type", "options"}, or is NULL. */
json_t *policy_lint(const char *text, json_t *mounts);
/* Returns why no request can match this path, or NULL. */
const char *policy_lint_path(struct arena *arena, const char *path, bool is_list, json_t *mounts);

#endif
