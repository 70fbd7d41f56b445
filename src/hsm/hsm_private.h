/* SPDX-License-Identifier: Apache-2.0 */
/* hsm_private.h — shared by the files of the PKCS#11 layer. */
#ifndef COFFER_HSM_HSM_PRIVATE_H
#define COFFER_HSM_HSM_PRIVATE_H

#define CRYPTOKI_GNU
#include <p11-kit/pkcs11.h>
#include <pthread.h>

#include "hsm/hsm.h"

#define PIN_HASH_SIZE 32
#define WRONG_PINS    8

/* A login belongs to the process, not to a session, so all sessions with a token share this. It is never freed. */
struct hsm_token {
    struct hsm_token *next;
    ck_slot_id_t slot;
    unsigned char salt[16];

    pthread_mutex_t mutex; /* guards what follows */
    int n_sessions;        /* in use, and logged in */
    /* Keeps the login alive between two users; or CK_INVALID_HANDLE. */
    ck_session_handle_t idle_session;
    unsigned char pin[PIN_HASH_SIZE]; /* of the login, while there is any session */
    struct wrong_pin {
        unsigned char hash[PIN_HASH_SIZE];
        int64_t verified_s; /* as in hsm_place */
    } wrong_pins[WRONG_PINS];
    size_t n_wrong;
};

struct hsm_library;

struct hsm {
    struct hsm_library *library;
    struct ck_function_list *calls;
    struct hsm_token *token;
    ck_session_handle_t session;
};

/* ---- library.c ---- */

/* Loads and initializes the library if needed, and sets hsm->library and hsm->calls. */
int hsm_library_enter(struct hsm *hsm, const char *file, struct err *err) MUST_CHECK;
/* Without `lingers`, the library is finalized as soon as it has no user. */
void hsm_library_leave(struct hsm_library *library, bool lingers);
struct hsm_token *hsm_library_token(struct hsm_library *library, ck_slot_id_t slot);

/* ---- find.c ---- */

bool hsm_read_number(const char *text, unsigned long *ret);
int hsm_find_slot(const struct hsm *hsm, const struct hsm_place *place, ck_slot_id_t *ret_slot,
                  struct err *err) MUST_CHECK;
/* ERR_NOTFOUND, without a message, if there is none. */
int hsm_find_key(const struct hsm *hsm, const struct hsm_key *key, ck_object_class_t class, ck_key_type_t type,
                 ck_object_handle_t *ret, struct err *err) MUST_CHECK;

/* ---- cipher.c, status.c ---- */

struct hsm_hash {
    const char *name;
    ck_mechanism_type_t type;
    ck_rsa_pkcs_mgf_type_t mask;
};
/* NULL if it is unknown. */
const struct hsm_hash *hsm_find_hash(const char *name);

/* OK for CKR_OK; otherwise ERR_UPSTREAM, with the message "the HSM does not <what>: <reason>". */
int hsm_refused(ck_rv_t rv, const char *what, struct err *err);

#endif
