/* SPDX-License-Identifier: Apache-2.0 */
/*
 * acme.h — certificates for who proves that a name is his: Automatic Certificate Management Environment (RFC 8555).
 *
 * acme.c has the settings, and leads a request to what answers it; acme_request.c finds out who has signed it. Then:
 * acme_account.c who somebody is, acme_place.c whether there is room for him, acme_order.c what he wants,
 * acme_challenge.c and acme_check.c whether it is his, acme_certificate.c what he gets, and acme_clear.c how all of it
 * ends.
 *
 *   config/acme                        as it is shown
 *   acme/key                           {"key"}: of nonces, see core/engine/carried.h
 *   acme/spent/<minute>/<number>       a nonce of that minute that was used
 *   acme/accounts/<id>                 {"jwk", "contact", "status", "directory", "binding", "created_s"}
 *                                      and "place", as long as it has one; an imported "binding" is just true
 *   acme/lifetimes/<account>           {"not_after_s"}: the latest of its certificates
 *   acme/backfill                      {"after"} (a serial number) or {"done"}: see acme_lifetime.c
 *   acme/thumbprints/<thumbprint>      {"account"}: whose key that is
 *   acme/places/<number>               {"account", "since_ns"}: one that has no certificate yet
 *   acme/orders/<account>/<id>         {"identifiers", "authorizations" (their ids), "expires_s", "serial" (later)}
 *   acme/archive/<account>/<hour>/<id> the same, finished
 *   acme/authorizations/<account>/<id> {"identifier", "wildcard", "status", "expires_s", "challenges"}; a challenge
 *                                      that is processing has "retry": {"next_ns", "until_ns"}
 *   acme/bindings/<id>                 {"key", "directory", "created_s"}: good for one account
 *
 * in the mount's storage. A binding may have "created_by", which its account and their certificates inherit.
 */
#ifndef COFFER_SECRETS_PKI_ACME_H
#define COFFER_SECRETS_PKI_ACME_H

#include "base/host_access.h"
#include "secrets/pki/pki_private.h"
#include "storage/txn/names.h"

struct import;

/* A request, as far as it is known who has made it. All of it is the request's. */
struct acme {
    json_t *config;
    const char *directory;   /* below the mount: "roles/r/acme/" */
    const char *url;         /* the same for everybody: "https://…/v1/pki/roles/r/acme/" */
    json_t *role;            /* what may be in certificates */
    const char *issuer_ref;  /* who signs them */
    const char *key;         /* of nonces */
    const char *up;          /* what the answer is a part of, or NULL */
    const char *retry_after; /* the response's header, or NULL */

    json_t *names;         /* what its path captured */
    const json_t *jwk;     /* what has signed it; */
    const char *signature; /* the whole: protected.payload.signature */
    const json_t *payload; /* null: somebody only wants to see */
    const char *account_id;
    json_t *account; /* NULL: the key is nobody's yet */
};

#define ACME_TTL_MAX_S (90 * 86400) /* of certificates, where config/acme has no max_ttl */

#define ACME_ACCOUNTS "acme/accounts/"
#define ACME_BINDINGS "acme/bindings/"

/* What handlers return when the answer is there, and a refusal. */
#define ACME_REFUSED (-1)

/* ---- acme.c ---- */

/* Answers with a problem (RFC 7807) of a type of RFC 8555, 6.7: "malformed". Always ACME_REFUSED. */
int acme_refuse(struct request *req, const char *type, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Answers; takes over the reference. location: below the directory, or NULL. Always OK. */
int acme_answer(struct request *req, const struct acme *acme, int status, json_t *data, const char *location);
/* The URL of something below the directory: "order/", id; a new reference. */
json_t *acme_url(const struct acme *acme, const char *what, const char *id, const char *more);
const char *acme_name(const struct acme *acme, const char *name);

/* ---- acme_request.c ---- */

enum acme_proof { ACME_KEY = 1, ACME_ACCOUNT = 2 }; /* signed by a key that comes with it, or by an account's */

/* Checks the signature, the URL and the nonce (RFC 8555, 6.2 to 6.5), and fills in acme. */
int acme_take_request(struct request *req, struct acme *acme, enum acme_proof proof) MUST_CHECK;
/* What stands in a part of a signature, an object; the request's. NULL when it is none. */
const json_t *acme_part(struct request *req, const char *text);
/* Whether a key has signed a text ("protected.payload.signature"). ret_payload: the request's. */
bool acme_has_signed(struct request *req, const json_t *jwk, const char *text, const json_t **ret_payload);
/* A new one, the arena's. */
const char *acme_nonce(struct request *req, const struct acme *acme);
/* engine.h's tidy(): forgets those that were used, and are too old by now. */
int acme_tidy_nonces(struct request *req) MUST_CHECK;
/* Of a key (RFC 7638); the arena's. NULL when it is none that can sign. */
const char *acme_thumbprint(struct request *req, const json_t *jwk);
/* What of a JWK is the key (RFC 7638, 3.2), without what else its owner may have put there. The request's. */
json_t *acme_key_members(struct request *req, const json_t *jwk);

/* ---- acme_account.c ---- */

int acme_account_load(struct request *req, const char *id, json_t **ret_account) MUST_CHECK;
int acme_account_delete(struct request *req, const char *id, const json_t *account) MUST_CHECK;
/* Stores acme->account. */
int acme_account_save(struct request *req, const struct acme *acme) MUST_CHECK;
/* The same for a new account, which is then found by the thumbprint of its key too. */
int acme_account_add(struct request *req, const struct acme *acme, const char *thumbprint) MUST_CHECK;
int acme_account_new(struct request *req, struct acme *acme);
int acme_account_change(struct request *req, struct acme *acme);
int acme_key_change(struct request *req, struct acme *acme);

/* ---- acme_credentials.c ---- */

extern const struct credential_store acme_account_store;
/* Refuses a binding or account whose creator has been revoked, even before the entity's sweep has reached it. */
int acme_check_creator(struct request *req, const json_t *record) MUST_CHECK;

/* ---- acme_place.c ---- */

/* For a new account that anybody could have made; another one may have to go for it. */
int acme_place_take(struct request *req, const char *account_id, json_t *account) MUST_CHECK;
/* It has got a certificate: it stays. */
int acme_place_leave(struct request *req, const struct acme *acme) MUST_CHECK;

/* ---- acme_lifetime.c ---- */

/* When the account's last certificate expires; 0 if it has had none. Complete only after the backfill. */
int acme_lifetime_load(struct request *req, const char *account_id, int64_t *ret_not_after_s) MUST_CHECK;
/* Never shortens it. Does nothing if the account does not exist. */
int acme_lifetime_extend(struct request *req, const char *account_id, int64_t not_after_s) MUST_CHECK;
int acme_lifetime_delete(struct request *req, const char *account_id) MUST_CHECK;

struct acme_backfill {
    const char *after; /* the last serial number that earlier runs have read, or ""; owned by the request */
    bool is_done;
};

int acme_backfill_begin(struct request *req, struct acme_backfill *ret) MUST_CHECK;
/* Extends lifetimes by the certificates from `first` to before `end`. serials: all behind `after`, sorted. */
int acme_backfill_page(struct request *req, const struct names *serials,
                       size_t first, size_t end) MUST_CHECK;

/* ---- acme_clear.c ---- */

/* What an account has ordered. */
struct acme_orders {
    json_t *by_id;  /* those that are not archived; owned by the request */
    size_t n_names; /* in these */
    int64_t n_over; /* besides, and taken away with their proofs */
    bool has_archive;
};

struct acme_tidying {
    const char *account_id;
    int64_t buffer_s;
    int64_t n_orders; /* out: how many were deleted; unless 0, there may be more */
    bool is_deleted;  /* out */
};

/* With its authorizations. */
int acme_order_delete(struct request *req, const struct acme *acme, const char *path, const json_t *order) MUST_CHECK;
int acme_drop_old(struct request *req, const struct acme *acme, struct acme_orders *ret) MUST_CHECK;
/*
 * Deletes expired orders of an account. If it has no others, deletes the account once the buffer has passed since its
 * creation and since the expiry of its last certificate.
 */
int acme_tidy_account(struct request *req, struct acme_tidying *tidying) MUST_CHECK;
/* The account with all that is below it, unless it has a certificate. */
int acme_forget_account(struct request *req, const char *id) MUST_CHECK;

/* ---- acme_archive.c ---- */

#define ACME_ORDERS_AT_ONCE 100 /* that one request archives, or deletes from the archive */

/* Moves an order there. */
int acme_archive_add(struct request *req, const struct acme *acme, const char *id, const json_t *order) MUST_CHECK;
/* ret_order is owned by the request. ERR_NOTFOUND, without a message. */
int acme_archive_load(struct request *req, const struct acme *acme, const char *id, json_t **ret_order) MUST_CHECK;
int acme_archive_list(struct request *req, const struct acme *acme, struct names *ids) MUST_CHECK;
/* Deletes some expired orders; adds them to orders->n_over, and sets orders->has_archive as it was before. */
int acme_archive_expire(struct request *req, const struct acme *acme, struct acme_orders *orders) MUST_CHECK;

/* ---- acme_order.c ---- */

#define ACME_ORDERS         "orders/"
#define ACME_AUTHORIZATIONS "authorizations/"

/* Where something of an account lies, and what; the latter is the request's. ERR_NOTFOUND, unsaid. */
const char *acme_path(struct request *req, const struct acme *acme, const char *dir, const char *id);
int acme_record(struct request *req, const struct acme *acme, const char *dir, const char *id,
                json_t **ret_record) MUST_CHECK;

/* Of an order, or a proof. */
bool acme_is_over(const struct request *req, const json_t *record);
/* That which the path names. */
int acme_load(struct request *req, const struct acme *acme, const char *dir, json_t **ret_record) MUST_CHECK;
int acme_save(struct request *req, const struct acme *acme, const char *dir, const char *id,
              const json_t *record) MUST_CHECK;
/* The order that the path names, also if it is archived. */
int acme_order_load(struct request *req, const struct acme *acme, json_t **ret_order) MUST_CHECK;
/* "pending", "ready", "valid", "invalid". */
int acme_order_status(struct request *req, const struct acme *acme, const json_t *order,
                      const char **ret_status) MUST_CHECK;
int acme_order_show(struct request *req, struct acme *acme, int status, const char *id, const json_t *order);
int acme_order_new(struct request *req, struct acme *acme);
int acme_order_read(struct request *req, struct acme *acme);
int acme_orders_list(struct request *req, struct acme *acme);

/* ---- acme_challenge.c ---- */

/* Validates the order's processing challenges again, as far as they are due. Blocks for some seconds. */
int acme_retry_order(struct request *req, struct acme *acme, const json_t *order) MUST_CHECK;
int acme_authorization(struct request *req, struct acme *acme);
int acme_challenge(struct request *req, struct acme *acme);

/* ---- acme_check.c ---- */

struct acme_check {
    const char *type;                   /* "http-01", "dns-01", "tls-alpn-01" */
    const char *name;                   /* a host's, or an address */
    const char *token;                  /* of the challenge */
    const char *answer;                 /* what is to be found: token.thumbprint */
    const char *resolver;               /* "address:port"; "": the machine's own */
    const json_t *permitted, *excluded; /* blocks of addresses; empty or NULL: as is usual */
    struct host_access host;            /* what the namespace may connect to */
};

struct acme_failure {
    const char *detail; /* for the client; owned by the arena */
    bool is_final;      /* this server's own rules forbid the attempt, so another is of no use */
};

/* Makes one attempt to validate a challenge, which blocks for some seconds. ret_failure is set if that fails. */
bool acme_check(struct arena *arena, const struct acme_check *check, struct acme_failure *ret_failure);

/* ---- acme_certificate.c ---- */

/* Stores a certificate's record as the account's, which may then revoke it, and lives at least as long. */
int acme_certificate_assign(struct request *req, const char *account_id, const char *serial, json_t *record) MUST_CHECK;
int acme_finalize(struct request *req, struct acme *acme);
int acme_certificate(struct request *req, struct acme *acme);
int acme_revoke(struct request *req, struct acme *acme);

/* ---- acme_import.c ---- */

/* After the certificates have been imported. */
int acme_import(struct import *import) MUST_CHECK;

#endif
