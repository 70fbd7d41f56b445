/* SPDX-License-Identifier: Apache-2.0 */
/*
 * map.h — what a site knows of the roles of all sites, and what follows from that. No input, output or clock.
 *
 * Linked sites exchange their whole maps, and keep the newer entry for each site. So two secondaries hear of each
 * other's promotion through their former primary.
 */
#ifndef COFFER_CORE_NODE_SITE_MAP_H
#define COFFER_CORE_NODE_SITE_MAP_H

#include "core/node/site/transitions.h"
#include "core/records/site/site_record.h"

#define SITE_MAP_MAX      32
#define SITE_ADDRESS_SIZE 128

struct site_info {
    char id[SITE_ID_SIZE];
    char partner[SITE_ID_SIZE];      /* the site that it follows, or has handed over to; or "" */
    char address[SITE_ADDRESS_SIZE]; /* for messages; may be "" */
    enum site_role role;
    int64_t generation, promoted_ms; /* together they order promotions */
    int64_t changed_ms;              /* orders the entries of one site */
};

struct site_map {
    size_t n;
    struct site_info sites[SITE_MAP_MAX]; /* the first is this site */
};

/* Whether they agree in all but address and changed_ms. */
bool site_info_equal(const struct site_info *a, const struct site_info *b);
/* Never NULL: an unknown site has ROLE_NONE. */
const struct site_info *site_map_find(const struct site_map *map, const char *id);

/* Changes this site's role by the table. False, without a change, if that refuses the event. */
bool site_map_apply(struct site_map *map, enum site_event event, const char *partner, int64_t now_ms);
/* Takes an entry of another site's map. Returns whether that changed anything. */
bool site_map_merge(struct site_map *map, const struct site_info *heard);
/* The same for what this site has found out itself, which replaces what it had heard. */
bool site_map_override(struct site_map *map, struct site_info seen);

/* Of the sites that serve or are handing over, the one that was promoted last; or NULL. */
const struct site_info *site_map_incumbent(const struct site_map *map);
/* The same, unless it is this site or the one that this site follows. */
const struct site_info *site_map_rival(const struct site_map *map);
/* Whether this site must stop serving. */
bool site_map_is_superseded(const struct site_map *map);
/* Whether the answer of a site with this generation shows that it was not promoted. Merge its map first. */
bool site_map_accepts_answer(const struct site_map *map, int64_t generation);
/* What a promotion of this site would be. is_confirmed: the sites that it takes over from have said that it has all. */
enum site_event site_map_promotion(const struct site_map *map, bool is_confirmed);
/* The ID of the site that serves, or NULL. */
const char *site_map_serving(const struct site_map *map);
/* If none does, the ID of the one to promote: a successor, or else the one that served last. Otherwise NULL. */
const char *site_map_candidate(const struct site_map *map);

#endif
