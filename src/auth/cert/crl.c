/* SPDX-License-Identifier: Apache-2.0 */
/* crl.c — the routes for certificate revocation lists (RFC 5280, 5). */
#include "auth/cert/cert_private.h"
#include "core/engine/room.h"
#include "core/engine/router.h"
#include "crypto/x509_text.h"

#define NO_LIST "no such CRL %s"

#define EXEMPT_LISTS_MAX 64
#define EXEMPT_BYTES_MAX (1u << 20)

const char *cert_crl_path(struct request *req, const char *name)
{
    return arena_join(&req->arena, "crls/", arena_lower(&req->arena, name), NULL);
}

int cert_crl_list(struct request *req)
{
    return reply_list(req, "crls/");
}

int cert_crl_read(struct request *req)
{
    json_t *list;
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = mount_get(req, cert_crl_path(req, capture(req, "name")), &list);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, NO_LIST, capture_as_sent(req, "name")) : rc;
    reply_data(req, json_pack("{s:O, s:O*}", "serials", json_object_get(list, "serials"), "cdp",
                              json_object_get(list, "cdp")));
    json_decref(list);
    return OK;
}

int cert_crl_delete(struct request *req)
{
    struct buf list = BUF_INIT;
    const char *path = cert_crl_path(req, capture(req, "name"));
    int rc = mount_get_text(req, path, &list);
    buf_close(&list);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, NO_LIST, capture_as_sent(req, "name"));
    return rc == OK ? mount_delete(req, path) : rc;
}

static int store_list(struct request *req)
{
    const char *text = field_str(req, "crl", "");
    const char *url = field_str(req, "url", "");
    if (!field_given(req, "crl") && url[0] != '\0')
        return cert_crl_follow(req, capture(req, "name"), url);
    if (!field_given(req, "crl"))
        return fail(req, ERR_INVALID,
                    field_given(req, "url") ? "empty CRL url" : "one of 'crl' or 'url' must be provided");
    STACK_OF(X509_CRL) * lists;
    struct err err = {0};
    int rc = request_takes_time(req);
    if (rc != OK)
        return rc;
    if (x509_crls_of_pem(text, &lists, &err) != OK)
        return fail(req, ERR_INVALID, "failed to parse CRL: %s", err_text(&err));
    json_t *list = json_object();
    cert_crl_fill(req, lists, list);
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return mount_put_new(req, cert_crl_path(req, capture(req, "name")), list);
}

/* A list takes access away, so it needs no room. That holds only up to a size, or lists would evade any quota. */
static int exempt_if_small(struct request *req)
{
    json_t *names;
    size_t bytes = 0;
    int rc = mount_list(req, "crls/", &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    bool is_small = json_array_size(names) <= EXEMPT_LISTS_MAX;
    for (size_t i = 0; rc == OK && is_small && i < json_array_size(names); i++) {
        struct buf list = BUF_INIT;
        rc = mount_get_text(req, cert_crl_path(req, json_string_value(json_array_get(names, i))), &list);
        bytes += list.len;
        is_small = bytes <= EXEMPT_BYTES_MAX;
        buf_close(&list);
    }
    if (rc == OK && is_small)
        request_takes_access_away(req);
    return rc;
}

int cert_crl_write(struct request *req)
{
    int rc = store_list(req);
    return rc == OK ? exempt_if_small(req) : rc;
}
