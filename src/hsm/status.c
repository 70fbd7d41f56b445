/* SPDX-License-Identifier: Apache-2.0 */
/* status.c — PKCS#11 return values as errors. */
#include "hsm/hsm_private.h"

static const char *reason(ck_rv_t rv)
{
    static const struct {
        ck_rv_t rv;
        const char *text;
    } reasons[] = {
        {CKR_PIN_INCORRECT, "the PIN is wrong"},
        {CKR_PIN_LOCKED, "the PIN is locked"},
        {CKR_PIN_EXPIRED, "the PIN has expired"},
        {CKR_USER_PIN_NOT_INITIALIZED, "the user PIN of the token is not set yet"},
        {CKR_TOKEN_NOT_PRESENT, "there is no such token"},
        {CKR_TOKEN_NOT_RECOGNIZED, "the token is not recognized"},
        {CKR_SESSION_HANDLE_INVALID, "the session was lost"},
        {CKR_USER_NOT_LOGGED_IN, "the login was lost"},
        {CKR_DEVICE_REMOVED, "the device was removed"},
        {CKR_DEVICE_ERROR, "the device has a fault"},
        {CKR_MECHANISM_INVALID, "it does not support the mechanism"},
        {CKR_MECHANISM_PARAM_INVALID, "it does not support the mechanism with these settings"},
        {CKR_ARGUMENTS_BAD, "it does not support these settings"},
        {CKR_KEY_FUNCTION_NOT_PERMITTED, "the key does not permit this"},
        {CKR_KEY_TYPE_INCONSISTENT, "the key is of another type"},
        {CKR_ENCRYPTED_DATA_INVALID, "it was encrypted with another key, or is damaged"},
    };
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
        if (reasons[i].rv == rv)
            return reasons[i].text;
    return "see the return values in the PKCS#11 standard";
}

int hsm_refused(ck_rv_t rv, const char *what, struct err *err)
{
    return rv == CKR_OK ? OK
                        : err_set(err, ERR_UPSTREAM, "the HSM does not %s: %s (PKCS#11: 0x%lx)", what, reason(rv), rv);
}
