/* SPDX-License-Identifier: Apache-2.0 */
/* reply_list.h — a list whose rows share state, such as a cache. engine.h has the usual lists. */
#ifndef COFFER_CORE_ENGINE_REPLY_LIST_H
#define COFFER_CORE_ENGINE_REPLY_LIST_H

#include "core/engine/engine.h"

typedef int name_info_with(struct request *req, const char *name, void *arg, json_t **ret_info);
/* Like reply_names(), and passes arg to each call of find(). */
int reply_names_with(struct request *req, name_info_with *find, void *arg) MUST_CHECK;

#endif
