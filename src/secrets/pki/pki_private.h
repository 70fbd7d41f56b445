/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pki_private.h — certificates (RFC 5280): who signs them, what a role allows in them, and which are good no more.
 *
 * From the outside in: pki.c has the routes, fields.c their parameters; issue.c, ca.c, import.c, issuers.c, keys.c,
 * fetch.c, revoke.c, ocsp.c, tidy_when.c and config.c answer them. What is asked for becomes an order (order.c), whose
 * names are held against a role (names.c, domain.c) and whose times against the issuer's (validity.c); certificate.c
 * makes a certificate of it. crl.c makes the lists; crl_given.c signs those that others put together.
 *
 * An issuer's authority is a hash of its name and its public key: issuers that have both in common, as one that was
 * renewed has, are the same to whoever checks a certificate, and have one list. Serial numbers are texts: "1f:a0:…".
 *
 *   keys/<id>                      {"id", "name", "type", "private" (PKCS #8), "public"}, in base64; of an external
 *                                  key, "external_ref" instead of "private"
 *   key-of/<hash>                  the id of the key with this public one
 *   issuers/<id>                   see issuer.c
 *   issuers-changed                see issuers_note_change()
 *   roles/<name>                   as clients see it
 *   config/…                       likewise; of keys and issuers: the default one
 *   certs/<serial>                 {"der", "authority", "created_by"}
 *   revoked/<serial>               {"time_ns", "authority", "not_after_s", "reason" (if one was given), "explicit"
 * (false if it has only ended with its lease's token; missing if that is not known)} unlisted/<authority>/<serial> what
 * was revoked since the last list lists/<authority>              {"der", "number", "made_s", "next_s"},
 *                                  and the times of crl_entries.c
 *   deltas/<authority>             likewise, with "base": the number of the list that it adds to
 *   last-deltas/<authority>        of an external key: a copy that revocations do not delete
 *   sizes/<authority>              of its list, in bytes
 *   tidied                         see tidy_when.c
 *   warned                         the core's: see core/node/expiring/scan.c
 */
#ifndef COFFER_SECRETS_PKI_PRIVATE_H
#define COFFER_SECRETS_PKI_PRIVATE_H

#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "base/json.h"
#include "base/text.h"
#include "core/engine/mount_keys.h"
#include "crypto/key_der.h"
#include "crypto/x509_text.h"
#include "core/engine/engine.h"
#include "core/engine/record.h"
#include "core/engine/request.h"
#include "secrets/item.h"
#include "secrets/pki/signer.h"

#define LONG_PEM 65536 /* what is longer takes a while to read */

/*
 * Of what there may be millions of, a request must not remember each: what it puts into its arena between these two is
 * gone after them.
 */
static inline struct arena arena_aside(struct request *req)
{
    struct arena others = req->arena;
    arena_init(&req->arena);
    return others;
}

static inline void arena_back(struct request *req, struct arena others)
{
    arena_close(&req->arena);
    req->arena = others;
}

/* ---- Keys and issuers: see item.h ---- */

extern const struct item_kind issuer_items, key_items;
/* The same issuers, parsed once for all requests that only read them. */
extern const struct item_kind shared_issuer_items;

/* ---- key.c ---- */

/* Sets what is 0 to what is usual for the type, "any" too. ERR_INVALID for sizes that are not safe, or not known. */
int key_settle_bits(struct request *req, const char *type, int64_t *bits, int64_t *signature_bits) MUST_CHECK;
/* The caller frees it. Of RSA it takes time: see request_takes_time(). */
int key_generate(struct request *req, const char *type, int64_t bits, EVP_PKEY **ret_key) MUST_CHECK;
/* "rsa", "ec", "ed25519"; NULL: no certificate is made for such a key. */
const char *key_type(const EVP_PKEY *key);
/* Stores it, unless it is there already: then ret_is_new says so, and nothing is changed. id: NULL for a new one.
 * ret_item: the request's. */
int key_keep(struct request *req, const EVP_PKEY *key, const char *id, const char *name, json_t **ret_item,
             bool *ret_is_new) MUST_CHECK;
/* The same for the public half of an external key. ERR_INVALID if the mount has that key pair in another way. */
int key_keep_external(struct request *req, const EVP_PKEY *key, const char *ref, const char *id, const char *name,
                      json_t **ret_item) MUST_CHECK;
/* The member "private" of a stored key. A new reference; NULL if it cannot be encoded. */
json_t *key_private_base64(const EVP_PKEY *key);
/* The reference to an external key; NULL for a key that is stored here. */
const char *key_external_ref(const json_t *item);
/* keys.c: fetches the public half of the key in the parameter external_key_ref; the caller frees it. */
int key_take_external(struct request *req, const char **ret_ref, EVP_PKEY **ret_key) MUST_CHECK;
/*
 * rebind.c: makes the item, which has the same public key, sign through this reference from now on. Deletes its private
 * key, if it has one. Fails unless the device signs. Waits.
 */
int key_rebind(struct request *req, json_t *item, EVP_PKEY *key, const char *ref) MUST_CHECK;
/* The way back: the mount stores the private key of an external one, and no longer uses the device. */
int key_unbind(struct request *req, json_t *item, const EVP_PKEY *key) MUST_CHECK;
/* keys.c: the issuers whose certificates have the item's public key; the array belongs to the request. */
int key_issuers(struct request *req, const json_t *item, json_t **ret_issuers) MUST_CHECK;
/* The item with this public key; NULL when it is not here. */
int key_of_public(struct request *req, const EVP_PKEY *key, json_t **ret_item) MUST_CHECK;
/* The item of the key whose public part a certificate has; NULL when it is not here. */
int key_of_certificate(struct request *req, const X509 *certificate, json_t **ret_item) MUST_CHECK;
/* Cached: the caller frees it and must not change it. NULL when it is damaged. Of an external key, it is
 * the public half. */
EVP_PKEY *key_open(struct request *req, const json_t *item);
/* Takes it away; as item_delete(). */
int key_forget(struct request *req, const json_t *item, bool *ret_was_default) MUST_CHECK;
/* What clients are told of it, and the hash by which certificates name it. New references. */
json_t *key_describe(const json_t *item);
json_t *key_hash(const json_t *item);
/* The private key as PEM, as it is usual for its type, or as PKCS #8. A new reference. */
json_t *key_pem(const EVP_PKEY *key, bool is_pkcs8);

/* ---- issuer.c ---- */

enum usage { USAGE_READ = 0, USAGE_ISSUE = 1, USAGE_CRL = 2, USAGE_OCSP = 4, USAGE_ALL = 7 };

/* An issuer at work. */
struct ca {
    const json_t *issuer; /* the request's */
    X509 *certificate;
    EVP_PKEY *key;            /* NULL when it is not here */
    const char *external_ref; /* key_external_ref() */
};

/*
 * The issuer or key that a path or a role refers to. ERR_MISSING, said, when there is none: Terraform's provider makes
 * a root anew by this status and text. What a parameter names is looked for by item_find().
 */
int ref_find(struct request *req, const struct item_kind *kind, const char *ref, json_t **ret_item) MUST_CHECK;

/* Without a key unless there is a use for it. ERR_MISSING, said: there is none such; ERR_INVALID, said: it may not. */
int ca_open(struct request *req, const char *ref, enum usage usage, struct ca *ret_ca) MUST_CHECK;
int ca_open_item(struct request *req, const json_t *issuer, enum usage usage, struct ca *ret_ca) MUST_CHECK;
void ca_close(struct ca *ca);
/* Who signs certificates: the path says, or the role, or it is the default. */
int signer_open(struct request *req, const json_t *role, struct ca *ret_ca) MUST_CHECK;

/* Cached: the caller frees it and must not change it. NULL when it is damaged. */
X509 *issuer_certificate(struct request *req, const json_t *issuer);
/* What an issuer may be let do, by what its certificate is for: of enum usage. */
int64_t issuer_able(struct request *req, const json_t *issuer);
bool issuer_may(const json_t *issuer, enum usage usage);
/* Stores it, unless it is there already; as key_keep(). ERR_INVALID, said, when it is no authority's. */
int issuer_keep(struct request *req, X509 *certificate, const char *id, const char *name, json_t **ret_issuer,
                bool *ret_is_new) MUST_CHECK;
/* Which certificates lead from each issuer to its root: after any came, went or had its manual_chain changed. */
int issuer_link_all(struct request *req) MUST_CHECK;
/* For If-Modified-Since: when an issuer, or which one is the default, changed last. 0 if that was never noted. */
int issuers_note_change(struct request *req) MUST_CHECK;
int issuers_changed_s(struct request *req, int64_t *ret_s) MUST_CHECK;
/* By what a certificate is signed: "SHA256WithRSAPSS". The arena's. */
const char *signature_name(struct request *req, X509 *certificate);
/* Itself and those that lead to its root: an array of PEMs, a new reference. */
int issuer_chain(struct request *req, const json_t *issuer, json_t **ret_pems) MUST_CHECK;
/* The same with pem_line(). */
int issuer_lines(struct request *req, const json_t *issuer, json_t **ret_pems) MUST_CHECK;
/* The authority that has signed a certificate, "" when it is none that is here; the request's. */
int issuer_of(struct request *req, X509 *certificate, const char **ret_authority) MUST_CHECK;
/* One that is new becomes the default if there is none, or if that is to follow the latest. */
int issuer_follow(struct request *req, const json_t *issuer) MUST_CHECK;
/* The id of an issuer with this authority; "" when there is none. The request's. */
int issuer_with(struct request *req, const char *authority, const char **ret_id) MUST_CHECK;
/* Where an issuer's certificate and its lists are to be found, an object of arrays; the request's. NULL: of a new root.
 */
int issuer_urls(struct request *req, const json_t *issuer, json_t **ret_urls) MUST_CHECK;
/* Warns if templates in these settings, of an issuer or the whole mount, do not add up to URLs. */
int urls_warn(struct request *req, const json_t *issuer, const json_t *config) MUST_CHECK;
/* Whether an issuer, or config/urls, has a URL of any kind. */
bool urls_are_set(const json_t *settings);
/* The first that is no URL; NULL when all are. */
const char *bad_url(const json_t *urls);
extern const char *const url_kinds[]; /* ends with NULL */

/* ---- issuer_deadline.c ---- */

/* When an issuer stops doing its job. Without a role or a parent, the reason is its own expiry. The request's. */
struct deadline {
    int64_t time_s;
    const char *role;     /* the first one that can no longer issue at its TTL; or NULL */
    const json_t *parent; /* the CA above it that expires then; or NULL */
};
/* ERR_NOTFOUND, without a message, if it is not in use: it may not issue, or is neither the default nor a role's. */
int issuer_deadline(struct request *req, const json_t *issuer, struct deadline *ret) MUST_CHECK;

/* ---- role.c ---- */

/*
 * True in a role whose author asked for not_after_bound=permit. Up to version 2.6 that value was stored as the default,
 * so without this member it means max-ttl. Not shown. A node of version 2.6 ignores it, and permits as it should.
 */
#define ROLE_CHOSE_PERMIT "chose_permit"

/* Whether the maximum TTL applies to a requested not_after. */
bool pki_role_cuts_not_after(const json_t *role);
/* The request's. ERR_NOTFOUND, unsaid. */
int pki_role_load(struct request *req, const char *name, json_t **ret_role) MUST_CHECK;
/* The same, shared with other requests: it must not be changed. */
int pki_role_load_shared(struct request *req, const char *name, const json_t **ret_role) MUST_CHECK;
/* One that allows anything, for authorities and for whoever may sign verbatim; the request's. */
json_t *pki_role_of_request(struct request *req);
/* role_check.c: settles what may be left out. ERR_INVALID, said. */
int pki_role_check(struct request *req, json_t *role) MUST_CHECK;
/* ERR_INVALID, said, when one of its ext_key_usage_oids is none. */
int pki_role_check_oids(struct request *req, const json_t *role) MUST_CHECK;
/* policies.c: has policy_identifiers, as they were given, be a list of texts. ERR_INVALID, said. */
int policies_settle(struct request *req, json_t *role) MUST_CHECK;

/* ---- order.c, names.c, domain.c, validity.c: what is asked for, held against a role ---- */

struct order {
    const json_t *role;
    X509_REQ *csr;            /* or NULL: the key is made here */
    EVP_PKEY *csr_key;        /* key_der_of_csr(); borrowed */
    const struct ca *ca;      /* who signs; NULL: itself */
    const char *external_ref; /* without a ca: key_external_ref() of its own key */
    bool is_ca;
    bool copies_csr; /* its subject and extensions are taken as they are */
    bool is_proved;  /* by ACME: of the CSR's subject nothing counts but the name, which was proved */

    /* Of the subject. */
    const char *common_name, *serial_number;
    json_t *user_ids;
    /* The names that it is for: arrays of texts; `others` as "OID;UTF8:text". */
    json_t *dns, *emails, *ips, *uris, *others;

    int64_t not_before_s, not_after_s;
    const char *key_id; /* in hex; NULL: the hash of its key */
};

/* Fills in the names that the request wants, by what is set: role, csr, csr_key, ca, is_ca, copies_csr. ERR_INVALID,
 * said. */
int order_take(struct request *req, struct order *order) MUST_CHECK;
int order_take_names(struct request *req, struct order *order) MUST_CHECK;
/* What hosts, URIs and addresses of e-mail are written in, without blanks. */
bool name_is_ascii(const char *text);
/* idn.c: a host's name as certificates have it, "xn--…" for other scripts; itself when there is no such form. The
 * arena's. */
const char *name_in_ascii(struct request *req, const char *name);
/* name_constraints.c. ERR_INVALID, said, for what cannot stand in a certificate. */
int name_constraints_check(struct request *req) MUST_CHECK;
/* Where the text begins in another name, "OID;UTF8:text" or "UTF-8"; NULL when it is none. */
const char *other_name_text(const char *other);
/* Parses a field's RFC 3339 time into seconds since 1970. Returns ERR_INVALID with a message that names the field. */
int time_read(struct request *req, const char *field, const char *text, int64_t *ret_s) MUST_CHECK;
/* And back, until the year 9999, for which certificates may be good, and text_time() is not. The arena's. */
const char *time_text(struct request *req, int64_t seconds);
/* And from when until when. */
int order_take_validity(struct request *req, struct order *order) MUST_CHECK;
/* How far a certificate's beginning is set back for clocks that are behind, unless its role says otherwise. */
#define NOT_BEFORE_DURATION_S 30
/*
 * The last second in which a role can issue at its default TTL, as far as an issuer that is valid in this period limits
 * that. It is the beginning of the period if the role never could.
 */
int64_t pki_role_last_issue_s(const struct request *req, const json_t *role, const json_t *issuer, int64_t begin_s,
                              int64_t end_s);

/* The domains, or URIs, that a role allows, with the templates in them filled in for who asks; the request's. */
int pki_role_patterns(struct request *req, const json_t *role, const char *list, const char *is_template,
                      json_t **ret_patterns) MUST_CHECK;
/* Whether a role allows a name, that of a host or an address of e-mail; domains: pki_role_patterns(). */
bool domain_is_allowed(const json_t *role, const json_t *domains, const char *name);
bool domain_is_hostname(const char *name);

#define OID_TEXT_MAX 128
/* Whether a text is an object identifier: "1.3.6.1". */
bool is_oid(const char *text, size_t len);
/* Adds the names in a CSR to the order. ERR_INVALID, said. */
int names_of_csr(struct request *req, struct order *order) MUST_CHECK;
/* The caller frees them. */
GENERAL_NAMES *names_of_order(const struct order *order);
GENERAL_NAMES *names_of_urls(const json_t *urls);
ASN1_IA5STRING *ia5_string_new(const char *text);

/* ---- certificate.c ---- */

/* A certificate for a public key, signed by the order's ca or, without one, by the key. The caller frees it. */
int certificate_make(struct request *req, struct order *order, EVP_PKEY *key, X509 **ret_certificate) MUST_CHECK;
/* Warns if an issuer has expired or may not sign for the certificate's names; for ACME, ERR_INVALID, said. */
int chain_check(struct request *req, const struct order *order, X509 *certificate) MUST_CHECK;
/* Set in an issuer that was imported from Vault, which refuses what name constraints forbid. Others only warn. */
#define ISSUER_ENFORCES_NAMES "enforces_name_constraints"
/* A request for one, signed by its key. The caller frees it. */
int certificate_request(struct request *req, const struct order *order, EVP_PKEY *key, X509_REQ **ret_csr) MUST_CHECK;
/* Signs what somebody else has made once more, with what it says of its issuer changed. */
int certificate_sign_again(struct request *req, const struct ca *ca, X509 *certificate) MUST_CHECK;
/* The request's parameter `csr`; the caller frees it. */
int csr_take(struct request *req, X509_REQ **ret_csr) MUST_CHECK;

/* ---- answer.c: everything is PEM until it is answered ---- */

/* Adds a certificate and who vouches for it; */
int answer_certificate(struct request *req, const struct order *order, X509 *certificate, json_t *data) MUST_CHECK;
/* and its private key. */
void answer_key(struct request *req, const EVP_PKEY *key, json_t *data);
/* Warns that certificates of this mount will not say where their issuer is to be found, if so. */
int answer_warn_of_urls(struct request *req) MUST_CHECK;
/* Answers, in the format that was asked for. Takes over the reference. */
void answer(struct request *req, json_t *data);

/* ---- certificates.c ---- */

/* New references to texts. */
json_t *certificate_pem(X509 *certificate);
json_t *certificate_base64(X509 *certificate);
/* With the end of line that clients find where an issuer is read, and nowhere else. Takes over the reference. */
json_t *pem_line(json_t *pem);
json_t *serial_text(const ASN1_INTEGER *serial);
/* The caller frees it; NULL when it is none. */
X509 *certificate_of_pem(const char *pem);
int64_t time_s(const ASN1_TIME *time);

/* Stores a certificate so that it can be found and revoked. */
int certificate_store(struct request *req, X509 *certificate, const char *authority) MUST_CHECK;
/*
 * Also notes its lease (or NULL) and its creator. A CA has none, so that revoking an entity never revokes a CA.
 * `pem` is what certificate_pem() has returned for it.
 */
int certificate_store_leaf(struct request *req, X509 *certificate, const char *pem, const char *authority,
                           const char *lease_id) MUST_CHECK;
extern const struct credential_store pki_credential_store;
/* The record of one; ERR_NOTFOUND, unsaid. The request's. */
int certificate_load(struct request *req, const char *serial, json_t **ret_record) MUST_CHECK;
/* When it expires; INT64_MAX if that cannot be read. */
int64_t certificate_end_s(const json_t *record);
/* Whether rc says that the record at path is damaged. If so, logs that, and clears the request's error. */
bool skips_damaged(struct request *req, int rc, const char *path);
/* A serial number as it is kept: "0a:1b" for "0A-1B". The arena's. */
const char *certificate_serial(struct request *req, const char *text);

/* ---- certificate_peek.c: of the certificate in such a record, even if OpenSSL cannot decode the rest of it ---- */

struct validity {
    int64_t not_before_s, not_after_s;
};
/* Zeroes if it cannot be read. */
struct validity certificate_validity(const json_t *record);

/* Owned by the arena. */
struct subject {
    const char *common_name; /* "" if there is none */
    const char **names;      /* the common name, if there is one, and all alternative names */
    size_t n_names;
    bool is_ca, is_self_issued;
};
/* Has no names if they cannot be read. */
struct subject certificate_subject(struct request *req, const json_t *record);

/* ---- revoke.c, crl.c ---- */

/* Now, as lists say it: whoever checks them may pass over what is revoked in his future. */
int64_t revocation_time_ns(const struct request *req);
/* From now on it stands on the list of the authority that has signed it. reason: CRL_REASON_… */
int revoked_put(struct request *req, X509 *certificate, const char *authority, int reason, int64_t time_ns) MUST_CHECK;
/* The same with a complete record. */
int revoked_put_record(struct request *req, const char *serial, const json_t *record) MUST_CHECK;
/* The record of one that was; ERR_NOTFOUND, unsaid. The request's. */
int revoked_load(struct request *req, const char *serial, json_t **ret_record) MUST_CHECK;

/* The strings are the request's. */
struct revocation {
    const char *serial, *authority;
    int64_t not_after_s; /* INT64_MAX if it cannot be read */
    int64_t time_ns;
    int reason;       /* CRL_REASON_… */
    bool is_explicit; /* otherwise the certificate has only ended with its lease's token */
};
/* An explicit one, at the present time. */
struct revocation revocation_of(struct request *req, X509 *certificate, const char *authority);
/* ERR_NOTFOUND, without a message, if the certificate is not revoked. */
int revocation_load(struct request *req, const char *serial, struct revocation *ret) MUST_CHECK;
/* If the certificate is revoked already, the stored time stays, and is set in the argument. */
int revocation_store(struct request *req, struct revocation *revocation) MUST_CHECK;
/* The record that says that the CRL has yet to list it. */
const char *unlisted_path(struct request *req, const struct revocation *revocation);
/* Revokes a stored certificate; OK if there is none. */
int certificate_revoke(struct request *req, const char *serial, bool is_explicit) MUST_CHECK;
/* issuers.c: stores that the issuer is revoked, and may issue no more. */
int issuer_mark_revoked(struct request *req, json_t *issuer, int64_t time_ns) MUST_CHECK;

typedef int name_visit(struct request *req, const char *name, void *arg);
/* Calls visit with each name in a directory. What it puts into the request's arena is gone afterwards. */
int each_name(struct request *req, const char *dir, name_visit *visit, void *arg) MUST_CHECK;

/*
 * The list of an issuer, in DER, appended: made anew if anything was revoked since, or its time is up. is_delta: the
 * one of what was revoked since.
 */
int crl_get(struct request *req, const char *ref, bool is_delta, struct buf *ret_der, int64_t *ret_made_s) MUST_CHECK;
/* Every list is made anew, from all that was revoked, when somebody asks for it next. */
int crl_forget(struct request *req) MUST_CHECK;
/* What that leaves of a list's record, with this number; a new reference. */
json_t *crl_forgotten(json_t *list, int64_t number);
/* Signs the CRL, or the delta CRL, if it lacks a revocation. It does not fall back to an earlier one. */
int crl_catch_up(struct request *req, const struct ca *ca) MUST_CHECK;

/*
 * crl_entries.c: puts the authority's revocations on an empty CRL. `last` is the record of its last one, or NULL.
 * `list` becomes the new one's record, and gets what the next call needs.
 */
int crl_fill(struct request *req, const char *authority, const json_t *last, X509_CRL *crl, json_t *list) MUST_CHECK;
/* Only those since the last complete CRL. */
int crl_fill_delta(struct request *req, const char *authority, X509_CRL *crl) MUST_CHECK;
/* For a record that replaces `last` without crl_fill(): keeps dropped entries from returning. */
void crl_keep_listed_time(const json_t *last, json_t *list);
/* Whether the clock has gone back, so that a certificate that the list has dropped is valid again. */
bool crl_lacks_unexpired(const struct request *req, const json_t *list);

/* crl_move.c and crl_restore.c: the engine's struct revocation_list. */
int crl_is_in_use(struct request *req, bool *ret_is_in_use);
int crl_save(struct request *req, json_t *entries);
int crl_restore(struct request *req, const char *path, const json_t *entry);

/* What a list says of itself. */
struct crl_terms {
    int64_t number;
    int64_t base; /* the number of the list that it adds to; -1: it is complete */
    int64_t made_s, next_s;
};
/*
 * Puts a certificate on a list; serial: in hex, with or without colons; reason: CRL_REASON_…, which is said unless it
 * is unspecified. Borrowed; NULL for what is no number or time.
 */
X509_REVOKED *crl_add(X509_CRL *crl, const char *serial, int64_t time_s, int reason);
/* Signs by the issuer's revocation_signature_algorithm. */
struct signer revocation_signer(const struct ca *ca, enum signature_purpose purpose);
/* Signs it and appends it, in DER. */
int crl_sign(struct request *req, const struct ca *ca, const struct crl_terms *terms, X509_CRL *crl,
             struct buf *ret_der) MUST_CHECK;

/*
 * ocsp_external.c: signs a response with an external key, or replaces it with a cached one that says the same. valid_s:
 * ocsp_expiry. Errors as for sign_ocsp().
 */
int ocsp_sign_external(struct request *req, const struct ca *ca, int64_t valid_s, OCSP_BASICRESP **basic) MUST_CHECK;
/* Empties that cache. */
void ocsp_forget_responses(void);

/* ---- unlisted.c ---- */

/* Where verifiers learn of a revocation. */
enum listing {
    LISTING_IN_CRL, /* or the certificate has expired */
    LISTING_IN_DELTA,
    LISTING_IN_OCSP,  /* the CRL is disabled */
    LISTING_UNSIGNED, /* nowhere, until an external key has signed: see crl_publish() */
    LISTING_DISABLED,
    LISTING_NO_SIGNER,
};
/* The revocation must be stored, if only in this request. */
int listing_find(struct request *req, const struct revocation *revocation, enum listing *ret) MUST_CHECK;
struct listing_fault {
    const char *why, *remedy;
};
/* NULL if verifiers can learn of the revocation. */
const struct listing_fault *listing_fault(enum listing listing);

/*
 * Commits, and has an external key sign the authority's CRL unless that lists all its revocations. Waits. ERR_UPSTREAM
 * if the key cannot sign, for whatever reason.
 */
int crl_publish(struct request *req, const char *authority) MUST_CHECK;
int crl_publish_all(struct request *req);
/* For a handler, after revocation_store(): publishes it if need be, and warns if the full CRL will not list it. */
int revocation_settle(struct request *req, const struct revocation *revocation) MUST_CHECK;
/* Call it after the deletion. */
int warn_of_deleted_issuer(struct request *req, const json_t *issuer) MUST_CHECK;
/* The hook of the credential store. */
int pki_unmount_warnings(struct request *req);

/* ---- config.c ---- */

/* The settings of the lists and of OCSP; the request's. */
int crl_config(struct request *req, json_t **ret_config) MUST_CHECK;
int64_t config_seconds(const json_t *config, const char *name);

/* ---- expiring.c ---- */

extern const struct expiring_source pki_expiring;

/* ---- tidy.c, tidy_when.c ---- */

struct tidied {
    int64_t certificates, revoked, issuers; /* that went */
    int64_t accounts, orders;               /* of ACME */
    bool is_cancelled, is_cut;              /* before all were looked at; is_cut: the request's time was up */
};

/* Commits. settings: as config/auto-tidy. */
int tidy_all(struct request *req, const json_t *settings, struct tidied *ret_tidied) MUST_CHECK;
int tidy_is_cancelled(struct request *req, bool *ret_is_cancelled) MUST_CHECK;
/* The engine's run_timer(): tidies if that is due. */
int tidy_run_timer(struct request *req, struct timer *timer) MUST_CHECK;

/* ---- fetch.c ---- */

/* ---- The handlers, by file ---- */

int pki_config_issuers_read(struct request *req);
int pki_config_issuers_write(struct request *req);
int pki_config_keys_read(struct request *req);
int pki_config_keys_write(struct request *req);

extern const struct record_kind pki_role_records, pki_urls_config, pki_cluster_config, pki_crl_config, pki_acme_config,
    pki_auto_tidy_config;

int pki_issue(struct request *req);
int pki_sign(struct request *req);
int pki_sign_verbatim(struct request *req);

int pki_root_generate(struct request *req);
int pki_root_delete(struct request *req);
int pki_intermediate_generate(struct request *req);
int pki_intermediate_sign(struct request *req);
int pki_sign_self_issued(struct request *req);
int pki_import(struct request *req);

int pki_issuer_read(struct request *req);
int pki_issuer_write(struct request *req);
int pki_issuer_delete(struct request *req);
int pki_issuer_revoke(struct request *req);
int pki_issuers_list(struct request *req);

int pki_key_read(struct request *req);
int pki_key_write(struct request *req);
int pki_key_delete(struct request *req);
int pki_keys_list(struct request *req);
int pki_key_generate(struct request *req);
int pki_key_generate_external(struct request *req);
int pki_key_import(struct request *req);

int pki_fetch_ca(struct request *req);
int pki_fetch_chain(struct request *req);
int pki_fetch_crl(struct request *req);
int pki_fetch_certificate(struct request *req);
int pki_certificates_list(struct request *req);
int pki_certificates_describe(struct request *req);
int pki_revoked_list(struct request *req);

int pki_revoke(struct request *req);
int pki_crl_rotate(struct request *req);
int pki_crl_rotate_delta(struct request *req);
int pki_crl_combine(struct request *req);
int pki_crl_sign_given(struct request *req);
int pki_ocsp(struct request *req);
int pki_tidy(struct request *req);
int pki_tidy_cancel(struct request *req);
int pki_tidy_status(struct request *req);

/* See acme.h. */
int pki_acme_binding_new(struct request *req);
int pki_acme_bindings_list(struct request *req);
int pki_acme_binding_delete(struct request *req);
int pki_acme_revoke(struct request *req);
int pki_acme_directory(struct request *req);
int pki_acme_nonce(struct request *req);
int pki_acme_request(struct request *req);

/* lease.c: the engine's revoke() and clean_up(). */
struct revoke_result pki_lease_revoke(struct request *req, const struct ended_lease *lease);
struct revoke_result pki_lease_clean_up(struct request *req, const struct ended_lease *lease);

/* ---- fields.c ---- */

extern const struct field pki_role_fields[], pki_issue_fields[], pki_sign_fields[], pki_verbatim_fields[],
    pki_root_fields[], pki_csr_fields[], pki_intermediate_fields[], pki_self_issued_fields[], pki_import_fields[],
    pki_issuer_fields[], pki_key_fields[], pki_key_generate_fields[], pki_key_external_fields[],
    pki_key_import_fields[], pki_urls_fields[], pki_crl_fields[], pki_crl_combine_fields[], pki_crl_sign_fields[],
    pki_cluster_fields[], pki_default_fields[], pki_revoke_fields[], pki_serial_fields[], pki_acme_fields[],
    pki_acme_request_fields[], pki_ocsp_fields[], pki_tidy_fields[], pki_auto_tidy_fields[], pki_acme_revoke_fields[];

/* pki_import.c: data of OpenBao and Vault. */
extern const struct importer pki_importer;

#endif
