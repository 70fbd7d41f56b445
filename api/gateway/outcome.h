/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outcome.h — what a request that is done answers, the same whether its client has asked this node or another one.
 */
#ifndef COFFER_API_OUTCOME_H
#define COFFER_API_OUTCOME_H

#include "api/http/http.h"

struct request;

/* All that the reply points to, and its file, is the request's. To be called once. */
struct http_reply outcome_of(struct request *req);

#endif
