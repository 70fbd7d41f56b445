/* SPDX-License-Identifier: Apache-2.0 */
/*
 * identity.h — what an engine may ask about entities.
 */
#ifndef COFFER_CORE_ENGINE_IDENTITY_H
#define COFFER_CORE_ENGINE_IDENTITY_H

#include "core/engine/engine.h"

/*
 * template_fill() with what is of whoever asks. What somebody is called must not widen what he may have: a value with
 * one of the unwanted characters in it is none, and ret_filled NULL.
 */
int holder_fill(struct request *req, const char *text, const char *unwanted, const char **ret_filled) MUST_CHECK;
/* Whether each template in the text has a value for whoever asks, even an empty one. */
int holder_has_values(struct request *req, const char *text, bool *ret_has) MUST_CHECK;
/* Whether an entity has this alias at the request's mount. */
int holder_has_alias(struct request *req, const char *alias, bool *ret_has) MUST_CHECK;

#endif
