/* SPDX-License-Identifier: Apache-2.0 */
/* find.c — finds the token and the key that the settings name. */
#include <string.h>
#include <strings.h>

#include "base/encoding.h"
#include "hsm/hsm_private.h"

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

static bool is_named(const struct ck_token_info *info, const struct hsm_place *place)
{
    return matches(info->label, sizeof info->label, place->token_label) &&
           matches(info->serial_number, sizeof info->serial_number, place->serial);
}

static int fail_without_token(const struct hsm_place *place, struct err *err)
{
    bool any_slot = !hsm_is_slot(place->slot), any_label = place->token_label[0] == '\0';
    return err_set(err, ERR_NOTFOUND, "the HSM has no token%s%.32s%s%s%.20s%s%.16s",
                   any_label ? "" : " with the label \"", place->token_label, any_label ? "" : "\"",
                   any_slot ? "" : " in slot ", any_slot ? "" : place->slot,
                   place->serial[0] == '\0' ? "" : " with the serial number ", place->serial);
}

int hsm_check_token(const struct hsm *hsm, struct err *err)
{
    return is_named(&hsm->info, hsm->place) ? OK : fail_without_token(hsm->place, err);
}

static bool has_token(const struct ck_function_list *calls, ck_slot_id_t slot, const struct hsm_place *place)
{
    struct ck_token_info info;
    unsigned long number;
    return (!hsm_read_number(place->slot, &number) || slot == number) && calls->C_GetTokenInfo(slot, &info) == CKR_OK &&
           is_named(&info, place);
}

/* Asking for the number of slots also makes the library look for new ones. */
int hsm_find_slot(const struct ck_function_list *calls, const struct hsm_place *place, ck_slot_id_t *ret_slot,
                  struct err *err)
{
    unsigned long n = 0, i = 0;
    ck_rv_t rv = calls->C_GetSlotList(1, NULL, &n);
    ck_slot_id_t *slots = must_have(calloc(rv == CKR_OK ? n + 1 : 1, sizeof *slots));
    if (rv == CKR_OK)
        rv = calls->C_GetSlotList(1, slots, &n);
    while (rv == CKR_OK && i < n && !has_token(calls, slots[i], place))
        i++;
    if (rv == CKR_OK && i < n)
        *ret_slot = slots[i];
    free(slots);
    return rv != CKR_OK ? hsm_refused(rv, "list its slots", err) : i < n ? OK : fail_without_token(place, err);
}

int hsm_fail_without(const char *what, const struct hsm_key *key, struct err *err)
{
    return err_set(err, ERR_NOTFOUND, "the HSM has no %s with the label \"%.64s\" and the id \"%.64s\"", what,
                   key->label, key->id);
}

/* Finds up to two matching objects, and sets *ret_n to their number. */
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
    unsigned char id[HSM_ID_MAX];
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
