/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hsm.h — encrypts and decrypts with a key that stays in an HSM, through its maker's PKCS#11 library.
 * https://docs.oasis-open.org/pkcs11/pkcs11-base/v2.40/
 *
 * The library is loaded when it is first needed, and is set up and put away with each session: so one that has lost its
 * device finds it again.
 *
 * Threads: any, but one session at a time; and any call may wait for ever.
 */
#ifndef COFFER_CORE_SEAL_HSM_H
#define COFFER_CORE_SEAL_HSM_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define HSM_IV       12
#define HSM_DATA_MAX 2048 /* twice what an RSA key of 8192 bits makes */

/* Empty texts say nothing. */
struct hsm_place {
    const char *library; /* a file */
    const char *slot;    /* its number, decimal or 0x… */
    const char *token_label;
    const char *pin;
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
 * then it is not tried again, for that would lock the token. ERR_UPSTREAM for all else.
 */
int hsm_open(const struct hsm_place *place, struct hsm **ret_hsm, struct err *err) MUST_CHECK;
void hsm_close(struct hsm *hsm);

/* ERR_INVALID when the token has no such key, or several; ERR_UPSTREAM when it does not want to. */
int hsm_encrypt(struct hsm *hsm, const struct hsm_key *key, const void *data, size_t len, struct hsm_box *ret,
                struct err *err) MUST_CHECK;
/* The same; and ERR_CORRUPT when other than `size` bytes come out. */
int hsm_decrypt(struct hsm *hsm, const struct hsm_key *key, const struct hsm_box *box, void *ret_data, size_t size,
                struct err *err) MUST_CHECK;

#endif
