/* SPDX-License-Identifier: Apache-2.0 */
/*
 * builtin.h — all engines, auth methods and audit devices, for the program and for the fuzzer of routes.
 */
#ifndef COFFER_BUILTIN_H
#define COFFER_BUILTIN_H

struct audit_device;
struct engine;

/* Both end with NULL. */
extern const struct engine *const builtin_engines[];
extern const struct audit_device *const builtin_audit_devices[];

#endif
