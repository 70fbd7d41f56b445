/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.c — reads a source's records into its table, a page at a time. An hourly scan also publishes the events that
 * have become due since the time in the mount's record:
 *
 *   warned   {"certificates", "issuers"}: when the last scan that published an event of that kind began
 */
#include <sys/param.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/log.h"
#include "core/context/core.h"
#include "core/node/expiring/expiring_private.h"
#include "core/records/mount/mount.h"
#include "core/records/request/request_run.h"
#include "storage/txn/leaves.h"

#define PAGE     256
#define RETRY_MS 10000
#define DAY_S    INT64_C(86400)
/* ACME clients renew when a third of the lifetime is left, so an event at a quarter means that renewal has failed. */
#define EVENT_PART  4
#define EVENT_S_MAX (30 * DAY_S)

struct page {
    struct expiring_index *index;
    const struct indexed_namespace *namespace;
    struct source *source;
    json_t *names;
    bool is_of_scan, is_last; /* the names are then paths below the source's directory */
    json_t *warned;           /* if it publishes events; owned by the request */
    bool has_announced;
    struct err err;
};

/* ---- Events ---- */

static bool is_event_due(const struct page *page, const struct expiring_item *term)
{
    const struct expiring_rules *rules = &expiring_kinds[page->source->table.kind];
    int64_t now_s = page->source->announcing_s, last_s = json_int(page->warned, rules->warned_as, 0);
    int64_t due_s = term->expires_s - MIN((term->expires_s - term->issued_s) / EVENT_PART, EVENT_S_MAX);
    bool is_new = rules->is_announced_daily ? now_s >= last_s + DAY_S : due_s > last_s;
    return is_new && due_s <= now_s && now_s < term->expires_s;
}

/* `rc` is the result of describing the record. */
static int announce_if_due(struct request *req, struct page *page, const char *name, int rc,
                           const struct description *description)
{
    const struct expiring_source *engine = page->source->engine;
    struct expiring_item term = rc == OK ? description->item : (struct expiring_item){0};
    if (description->record != NULL && engine->announced_term != NULL)
        engine->announced_term(description->record, &term);
    rc = is_event_due(page, &term) ? engine->announce(req, name, description->record) : ERR_NOTFOUND;
    page->has_announced |= rc == OK;
    return rc == ERR_NOTFOUND || rc == ERR_CORRUPT ? OK : rc;
}

/* A damaged record is replaced: events may then be repeated, but none is lost. */
static int read_warned(struct request *req, struct page *page)
{
    int rc = mount_get_settings(req, "warned", "{}", &page->warned);
    return rc == ERR_CORRUPT ? OK : rc;
}

static int store_warned(struct request *req, const struct page *page)
{
    const struct source *source = page->source;
    if (!page->is_last || !(page->has_announced || source->has_announced))
        return OK;
    json_object_set_new(page->warned, expiring_kinds[source->table.kind].warned_as, json_integer(source->announcing_s));
    return mount_put(req, "warned", page->warned);
}

/* ---- A page. Its request may run more than once, which changes nothing in the table. ---- */

static void store_result(struct request *req, const struct page *page, const char *name, int rc,
                         const struct description *description)
{
    struct source *source = page->source;
    pthread_mutex_lock(page->index->mutex);
    if (rc == OK)
        expiring_table_put(&source->table, name, description, request_clock_s(req));
    else
        expiring_table_remove(&source->table, name);
    if (rc == OK || rc == ERR_NOTFOUND)
        json_object_del(source->damaged, name);
    else
        json_object_set_new(source->damaged, name, json_true());
    pthread_mutex_unlock(page->index->mutex);
}

/*
 * Whether an error is temporary. Any other is blamed on the record, so that it cannot hold up the rest of the source.
 */
static bool is_passing(int rc)
{
    return rc == ERR_IO || rc == ERR_UNAVAILABLE || rc == ERR_BUSY || rc == ERR_NOTLEADER || rc == ERR_TIMEOUT ||
           rc == ERR_SEALED;
}

static int visit_record(struct request *req, struct page *page, const char *name)
{
    struct description description;
    int rc = describe_record(req, page->source, name, &description);
    if (is_passing(rc))
        return rc;
    if (rc != OK && rc != ERR_NOTFOUND && json_object_size(page->source->damaged) == 0)
        log_warn("core", "cannot tell when a %s of \"%s%s\" expires: %s", expiring_kinds[page->source->table.kind].name,
                 page->namespace->path, page->source->mount_path,
                 req->err.code == rc ? err_text(&req->err) : err_default_text(rc));
    req->err = (struct err){0};
    store_result(req, page, name, rc, &description);
    return page->warned != NULL ? announce_if_due(req, page, name, rc, &description) : OK;
}

static int enter_mount(struct request *req, const struct source *source)
{
    int rc = mount_table_get(req, &req->mounts); /* released when the request ends */
    if (rc != OK || source->engine == NULL)
        return rc;
    req->mount = mount_table_by_uuid(req->mounts, source->mount_uuid);
    return req->mount != NULL ? OK : ERR_NOTFOUND;
}

static int visit_page(struct request *req, void *arg)
{
    struct page *page = arg;
    int rc = enter_mount(req, page->source);
    page->warned = NULL;
    page->has_announced = false;
    if (rc == OK && page->is_of_scan && page->source->announcing_s != 0 && !req->mount->is_tainted)
        rc = read_warned(req, page);
    for (size_t i = 0; rc == OK && i < json_array_size(page->names); i++) {
        const char *name = json_string_value(json_array_get(page->names, i));
        rc = visit_record(req, page, page->is_of_scan ? describe_name(req, page->source, name) : name);
    }
    return rc == OK && page->warned != NULL ? store_warned(req, page) : rc;
}

static int run(struct page *page, int (*fn)(struct request *req, void *arg))
{
    return request_run_within(page->index->core, page->index->epoch, page->namespace->id, fn, page, &page->err);
}

/* ---- Changed records ---- */

static int visit_changed(struct page page, struct err *err)
{
    json_t *changed = page.source->changed;
    page.names = json_array();
    for (void *at = json_object_iter(changed); at != NULL && json_array_size(page.names) < PAGE;
         at = json_object_iter_next(changed, at))
        json_array_append_new(page.names, json_string(json_object_iter_key(at)));
    int rc = run(&page, visit_page);
    for (size_t i = 0; rc == OK && i < json_array_size(page.names); i++)
        json_object_del(changed, json_string_value(json_array_get(page.names, i)));
    json_decref(page.names);
    *err = page.err;
    return rc;
}

/* ---- Scans ---- */

static void begin_scan(struct expiring_index *index, struct source *source)
{
    const char *name;
    json_t *value;
    source->scanned = json_string("");
    source->table.generation++;
    source->announcing_s = source->wants_announcing ? cluster_clocks_ns(core_cluster(index->core)) / 1000000000 : 0;
    source->wants_scan = source->wants_announcing = source->has_announced = false;
    json_object_foreach(source->damaged, name, value) /* the scan would not reach one that is gone */
        json_object_set(source->changed, name, value);
}

static void end_scan(struct expiring_index *index, struct source *source)
{
    pthread_mutex_lock(index->mutex);
    expiring_table_sweep(&source->table);
    if (!source->table.is_complete)
        expiring_table_settle(&source->table, cluster_clocks_ns(core_cluster(index->core)) / 1000000000,
                              source->changed);
    source->table.is_complete = index->is_changed = true;
    pthread_mutex_unlock(index->mutex);
}

/* In a transaction of its own, so that new records do not conflict with the one that publishes events. */
static int list_page(struct request *req, void *arg)
{
    struct page *page = arg;
    const char *after = json_string_value(page->source->scanned);
    return txn_leaves(req->txn, describe_dir(req, page->source), after, PAGE - 1, &page->names);
}

static int scan_page(struct page page, struct err *err)
{
    struct source *source = page.source;
    int rc = run(&page, list_page);
    page.is_of_scan = true;
    page.is_last = json_array_size(page.names) < PAGE;
    if (rc == OK && (json_array_size(page.names) > 0 || source->has_announced))
        rc = run(&page, visit_page);
    if (rc == OK) {
        source->has_announced |= page.has_announced;
        json_decref(source->scanned);
        source->scanned = json_incref(json_array_get(page.names, PAGE - 1));
    }
    if (rc == OK && page.is_last)
        end_scan(page.index, source);
    json_decref(page.names);
    *err = page.err;
    return rc;
}

/* ---- A source's turn ---- */

int64_t index_retry_ms(const struct expiring_index *index, int rc, const struct err *err)
{
    bool is_routine = rc == ERR_NOTFOUND || rc == ERR_SEALED || rc == ERR_NOTLEADER || rc == ERR_UNAVAILABLE;
    if (!is_routine && core_epoch(index->core) == index->epoch)
        log_warn("core", "the search for what expires was interrupted, and will continue: %s", err_text(err));
    return clock_steady_ms() + (is_routine ? RETRY_MS / 10 : RETRY_MS);
}

bool source_has_work(const struct source *source)
{
    return source->unreadable == NULL && (source->retry_ms == 0 || source->retry_ms <= clock_steady_ms()) &&
           (source->wants_scan || source->scanned != NULL || json_object_size(source->changed) > 0);
}

void source_work(struct expiring_index *index, const struct indexed_namespace *namespace, struct source *source)
{
    const struct page page = {.index = index, .namespace = namespace, .source = source};
    struct err err = {0};
    if (source->wants_scan && source->scanned == NULL)
        begin_scan(index, source);
    int rc = json_object_size(source->changed) > 0 ? visit_changed(page, &err) : OK;
    if (rc == OK && source->scanned != NULL)
        rc = failpoint("expiring.scan") ? ERR_UNAVAILABLE : scan_page(page, &err);
    int64_t retry_ms = rc != OK ? index_retry_ms(index, rc, &err) : 0;
    pthread_mutex_lock(index->mutex);
    index->is_changed |= (retry_ms == 0) != (source->retry_ms == 0);
    source->retry_ms = retry_ms;
    pthread_mutex_unlock(index->mutex);
}
