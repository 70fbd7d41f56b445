/* SPDX-License-Identifier: Apache-2.0 */
/* hsm_private.h — shared by the files of the PKCS#11 layer. */
#ifndef COFFER_HSM_HSM_PRIVATE_H
#define COFFER_HSM_HSM_PRIVATE_H

#define CRYPTOKI_GNU
#include <p11-kit/pkcs11.h>

#include "base/timed_call.h"
#include "hsm/hsm.h"

#define HSM_ID_MAX 128 /* bytes of a CKA_ID */

/* A keyed hash, in hex, of a token's identity and a PIN or a config's ID. */
struct fingerprint {
    char hex[65];
};

/* A token and its one session. It is never freed. */
struct hsm {
    struct hsm *next;
    struct hsm_library *library;
    const struct ck_function_list *calls;
    ck_slot_id_t slot;

    struct call_queue queue;             /* guards what follows */
    _Atomic ck_session_handle_t session; /* logged in, or CK_INVALID_HANDLE; others may read whether there is one */
    struct ck_token_info info;           /* as of the last login */
    const struct hsm_place *place;       /* of the call that has the turn */
    struct fingerprint pin;              /* of the login */
    struct fingerprint trial_config;     /* the config whose trial has logged in, if any */
    int64_t trial_ends_ms;
};

/* ---- library.c ---- */

int hsm_library_load(const char *file, struct hsm_library **ret_library, struct err *err) MUST_CHECK;
/* A count that tells whether the library has been started since an earlier look. */
uint64_t hsm_library_starts(const struct hsm_library *library);
bool hsm_library_is_running(const struct hsm_library *library);
/* Whether the PIN was written after the library started. Some libraries read a token's PIN only then. */
bool hsm_library_predates(const struct hsm_library *library, const struct hsm_place *place);
/* Whether a failure may restart the library now. A restart ends the sessions that work, too. */
bool hsm_library_may_recover(struct hsm_library *library);
/*
 * Finds the token, and waits for its turn, which call_queue_leave() ends. Starts the library if it is not running, or
 * if it has been started exactly `stale_starts` times; but not while one of its tokens hangs.
 */
int hsm_take_turn(struct hsm_library *library, const struct hsm_place *place, uint64_t stale_starts,
                  struct hsm **ret_hsm, struct err *err) MUST_CHECK;
/* Makes the next call search for the token again. */
void hsm_forget_slot(struct hsm_library *library, const struct hsm_place *place);

/* ---- login.c. All functions need the token's turn, and work for hsm->place. ---- */

enum hsm_login {
    LOGIN_NONE,
    LOGIN_OWN,   /* with the call's PIN, or with one that has replaced it in its config */
    LOGIN_TRIAL, /* with a PIN that is being written to the call's config, and may not be stored in the end */
};
/* Returns which kind of login the session has for this call's purposes. */
enum hsm_login hsm_login_for(struct hsm *hsm);
/* ERR_DENIED if the PIN must not be sent to the token. Calls no device. */
int hsm_check_pin(const struct hsm *hsm, struct err *err) MUST_CHECK;
/* Replaces the session. Call hsm_check_pin() first. */
int hsm_log_in(struct hsm *hsm, struct err *err) MUST_CHECK;
void hsm_log_out(struct hsm *hsm);
/* Call it after C_SignInit() or C_DecryptInit(): gives the PIN again if the key has CKA_ALWAYS_AUTHENTICATE. */
int hsm_authorize(struct hsm *hsm, ck_object_handle_t key, struct err *err) MUST_CHECK;
/*
 * Returns a time for pin_written_s that covers the place's own write of the PIN and all earlier ones, but no write that
 * is still to come.
 */
int64_t hsm_written_until_now(const struct hsm_place *place);

/* ---- find.c. ERR_NOTFOUND: there is no such token or key. ---- */

bool hsm_read_number(const char *text, unsigned long *ret);
int hsm_find_slot(const struct ck_function_list *calls, const struct hsm_place *place, ck_slot_id_t *ret_slot,
                  struct err *err) MUST_CHECK;
/* Checks that hsm->info is that of the token which hsm->place names. */
int hsm_check_token(const struct hsm *hsm, struct err *err) MUST_CHECK;
/* Finds a key object by its label, its ID or both. ERR_NOTFOUND has no message here. */
int hsm_find_key(const struct hsm *hsm, const struct hsm_key *key, ck_object_class_t class, ck_key_type_t type,
                 ck_object_handle_t *ret, struct err *err) MUST_CHECK;
int hsm_fail_without(const char *what, const struct hsm_key *key, struct err *err);

/* ---- cipher.c, status.c ---- */

struct hsm_hash {
    const char *name;
    ck_mechanism_type_t type;
    ck_rsa_pkcs_mgf_type_t mask;
};
/* Returns NULL if no hash has this name. */
const struct hsm_hash *hsm_find_hash(const char *name);

/*
 * OK for CKR_OK. Otherwise "the HSM does not <what>: <reason>", with ERR_INVALID if it objects to the key, the
 * mechanism or the data, and ERR_UPSTREAM for all else.
 */
int hsm_refused(ck_rv_t rv, const char *what, struct err *err);
/* Whether a failed C_Login() may have counted as a wrong attempt. Tokens say so with all kinds of codes. */
bool hsm_may_count_as_wrong_pin(ck_rv_t rv);
const char *hsm_reason(ck_rv_t rv);

#endif
