/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/site/map.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

bool site_info_equal(const struct site_info *a, const struct site_info *b)
{
    return a->role == b->role && a->generation == b->generation && a->promoted_ms == b->promoted_ms &&
           strcmp(a->partner, b->partner) == 0;
}

/* Returns map->n if the site is not in the map. */
static size_t index_of(const struct site_map *map, const char *id)
{
    size_t i = 0;
    while (i < map->n && strcmp(map->sites[i].id, id) != 0)
        i++;
    return i;
}

const struct site_info *site_map_find(const struct site_map *map, const char *id)
{
    static const struct site_info unknown = {.role = ROLE_NONE};
    size_t i = index_of(map, id);
    return i < map->n ? &map->sites[i] : &unknown;
}

/* ---- Changing ---- */

static int64_t highest_generation(const struct site_map *map)
{
    int64_t highest = 0;
    for (size_t i = 0; i < map->n; i++)
        highest = MAX(highest, map->sites[i].generation);
    return highest;
}

bool site_map_apply(struct site_map *map, enum site_event event, const char *partner, int64_t now_ms)
{
    struct site_info *own = map->sites;
    enum site_role next = role_after(own->role, event);
    bool is_promotion = event == ON_TAKE_OVER || event == ON_FORCE;
    if (next == ROLE_NONE || (next == own->role && event != ON_REJOIN))
        return next != ROLE_NONE;
    if (is_promotion || event == ON_SUPERSEDE)
        own->generation = highest_generation(map) + is_promotion;
    if (is_promotion)
        own->promoted_ms = now_ms;
    own->role = next;
    own->changed_ms = MAX(now_ms, own->changed_ms + 1);
    snprintf(own->partner, sizeof own->partner, "%s", partner);
    return true;
}

/*
 * Returns a slot for a new site. If the map is full, reuses that of the least recently changed site that does not
 * serve. Returns NULL if there is no such site.
 */
static struct site_info *make_room(struct site_map *map)
{
    struct site_info *oldest = NULL;
    if (map->n < SITE_MAP_MAX) {
        map->sites[map->n] = (struct site_info){.changed_ms = -1};
        return &map->sites[map->n++];
    }
    for (struct site_info *site = map->sites + 1; site < map->sites + map->n; site++)
        if (!role_serves(site->role) && (oldest == NULL || site->changed_ms < oldest->changed_ms))
            oldest = site;
    return oldest;
}

/*
 * Handles another site's entry for this site. If it differs and is not older, as after a restart from older disks,
 * raises the own entry's changed_ms so that it wins future merges. Returns whether it did.
 */
static bool refute_stale_entry(struct site_info *own, const struct site_info *heard)
{
    if (heard->changed_ms < own->changed_ms || site_info_equal(own, heard))
        return false;
    own->changed_ms = heard->changed_ms + 1;
    return true;
}

bool site_map_merge(struct site_map *map, const struct site_info *heard)
{
    size_t i = index_of(map, heard->id);
    if (heard->id[0] == '\0' || heard->role == ROLE_NONE)
        return false;
    if (i == 0)
        return refute_stale_entry(map->sites, heard);
    struct site_info *known = i < map->n ? &map->sites[i] : make_room(map);
    if (known == NULL || heard->changed_ms <= known->changed_ms)
        return false;
    *known = *heard;
    return true;
}

bool site_map_override(struct site_map *map, struct site_info seen)
{
    const struct site_info *known = site_map_find(map, seen.id);
    seen.changed_ms = MAX(seen.changed_ms, known->changed_ms + 1);
    return !site_info_equal(known, &seen) && site_map_merge(map, &seen);
}

/* ---- Queries ---- */

static bool is_promoted_later(const struct site_info *a, const struct site_info *b)
{
    if (a->generation != b->generation)
        return a->generation > b->generation;
    return a->promoted_ms != b->promoted_ms ? a->promoted_ms > b->promoted_ms : strcmp(a->id, b->id) > 0;
}

static bool follows_site(const struct site_info *site, const struct site_info *primary)
{
    return site->role == ROLE_FOLLOWING && strcmp(site->partner, primary->id) == 0;
}

/* True if `site` has stepped down, and another site that was promoted after it has stepped down later still. */
static bool is_overtaken(const struct site_map *map, const struct site_info *site)
{
    for (const struct site_info *other = map->sites; other < map->sites + map->n; other++)
        if ((other->role == ROLE_WITHDRAWN || other->role == ROLE_DEMOTED) && role_is_retired(site->role) &&
            other->changed_ms > site->changed_ms && is_promoted_later(other, site))
            return true;
    return false;
}

static bool is_handing_over(const struct site_map *map, const struct site_info *site)
{
    if (site->role != ROLE_DEMOTED || is_overtaken(map, site))
        return false;
    const struct site_info *successor = site_map_find(map, site->partner);
    return successor->role == ROLE_NONE || follows_site(successor, site);
}

const struct site_info *site_map_incumbent(const struct site_map *map)
{
    const struct site_info *latest = NULL;
    for (const struct site_info *site = map->sites; site < map->sites + map->n; site++)
        if ((role_serves(site->role) || is_handing_over(map, site)) &&
            (latest == NULL || is_promoted_later(site, latest)))
            latest = site;
    return latest;
}

const struct site_info *site_map_rival(const struct site_map *map)
{
    const struct site_info *own = map->sites, *incumbent = site_map_incumbent(map);
    if (incumbent == NULL || incumbent == own || follows_site(own, incumbent))
        return NULL;
    /*
     * Ignore an incumbent of an older generation than this site's, if this site's primary is unknown or looks detached.
     * That happens because a lost primary stays in the map.
     */
    enum site_role upstream = site_map_find(map, own->partner)->role;
    bool is_outdated = own->role == ROLE_FOLLOWING && incumbent->generation < own->generation &&
                       (upstream == ROLE_NONE || upstream == ROLE_DETACHED);
    return is_outdated ? NULL : incumbent;
}

bool site_map_is_superseded(const struct site_map *map)
{
    return role_after(map->sites->role, ON_SUPERSEDE) != ROLE_NONE && site_map_rival(map) != NULL;
}

/* A higher generation is rejected even if that site has stepped down again, because it may have renewed leases. */
bool site_map_accepts_answer(const struct site_map *map, int64_t generation)
{
    return generation <= map->sites->generation && site_map_rival(map) == NULL;
}

enum site_event site_map_promotion(const struct site_map *map, bool is_confirmed)
{
    const struct site_info *own = map->sites;
    bool is_next = own->role == ROLE_FOLLOWING ? !is_overtaken(map, site_map_find(map, own->partner))
                                               : site_map_candidate(map) == own->id;
    bool may_take_over = role_after(own->role, ON_TAKE_OVER) != ROLE_NONE && is_next;
    return may_take_over && is_confirmed && site_map_rival(map) == NULL ? ON_TAKE_OVER : ON_FORCE;
}

const char *site_map_serving(const struct site_map *map)
{
    const struct site_info *incumbent = site_map_incumbent(map);
    return incumbent != NULL && role_serves(incumbent->role) ? incumbent->id : NULL;
}

const char *site_map_candidate(const struct site_map *map)
{
    const struct site_info *incumbent = site_map_incumbent(map), *last = NULL;
    if (incumbent != NULL)
        return role_serves(incumbent->role) ? NULL : incumbent->partner;
    for (const struct site_info *site = map->sites; site < map->sites + map->n; site++)
        if (role_is_retired(site->role) && (last == NULL || site->changed_ms > last->changed_ms))
            last = site;
    return last != NULL ? last->id : NULL;
}
