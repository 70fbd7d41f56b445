/* SPDX-License-Identifier: Apache-2.0 */
/* leases_find.c — sys/leases/find: finds a credential and its holder by the credential's public name. */
#include <ctype.h>
#include <string.h>

#include "base/json.h"
#include "core/pipeline/request_hold.h"
#include "core/records/credential/credential.h"
#include "core/records/policy/policy.h"
#include "core/records/token/token.h"
#include "sys/handlers.h"

#define VALUE_MAX 8192

const struct field sys_leases_find_fields[] = {
    {"value", FIELD_LINE,
     "An access key ID, the name of an IAM or database user, a certificate's serial number, a lease ID, a service "
     "token, a secret ID, or the accessor of either."},
    {"cursor", FIELD_STRING, "The next_cursor of the previous page."},
    {0},
};

struct search {
    const char *value;
    const char *serial;        /* the value in the stored form of a serial number; or NULL */
    const struct token *token; /* the token that the value names; or NULL */
    struct acl *acl;
    json_t *revocations;           /* of the matches that are not listed because they are revoked */
    const char *dir, *stored_name; /* the last store that was searched, and the value's name there, or "" */
};

/* Normalizes a serial number: "1A2B", as OpenSSL prints it, becomes "1A:2B", and "1a-2b" becomes "1a:2b". */
static const char *as_serial(struct request *req, const char *value)
{
    char *serial = arena_alloc(&req->arena, 2 * strlen(value) + 1), *to = serial;
    size_t n_digits = 0;
    for (const char *at = value; *at != '\0'; at++) {
        if (*at == ':' || *at == '-')
            continue;
        if (!isxdigit((unsigned char)*at))
            return NULL;
        if (n_digits++ % 2 == 0 && to != serial)
            *to++ = ':';
        *to++ = *at;
    }
    return n_digits > 0 ? serial : NULL;
}

/* A namespace is searched only if the caller could send the same request to it. */
static bool may_enter(struct request *req, const struct namespace *namespace, void *arg)
{
    const struct search *search = arg;
    const char *path = arena_join(&req->arena, namespace->path, req->path, NULL);
    struct acl_verdict verdict = acl_check_wrapped(req, search->acl, OP_UPDATE, path, req->data, req->wrap_ttl_s);
    if (!hold_allows(req, OP_UPDATE, &verdict) || !verdict.sudo)
        return false;
    if (namespace->locked_at != NULL)
        reply_warn(req, "the namespace %s is locked, and was not searched", namespace->path);
    return namespace->locked_at == NULL;
}

/* Looks the value up once in each credential store, when the walk reaches that store. */
static int ask_store(struct request *req, struct search *search, const struct credential *credential)
{
    if (search->dir != NULL && strcmp(search->dir, credential->dir) == 0)
        return OK;
    search->dir = credential->dir;
    search->stored_name = "";
    int rc = credential->kind == CREDENTIAL_STORED
                 ? credential_find_secret(req, credential->mount, search->value, &search->stored_name)
                 : OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int add_if_named(struct request *req, const struct credential *credential, json_t *found, void *arg)
{
    struct search *search = arg;
    json_t *item;
    int rc = ask_store(req, search, credential);
    bool is_named = strcmp(credential->name, search->stored_name) == 0 ||
                    credential_has_name(req, credential, search->value) ||
                    (search->serial != NULL && credential_has_name(req, credential, search->serial));
    if (rc != OK || !is_named || (rc = credential_append(req, credential, found, &item)) != OK)
        return rc;
    return item == NULL ? credential_append_if_revoked(req, credential, search->revocations) : OK;
}

/* ---- Tokens, which are looked up directly ---- */

static const struct token *find_token(struct request *req, const char *value)
{
    const char *slash = strrchr(value, '/');
    struct token *token = NULL;
    const struct namespace *was = namespace_visit_of(req, value);
    bool is_found = token_lookup(req, value, &token) == OK || token_lookup_accessor(req, value, &token) == OK ||
                    (slash != NULL && token_is_hash(slash + 1) && token_lookup_hash(req, slash + 1, &token) == OK);
    namespace_visit(req, was);
    req->err = (struct err){0};
    return is_found && !token->is_batch && namespace_is_within(token->namespace, req->namespace) ? token : NULL;
}

static int add_token(struct request *req, void *arg)
{
    const struct token *token = ((const struct search *)arg)->token;
    struct credential credential;
    json_t *item;
    int rc = credential_load(req, CREDENTIAL_TOKEN_DIR, arena_join(&req->arena, token->path, "/", token->hash, NULL),
                             &credential);
    return rc == OK ? credential_append(req, &credential, json_list_at(reply_tree(req), "credentials"), &item) : rc;
}

static int search_all(struct request *req, struct search *search)
{
    json_t *names = json_pack("[s, s*]", search->value, search->serial);
    request_own(req, names);
    const struct credential_walk walk = {.names = names, .may_enter = may_enter, .visit = add_if_named, .arg = search};
    const struct namespace *namespace;
    size_t len;
    if (search->token == NULL || namespace_resolve(req, search->token->namespace->path, &namespace, &len) != OK ||
        !may_enter(req, namespace, search))
        return credential_walk_reply(req, &walk);
    reply_data(req,
               json_pack("{s:[], s:[], s:[], s:s}", "credentials", "sealed_namespaces", "damaged", "next_cursor", ""));
    return credential_in_namespace(req, namespace, add_token, search);
}

int sys_leases_find(struct request *req)
{
    const char *value = field_str(req, "value", "");
    if (*value == '\0' || strlen(value) > VALUE_MAX)
        return fail(req, ERR_INVALID, "value must have 1 to %d bytes", VALUE_MAX);
    struct search search = {.value = value, .serial = as_serial(req, value), .token = find_token(req, value)};
    int rc = policy_acl(req, req->token, NULL, &search.acl);
    if (rc != OK)
        return rc;
    search.revocations = json_array();
    rc = search_all(req, &search);
    if (rc == OK)
        json_object_set(reply_tree(req), "revocations", search.revocations);
    json_decref(search.revocations);
    acl_unref(search.acl);
    return rc;
}
