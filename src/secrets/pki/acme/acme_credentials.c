/* SPDX-License-Identifier: Apache-2.0 */
/* acme_credentials.c — external account bindings and accounts as credentials, which end with their creator. */
#include <string.h>

#include "core/engine/credential_store.h"
#include "secrets/pki/acme/acme.h"

#define REVOKE_PATH "revoke-acme"

int acme_check_creator(struct request *req, const json_t *record)
{
    int rc = credential_check_creator(req, record);
    return rc == ERR_DENIED ? acme_refuse(req, "unauthorized", "the external account binding has been revoked") : rc;
}

static int describe(struct request *req, const char *id, const json_t *record, struct stored_credential *ret)
{
    (void)req, (void)id;
    *ret = (struct stored_credential){.issued_s = json_int(record, "created_s", 0),
                                      .revoke_path = REVOKE_PATH,
                                      .label = json_str(record, "directory", "")};
    return strcmp(json_str(record, "status", "valid"), "valid") == 0 ? OK : ERR_NOTFOUND;
}

static int revoke_binding(struct request *req, const char *id, const json_t *record)
{
    (void)record;
    return mount_delete(req, arena_join(&req->arena, ACME_BINDINGS, id, NULL));
}

/* RFC 8555, 7.1.6. The record stays until it is tidied, so that the client learns why it is refused. */
static int revoke_account(struct request *req, const char *id, const json_t *record)
{
    const struct acme acme = {.account_id = id, .account = json_copy((json_t *)record)};
    request_own(req, acme.account);
    json_object_set_new(acme.account, "status", json_string("revoked"));
    return json_str_is(record, "status", "valid") ? acme_account_save(req, &acme) : OK;
}

static const struct credential_store binding_store = {
    .type = "acme_binding", .dir = ACME_BINDINGS, .id_field = "id", .describe = describe, .revoke = revoke_binding};

const struct credential_store acme_account_store = {.type = "acme_account",
                                                    .dir = ACME_ACCOUNTS,
                                                    .id_field = "id",
                                                    .describe = describe,
                                                    .revoke = revoke_account,
                                                    .next = &binding_store};

int pki_acme_revoke(struct request *req)
{
    const char *id = field_str(req, "id", "");
    bool is_id = strlen(id) == 36 && strchr(id, '/') == NULL;
    for (const struct credential_store *store = &acme_account_store; is_id && store != NULL; store = store->next) {
        json_t *record;
        int rc = mount_get(req, arena_join(&req->arena, store->dir, id, NULL), &record);
        if (rc == OK)
            request_own(req, record);
        if (rc != ERR_NOTFOUND)
            return rc == OK ? store->revoke(req, id, record) : rc;
    }
    return fail(req, ERR_INVALID, "no ACME account or unused external account binding has this id");
}
