/* SPDX-License-Identifier: Apache-2.0 */
/* second_paths.h — which rows of a route table do the same job, so that a rule for one needs a rule for the other. */
#ifndef COFFER_CORE_SECOND_PATHS_H
#define COFFER_CORE_SECOND_PATHS_H

#include "core/engine/engine.h"

/* Whether a client can use `second` instead of `route`. Both are rows of `routes`, and may have the same path. */
bool route_is_second_path(const struct route *routes, const struct route *second, const struct route *route);

#endif
