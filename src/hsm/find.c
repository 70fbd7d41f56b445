/* SPDX-License-Identifier: Apache-2.0 */
/* find.c — finds the token and the key that the settings name. */
#include <string.h>
#include <strings.h>

#include "base/encoding.h"
#include "hsm/hsm_private.h"

#define SLOTS_MAX 64
#define ID_MAX    128

/* Decimal, or hex behind 0x. */
bool hsm_read_number(const char *text, unsigned long *ret)
{
    char *end;
    bool is_hex = strncasecmp(text, "0x", 2) == 0;
    *ret = strtoul(text, &end, is_hex ? 16 : 10);
    return text[0] >= '0' && text[0] <= '9' && *end == '\0';
}

/* A token pads its texts with spaces. An empty `wanted` matches any. */
static bool matches(const unsigned char *padded, size_t size, const char *wanted)
{
    size_t len = strlen(wanted);
    for (size_t i = len; len > 0 && i < size; i++)
        if (padded[i] != ' ' && padded[i] != '\0')
            return false;
    return len <= size && memcmp(padded, wanted, len) == 0;
}

static bool has_token(const struct hsm *hsm, ck_slot_id_t slot, const char *label, const char *serial)
{
    struct ck_token_info info;
    if (label[0] == '\0' && serial[0] == '\0')
        return true;
    return hsm->calls->C_GetTokenInfo(slot, &info) == CKR_OK && matches(info.label, sizeof info.label, label) &&
           matches(info.serial_number, sizeof info.serial_number, serial);
}

int hsm_find_slot(const struct hsm *hsm, const struct hsm_place *place, ck_slot_id_t *ret_slot, struct err *err)
{
    const char *serial = place->serial != NULL ? place->serial : "";
    ck_slot_id_t slots[SLOTS_MAX];
    unsigned long n = SLOTS_MAX, number = 0;
    int rc = hsm_refused(hsm->calls->C_GetSlotList(1, slots, &n), "list its slots", err);
    if (rc != OK)
        return rc;
    bool any_slot = !hsm_read_number(place->slot, &number), any_label = place->token_label[0] == '\0';
    for (unsigned long i = 0; i < n; i++) {
        if ((any_slot || slots[i] == number) && has_token(hsm, slots[i], place->token_label, serial)) {
            *ret_slot = slots[i];
            return OK;
        }
    }
    return err_set(err, ERR_INVALID, "the HSM has no token%s%.32s%s%s%.20s%s%.16s",
                   any_label ? "" : " with the label \"", place->token_label, any_label ? "" : "\"",
                   any_slot ? "" : " in slot ", any_slot ? "" : place->slot,
                   serial[0] == '\0' ? "" : " with the serial number ", serial);
}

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
    return hsm_refused(rv, "look for the key", err);
}

int hsm_find_key(const struct hsm *hsm, const struct hsm_key *key, ck_object_class_t class, ck_key_type_t type,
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
