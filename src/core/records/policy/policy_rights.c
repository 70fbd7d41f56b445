/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_rights.c — what a token may do: by its own policies, its entity's, and those of all groups that this is in.
 */
#include <ctype.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/cache.h"
#include "base/json.h"
#include "core/engine/router.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/origin.h"
#include "core/engine/template.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_private.h"
#include "core/records/policy/salvage_lock.h"
#include "core/engine/request.h"
#include "core/records/token/token.h"
#include "storage/txn/basis.h"
#include "storage/txn/txn.h"

/* ---- What is kept ---- */

#define SLOTS           8192
#define RIGHTS_SIZE_MAX (32u << 20)
#define FEW             4  /* policies are found as quickly as what is kept */
#define NAME_SIZE       64 /* of a string in memory, but for its text */

/* Somebody's, and the records that they were made of. */
struct rights {
    atomic_int refs;
    size_t size;
    struct basis *basis;
    json_t *of_entity; /* the names of its policies, and of its groups'; or NULL */
    struct buf acl_key;
};

static void *ref_rights(void *value)
{
    struct rights *rights = value;
    atomic_fetch_add(&rights->refs, 1);
    return rights;
}

static void unref_rights(void *value)
{
    struct rights *rights = value;
    if (rights == NULL || atomic_fetch_sub(&rights->refs, 1) > 1)
        return;
    basis_free(rights->basis);
    json_decref(rights->of_entity);
    buf_close(&rights->acl_key);
    free(rights);
}

static size_t size_of_rights(const void *value)
{
    return ((const struct rights *)value)->size;
}

static struct cache_slot slots[SLOTS];
static struct cache cache = {.mutex = PTHREAD_MUTEX_INITIALIZER,
                             .slots = slots,
                             .n_slots = SLOTS,
                             .size_max = RIGHTS_SIZE_MAX,
                             .ref = ref_rights,
                             .unref = unref_rights,
                             .size_of = size_of_rights};

void rights_cache_clear(void)
{
    cache_clear(&cache);
}

/* Ends the transaction's basis, and caches the rights if they can be. rc: of making them; it is returned. */
static int keep(struct request *req, int rc, const struct buf *who, json_t *of_entity, const struct buf *acl_key)
{
    struct basis *basis = basis_end(req->txn);
    const json_t *name;
    size_t i;
    if (rc != OK || acl_key->len == 0 || basis == NULL) {
        basis_free(basis);
        return rc;
    }
    struct rights *rights = must_have(calloc(1, sizeof *rights));
    atomic_init(&rights->refs, 1);
    rights->basis = basis;
    rights->of_entity = json_incref(of_entity);
    buf_put(&rights->acl_key, acl_key->data, acl_key->len);
    rights->size = sizeof *rights + basis_size(basis) + acl_key->len;
    json_array_foreach(of_entity, i, name) rights->size += NAME_SIZE + json_string_length(name);
    cache_put(&cache, who, rights);
    unref_rights(rights);
    return OK;
}

/* ---- Finding them ---- */

/* Whose rights they are, and in which namespace the policies lie that he has by name. */
static void put_who(const struct request *req, const struct token *token, struct buf *who)
{
    const json_t *name;
    size_t i;
    buf_put_block(who, req->namespace->id, strlen(req->namespace->id));
    buf_put_block(who, token->entity_id, strlen(token->entity_id));
    origin_put_key(token->record, who);
    json_array_foreach(token->policies, i, name) buf_put_block(who, json_string_value(name), json_string_length(name));
}

/* The ACL of cached rights. NULL if there are none, or if a record that they were made of has changed. */
static struct acl *valid_acl(struct request *req, const struct rights *rights)
{
    return rights != NULL && basis_holds(rights->basis, req->txn) ? acl_kept(req, &rights->acl_key) : NULL;
}

/* NULL when they are not kept, or no longer what they were. */
static struct acl *kept_acl(struct request *req, struct token *token, const struct buf *who, struct buf *acl_key)
{
    struct rights *rights = cache_get(&cache, who);
    struct acl *acl = valid_acl(req, rights);
    if (acl != NULL) {
        buf_put(acl_key, rights->acl_key.data, rights->acl_key.len);
        token->identity_policies = json_incref(rights->of_entity);
        request_own(req, token->identity_policies);
    }
    unref_rights(rights);
    return acl;
}

static int make_acl(struct request *req, struct token *token, struct buf *acl_key, struct acl **ret_acl)
{
    int rc = holder_rights(req, token->entity_id, &token->identity_policies);
    if (rc == OK)
        rc = origin_check(req, token->record);
    if (rc != OK)
        return rc;
    const json_t *names = token_all_policies(req, token->policies, token->identity_policies);
    if (!json_list_has(names, "root"))
        return acl_of_names(req, names, acl_key, ret_acl);
    *ret_acl = acl_new(NULL, 0, true);
    return OK;
}

static int make_and_keep(struct request *req, struct token *token, const struct buf *who, struct buf *acl_key,
                         struct acl **ret_acl)
{
    basis_begin(req->txn);
    int rc = make_acl(req, token, acl_key, ret_acl);
    return keep(req, rc, who, token->identity_policies, acl_key);
}

/* acl_key: what the ACL is kept by; empty: by nothing. */
static int find_acl(struct request *req, struct token *token, struct buf *acl_key, struct acl **ret_acl)
{
    struct buf who = BUF_INIT;
    if (token->entity_id[0] == '\0' && json_array_size(token->policies) <= FEW)
        return make_acl(req, token, acl_key, ret_acl);
    put_who(req, token, &who);
    *ret_acl = kept_acl(req, token, &who, acl_key);
    int rc = *ret_acl != NULL ? OK : make_and_keep(req, token, &who, acl_key, ret_acl);
    buf_close(&who);
    return rc;
}

/* ---- Templates ---- */

struct holder {
    struct request *req;
    const char *entity_id;
    const char *refused; /* by the template that is being filled, */
    bool is_refused;     /* and whether one of its values was */
};

static int value_of_holder(void *arg, const char *name, const char **ret_value)
{
    struct holder *holder = arg;
    const json_t *value;
    int rc = holder_value(holder->req, holder->entity_id, name, &value);
    if (rc != OK || json_string_length(value) == 0)
        return rc;
    *ret_value = json_string_value(value);
    holder->is_refused |= !policy_takes_value(*ret_value, holder->refused);
    return OK;
}

size_t policy_count_segments(const char *path)
{
    size_t n = 0;
    for (const char *c = path; *c != '\0'; c++)
        n += *c == '/';
    return n;
}

/* "identity/entity/id/…": an ID ends in that of its namespace, whose case counts. */
static bool is_by_id(const char *path)
{
    const char *kind = path + strlen("identity/");
    return strncmp(kind + strcspn(kind, "/"), "/id/", 4) == 0;
}

/* Where a name is one in any case, it is asked for in lower case, as always in identity/: see ROUTE_FOLDS. */
static const char *as_asked(struct request *req, const char *path)
{
    size_t len = strlen(req->namespace->path), n_kept = req->folds_behind;
    if (path != NULL && strncmp(path, req->namespace->path, len) == 0 && strncmp(path + len, "identity/", 9) == 0 &&
        !is_by_id(path + len))
        n_kept = policy_count_segments(req->namespace->path) + 1;
    return path == NULL || n_kept == 0 ? path : router_fold_path(&req->arena, path, n_kept);
}

/* Takes the place of an ACL whose templates matter. It is kept by what they have become. */
static int fill_acl(struct request *req, const char *entity_id, struct buf *key, struct acl **acl)
{
    size_t n;
    const struct acl_template *templates = acl_templates(*acl, &n);
    const char **filled = arena_alloc(&req->arena, (n + 1) * sizeof *filled);
    bool *is_refused = arena_alloc(&req->arena, (n + 1) * sizeof *is_refused);
    bool is_kept = key->len > 0;
    if (is_kept)
        buf_put_u32(key, UINT32_MAX); /* no name is as long: here the policies end */
    for (size_t i = 0; i < n; i++) {
        struct holder holder = {.req = req, .entity_id = entity_id, .refused = templates[i].refused};
        int rc = template_fill(&req->arena, templates[i].text, value_of_holder, &holder, &filled[i]);
        if (rc != OK)
            return rc;
        filled[i] = as_asked(req, filled[i]);
        is_refused[i] = holder.is_refused;
        if (is_kept) {
            buf_put_block(key, filled[i], filled[i] != NULL ? strlen(filled[i]) : 0);
            buf_put_u8(key, is_refused[i]);
        }
    }
    struct acl *full = acl_kept(req, key);
    if (full == NULL) {
        full = acl_filled(*acl, filled, is_refused);
        acl_keep(key, full);
    }
    acl_unref(*acl);
    *acl = full;
    return OK;
}

/* All that fill_acl() depends on, apart from records. */
static void put_filling(const struct request *req, const char *entity_id, const struct buf *acl_key, struct buf *who)
{
    buf_put_u32(who, UINT32_MAX); /* no key of put_who() begins so */
    buf_put_block(who, req->namespace->path, strlen(req->namespace->path));
    buf_put_block(who, entity_id, strlen(entity_id));
    buf_put_u64(who, req->folds_behind);
    buf_put(who, acl_key->data, acl_key->len);
}

/* fill_acl(), cached: a template's value may take all groups of the entity to find. */
static int find_filled_acl(struct request *req, const char *entity_id, struct buf *key, struct acl **acl)
{
    struct buf who = BUF_INIT;
    put_filling(req, entity_id, key, &who);
    struct rights *rights = key->len > 0 ? cache_get(&cache, &who) : NULL;
    struct acl *full = valid_acl(req, rights);
    int rc = OK;
    if (full != NULL) {
        acl_unref(*acl);
        *acl = full;
    } else {
        basis_begin(req->txn);
        rc = keep(req, fill_acl(req, entity_id, key, acl), &who, NULL, key);
    }
    unref_rights(rights);
    buf_close(&who);
    return rc;
}

int rights_unfilled(struct request *req, struct token *token, struct acl **ret_acl)
{
    struct buf key = BUF_INIT;
    int rc = make_acl(req, token, &key, ret_acl);
    buf_close(&key);
    return rc;
}

int rights_fill(struct request *req, const char *entity_id, struct acl **acl)
{
    struct buf no_key = BUF_INIT;
    return fill_acl(req, entity_id, &no_key, acl);
}

/* As the token's own namespace has them. */
static int acl_at_home(struct request *req, struct token *token, const char *path, struct acl **ret_acl)
{
    struct buf key = BUF_INIT;
    struct acl *acl;
    int rc = find_acl(req, token, &key, &acl);
    if (rc == OK && token->entity_id[0] != '\0' && acl_wants_values(acl, path)) {
        rc = find_filled_acl(req, token->entity_id, &key, &acl);
        if (rc != OK)
            acl_unref(acl);
    }
    buf_close(&key);
    if (rc == OK)
        *ret_acl = acl;
    return rc;
}

int policy_acl(struct request *req, struct token *token, const char *path, struct acl **ret_acl)
{
    const struct namespace *was = namespace_visit(req, token->namespace);
    int rc = salvage_lock_check(req);
    if (rc == OK)
        rc = acl_at_home(req, token, path, ret_acl);
    namespace_visit(req, was);
    return rc;
}
