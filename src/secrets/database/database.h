/* SPDX-License-Identifier: Apache-2.0 */
/* database.h — users of SQL databases, made when they are asked for and gone when their lease ends. */
#ifndef COFFER_SECRETS_DATABASE_H
#define COFFER_SECRETS_DATABASE_H

#include "core/engine/engine.h"

extern const struct engine database_engine;

#endif
