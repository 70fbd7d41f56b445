/* SPDX-License-Identifier: Apache-2.0 */
/*
 * announcement.c — the format of an announcement, which is the same in the request and in the response:
 *
 *     sites, mac   the sender's map as JSON text, and its MAC
 *     position     where the sender's data ends, if it has stepped down
 *
 * The link secret is stored unencrypted, so any data that can depose a primary also needs a MAC under the keyring.
 */
#include <string.h>

#include "base/encoding.h"
#include "core/node/site/site_private.h"

/* ret_mac is "" if the node is sealed. */
static void sign_map(struct core *core, const char *link_id, const char *map, char ret_mac[SITE_HASH_SIZE])
{
    unsigned char mac[32];
    struct buf text = BUF_INIT;
    buf_printf(&text, "%s %s", link_id, map);
    ret_mac[0] = '\0';
    if (barrier_mac(core->barrier, "site-map", text.data, text.len, mac) == OK)
        hex_encode(mac, sizeof mac, ret_mac);
    buf_close(&text);
}

static bool has_mac(const json_t *object, const char *mac)
{
    return mac[0] != '\0' && secret_equal_str(mac, json_str(object, "mac", ""));
}

/* ---- Writing ---- */

json_t *announcement_make(struct core *core, const struct site_records *records, const char *link_id)
{
    char mac[SITE_HASH_SIZE];
    struct site_map map;
    site_map_load(core, records, &map);
    json_t *sites = site_map_json(&map);
    char *text = json_format(sites);
    sign_map(core, link_id, text, mac);
    json_t *head = json_pack("{s:s, s:s, s:s, s:o*}", "kind", "announce", "sites", text, "mac", mac, "position",
                             role_is_retired(map.sites->role) ? site_position_json(&records->position) : NULL);
    json_text_free(text);
    json_decref(sites);
    return head;
}

/* ---- Reading ---- */

static bool merge_map(struct core *core, const struct announcement *heard, struct site_map *map)
{
    char mac[SITE_HASH_SIZE];
    const char *text = json_str(heard->head, "sites", "");
    json_t *sites = NULL;
    sign_map(core, heard->link_id, text, mac);
    bool has_changed = has_mac(heard->head, mac) && json_parse(text, strlen(text), &sites, NULL) == OK &&
                       site_map_merge_all(map, sites);
    json_decref(sites);
    return has_changed;
}

bool announcement_merge(struct core *core, const struct site_records *records, const struct announcement *heard,
                        struct site_map *ret_map)
{
    site_map_load(core, records, ret_map);
    return site_link_find(records->site, heard->link_id) != NULL && merge_map(core, heard, ret_map);
}
