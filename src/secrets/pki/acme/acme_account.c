/* SPDX-License-Identifier: Apache-2.0 */
/* acme_account.c — accounts, each a key: RFC 8555, 7.3. */
#include <openssl/hmac.h>
#include <string.h>

#include "base/encoding.h"
#include "core/engine/credential_store.h"
#include "core/engine/room.h"
#include "crypto/jwt.h"
#include "base/secret.h"
#include "secrets/pki/acme/acme.h"

#define CONTACTS_MAX 10
#define CONTACT_MAX  254

static const char *account_path(struct request *req, const char *id)
{
    return arena_join(&req->arena, ACME_ACCOUNTS, id, NULL);
}

static const char *thumbprint_path(struct request *req, const char *thumbprint)
{
    return arena_join(&req->arena, "acme/thumbprints/", thumbprint, NULL);
}

int acme_account_load(struct request *req, const char *id, json_t **ret_account)
{
    if (strlen(id) != 36 || strchr(id, '/') != NULL)
        return ERR_NOTFOUND;
    int rc = mount_get(req, account_path(req, id), ret_account);
    if (rc == OK)
        request_own(req, *ret_account);
    return rc;
}

int acme_account_save(struct request *req, const struct acme *acme)
{
    return mount_put(req, account_path(req, acme->account_id), acme->account);
}

int acme_account_add(struct request *req, const struct acme *acme, const char *thumbprint)
{
    int rc = acme_account_save(req, acme);
    return rc == OK
               ? mount_put_new(req, thumbprint_path(req, thumbprint), json_pack("{s:s}", "account", acme->account_id))
               : rc;
}

int acme_account_delete(struct request *req, const char *id, const json_t *account)
{
    const char *thumbprint = acme_thumbprint(req, json_object_get(account, "jwk"));
    int rc = thumbprint != NULL ? mount_delete(req, thumbprint_path(req, thumbprint)) : OK;
    if (rc == OK)
        rc = acme_lifetime_delete(req, id);
    return rc == OK ? mount_delete(req, account_path(req, id)) : rc;
}

static int show(struct request *req, struct acme *acme, int status)
{
    json_t *account = json_pack("{s:O, s:o}", "status", json_object_get(acme->account, "status"), "orders",
                                acme_url(acme, "account/", acme->account_id, "/orders"));
    const json_t *binding = json_object_get(acme->account, "binding");
    if (json_array_size(json_list_at(acme->account, "contact")) > 0)
        json_object_set(account, "contact", json_object_get(acme->account, "contact"));
    if (json_is_object(binding))
        json_object_set(account, "externalAccountBinding", (json_t *)binding);
    return acme_answer(req, acme, status, account, arena_join(&req->arena, "account/", acme->account_id, NULL));
}

static bool is_contact(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL && strncmp(text, "mailto:", 7) == 0 && strlen(text) <= CONTACT_MAX;
}

static int take_contacts(struct request *req, const struct acme *acme, json_t *account)
{
    json_t *contacts = json_object_get(acme->payload, "contact"), *contact;
    size_t i;
    if (contacts == NULL)
        return OK;
    if (!json_is_array(contacts) || json_array_size(contacts) > CONTACTS_MAX)
        return acme_refuse(req, "invalidContact", "contact is a list of at most %d addresses", CONTACTS_MAX);
    json_array_foreach(contacts, i, contact)
    {
        if (!is_contact(contact))
            return acme_refuse(req, "unsupportedContact", "contacts are addresses of e-mail: mailto:ann@example.com");
    }
    json_object_set(account, "contact", contacts);
    return OK;
}

/* ---- Bindings ---- */

static bool is_signed_by(const char *key, const json_t *jws)
{
    unsigned char mac[EVP_MAX_MD_SIZE], given[EVP_MAX_MD_SIZE];
    unsigned char raw[64];
    const char *signature = json_str(jws, "signature", "");
    size_t raw_len, given_len;
    unsigned len = 0;
    struct buf text = BUF_INIT;
    if (base64url_decode(signature, given, sizeof given, &given_len) != OK ||
        base64url_decode(key, raw, sizeof raw, &raw_len) != OK)
        return false;
    buf_printf(&text, "%s.%s", json_str(jws, "protected", ""), json_str(jws, "payload", ""));
    bool is_made = HMAC(EVP_sha256(), raw, (int)raw_len, text.data, text.len, mac, &len) != NULL;
    secret_wipe(raw, sizeof raw);
    buf_close(&text);
    return is_made && given_len == len && secret_equal(mac, given, len);
}

/* A binding is good for one account, and holds for the account's key. */
static int take_binding(struct request *req, const struct acme *acme, json_t *account)
{
    json_t *jws = json_object_get(acme->payload, "externalAccountBinding"), *binding;
    bool is_wanted = strcmp(json_str(acme->config, "eab_policy", ""), "not-required") != 0;
    if (jws == NULL)
        return is_wanted ? acme_refuse(req, "externalAccountRequired",
                                       "the request must include a value for the 'externalAccountBinding' field")
                         : OK;
    const json_t *header = acme_part(req, json_str(jws, "protected", "")),
                 *jwk = acme_part(req, json_str(jws, "payload", ""));
    const char *id = json_str(header, "kid", "");
    const char *path = arena_join(&req->arena, ACME_BINDINGS, id, NULL);
    int rc = strlen(id) == 36 && strchr(id, '/') == NULL ? mount_get(req, path, &binding) : ERR_NOTFOUND;
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    if (rc == OK)
        request_own(req, binding);
    bool is_good = rc == OK && strcmp(json_str(header, "alg", ""), "HS256") == 0 &&
                   json_equal((json_t *)jwk, (json_t *)acme->jwk) &&
                   strcmp(json_str(binding, "directory", ""), acme->directory) == 0 &&
                   strcmp(json_str(header, "url", ""), arena_join(&req->arena, acme->url, "new-account", NULL)) == 0 &&
                   is_signed_by(json_str(binding, "key", ""), jws);
    if (!is_good)
        return acme_refuse(req, "unauthorized", "failed to verify eab");
    json_object_set(account, "binding", jws);
    credential_copy_creator(binding, account);
    rc = acme_check_creator(req, binding);
    return rc == OK ? mount_delete(req, path) : rc;
}

/* ---- Requests ---- */

static int make(struct request *req, struct acme *acme, const char *thumbprint)
{
    char id[37];
    random_uuid(id);
    acme->account_id = arena_strdup(&req->arena, id);
    acme->account = json_pack("{s:O, s:s, s:s, s:I, s:[]}", "jwk", acme_key_members(req, acme->jwk), "status", "valid",
                              "directory", acme->directory, "created_s", (json_int_t)request_time_s(req), "contact");
    request_own(req, acme->account);
    int rc = take_binding(req, acme, acme->account);
    if (rc == OK)
        rc = take_contacts(req, acme, acme->account);
    if (rc == OK && json_object_get(acme->account, "binding") == NULL)
        rc = acme_place_take(req, id, acme->account);
    if (rc == OK)
        rc = acme_account_add(req, acme, thumbprint);
    return rc == OK ? show(req, acme, 201) : rc;
}

int acme_account_new(struct request *req, struct acme *acme)
{
    const char *thumbprint = acme_thumbprint(req, acme->jwk);
    json_t *known;
    int rc = mount_get(req, thumbprint_path(req, thumbprint), &known);
    if (rc == ERR_NOTFOUND && json_flag(acme->payload, "onlyReturnExisting", false))
        return acme_refuse(req, "accountDoesNotExist", "an account with this key does not exist");
    if (rc == ERR_NOTFOUND)
        return make(req, acme, thumbprint);
    if (rc != OK)
        return rc;
    request_own(req, known);
    acme->account_id = json_str(known, "account", "");
    rc = acme_account_load(req, acme->account_id, &acme->account);
    return rc == OK ? show(req, acme, 200) : rc;
}

int acme_account_change(struct request *req, struct acme *acme)
{
    const char *status = json_str(acme->payload, "status", "");
    if (strcmp(acme_name(acme, "id"), acme->account_id) != 0)
        return acme_refuse(req, "unauthorized", "this is another's account");
    int rc = take_contacts(req, acme, acme->account);
    if (rc != OK)
        return rc;
    if (status[0] != '\0' && strcmp(status, "deactivated") != 0 && strcmp(status, "valid") != 0)
        return acme_refuse(req, "malformed", "an account can only be deactivated");
    if (strcmp(status, "deactivated") == 0) {
        request_takes_access_away(req);
        json_object_set_new(acme->account, "status", json_string(status));
    }
    if (!json_is_null(acme->payload))
        rc = acme_account_save(req, acme);
    return rc == OK ? show(req, acme, 200) : rc;
}

/* ---- Another key: RFC 8555, 7.3.5 ---- */

/* The payload is a signature of the new key's, of whose account it is for, and of the old key. */
static int take_new_key(struct request *req, const struct acme *acme, const json_t **ret_jwk)
{
    const json_t *header = acme_part(req, json_str(acme->payload, "protected", "")), *said;
    const char *signature =
        arena_join(&req->arena, json_str(acme->payload, "protected", ""), ".", json_str(acme->payload, "payload", ""),
                   ".", json_str(acme->payload, "signature", ""), NULL);
    const char *own = arena_join(&req->arena, acme->url, "account/", acme->account_id, NULL);
    *ret_jwk = json_object_get(header, "jwk");
    if (*ret_jwk == NULL || !acme_has_signed(req, *ret_jwk, signature, &said))
        return acme_refuse(req, "badPublicKey", "the new key has not signed this");
    if (!json_str_is(said, "account", own) ||
        !json_equal(acme_key_members(req, json_object_get(said, "oldKey")), acme_key_members(req, acme->jwk)))
        return acme_refuse(req, "malformed", "the new key must have signed which account it is for, and the old key");
    return OK;
}

/* Takes over the reference. */
static int refuse_taken(struct request *req, const struct acme *acme, json_t *known)
{
    request_own(req, known);
    reply_header(req, "Location", arena_join(&req->arena, acme->url, "account/", json_str(known, "account", ""), NULL));
    (void)acme_refuse(req, "malformed", "the new key has an account already");
    reply_status(req, 409);
    return ACME_REFUSED;
}

int acme_key_change(struct request *req, struct acme *acme)
{
    const json_t *jwk;
    json_t *known;
    int rc = take_new_key(req, acme, &jwk);
    if (rc != OK)
        return rc;
    const char *path = thumbprint_path(req, acme_thumbprint(req, jwk));
    rc = mount_get(req, path, &known);
    if (rc == OK)
        return refuse_taken(req, acme, known);
    if (rc == ERR_NOTFOUND)
        rc = mount_delete(req, thumbprint_path(req, acme_thumbprint(req, acme->jwk)));
    if (rc == OK)
        rc = mount_put_new(req, path, json_pack("{s:s}", "account", acme->account_id));
    json_object_set(acme->account, "jwk", acme_key_members(req, jwk));
    if (rc == OK)
        rc = acme_account_save(req, acme);
    return rc == OK ? show(req, acme, 200) : rc;
}
