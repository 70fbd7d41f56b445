/* SPDX-License-Identifier: Apache-2.0 */
/* ssh.h — logins to hosts: by certificates that an authority signs, or by passwords that work once. */
#ifndef COFFER_SECRETS_SSH_SSH_H
#define COFFER_SECRETS_SSH_SSH_H

#include "core/engine/engine.h"

extern const struct engine ssh_engine;

#endif
