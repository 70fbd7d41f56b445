/* SPDX-License-Identifier: Apache-2.0 */
/*
 * identity.h — how every caller of AWS finds its credentials and region. The endpoint comes from aws_target_of().
 * Threads: any; functions may block on STS or a metadata service.
 */
#ifndef COFFER_AWS_IDENTITY_H
#define COFFER_AWS_IDENTITY_H

#include <curl/curl.h>

#include "aws/client.h"
#include "aws/keys.h"

/*
 * Vault's settings that choose an identity; "" if not given. They name files of the server, so they must come only from
 * its operator. As in Vault, static keys from any source take precedence over the role.
 */
struct aws_identity {
    const char *shared_creds_filename, *shared_creds_profile;
    const char *role_arn, *role_session_name, *web_identity_token_file;
};
/* No settings, so the environment decides. External keys and snapshots use it, as a seal does by default. */
extern const struct aws_identity aws_server_identity;

/*
 * Returns the account's own keys or, if it has none, those of the credential chain; owned by the account or the arena.
 * `refused` is the key ID of a session that AWS has refused, or NULL. Errors as for aws_keys_find(). It does not check
 * account->host.
 */
int aws_account_keys(struct arena *arena, const struct aws_account *account, const char *refused, struct aws_keys *ret,
                     struct err *err) MUST_CHECK;

/* AWS_REGION or AWS_DEFAULT_REGION, or "". Never blocks. Owned by the arena. */
const char *aws_region_from_env(struct arena *arena);
/* The same, or else the region of the profile in ~/.aws/config, or else the instance's, or "". */
const char *aws_region_find(struct arena *arena);

/* As curl_call_new(), but the handle also trusts the CAs in AWS_CA_BUNDLE. */
CURL *aws_curl_new(struct host_access host, const char *url, long connect_ms, long total_ms, struct buf *answer);

/* A call of STS that returns a session of a role. */
struct aws_role {
    const char *arn, *session_name;
    const char *external_id;        /* may be NULL */
    const char *web_identity_token; /* NULL: the call is signed by the account */
};

/* The keys are owned by the arena. may_go and errors as for aws_client_new() and aws_call(). */
int aws_assume_role(struct arena *arena, const struct aws_account *account, const struct aws_role *role,
                    int (*may_go)(void *arg), void *arg, struct aws_keys *ret, struct err *err) MUST_CHECK;

#endif
