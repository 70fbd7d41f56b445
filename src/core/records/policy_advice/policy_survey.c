/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy_advice/policy_survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/str.h"
#include "core/engine/request.h"
#include "core/records/policy_advice/partition.h"
#include "core/records/policy_advice/policy_explain.h"
#include "core/records/policy_advice/policy_scope_private.h"

#define ENTRY_SIZE  1024
#define FOLDERS_MAX 256 /* each is compared with every rule */
/* On these routes, a rule may grant a path outside its region, or none is needed. */
#define ROUTES_UNBOUND (ROUTE_FOLDS | ROUTE_TRIMS | ROUTE_CHECKS_RIGHTS)

/* ---- The caches ---- */

static void put_text(struct buf *key, const char *text)
{
    buf_put_block(key, text, strlen(text));
}

static void put_rule(struct buf *key, const struct acl_rule *rule)
{
    buf_put_u8(key, (uint8_t)(rule->pattern.is_prefix | rule->pattern.is_filled << 1 | rule->is_shadowed << 2));
    put_text(key, rule->pattern.text);
    buf_put_u8(key, acl_verdict_is_restricted(&(struct acl_verdict){.rule = rule}));
    buf_put_u32(key, (uint32_t)rule->n_grants);
    for (size_t i = 0; i < rule->n_grants; i++) {
        put_text(key, rule->grants[i].policy);
        buf_put_u32(key, rule->grants[i].capabilities);
        buf_put_u64(key, (uintptr_t)rule->grants[i].factors); /* two templates of a policy can give the same path */
    }
}

static void put_key(const struct survey *survey, struct buf *key)
{
    buf_put_u32(key, survey->variant);
    put_text(key, survey->namespace_path);
    buf_put_u8(key, survey->wants_any);
    for (const struct acl *acl = survey->acl; acl != NULL; acl = acl->ceiling) {
        buf_put_u8(key, acl->is_root ? 'R' : 'A');
        buf_put_u32(key, (uint32_t)acl->n_closures);
        for (size_t i = 0; i < acl->n_closures; i++)
            put_text(key, acl->closures[i].glob);
        for (size_t i = 0; i < acl->n_rules + acl->n_shadowed; i++)
            if (scope_is_near(survey->scope, &acl->rules[i]))
                put_rule(key, &acl->rules[i]);
    }
}

/* Takes over the reference to the result. A full cache is emptied first. */
static void cache_result(struct survey_cache *cache, const struct buf *key, json_t *result)
{
    if (cache->size > cache->size_max) {
        json_object_clear(cache->results);
        cache->size = 0;
    }
    cache->size += key->len + (json_array_size(result) + json_object_size(result) + 1) * ENTRY_SIZE;
    json_object_setn_new_nocheck(cache->results, (const char *)key->data, key->len, result);
}

/* Calls run() unless the result is cached. Appends to `key`. The result is borrowed from the cache. */
static int run_cached(const struct survey *survey, struct survey_cache *cache, struct buf *key,
                      int (*run)(const struct survey *survey, json_t **ret_result), json_t **ret_result)
{
    put_key(survey, key);
    *ret_result = json_object_getn(cache->results, (const char *)key->data, key->len);
    if (*ret_result != NULL)
        return OK;
    int rc = run(survey, ret_result);
    if (rc == OK)
        cache_result(cache, key, *ret_result);
    return rc;
}

/* ---- From findings to entries ---- */

struct result {
    struct finding finding;
    bool is_listed;               /* an entry for a larger part says the same */
    const struct part *except_of; /* the last part in one of whose exceptions it lies */
};

struct area_survey {
    const struct survey *survey;
    const struct area *area;
    struct arena arena;
    struct result *results; /* by the parts' index */
    json_t *entries;        /* by their JSON text; they have no operations yet */
};

/* Another rule that allows as much has an entry of its own, but is no exception. */
static bool is_exception(const struct finding *inner, const struct finding *outer)
{
    return inner->has_endpoint &&
           (inner->access == NULL ||
            !json_same(json_object_get(inner->access, "approval"), json_object_get(outer->access, "approval")) ||
            !json_same(json_object_get(inner->access, "condition"), json_object_get(outer->access, "condition")));
}

/* Appends the largest exceptions in a part to `except`. Returns whether any endpoint remains. */
static bool find_exceptions(struct area_survey *work, const struct part *part, json_t *except)
{
    const struct finding *own = &work->results[part->index].finding;
    bool has_endpoint = own->has_endpoint;
    for (size_t i = 0; i < part->n_inner; i++) {
        const struct part *inner = part->inner[i];
        struct result *result = &work->results[inner->index];
        if (result->except_of == part)
            continue;
        if (is_exception(&result->finding, own)) {
            json_array_append_new(except, scope_format(work->survey->scope, &work->arena, inner->region));
            for (size_t k = 0; k < inner->n_inner; k++)
                work->results[inner->inner[k]->index].except_of = part;
        } else if (json_same(result->finding.access, own->access)) {
            result->is_listed = true;
            has_endpoint |= result->finding.has_endpoint;
        }
    }
    return has_endpoint;
}

/* Takes over the reference to the entry. Equal entries are listed once. */
static void add_entry(struct area_survey *work, json_t *entry)
{
    char *key = json_format(entry);
    json_object_set_new_nocheck(work->entries, key, entry);
    json_text_free(key);
}

static void list_part(struct area_survey *work, const struct part *part)
{
    const struct result *result = &work->results[part->index];
    if (result->finding.access == NULL || result->is_listed)
        return;
    json_t *except = json_array();
    if (find_exceptions(work, part, except)) {
        json_t *entry = json_copy(result->finding.access);
        json_object_set_new(entry, "where", scope_format(work->survey->scope, &work->arena, part->region));
        json_object_set_new(entry, "except", json_list_sorted(except));
        json_object_set_new(entry, "is_second_path", json_boolean(work->area->is_second_path));
        add_entry(work, entry);
    }
    json_decref(except);
}

/* ---- One area ---- */

static int decide_parts(struct area_survey *work, struct partition partition)
{
    const struct survey *survey = work->survey;
    for (size_t i = 0; i < partition.n; i++) {
        const char *witness = partition.parts[i]->witness;
        struct finding *finding = &work->results[i].finding;
        int rc = witness != NULL ? survey->decide(work->area, witness, survey->arg, finding) : OK;
        if (rc != OK || (survey->wants_any && finding->access != NULL && finding->has_endpoint))
            return rc;
    }
    return OK;
}

static int survey_parts(struct area_survey *work, struct partition partition)
{
    work->results = arena_alloc(&work->arena, partition.n * sizeof *work->results);
    int rc = decide_parts(work, partition);
    for (size_t i = 0; rc == OK && i < partition.n; i++)
        list_part(work, partition.parts[i]);
    for (size_t i = 0; i < partition.n; i++)
        json_decref(work->results[i].finding.access);
    return rc;
}

/* Returns a new object of the entries in the scope's only area, by their JSON text; or JSON's null. */
static int survey_only_area(const struct survey *survey, json_t **ret_entries)
{
    struct area_survey work = {survey, survey->scope->areas, .entries = json_object()};
    struct partition partition;
    arena_init(&work.arena);
    bool is_complete = !failpoint("survey.partition") &&
                       partition_area(&work.arena, survey->scope, work.area, survey->acl, &partition);
    int rc = is_complete ? survey_parts(&work, partition) : request_in_time(survey->scope->req);
    arena_close(&work.arena);
    if (rc == OK)
        *ret_entries = is_complete ? json_incref(work.entries) : json_null();
    json_decref(work.entries);
    return rc;
}

/*
 * ---- The folders of an area in which rules grant something. Few principals have the same policies, but many have the
 * same rules for one folder, so each folder is surveyed and cached by itself. ----
 */

/* The paths of the area that the rule may grant; NULL if there are none. */
static const char *granted_region(struct arena *arena, const struct survey *survey, const struct area *area,
                                  const struct acl_rule *rule)
{
    if (!(rule->capabilities & capability_for(area->operation)) || !scope_is_near(survey->scope, rule))
        return NULL;
    const char *region = region_of_pattern(arena, &rule->pattern);
    if (region == NULL || area->may_fold)
        return region != NULL ? area->region : NULL;
    const char *common = region_intersect(arena, region, area->region);
    if (common != NULL || !operation_lists(area->operation))
        return common;
    return region_intersect(arena, arena_join(arena, region, "/", NULL), area->region) != NULL ? area->region : NULL;
}

/* The deepest folder that has the whole region, if that lies within the area; else the area's region. */
static const char *folder_around(struct arena *arena, const struct area *area, const char *region)
{
    const char *slash = memrchr(region, '/', strcspn(region, REGION_ANY));
    const char *folder = slash != NULL ? arena_printf(arena, "%.*s/" REGION_REST, (int)(slash - region), region) : NULL;
    return folder != NULL && region_contains(area->region, folder) ? folder : area->region;
}

static bool has_unbound_route(const struct area *area)
{
    for (const struct area_route *route = area->routes; route != NULL; route = route->next)
        if (route->own.route->flags & ROUTES_UNBOUND)
            return true;
    return false;
}

static int compare_regions(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Drops the regions that lie in another, and returns how many are left. A wildcard sorts before any name. */
static size_t keep_outermost(const char **regions, size_t n)
{
    size_t n_kept = 0;
    qsort(regions, n, sizeof *regions, compare_regions);
    for (size_t i = 0; i < n; i++)
        if (n_kept == 0 || !region_contains(regions[n_kept - 1], regions[i]))
            regions[n_kept++] = regions[i];
    return n_kept;
}

/* Fills ret_folders, which has room for one more than the ACL's rules, with regions that do not overlap. */
static size_t find_folders(struct arena *arena, const struct survey *survey, const struct area *area,
                           const char **ret_folders)
{
    const struct acl *acl = survey->acl;
    bool is_whole = acl->is_root;
    size_t n = 0;
    for (size_t i = 0; i < acl->n_rules && !is_whole; i++) {
        const char *region = granted_region(arena, survey, area, &acl->rules[i]);
        if (region != NULL)
            is_whole = (ret_folders[n++] = folder_around(arena, area, region)) == area->region;
    }
    if (!is_whole && ((n = keep_outermost(ret_folders, n)) == 0 || (n <= FOLDERS_MAX && !has_unbound_route(area))))
        return n;
    ret_folders[0] = area->region;
    return 1;
}

/* ---- All areas ---- */

struct findings {
    json_t *entries; /* by their JSON text without the operations */
    bool is_complete;
};

/* Entries that differ only in their operation become one. */
static void merge_entries(json_t *all, json_t *entries, const char *operation)
{
    const char *key;
    json_t *entry;
    json_object_foreach(entries, key, entry) {
        if (json_object_get(all, key) == NULL) {
            json_object_set_new_nocheck(all, key, json_copy(entry));
            json_object_set_new(json_object_get(all, key), "operations", json_array());
        }
        json_t *operations = json_list_at(json_object_get(all, key), "operations");
        if (!json_list_has(operations, operation))
            json_array_append_new(operations, json_string(operation));
    }
}

static int survey_folder(struct arena *arena, struct survey survey, const struct area *area, const char *folder,
                         struct findings *findings)
{
    const struct scope narrow = scope_narrow(survey.scope, arena, area, folder);
    struct buf key = BUF_INIT;
    json_t *entries = NULL;
    survey.scope = &narrow;
    buf_put_u64(&key, (uintptr_t)area);
    put_text(&key, folder);
    int rc = run_cached(&survey, survey.by_folder, &key, survey_only_area, &entries);
    merge_entries(findings->entries, entries, operation_name(area->operation));
    findings->is_complete = !json_is_null(entries);
    buf_close(&key);
    json_decref(narrow.heads);
    return rc;
}

static bool is_over(const struct survey *survey, const struct findings *findings)
{
    return !findings->is_complete || (survey->wants_any && json_object_size(findings->entries) > 0);
}

static int survey_area(const struct survey *survey, const struct area *area, struct findings *findings)
{
    struct arena arena;
    int rc = request_in_time(survey->scope->req);
    arena_init(&arena);
    const char **folders = arena_alloc(&arena, (survey->acl->n_rules + 1) * sizeof *folders);
    size_t n = find_folders(&arena, survey, area, folders);
    for (size_t i = 0; rc == OK && i < n && !is_over(survey, findings); i++)
        rc = survey_folder(&arena, *survey, area, folders[i], findings);
    arena_close(&arena);
    return rc;
}

static json_t *values_of(json_t *object)
{
    json_t *values = json_array(), *value;
    const char *key;
    json_object_foreach(object, key, value)
        json_array_append(values, value);
    return values;
}

static int survey_areas(const struct survey *survey, json_t **ret_entries)
{
    struct findings findings = {json_object(), true};
    int rc = OK;
    for (const struct area *area = survey->scope->areas; rc == OK && area != NULL; area = area->next)
        if (str_starts_with(area->namespace_path, survey->namespace_path) && !is_over(survey, &findings))
            rc = survey_area(survey, area, &findings);
    if (rc == OK)
        *ret_entries = findings.is_complete ? values_of(findings.entries) : json_null();
    json_decref(findings.entries);
    return rc;
}

int survey_run(const struct survey *survey, json_t **ret_entries)
{
    struct buf key = BUF_INIT;
    int rc = run_cached(survey, survey->by_scope, &key, survey_areas, ret_entries);
    buf_close(&key);
    return rc;
}
