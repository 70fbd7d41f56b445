/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubernetes.h — pods log in with the token of their service account, which the cluster's API is asked about.
 * https://developer.hashicorp.com/vault/api-docs/auth/kubernetes
 */
#ifndef COFFER_AUTH_KUBERNETES_KUBERNETES_H
#define COFFER_AUTH_KUBERNETES_KUBERNETES_H

#include "core/engine/engine.h"

extern const struct engine kubernetes_engine;

#endif
