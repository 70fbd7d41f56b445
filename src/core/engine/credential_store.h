/* SPDX-License-Identifier: Apache-2.0 */
/*
 * credential_store.h — credentials that a mount stores without a lease, such as certificates and secret IDs. This
 * interface lets the core find them by ID or creator, and revoke them.
 */
#ifndef COFFER_CORE_ENGINE_CREDENTIAL_STORE_H
#define COFFER_CORE_ENGINE_CREDENTIAL_STORE_H

#include <openssl/types.h>

#include "core/engine/request.h"

struct stored_credential {
    int64_t issued_s, expires_s; /* 0: unknown, or never */
    const char *revoke_path;     /* the mount's route that revokes the credential */
    const char *label;           /* a human-readable name, such as a common name; or NULL */
    const char *alias, *role;    /* the alias and role that it logs in as; or NULL */
    const char *revoke_error;    /* if it is revoked but still works: why, and what to do; else NULL */
};

/* In the callbacks, `name` is the record's path below `dir`. The callbacks must not block. */
struct credential_store {
    const char *type;      /* "certificate" */
    const char *dir;       /* in the mount's storage, with one record for each credential; mount_put() indexes it */
    const char *id_member; /* the record member with the public ID; NULL if the record's name is the ID */
    const char *id_field;  /* the field of revoke_path that takes the ID */
    /* Returns ERR_NOTFOUND, without a message, if the credential is no longer valid. */
    int (*describe)(struct request *req, const char *name, const json_t *record, struct stored_credential *ret);
    int (*revoke)(struct request *req, const char *name, const json_t *record);
    /* Optional, if revoked credentials keep their record: when it was revoked, or ERR_NOTFOUND without a message. */
    int (*find_revocation)(struct request *req, const char *name, int64_t *ret_time_ns);
    /*
     * Optional, and may block: makes all earlier revoke() calls take effect, such as by signing the CRL. It is called
     * once after many of them, in a request of its own, and again until it succeeds.
     */
    int (*publish)(struct request *req);
    /*
     * Optional, for auth methods: finds the directory below `dir` with an alias's credentials, or returns ERR_NOTFOUND.
     */
    int (*login_dir)(struct request *req, const char *alias, const char *role_name, const char **ret_dir);
    /* Optional: finds the record name for a secret, or for its ID if id_member is set. ERR_NOTFOUND sets no message. */
    int (*find)(struct request *req, const char *secret, const char **ret_name);
    /* Optional: finds the record of a certificate that the mount has issued. ERR_NOTFOUND sets no message. */
    int (*find_certificate)(struct request *req, const X509 *certificate, json_t **ret_record, bool *ret_is_revoked);
    /*
     * With find_certificate: whether somebody has revoked the certificate at this mount. A certificate that only ended
     * with its token does not count.
     */
    int (*has_revoked)(struct request *req, X509 *certificate, bool *ret_has);
    /* With find_certificate: whether the mount has the private key that signed the certificate. */
    int (*has_signed)(struct request *req, X509 *certificate, bool *ret_has);
    /* Optional: calls reply_warn_in_header() if credentials would still work once the mount is disabled. */
    int (*unmount_warnings)(struct request *req);
    const struct credential_store *next; /* the engine's next kind of credential, or NULL */
};

/* Stores the caller in a new record as "created_by". Routes must not return that member. */
void credential_set_creator(const struct request *req, json_t *record);
/* Gives a new record the creator of the credential that was used to obtain it. */
void credential_copy_creator(const json_t *from, json_t *record);
/* ERR_DENIED, with a message, if the record's creator has been revoked along with the credentials that it created. */
int credential_check_creator(struct request *req, const json_t *record) MUST_CHECK;
/*
 * Looks for a verified client certificate in the mounts of the request's namespace and its ancestors. ERR_INVALID, with
 * a message, if it has ended with a revoked entity. ret_record is owned by the request, and NULL if no mount has it.
 */
int credential_check_certificate(struct request *req, const X509 *certificate, const json_t **ret_record) MUST_CHECK;
/*
 * ERR_INVALID, with a message, if the mount that issued a certificate of a verified chain has revoked it, in whatever
 * unsealed namespace. The chain begins with the client's certificate.
 */
struct stack_st_X509;
int credential_check_chain(struct request *req, const struct stack_st_X509 *chain) MUST_CHECK;
/*
 * The member of req->auth.internal that has the client's chain, as a list in base64. The chain is checked again if the
 * login waits for a second factor.
 */
#define LOGIN_CHAIN "certificate_chain"
int credential_check_login_chain(struct request *req, const json_t *chain) MUST_CHECK;
/*
 * Call it during a login with the credential in `record`, so that the new token is listed under the credential's
 * creator. Call it after req->auth.internal is set.
 */
void credential_note_login(struct request *req, const json_t *record);

#endif
