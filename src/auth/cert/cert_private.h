/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cert_private.h — between the files of cert/. Records of a mount:
 *
 *   certs/<name>  an entry: whom it lets in, as clients see it, and the parameters of their tokens
 *   crls/<name>   {"serials": {"<decimal>": {}}, "scope"}: see crl_record.c; of one that is fetched also "cdp", as
 *                 clients see it, and "lease" and "number", by which that goes on; and the CRL_… members below
 *   config        as clients see it
 */
#ifndef COFFER_AUTH_CERT_CERT_PRIVATE_H
#define COFFER_AUTH_CERT_CERT_PRIVATE_H

#include <openssl/x509.h>

#include "base/json.h"
#include "core/engine/engine.h"
#include "core/engine/request.h"

/* ---- client.c: what a client has shown, and who vouches for it ---- */

/* ocsp.c's; the request's. */
struct inquiry {
    json_t *answers;     /* of whom was asked, by their URLs */
    const char *trouble; /* why it is not known whether he was revoked; NULL: it is, or nobody wanted to know */
};

struct client {
    X509 *own;
    STACK_OF(X509) * others; /* that he has sent besides */
    STACK_OF(X509) * chain;  /* as verified for the entry that was tried last; or NULL */
    struct inquiry *inquiry;
    const char *shown; /* all of them, as CLIENT_CERTS has them */
    int64_t shown_s;   /* when they have to be valid */
};

/* ERR_INVALID, said, when he has shown none. */
int client_open(struct request *req, struct client *ret_client) MUST_CHECK;
/* The same with the certificates that a client showed earlier. */
int client_reopen(struct request *req, const char *shown, int64_t shown_s, struct client *ret_client) MUST_CHECK;
void client_close(struct client *client);

/* The certificates in a text of PEMs; cached: the caller frees them and must not change them. NULL for none. */
STACK_OF(X509) * certificates_of(struct request *req, const char *pems);
/*
 * From his own to one of those that are trusted: an authority, or, where the first of them is none, himself. The caller
 * frees it; NULL when there is no way, or one of them is not good now, or not for this.
 */
STACK_OF(X509) * client_chain(const struct client *client, STACK_OF(X509) * trusted);

#define CERT_KEY_HASH_SIZE 65
/* SHA-256 of its public key, in hex: what a token is bound to. */
void cert_key_hash(X509 *certificate, char ret_hex[CERT_KEY_HASH_SIZE]);

/* ---- names.c ---- */

/* Whether his certificate says what an entry wants. */
bool entry_allows(struct request *req, const json_t *entry, X509 *certificate);
/* Adds the extensions that an entry names to the metadata. */
void entry_add_extensions(struct request *req, const json_t *entry, X509 *certificate, json_t *metadata);

/* ---- entry.c ---- */

extern const struct record_kind cert_entry_records;
extern const struct field cert_entry_fields[];
/* ocsp_ca_certificates as PEM, which may be given in base64. The arena's. */
const char *cert_ocsp_pems(struct request *req, const char *text);
/* The request's. ERR_NOTFOUND, unsaid. */
int cert_entry_load(struct request *req, const char *name, json_t **ret_entry) MUST_CHECK;

/* ---- crl.c ---- */

int cert_crl_list(struct request *req);
int cert_crl_read(struct request *req);
int cert_crl_write(struct request *req);
int cert_crl_delete(struct request *req);
const char *cert_crl_path(struct request *req, const char *name);

/* ---- crl_record.c ---- */

struct cert_id {
    const char *issuer; /* of cert_issuer_id(); "" matches the lists of all issuers */
    const char *serial; /* in decimal */
};

/*
 * The dates of the record's list that ends first, in Unix seconds; 0 if none has an end. Imported records and those of
 * version 2.6 lack them.
 */
#define CRL_THIS_UPDATE "this_update_s"
#define CRL_NEXT_UPDATE "next_update_s"

/* In Unix seconds; 0 if it is NULL or malformed. */
int64_t cert_time_s(const ASN1_TIME *time);
/* Owned by the arena; "" if it cannot be computed. */
const char *cert_issuer_id(struct request *req, const X509_NAME *name);
/* Replaces what a record says with the entries of these lists. */
void cert_crl_fill(struct request *req, STACK_OF(X509_CRL) * lists, json_t *record);
/* Whether the mount's lists revoke one of these certificates. */
int cert_crl_check(struct request *req, STACK_OF(X509) * chain, bool *ret_is_revoked) MUST_CHECK;
int cert_crl_check_ids(struct request *req, const struct cert_id *ids, size_t n, bool *ret_is_revoked) MUST_CHECK;
/* Appends a list's record, as text. */
int cert_crl_load_text(struct request *req, const char *path, struct buf *ret_text) MUST_CHECK;

/* ---- crl_filter.c ---- */

/* False only if the record has no member with one of these names, at any depth. */
int cert_crl_may_have(struct request *req, const char *path, const char *const names[], size_t n,
                      bool *ret_may) MUST_CHECK;
void cert_crl_forget_filters(void);

/* ---- crl_url.c ---- */

/* Fetches it now, and from then on. Waits for the outside: return what is not OK at once. */
int cert_crl_follow(struct request *req, const char *name, const char *url) MUST_CHECK;
/* Makes an imported record one of a list that is fetched, and has that done soon. The caller stores the record. */
int cert_crl_take_over(struct request *req, const char *name, json_t *cdp, json_t *record) MUST_CHECK;
int cert_crl_refresh(struct request *req, struct timer *timer);
/* True in the record of a fetched list whose successor has not arrived in time. */
#define CRL_IS_OVERDUE "is_overdue"
/* When such a list ends, in Unix seconds; 0 if it does not say. */
int64_t cert_crl_fetched_end_s(const json_t *record);

/* ---- expiring.c ---- */

extern const struct expiring_source cert_expiring;

/* ---- ocsp.c ---- */

/*
 * Asks responders, if the entry wants that. ret_is_revoked: that, or it cannot be found out and the entry does not let
 * in whom nobody knows of; set only if he was asked about. Waits for the outside: return what is not OK at once.
 */
int cert_ocsp_check(struct request *req, const struct client *client, const json_t *entry, STACK_OF(X509) * chain,
                    bool *ret_is_revoked) MUST_CHECK;

/* ---- cert_auth.c ---- */

extern const struct record_kind cert_config_record;

/* ---- login.c ---- */

int cert_login(struct request *req);
int cert_login_role(struct request *req, const char **ret_name);
int cert_renew(struct request *req, const json_t *data, struct renew_terms *renewal);

/* cert_import.c: data of OpenBao and Vault. */
extern const struct importer cert_importer;

#endif
