/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt_private.h — between the files of jwt/. Records of a mount:
 *
 *   config        what was written to config, and "keys": those of jwt_validation_pubkeys, as crypto/jwt.h has them
 *   role/<name>   what was written to the role, and the parameters of its tokens
 */
#ifndef COFFER_AUTH_JWT_JWT_PRIVATE_H
#define COFFER_AUTH_JWT_JWT_PRIVATE_H

#include "core/engine/request.h"

/* ---- config.c ---- */

extern const struct field jwt_config_fields[];
extern const struct record_kind jwt_config_record;
/* The request's. ERR_INVALID, said, when there is none. */
int jwt_config_load(struct request *req, const json_t **ret_config) MUST_CHECK;

/* ---- pairs.c ---- */

/* Puts the request's jwks_pairs into a configuration: an array of {"jwks_url", "jwks_ca_pem"}; none: nothing. */
int jwt_pairs_take(struct request *req, json_t *config) MUST_CHECK;

/* ---- provider.c ---- */

/* Whether a configuration's provider_config is one that is known here. ERR_INVALID, said. */
int provider_check(struct request *req, const json_t *config) MUST_CHECK;
/*
 * If the token says that the missing `claim` is held elsewhere, fetches it into `claims`, or else refuses. Errors set
 * the request's message.
 */
int provider_fetch_groups(struct request *req, const json_t *config, const char *claim, const char *access_token,
                          json_t *claims) MUST_CHECK;
/* Turns the claim into a list, for a provider that sends all groups in one string. */
void provider_split_groups(struct request *req, const json_t *config, const char *claim, json_t *claims);

/* ---- groups.c ---- */

/* Where a login's claims can come from, besides its token. */
struct claim_sources {
    const char *access_token;   /* for the provider's APIs; "" if there is none */
    const char *userinfo_error; /* why userinfo added nothing; NULL if it answered, or if there is none */
};

/* Sets req->auth.groups, and completes the groups claim in `claims`. Errors set the request's message. */
int jwt_find_groups(struct request *req, const json_t *config, const json_t *role, const struct claim_sources *sources,
                    json_t *claims) MUST_CHECK;

/* ---- service.c ---- */

/*
 * What whoever signs tells, a new reference: {"keys"}, and of a provider that was discovered its addresses, as it calls
 * them. The configuration's own keys, or what a service told lately. is_unfit: none of the keys that were had fits a
 * signature, so that there may be new ones. Of several services, those that answer count. ERR_UPSTREAM with a sentence.
 */
int jwt_service_get(struct request *req, const json_t *config, bool is_unfit, json_t **ret_told,
                    struct err *err) MUST_CHECK;

/* ---- role.c ---- */

#define ROLE_REBOUND "is_rebound" /* in a role: what it requires of claims has changed since it was created */
/* The stored name of require_groups. An imported role has it, since Vault and OpenBao always require the claim. */
#define ROLE_REQUIRES_GROUPS "requires_groups"
/* Set by a write of require_groups, but not by an import: Vault and OpenBao ignore a failure of userinfo. */
#define ROLE_REQUIRES_USERINFO "requires_userinfo"

extern const struct field jwt_role_fields[];
extern const struct record_kind jwt_role_records;
bool jwt_role_is_device(const json_t *role);
/* The request's. ERR_NOTFOUND without a sentence. */
int jwt_role_load(struct request *req, const char *name, json_t **ret_role) MUST_CHECK;

/* ---- claims.c: what a token says, and whether that will do. Errors are ERR_INVALID, with Vault's sentences. ---- */

/* Borrowed; NULL when it says no such thing. name: a member's, or with a slash before it a JSON Pointer (RFC 6901). */
const json_t *claim_get(const json_t *claims, const char *name);
/* The name of the top-level claim that a JSON Pointer leads into; owned by the request. */
const char *claim_first_part(struct request *req, const char *pointer);
/* Refuses a role that admits strangers at a public issuer: the configured one, or `iss`, which may be "". */
int claims_check_owner(struct request *req, const json_t *config, const json_t *role, const char *iss) MUST_CHECK;
/* By whom, about whom, for whom, and when. */
int claims_check(struct request *req, const json_t *config, const json_t *role, const json_t *claims) MUST_CHECK;
/* The same without the times. */
int claims_check_names(struct request *req, const json_t *config, const json_t *role, const json_t *claims) MUST_CHECK;
/* The role's bound_claims. */
int claims_check_bound(struct request *req, const json_t *role, const json_t *claims) MUST_CHECK;
/* A new reference to what the role's claim_mappings make of them. */
int claims_metadata(struct request *req, const json_t *role, const json_t *claims, json_t **ret_metadata) MUST_CHECK;
/* A text as a list of one, and a list as it is: a new reference; NULL when it is neither, nor a number, a truth. */
json_t *claim_list(const json_t *value);

/* ---- login.c: errors are said ---- */

/* That of the request, or the usual one. */
int jwt_find_role(struct request *req, const json_t *config, const char **ret_name, json_t **ret_role) MUST_CHECK;
/*
 * The claims of a token that one of the trusted keys has signed; owned by the request. Sets only `err`. ERR_DENIED: no
 * key fits; ERR_UPSTREAM: no keys are known.
 */
int jwt_verify_signature(struct request *req, const json_t *config, const char *token, json_t **ret_claims,
                         struct err *err) MUST_CHECK;
/* Whether somebody has signed the token who is believed: its claims, the request's. */
int jwt_check_signature(struct request *req, const json_t *config, const char *token, json_t **ret_claims) MUST_CHECK;
/* Logs in whom the claims, which were checked, are about, if the role will have him. */
int jwt_admit(struct request *req, const json_t *config, const char *role_name, const json_t *role,
              const struct claim_sources *sources, json_t *claims) MUST_CHECK;

int jwt_login(struct request *req);
int jwt_login_role(struct request *req, const char **ret_name);
int jwt_renew(struct request *req, const json_t *data, struct renew_terms *renewal);

/* ---- oidc_begin.c, oidc_finish.c ---- */

int oidc_auth_url(struct request *req);
int oidc_callback(struct request *req);
int oidc_poll(struct request *req);
#define OIDC_VERIFIER_LENGTH 64
void oidc_put_challenge(struct buf *query, const char *verifier);
void oidc_put_scopes(struct buf *query, const json_t *role);
/* Runs a check of claims.c on an ID token, with the provider as its issuer and this client as its audience. */
typedef int claims_checker(struct request *req, const json_t *config, const json_t *role, const json_t *claims);
int oidc_check_claims(struct request *req, claims_checker *check, const json_t *config, const json_t *role,
                      const json_t *claims) MUST_CHECK;

/* ---- oidc_client.c ---- */

struct oidc_form {
    const char *endpoint; /* the name of its URL in the discovery document */
    struct buf pairs;
    bool names_client; /* client_id belongs in the form even with basic authentication */
};

/* Sends the form with the client's credentials, and closes it. As fetch_json(), but the request owns the answer. */
int oidc_post(struct request *req, const json_t *config, const json_t *told, struct oidc_form *form, int *ret_status,
              json_t **ret_answer, struct err *err) MUST_CHECK;

/* ---- userinfo.c ---- */

/* Merges userinfo into `claims`. If the provider fails, that is logged and noted in `sources`, and the result is OK. */
int oidc_add_userinfo(struct request *req, const json_t *config, const json_t *told, struct claim_sources *sources,
                      json_t *claims) MUST_CHECK;

/* ---- oidc_device.c: errors set the request's message ---- */

int oidc_device_begin(struct request *req, const json_t *config, const char *role_name, const json_t *role) MUST_CHECK;
/* The provider's tokens, owned by the request. Until the user has logged in: ERR_INVALID, "authorization_pending". */
int oidc_device_exchange(struct request *req, const json_t *config, const json_t *told, const json_t *login,
                         json_t **ret_tokens) MUST_CHECK;

/* jwt_import.c: data of OpenBao and Vault. */
extern const struct importer jwt_importer;

#endif
