/* SPDX-License-Identifier: Apache-2.0 */
/* policy_lint.h — finds rules of a valid policy that no request can match. */
#ifndef COFFER_CONFIG_POLICY_LINT_H
#define COFFER_CONFIG_POLICY_LINT_H

#include <jansson.h>
#include <stdbool.h>

struct arena;

/* A new array with a sentence for each such rule. mounts: path → {"type", "options"}; or NULL. */
json_t *policy_lint(const char *text, json_t *mounts);
/* Why no request matches one path, or NULL. */
const char *policy_lint_path(struct arena *arena, const char *path, bool is_list, json_t *mounts);

#endif
