/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subject.h — the lease that a request is about. The pipeline moves the request to that lease's namespace and
 * authorizes it there, so the handler must act on the same ID.
 */
#ifndef COFFER_CORE_REQUEST_SUBJECT_H
#define COFFER_CORE_REQUEST_SUBJECT_H

struct request;

/* From the path, or else from "lease_id" or "url_lease_id" in the body; "" if there is none. Owned by the request. */
const char *request_lease_id(const struct request *req);

#endif
