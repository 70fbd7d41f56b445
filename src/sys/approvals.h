/* SPDX-License-Identifier: Apache-2.0 */
/* approvals.h — the handlers of sys/control-group/, sys/config/control-group and sys/approvals/. */
#ifndef COFFER_SYS_APPROVALS_H
#define COFFER_SYS_APPROVALS_H

#include "core/engine/engine.h"

int sys_approvals_list(struct request *req);
int sys_approval_lookup(struct request *req);
int sys_control_group_request(struct request *req);
int sys_approval_authorize(struct request *req);
int sys_approval_deny(struct request *req);
int sys_control_group_config_read(struct request *req);
int sys_control_group_config_write(struct request *req);
int sys_control_group_config_delete(struct request *req);
extern const struct field sys_approval_fields[], sys_approval_deny_fields[], sys_control_group_config_fields[];

#endif
