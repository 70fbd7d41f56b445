/* SPDX-License-Identifier: Apache-2.0 */
#include "seal/hsm.h"

#define CRYPTOKI_GNU
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/encoding.h"
#include "base/secret.h"

#define SLOTS_MAX  64
#define ID_MAX     128
#define TAG_BITS   128
#define WRONG_PINS 8 /* that are remembered: each of several seals may have one */

struct hsm {
    struct ck_function_list *calls;
    bool is_set_up;
    ck_session_handle_t session;
};

/* In order of precedence. */
static const struct mechanism {
    const char *name;
    ck_mechanism_type_t type;
    ck_key_type_t key_type;
    ck_object_class_t encrypts, decrypts;
} mechanisms[] = {
    {"AES_GCM", CKM_AES_GCM, CKK_AES, CKO_SECRET_KEY, CKO_SECRET_KEY},
    {"RSA_PKCS_OAEP", CKM_RSA_PKCS_OAEP, CKK_RSA, CKO_PUBLIC_KEY, CKO_PRIVATE_KEY},
};
#define MECHANISMS (sizeof mechanisms / sizeof mechanisms[0])

static const struct hash {
    const char *name;
    ck_mechanism_type_t type;
    ck_rsa_pkcs_mgf_type_t mask;
} hashes[] = {
    {"sha1", CKM_SHA_1, CKG_MGF1_SHA1},      {"sha224", CKM_SHA224, CKG_MGF1_SHA224},
    {"sha256", CKM_SHA256, CKG_MGF1_SHA256}, {"sha384", CKM_SHA384, CKG_MGF1_SHA384},
    {"sha512", CKM_SHA512, CKG_MGF1_SHA512},
};

static const struct hash *find_hash(const char *name)
{
    for (size_t i = 0; i < sizeof hashes / sizeof hashes[0]; i++)
        if (strcasecmp(hashes[i].name, name) == 0)
            return &hashes[i];
    return NULL;
}

bool hsm_knows_hash(const char *name)
{
    return find_hash(name) != NULL;
}

/* Decimal, or hex behind 0x. */
static bool read_number(const char *text, unsigned long *ret)
{
    char *end;
    bool is_hex = strncasecmp(text, "0x", 2) == 0;
    *ret = strtoul(text, &end, is_hex ? 16 : 10);
    return text[0] >= '0' && text[0] <= '9' && *end == '\0';
}

const char *hsm_mechanism_name(const char *text)
{
    unsigned long number;
    bool is_number = read_number(text, &number);
    const char *name = strncasecmp(text, "CKM_", 4) == 0 ? text + 4 : text;
    for (size_t i = 0; i < MECHANISMS; i++)
        if (is_number ? mechanisms[i].type == number : strcasecmp(mechanisms[i].name, name) == 0)
            return mechanisms[i].name;
    return NULL;
}

/* ---- What it says when it does not want to ---- */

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

static int refused(ck_rv_t rv, const char *what, struct err *err)
{
    return rv == CKR_OK ? OK
                        : err_set(err, ERR_UPSTREAM, "the HSM does not %s: %s (PKCS#11: 0x%lx)", what, reason(rv), rv);
}

/* ---- A session ---- */

static int load(const char *file, struct ck_function_list **ret_calls, struct err *err)
{
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL); /* it stays: some leave threads behind */
    if (library == NULL)
        return err_set(err, ERR_INVALID, "%.300s", dlerror());
    CK_C_GetFunctionList get = (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList");
    if (get == NULL)
        return err_set(err, ERR_INVALID, "%.300s is not a PKCS#11 library", file);
    return refused(get(ret_calls), "say what it can do", err);
}

static int set_up(struct hsm *hsm, struct err *err)
{
    struct ck_c_initialize_args args = {.flags = CKF_OS_LOCKING_OK};
    ck_rv_t rv = hsm->calls->C_Initialize(&args);
    hsm->is_set_up = rv == CKR_OK;
    return rv == CKR_CRYPTOKI_ALREADY_INITIALIZED ? OK : refused(rv, "start", err);
}

/* The token's label is filled up with spaces. */
static bool has_label(const struct hsm *hsm, ck_slot_id_t slot, const char *label)
{
    struct ck_token_info info;
    size_t len = strlen(label);
    if (hsm->calls->C_GetTokenInfo(slot, &info) != CKR_OK || len > sizeof info.label)
        return false;
    for (size_t i = len; i < sizeof info.label; i++)
        if (info.label[i] != ' ' && info.label[i] != '\0')
            return false;
    return memcmp(info.label, label, len) == 0;
}

static int find_slot(const struct hsm *hsm, const struct hsm_place *place, ck_slot_id_t *ret_slot, struct err *err)
{
    ck_slot_id_t slots[SLOTS_MAX];
    unsigned long n = SLOTS_MAX, number = 0;
    int rc = refused(hsm->calls->C_GetSlotList(1, slots, &n), "list its slots", err);
    if (rc != OK)
        return rc;
    bool any_slot = !read_number(place->slot, &number), any_label = place->token_label[0] == '\0';
    for (unsigned long i = 0; i < n; i++) {
        if ((any_slot || slots[i] == number) && (any_label || has_label(hsm, slots[i], place->token_label))) {
            *ret_slot = slots[i];
            return OK;
        }
    }
    return err_set(err, ERR_INVALID, "the HSM has no token%s%.32s%s%s%.20s", any_label ? "" : " with the label \"",
                   place->token_label, any_label ? "" : "\"", any_slot ? "" : " in slot ", any_slot ? "" : place->slot);
}

/* Who tries to unseal tries again and again, and after some wrong PINs a token is locked for good. */
static int log_in(const struct hsm *hsm, const char *pin, struct err *err)
{
    static char *wrong_pins[WRONG_PINS]; /* secret memory; the oldest is replaced */
    static size_t n_wrong;
    static const char advice[] = "it is not tried again, because that would lock the token: configure another PIN";
    for (size_t i = 0; i < WRONG_PINS; i++)
        if (wrong_pins[i] != NULL && secret_equal_str(wrong_pins[i], pin))
            return err_set(err, ERR_DENIED, "the HSM has refused the PIN; %s", advice);
    ck_rv_t rv = hsm->calls->C_Login(hsm->session, CKU_USER, (unsigned char *)pin, strlen(pin));
    if (rv == CKR_USER_ALREADY_LOGGED_IN)
        return OK;
    if (rv != CKR_PIN_INCORRECT && rv != CKR_PIN_LEN_RANGE && rv != CKR_PIN_INVALID)
        return refused(rv, "let us log in", err);
    char **wrong_pin = &wrong_pins[n_wrong++ % WRONG_PINS];
    secret_free(*wrong_pin);
    *wrong_pin = secret_alloc(strlen(pin) + 1);
    memcpy(*wrong_pin, pin, strlen(pin));
    return err_set(err, ERR_DENIED, "the HSM refuses the PIN; %s", advice);
}

static int open_session(struct hsm *hsm, const struct hsm_place *place, struct err *err)
{
    ck_slot_id_t slot;
    int rc = set_up(hsm, err);
    if (rc == OK)
        rc = find_slot(hsm, place, &slot, err);
    if (rc == OK)
        rc = refused(hsm->calls->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &hsm->session), "open a session",
                     err);
    return rc == OK ? log_in(hsm, place->pin, err) : rc;
}

int hsm_open(const struct hsm_place *place, struct hsm **ret_hsm, struct err *err)
{
    struct hsm *hsm = must_have(calloc(1, sizeof *hsm));
    int rc = load(place->library, &hsm->calls, err);
    if (rc == OK)
        rc = open_session(hsm, place, err);
    if (rc == OK)
        *ret_hsm = hsm;
    else
        hsm_close(hsm);
    return rc;
}

/* Putting the library away ends the session, and logs out. */
void hsm_close(struct hsm *hsm)
{
    if (hsm == NULL)
        return;
    if (hsm->is_set_up)
        hsm->calls->C_Finalize(NULL);
    else if (hsm->session != CK_INVALID_HANDLE)
        hsm->calls->C_CloseSession(hsm->session);
    free(hsm);
}

/* ---- Keys ---- */

/* ret_n: how many there are, as far as two. */
static int look_for(const struct hsm *hsm, struct ck_attribute *wanted, unsigned long n_wanted,
                    ck_object_handle_t ret_found[2], unsigned long *ret_n, struct err *err)
{
    const struct ck_function_list *calls = hsm->calls;
    ck_rv_t rv = calls->C_FindObjectsInit(hsm->session, wanted, n_wanted);
    if (rv == CKR_OK) {
        rv = calls->C_FindObjects(hsm->session, ret_found, 2, ret_n);
        calls->C_FindObjectsFinal(hsm->session);
    }
    return refused(rv, "look for the key", err);
}

/* ERR_NOTFOUND, without a sentence, when there is none. */
static int find_key(const struct hsm *hsm, const struct hsm_key *key, ck_object_class_t class, ck_key_type_t type,
                    ck_object_handle_t *ret, struct err *err)
{
    unsigned char id[ID_MAX];
    const char *hex = strncasecmp(key->id, "0x", 2) == 0 ? key->id + 2 : key->id;
    size_t id_len = 0;
    if (strlen(hex) > 2 * sizeof id || hex_decode(hex, id, &id_len) != OK)
        return err_set(err, ERR_INVALID, "the key's ID is not a hexadecimal number");
    struct ck_attribute wanted[4] = {{CKA_CLASS, &class, sizeof class}, {CKA_KEY_TYPE, &type, sizeof type}};
    ck_object_handle_t found[2];
    unsigned long n_wanted = 2, n = 0;
    if (key->label[0] != '\0')
        wanted[n_wanted++] = (struct ck_attribute){CKA_LABEL, (void *)key->label, strlen(key->label)};
    if (id_len > 0)
        wanted[n_wanted++] = (struct ck_attribute){CKA_ID, id, id_len};
    int rc = look_for(hsm, wanted, n_wanted, found, &n, err);
    if (rc == OK && n == 0)
        return ERR_NOTFOUND;
    if (rc == OK && n > 1)
        rc = err_set(err, ERR_INVALID, "the HSM has more than one key with the label \"%.64s\" and the id \"%.64s\"",
                     key->label, key->id);
    if (rc == OK)
        *ret = found[0];
    return rc;
}

/* By the mechanism that is asked for, or by the first that there is a key for. */
static int choose(const struct hsm *hsm, const struct hsm_key *key, bool encrypts, const struct mechanism **ret,
                  ck_object_handle_t *ret_key, struct err *err)
{
    for (size_t i = 0; i < MECHANISMS; i++) {
        const struct mechanism *mechanism = &mechanisms[i];
        if (key->mechanism[0] != '\0' && strcmp(key->mechanism, mechanism->name) != 0)
            continue;
        ck_object_class_t class = encrypts ? mechanism->encrypts : mechanism->decrypts;
        int rc = find_key(hsm, key, class, mechanism->key_type, ret_key, err);
        *ret = mechanism;
        if (rc != ERR_NOTFOUND)
            return rc;
    }
    return err_set(err, ERR_INVALID, "the HSM has no key with the label \"%.64s\" and the id \"%.64s\"", key->label,
                   key->id);
}

/* ---- Encrypting ---- */

union parameter {
    struct ck_gcm_params gcm;
    struct ck_rsa_pkcs_oaep_params oaep;
};

/* iv: some HSMs put one of their own there. */
static struct ck_mechanism describe(const struct mechanism *mechanism, const struct hsm_key *key,
                                    unsigned char iv[HSM_IV], union parameter *parameter)
{
    const struct hash *hash = find_hash(key->oaep_hash);
    if (mechanism->type == CKM_AES_GCM) {
        parameter->gcm =
            (struct ck_gcm_params){.iv_ptr = iv, .iv_len = HSM_IV, .iv_bits = 8 * HSM_IV, .tag_bits = TAG_BITS};
        return (struct ck_mechanism){mechanism->type, &parameter->gcm, sizeof parameter->gcm};
    }
    parameter->oaep =
        (struct ck_rsa_pkcs_oaep_params){.hash_alg = hash->type, .mgf = hash->mask, .source = CKZ_DATA_SPECIFIED};
    return (struct ck_mechanism){mechanism->type, &parameter->oaep, sizeof parameter->oaep};
}

static ck_rv_t encrypt_once(struct hsm *hsm, struct ck_mechanism how, ck_object_handle_t key, const void *data,
                            size_t len, struct hsm_box *ret)
{
    unsigned long size = sizeof ret->data;
    ck_rv_t rv = hsm->calls->C_EncryptInit(hsm->session, &how, key);
    if (rv == CKR_OK)
        rv = hsm->calls->C_Encrypt(hsm->session, (unsigned char *)data, len, ret->data, &size);
    ret->len = size;
    return rv;
}

/* AWS CloudHSM takes no IV of the caller's, but zeroes, in whose place it puts its own. */
static bool wants_own_iv(const struct mechanism *mechanism, ck_rv_t rv)
{
    return mechanism->type == CKM_AES_GCM && (rv == CKR_MECHANISM_PARAM_INVALID || rv == CKR_ARGUMENTS_BAD);
}

int hsm_encrypt(struct hsm *hsm, const struct hsm_key *key, const void *data, size_t len, struct hsm_box *ret,
                struct err *err)
{
    const struct mechanism *mechanism;
    ck_object_handle_t handle;
    union parameter parameter;
    static const unsigned char no_iv[HSM_IV];
    int rc = choose(hsm, key, true, &mechanism, &handle, err);
    if (rc != OK)
        return rc;
    ret->mechanism = mechanism->name;
    random_bytes(ret->iv, sizeof ret->iv);
    ck_rv_t rv = encrypt_once(hsm, describe(mechanism, key, ret->iv, &parameter), handle, data, len, ret);
    if (!wants_own_iv(mechanism, rv))
        return refused(rv, "encrypt", err);
    memset(ret->iv, 0, sizeof ret->iv);
    rv = encrypt_once(hsm, describe(mechanism, key, ret->iv, &parameter), handle, data, len, ret);
    if (rv == CKR_OK && memcmp(ret->iv, no_iv, sizeof no_iv) == 0) /* the same with each encryption: never use it */
        return err_set(err, ERR_UPSTREAM, "the HSM takes no initialisation vector, and has none of its own");
    return refused(rv, "encrypt", err);
}

int hsm_decrypt(struct hsm *hsm, const struct hsm_key *key, const struct hsm_box *box, void *ret_data, size_t size,
                struct err *err)
{
    const struct mechanism *mechanism;
    ck_object_handle_t handle;
    union parameter parameter;
    struct hsm_box copy = *box;
    unsigned long len = HSM_DATA_MAX;
    int rc = choose(hsm, key, false, &mechanism, &handle, err);
    if (rc != OK)
        return rc;
    unsigned char *data = secret_alloc(HSM_DATA_MAX);
    struct ck_mechanism how = describe(mechanism, key, copy.iv, &parameter);
    ck_rv_t rv = hsm->calls->C_DecryptInit(hsm->session, &how, handle);
    if (rv == CKR_OK)
        rv = hsm->calls->C_Decrypt(hsm->session, copy.data, copy.len, data, &len);
    rc = refused(rv, "decrypt", err);
    if (rc == OK && len != size)
        rc = err_set(err, ERR_CORRUPT, "what the HSM has decrypted is something else");
    if (rc == OK)
        memcpy(ret_data, data, size);
    secret_free(data);
    return rc;
}
