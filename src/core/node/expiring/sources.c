/* SPDX-License-Identifier: Apache-2.0 */
/* sources.c — keeps a source for the tokens and the policies of each namespace, and for those of its mounts' engines.
 */
#include <stdlib.h>

#include "base/json.h"
#include "base/secret.h"
#include "core/engine/expiring_notice.h"
#include "core/node/expiring/expiring_private.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_private.h"
#include "core/records/namespace/realm.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"

/* Sets an owned text to a copy, or to NULL. Names in a namespace must not stay in memory once it is sealed. */
static void set_text(char **text, const char *value)
{
    if (*text != NULL)
        secret_wipe(*text, strlen(*text));
    free(*text);
    *text = value != NULL ? must_have(strdup(value)) : NULL;
}

/* ---- Sources. The caller holds the mutex. ---- */

static struct source *source_add(struct indexed_namespace *namespace, const char *key)
{
    struct source *source = must_have(calloc(1, sizeof *source));
    set_text(&source->key, key);
    source->damaged = json_object();
    source->changed = json_object();
    must_have(tsearch(source, &namespace->by_key, compare_keys));
    LIST_INSERT_HEAD(&namespace->sources, source, link);
    return source;
}

static void source_free(struct indexed_namespace *namespace, struct source *source)
{
    tdelete(source, &namespace->by_key, compare_keys);
    LIST_REMOVE(source, link);
    expiring_table_close(&source->table);
    json_decref(source->damaged);
    json_decref(source->changed);
    json_decref(source->scanned);
    set_text(&source->key, NULL);
    set_text(&source->mount_uuid, NULL);
    set_text(&source->mount_path, NULL);
    set_text(&source->settings, NULL);
    free(source);
}

/* A move changes the path and the taint. Only some sources depend on the TTLs. */
static const char *settings_of(struct request *req, const struct mount *mount, bool has_ttls)
{
    if (mount == NULL)
        return "";
    return arena_printf(&req->arena, "%s %d %lld %lld", mount->path, mount->is_tainted,
                        has_ttls ? (long long)mount->default_lease_ttl_s : 0,
                        has_ttls ? (long long)mount->max_lease_ttl_s : 0);
}

static struct source *source_keep(struct indexed_namespace *namespace, const char *key, const struct mount *mount,
                                  const char *settings)
{
    struct source *source = tree_find(&namespace->by_key, key);
    if (source == NULL)
        source = source_add(namespace, key);
    source->is_listed = true;
    if (source->settings != NULL && strcmp(source->settings, settings) == 0)
        return source;
    set_text(&source->settings, settings);
    set_text(&source->mount_uuid, mount != NULL ? mount->uuid : "");
    set_text(&source->mount_path, mount != NULL ? mount->path : "");
    source->wants_scan = true;
    return source;
}

static void keep_sources_of(struct request *req, struct indexed_namespace *namespace, const struct mount *mount)
{
    if (mount->engine == NULL || mount->plugin != NULL) {
        source_keep(namespace, mount->uuid, mount, mount->path)->unreadable =
            mount->plugin != NULL ? "it is the mount of a plugin" : "this version lacks its engine";
        return;
    }
    if (strcmp(mount->path, "auth/token/") == 0)
        source_keep(namespace, EXPIRING_TOKENS_KEY, mount, settings_of(req, mount, true))->table.kind = EXPIRING_TOKEN;
    for (const struct expiring_source *engine = mount->engine->expiring; engine != NULL; engine = engine->next) {
        struct source *source = source_keep(namespace, expiring_key(req, mount->uuid, engine->dir), mount,
                                            settings_of(req, mount, engine->depends_on != NULL));
        source->engine = engine;
        source->table.kind = engine->kind;
    }
}

static void drop_unlisted(struct indexed_namespace *namespace)
{
    for (struct source *source = LIST_FIRST(&namespace->sources), *next; source != NULL; source = next) {
        next = LIST_NEXT(source, link);
        if (source->is_listed)
            source->is_listed = false;
        else
            source_free(namespace, source);
    }
}

static void follow_mounts(struct request *req, struct indexed_namespace *namespace)
{
    set_text(&namespace->path, req->namespace->path);
    source_keep(namespace, EXPIRING_POLICIES_KEY, NULL, "")->table.kind = EXPIRING_POLICY;
    for (size_t i = 0; i < mount_table_count(req->mounts); i++)
        if (!mount_table_at(req->mounts, i)->is_disabled)
            keep_sources_of(req, namespace, mount_table_at(req->mounts, i));
    drop_unlisted(namespace);
    namespace->is_listed = true;
}

/* ---- Namespaces ---- */

static const char *key_of(const char *namespace_id)
{
    return strcmp(namespace_id, NAMESPACE_TOP_ID) == 0 ? "" : namespace_id;
}

struct indexed_namespace *index_find(const struct expiring_index *index, const char *namespace_id)
{
    return tree_find(&index->by_id, key_of(namespace_id));
}

struct indexed_namespace *index_outdate(struct expiring_index *index, const char *namespace_id)
{
    struct indexed_namespace *namespace = index_find(index, namespace_id);
    pthread_mutex_lock(index->mutex);
    if (namespace == NULL) {
        namespace = must_have(calloc(1, sizeof *namespace));
        set_text(&namespace->id, key_of(namespace_id));
        must_have(tsearch(namespace, &index->by_id, compare_keys));
        LIST_INSERT_HEAD(&index->namespaces, namespace, link);
    }
    namespace->is_outdated = index->is_changed = true;
    pthread_mutex_unlock(index->mutex);
    return namespace;
}

static void namespace_drop(struct expiring_index *index, struct indexed_namespace *namespace)
{
    pthread_mutex_lock(index->mutex);
    tdelete(namespace, &index->by_id, compare_keys);
    LIST_REMOVE(namespace, link);
    pthread_mutex_unlock(index->mutex);
    drop_unlisted(namespace);
    set_text(&namespace->id, NULL);
    set_text(&namespace->path, NULL);
    free(namespace);
}

struct listing {
    struct expiring_index *index;
    struct indexed_namespace *namespace;
};

static int list_sources(struct request *req, void *arg)
{
    const struct listing *listing = arg;
    if (req->namespace->is_tainted || req->namespace->is_sealed)
        return req->namespace->is_tainted ? ERR_NOTFOUND : ERR_SEALED;
    int rc = mount_table_get(req, &req->mounts); /* released when the request ends */
    if (rc != OK)
        return rc;
    pthread_mutex_lock(listing->index->mutex);
    follow_mounts(req, listing->namespace);
    listing->namespace->is_outdated = false;
    pthread_mutex_unlock(listing->index->mutex);
    return OK;
}

void index_list_sources(struct expiring_index *index, struct indexed_namespace *namespace)
{
    struct err err = {0};
    struct listing listing = {index, namespace};
    int rc = request_run_within(index->core, index->epoch, namespace->id, list_sources, &listing, &err);
    index->is_changed = true;
    if (rc == ERR_SEALED) /* it may be unsealed again before the next look at the realms */
        json_array_clear(index->realms);
    if (rc == ERR_NOTFOUND || rc == ERR_SEALED)
        namespace_drop(index, namespace);
    else
        namespace->retry_ms = rc != OK ? index_retry_ms(index, rc, &err) : 0;
}

struct search {
    struct expiring_index *index;
    const json_t *registries;
};

static int outdate_registered(struct request *req, void *arg)
{
    const struct search *search = arg;
    struct names *ids = names_new(NULL, 0);
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(search->registries); i++)
        rc = txn_names(req->txn, json_string_value(json_array_get(search->registries, i)), ids);
    for (size_t i = 0; i < names_count(ids); i++)
        if (index_find(search->index, names_at(ids, i)) == NULL && !namespace_is_closed(req, names_at(ids, i)))
            index_outdate(search->index, names_at(ids, i));
    names_free(ids);
    return rc;
}

/* The namespaces of realms have their sources listed again, which drops the namespaces that are sealed now. */
void index_find_namespaces(struct expiring_index *index)
{
    json_t *registries = realm_open_dirs(index->core, REGISTRY);
    struct search search = {index, registries};
    struct indexed_namespace *namespace;
    if (!json_equal(registries, index->realms)) {
        index_outdate(index, "");
        LIST_FOREACH(namespace, &index->namespaces, link)
            if (strlen(namespace->id) == NAMESPACE_ID_MAX)
                index_outdate(index, namespace->id);
        int rc = request_run_internal(index->core, index->epoch, outdate_registered, &search, NULL);
        json_decref(index->realms);
        index->realms = rc == OK ? json_incref(registries) : NULL;
    }
    json_decref(registries);
}

void index_close(struct expiring_index *index)
{
    while (!LIST_EMPTY(&index->namespaces))
        namespace_drop(index, LIST_FIRST(&index->namespaces));
    json_decref(index->realms);
}
