/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session.c — sessions and logins. While any session is logged in, a token accepts every PIN and lets every session of
 * the process use its keys. So a new session must then have the PIN that logged in.
 */
#include <openssl/hmac.h>
#include <string.h>

#include "base/secret.h"
#include "hsm/hsm_private.h"

#define PIN_ADVICE "it is not tried again, because that would lock the token: configure another PIN"

static bool was_refused(const struct hsm_token *token, const unsigned char hash[PIN_HASH_SIZE], int64_t verified_s)
{
    for (size_t i = 0; i < WRONG_PINS; i++)
        if (secret_equal(token->wrong_pins[i].hash, hash, PIN_HASH_SIZE) &&
            token->wrong_pins[i].verified_s >= verified_s)
            return true;
    return false;
}

static void close_idle_session(const struct hsm *hsm)
{
    if (hsm->token->idle_session != CK_INVALID_HANDLE)
        hsm->calls->C_CloseSession(hsm->token->idle_session);
    hsm->token->idle_session = CK_INVALID_HANDLE;
}

/* Unless the PIN is known to be that of the current login, the token has to check it. */
static ck_rv_t call_login(const struct hsm *hsm, const char *pin, bool is_known)
{
    ck_rv_t rv = hsm->calls->C_Login(hsm->session, CKU_USER, (unsigned char *)pin, strlen(pin));
    if (rv == CKR_USER_ALREADY_LOGGED_IN && !is_known) {
        rv = hsm->calls->C_Logout(hsm->session);
        if (rv == CKR_OK)
            rv = hsm->calls->C_Login(hsm->session, CKU_USER, (unsigned char *)pin, strlen(pin));
    }
    return rv == CKR_USER_ALREADY_LOGGED_IN && is_known ? CKR_OK : rv;
}

/* A successful login resets the token's count of wrong PINs, and one of them may be the right one by now. */
static void note_login(struct hsm_token *token, const unsigned char hash[PIN_HASH_SIZE])
{
    memcpy(token->pin, hash, PIN_HASH_SIZE);
    memset(token->wrong_pins, 0, sizeof token->wrong_pins);
}

static int fail_login(const struct hsm *hsm, const struct hsm_place *place, const unsigned char hash[PIN_HASH_SIZE],
                      ck_rv_t rv, struct err *err)
{
    if (rv != CKR_PIN_INCORRECT && rv != CKR_PIN_LEN_RANGE && rv != CKR_PIN_INVALID)
        return hsm_refused(rv, "let us log in", err);
    if (place->is_trial)
        return err_set(err, ERR_DENIED, "the HSM refuses the PIN; further wrong ones may lock the token");
    struct wrong_pin *wrong = &hsm->token->wrong_pins[hsm->token->n_wrong++ % WRONG_PINS];
    memcpy(wrong->hash, hash, PIN_HASH_SIZE);
    wrong->verified_s = place->pin_verified_s;
    return err_set(err, ERR_DENIED, "the HSM refuses the PIN; " PIN_ADVICE);
}

/* ERR_CONFLICT: an idle login had another PIN. A library may learn of a changed PIN only when it is initialized. */
static int log_in(const struct hsm *hsm, const struct hsm_place *place, struct err *err)
{
    struct hsm_token *token = hsm->token;
    unsigned char hash[PIN_HASH_SIZE];
    must_have(
        HMAC(EVP_sha256(), token->salt, sizeof token->salt, (const void *)place->pin, strlen(place->pin), hash, NULL));
    bool has_login = token->n_sessions > 0 || token->idle_session != CK_INVALID_HANDLE;
    bool is_known = has_login && secret_equal(token->pin, hash, sizeof hash);
    if (!place->is_trial && was_refused(token, hash, place->pin_verified_s))
        return err_set(err, ERR_DENIED, "the HSM has refused the PIN; " PIN_ADVICE);
    if (!is_known && token->n_sessions > 0)
        return err_set(err, ERR_DENIED, "the PIN is not the one with which the token is in use");
    if (!is_known && has_login) {
        close_idle_session(hsm);
        return ERR_CONFLICT;
    }
    ck_rv_t rv = call_login(hsm, place->pin, is_known);
    if (rv == CKR_OK && !is_known)
        note_login(token, hash);
    return rv == CKR_OK ? OK : fail_login(hsm, place, hash, rv, err);
}

static int open_logged_in(struct hsm *hsm, const struct hsm_place *place, struct err *err)
{
    ck_rv_t rv = hsm->calls->C_OpenSession(hsm->token->slot, CKF_SERIAL_SESSION, NULL, NULL, &hsm->session);
    if (rv != CKR_OK)
        return hsm_refused(rv, "open a session", err);
    int rc = log_in(hsm, place, err);
    if (rc == OK)
        hsm->token->n_sessions++;
    else
        hsm->calls->C_CloseSession(hsm->session);
    return rc;
}

static int open_session(struct hsm *hsm, const struct hsm_place *place, struct err *err)
{
    ck_slot_id_t slot;
    int rc = hsm_find_slot(hsm, place, &slot, err);
    if (rc != OK)
        return rc;
    hsm->token = hsm_library_token(hsm->library, slot);
    pthread_mutex_lock(&hsm->token->mutex);
    rc = open_logged_in(hsm, place, err);
    pthread_mutex_unlock(&hsm->token->mutex);
    return rc;
}

/* A failure finalizes the library, unless others use it. */
static int try_open(const struct hsm_place *place, struct hsm **ret_hsm, struct err *err)
{
    struct hsm hsm = {0};
    int rc = hsm_library_enter(&hsm, place->library, err);
    if (rc != OK)
        return rc;
    rc = open_session(&hsm, place, err);
    if (rc != OK) {
        hsm_library_leave(hsm.library, false);
        return rc;
    }
    *ret_hsm = must_have(malloc(sizeof hsm));
    **ret_hsm = hsm;
    return OK;
}

int hsm_open(const struct hsm_place *place, struct hsm **ret_hsm, struct err *err)
{
    int rc = try_open(place, ret_hsm, err);
    if (rc == ERR_CONFLICT)
        rc = try_open(place, ret_hsm, err);
    return rc == ERR_CONFLICT ? err_set(err, ERR_DENIED, "the PIN is not the one with which the token is in use") : rc;
}

static void end_session(struct hsm *hsm, bool lingers)
{
    struct hsm_token *token = hsm->token;
    pthread_mutex_lock(&token->mutex);
    if (lingers && token->idle_session == CK_INVALID_HANDLE)
        token->idle_session = hsm->session;
    else
        hsm->calls->C_CloseSession(hsm->session);
    token->n_sessions--;
    pthread_mutex_unlock(&token->mutex);
    hsm_library_leave(hsm->library, lingers);
    free(hsm);
}

void hsm_close(struct hsm *hsm)
{
    if (hsm != NULL)
        end_session(hsm, false);
}

void hsm_release(struct hsm *hsm)
{
    end_session(hsm, true);
}
