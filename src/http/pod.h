/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod.h — the API of the Kubernetes cluster that this program runs in, as the account of its pod.
 * https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/
 */
#ifndef COFFER_HTTP_POD_H
#define COFFER_HTTP_POD_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

/* Whether this is one. */
bool pod_is_here(void);
/* Whether a URL, without a path, is that of this pod's API: by its address, or by the name that every cluster gives it.
 */
bool pod_is_own_api(const char *url);
/* Whether a text can be the name of a pod or a namespace: then nothing in it leads elsewhere in a path. */
bool pod_is_name(const char *text);

/*
 * path: "/api/v1/…". The answer is a new reference. They wait for some seconds at most. ERR_INVALID: this is no pod;
 * ERR_UPSTREAM, with what the API says.
 */
int pod_read(const char *path, json_t **ret_answer, struct err *err) MUST_CHECK;
/* A JSON merge patch (RFC 7396). */
int pod_patch(const char *path, const json_t *patch, struct err *err) MUST_CHECK;

#endif
