/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hsm.h — encrypts, decrypts and signs with a key that stays in an HSM, through its maker's PKCS#11 library.
 * https://docs.oasis-open.org/pkcs11/pkcs11-base/v2.40/
 *
 * A library is loaded when it is first needed, and is shared by all sessions. It is finalized when the last one ends,
 * so that a library that has lost its device finds it again.
 *
 * Threads: any, one for each session. Any call may block for ever.
 */
#ifndef COFFER_HSM_HSM_H
#define COFFER_HSM_HSM_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/err.h"

#define HSM_IV       12
#define HSM_DATA_MAX 2048 /* twice what an RSA key of 8192 bits makes */

/* Empty texts say nothing. */
struct hsm_place {
    const char *library; /* a file */
    const char *slot;    /* its number, decimal or 0x… */
    const char *token_label;
    const char *serial; /* may be NULL */
    const char *pin;
    int64_t pin_verified_s; /* when the PIN was last found to be right, or 0; a refusal before that is forgotten */
    bool is_trial;          /* a person asks for this one attempt, so it is made even with a PIN that was refused */
};

struct hsm_key {
    const char *label;
    const char *id;        /* in hex; may begin with 0x */
    const char *mechanism; /* of hsm_mechanism_name(); or "": the first that the token has such a key for */
    const char *oaep_hash; /* "sha256" */
};

/* What was encrypted, and what it takes besides the key. */
struct hsm_box {
    const char *mechanism;
    unsigned char iv[HSM_IV];
    unsigned char data[HSM_DATA_MAX];
    size_t len;
};

/* "AES_GCM" for "ckm_aes_gcm" and "0x1087"; NULL for what is not supported. */
const char *hsm_mechanism_name(const char *text);
bool hsm_knows_hash(const char *name);

struct hsm;
/*
 * Opens a session and logs in. ERR_INVALID when there is no such library or token; ERR_DENIED when the PIN is refused:
 * then it is not tried again until a login succeeds, for that would lock the token. ERR_UPSTREAM for all else.
 */
int hsm_open(const struct hsm_place *place, struct hsm **ret_hsm, struct err *err) MUST_CHECK;
void hsm_close(struct hsm *hsm);
/* Like hsm_close(), but stays logged in until the library has been idle for a minute. Use it only after a success. */
void hsm_release(struct hsm *hsm);

/* ERR_INVALID when the token has no such key, or several; ERR_UPSTREAM when it does not want to. */
int hsm_encrypt(struct hsm *hsm, const struct hsm_key *key, const void *data, size_t len, struct hsm_box *ret,
                struct err *err) MUST_CHECK;
/* The same; and ERR_CORRUPT when other than `size` bytes come out. */
int hsm_decrypt(struct hsm *hsm, const struct hsm_key *key, const struct hsm_box *box, void *ret_data, size_t size,
                struct err *err) MUST_CHECK;

/* ---- Signing. Only the label and the ID of a struct hsm_key are used. Errors as for hsm_encrypt(). ---- */

enum hsm_scheme { HSM_ECDSA, HSM_RSA_PKCS, HSM_RSA_PSS };
/* Accepts "CKM_ECDSA", "rsa-pkcs-pss", "0x1041" and the like. */
bool hsm_scheme_of(const char *mechanism, enum hsm_scheme *ret_scheme);
/* Whether this is a slot's number: decimal, or hex after 0x. */
bool hsm_is_slot(const char *text);

/* The public half of an RSA or EC key pair. The caller frees it. */
int hsm_public_key(struct hsm *hsm, const struct hsm_key *key, EVP_PKEY **ret_key, struct err *err) MUST_CHECK;
/* Appends the signature of a digest, encoded as X.509 needs it. The salt of PSS is as long as the digest. */
int hsm_sign(struct hsm *hsm, const struct hsm_key *key, enum hsm_scheme scheme, const EVP_MD *md,
             const unsigned char *digest, struct buf *ret_signature, struct err *err) MUST_CHECK;

#endif
