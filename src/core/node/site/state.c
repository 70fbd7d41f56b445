/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state.c — reads the role and the map from the site's records, and stores them after an event.
 */
#include <string.h>

#include "core/node/site/history.h"
#include "core/node/site/site_private.h"

/* ---- Reading ---- */

enum site_role site_role_of(const struct site_records *records)
{
    const json_t *site = records->site;
    const char *successor = json_str(site, "successor", NULL);
    if (site_mode_of(site) == SITE_DISABLED)
        return ROLE_DISABLED;
    if (site_mode_of(site) == SITE_PRIMARY)
        return outage_waiting_since_ms(site) != 0 ? ROLE_WAITING : ROLE_PRIMARY;
    if (records->position.index == 0)
        return ROLE_EMPTY;
    if (successor == NULL)
        return site_upstream_id(site) != NULL ? ROLE_FOLLOWING : ROLE_DETACHED;
    if (successor[0] == '\0')
        return ROLE_REPLACED;
    return strcmp(successor, json_str(site, "id", "")) == 0 ? ROLE_WITHDRAWN : ROLE_DEMOTED;
}

static void set_address(struct site_info *info, const char *address)
{
    if (address != NULL && site_is_address(address) && strlen(address) < sizeof info->address)
        snprintf(info->address, sizeof info->address, "%s", address);
}

static struct site_info site_info_read(const json_t *json)
{
    struct site_info info = {.role = role_by_name(json_str(json, "role", "")),
                             .generation = site_number(json, "generation"),
                             .promoted_ms = site_number(json, "promoted_ms"),
                             .changed_ms = site_number(json, "changed_ms")};
    snprintf(info.id, sizeof info.id, "%s", site_word(json, "id", SITE_ID_SIZE));
    snprintf(info.partner, sizeof info.partner, "%s", site_word(json, "partner", SITE_ID_SIZE));
    set_address(&info, json_str(json, "address", NULL));
    return info;
}

static struct site_info own_info(struct core *core, const struct site_records *records)
{
    const json_t *site = records->site, *upstream = site_link_find(site, site_upstream_id(site));
    const struct site_info stored = site_info_read(json_array_get(json_list_at(site, "sites"), 0));
    struct site_info own = site_info_read(site);
    own.role = site_role_of(records);
    snprintf(own.partner, sizeof own.partner, "%s",
             own.role == ROLE_DEMOTED ? json_str(site, "successor", "") : json_str(upstream, "site", ""));
    own.changed_ms = stored.changed_ms + !site_info_equal(&own, &stored);
    set_address(&own, core->options.api_addr);
    return own;
}

bool site_map_merge_all(struct site_map *map, const json_t *sites)
{
    bool has_changed = false;
    for (size_t i = 0; i < json_array_size(sites); i++) {
        const struct site_info heard = site_info_read(json_array_get(sites, i));
        has_changed |= site_map_merge(map, &heard);
    }
    return has_changed;
}

void site_map_load(struct core *core, const struct site_records *records, struct site_map *ret_map)
{
    *ret_map = (struct site_map){.n = 1, .sites = {own_info(core, records)}};
    site_map_merge_all(ret_map, json_list_at(records->site, "sites"));
}

/* ---- Storing ---- */

json_t *site_map_json(const struct site_map *map)
{
    json_t *sites = json_array();
    for (const struct site_info *site = map->sites; site < map->sites + map->n; site++)
        json_array_append_new(sites,
                              json_pack("{s:s, s:s, s:s, s:s, s:I, s:I, s:I}", "id", site->id, "role",
                                        role_name(site->role), "partner", site->partner, "address", site->address,
                                        "generation", (json_int_t)site->generation, "promoted_ms",
                                        (json_int_t)site->promoted_ms, "changed_ms", (json_int_t)site->changed_ms));
    return sites;
}

/*
 * Drops links to revoked sites, which must not reach the primary through a third site. A site without links keeps only
 * its own map entry.
 */
void site_map_store(json_t *site, struct site_map *map)
{
    json_t *links = json_map_at(site, "links"), *link;
    const char *id;
    void *next;
    json_object_foreach_safe(links, next, id, link) {
        bool is_revoked = site_map_find(map, json_str(link, "site", ""))->role == ROLE_DISABLED;
        if (is_revoked && (site_link_is(link, "peer") || site_link_is(link, "former")))
            json_object_del(links, id);
    }
    if (json_object_size(links) == 0)
        map->n = 1;
    json_object_set_new(site, "sites", site_map_json(map));
}

static void store_links(json_t *site, enum site_event event, enum site_role role)
{
    json_t *links = json_object(), *link;
    const char *id;
    json_object_foreach(json_map_at(site, "links"), id, link) {
        const char *kind = link_kind_after(json_str(link, "kind", ""), event);
        if (kind == NULL)
            continue;
        if (site_link_is(link, "primary") && !site_link_is(link, kind))
            json_object_set_new(link, "name", json_string(SITE_FORMER_NAME));
        if (role != ROLE_WAITING)
            json_object_del(link, "awaited_ms");
        json_object_set_new(link, "kind", json_string(kind));
        json_object_set(links, id, link);
    }
    json_object_set_new(site, "links", links);
}

static void store_role(json_t *site, const struct site_info *own)
{
    enum site_mode mode = own->role == ROLE_DISABLED ? SITE_DISABLED
                          : role_serves(own->role)   ? SITE_PRIMARY
                                                     : SITE_SECONDARY;
    json_object_update_new(site, json_pack("{s:s, s:I, s:I}", "mode", site_mode_name(mode), "generation",
                                           (json_int_t)own->generation, "promoted_ms", (json_int_t)own->promoted_ms));
    json_object_del(site, "needs_copy");
    json_object_del(site, "successor");
    if (role_is_retired(own->role))
        json_object_set_new(site, "successor", json_string(own->role == ROLE_WITHDRAWN ? own->id : own->partner));
}

/*
 * Updates the histories (history.h) and the position for a change of role. Call it before the mode is stored. A former
 * primary keeps its histories, so that its secondaries can still fetch its last entries.
 */
static void store_history(struct site_change *change, enum site_role from, enum site_role to)
{
    struct site_records *records = &change->records;
    if (role_serves(to) && !role_serves(from)) {
        history_begin(records, from != ROLE_DISABLED ? &records->position : NULL);
        records->position = (struct site_position){0};
        json_object_del(records->site, "differs");
    } else if (role_is_retired(to) && role_serves(from)) {
        records->position = history_end(records);
        records->position.current_ms = core_time_ms(change->core);
        records->position.is_final = to == ROLE_WITHDRAWN;
    } else if (!role_serves(to) && !role_is_retired(to)) {
        json_array_clear(records->histories);
        records->position.is_final = false;
    }
}

/* ---- Events ---- */

int site_allows(const struct site_records *records, enum site_event event, struct err *err)
{
    enum site_role role = site_role_of(records);
    const char *mode = site_mode_name(site_mode_of(records->site));
    if (role_after(role, event) != ROLE_NONE)
        return OK;
    if (role == ROLE_DISABLED)
        return err_set(err, ERR_INVALID, "replication is not enabled on this cluster");
    if (role_after(ROLE_DISABLED, event) != ROLE_NONE)
        return err_set(err, ERR_INVALID, "this cluster is already a %s site", mode);
    if (role == ROLE_EMPTY && event == ON_FORCE)
        return err_set(err, ERR_INVALID, "this site has no complete copy of the primary's data yet");
    return err_set(err, ERR_INVALID, "this site is a %s, not a %s", mode, role_serves(role) ? "secondary" : "primary");
}

int site_apply(struct site_change *change, enum site_event event, const char *partner)
{
    struct site_map map;
    site_map_load(change->core, &change->records, &map);
    enum site_role from = map.sites->role;
    if (!site_map_apply(&map, event, partner, core_time_ms(change->core)))
        return site_allows(&change->records, event, change->err);
    store_history(change, from, map.sites->role);
    store_role(change->records.site, map.sites);
    store_links(change->records.site, event, map.sites->role);
    site_map_store(change->records.site, &map);
    return OK;
}

int site_apply_event(struct site_change *change, void *event)
{
    return site_apply(change, *(const enum site_event *)event, "");
}
