/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registration.h — service_registration "kubernetes": the pod's labels say what this node is, so that a Service can
 * select the active one, as the Services of Vault's and OpenBao's Helm charts do.
 */
#ifndef COFFER_SYS_REGISTRATION_H
#define COFFER_SYS_REGISTRATION_H

struct core;

/* NULL or "": as the environment says. Both are borrowed, and stay valid until the end. */
struct registration_options {
    const char *namespace, *pod_name;
};

struct registration;
/* A pod that cannot be labelled serves all the same: the log says why. */
struct registration *registration_start(struct core *core, const struct registration_options *options);
/* When this node has stopped serving: its labels say so then. NULL is fine. */
void registration_stop(struct registration *registration);

#endif
