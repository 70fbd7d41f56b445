/* SPDX-License-Identifier: Apache-2.0 */
#include "builtin.h"

#include "audit/file/file.h"
#include "audit/socket/socket.h"
#include "audit/syslog/syslog.h"
#include "auth/approle/approle.h"
#include "auth/aws/aws_auth.h"
#include "auth/cert/cert_auth.h"
#include "auth/github/github.h"
#include "auth/jwt/jwt_auth.h"
#include "auth/kubernetes/kubernetes.h"
#include "auth/ldap/ldap_auth.h"
#include "auth/token/token_auth.h"
#include "auth/userpass/userpass.h"
#include "secrets/aws/aws.h"
#include "secrets/cubbyhole/cubbyhole.h"
#include "secrets/database/database.h"
#include "secrets/identity/identity.h"
#include "secrets/kv/kv.h"
#include "secrets/pki/pki.h"
#include "secrets/ssh/ssh.h"
#include "secrets/totp/totp.h"
#include "secrets/transit/transit.h"
#include "sys/sys.h"

/* A new engine or auth method: its folder, and its line here. */
const struct engine *const builtin_engines[] = {
    &sys_engine,  &token_engine,   &cubbyhole_engine,  &identity_engine, &kv_engine,
    &aws_engine,  &approle_engine, &userpass_engine,   &cert_engine,     &jwt_engine,
    &oidc_engine, &github_engine,  &kubernetes_engine, &transit_engine,  &database_engine,
    &pki_engine,  &ssh_engine,     &totp_engine,       &ldap_engine,     &aws_auth_engine,
    NULL,
};

const struct audit_device *const builtin_audit_devices[] = {
    &audit_file_device,
    &audit_socket_device,
    &audit_syslog_device,
    NULL,
};
