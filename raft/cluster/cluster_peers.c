/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who the peers are: the members, by name and key, and whoever is being added. Nobody else is talked with, but by a
 * node that joins and was not told who the members are. FRAME_STATUS: number u64 ‖ traits u8 ‖ ms that it is sealed, or
 * unsealed, u64 ‖ cluster address block ‖ API address block ‖ the program's version block ‖ its wall clock u64 ‖
 * cluster time as it knows it u64, both in nanoseconds; 0 if it does not ‖ the newest form that it reads u8
 * (base/format.h) ‖ how large a state its disk could take u64 ‖ the index u64 and term u64 of its last committed entry
 * ‖ whether it is receiving a state u8 ‖ whether it has HANDICAP_LOW_DISK u8, and HANDICAP_STUCK u8. Up to the form,
 * the status of every release is the same.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/format.h"
#include "base/hash.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"
#include "raft/contact.h"
#include "raft/driver/member.h"

#define CONTACT_MS        1000
#define COMPLAIN_MS       60000
#define COMPLAIN_AFTER_MS 10000

/* ---- The table ---- */

struct cluster_peer *cluster_peer_by_node(struct cluster *cluster, const char *node_id)
{
    for (unsigned i = 0; i < cluster->n_peers; i++)
        if (strcmp(cluster->peers[i].node_id, node_id) == 0)
            return &cluster->peers[i];
    return NULL;
}

/* NULL when there are too many; members always find room. */
struct cluster_peer *cluster_peer_make(struct cluster *cluster, const char *node_id)
{
    struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    if (peer != NULL)
        return peer;
    unsigned members = 0;
    for (unsigned i = 0; i < cluster->n_peers; i++)
        members += cluster->peers[i].is_member;
    if (cluster->n_peers - members >= CLUSTER_MEMBERS_MAX || cluster->n_peers >= CLUSTER_PEERS_MAX)
        return NULL;
    peer = &cluster->peers[cluster->n_peers++];
    *peer = (struct cluster_peer){.traits.handicaps = HANDICAP_SEALED, .heard = cluster_now(), .room = UINT64_MAX};
    snprintf(peer->node_id, sizeof peer->node_id, "%s", node_id);
    return peer;
}

bool cluster_peer_has_sound_state(const struct cluster_peer *peer)
{
    return peer->is_member && peer->traits.format >= FORMAT_OLDEST_PEER &&
           !(peer->traits.handicaps & HANDICAP_DAMAGED) && cluster_now() < peer->heard + CLUSTER_SILENT_MS;
}

bool cluster_peer_is_too_old(const struct cluster_peer *peer)
{
    return peer != NULL && peer->traits.format != 0 && peer->traits.format < FORMAT_OLDEST_PEER;
}

bool cluster_peer_send(struct cluster *cluster, const char *node_id, uint8_t type, const void *payload, size_t len)
{
    return cluster->net != NULL && !cluster->net_closing &&
           !cluster_peer_is_too_old(cluster_peer_by_node(cluster, node_id)) &&
           net_send(cluster->net, node_id, type, payload, len);
}

const char *cluster_node_of(struct cluster *cluster, uint64_t id)
{
    struct member member;
    if (id == cluster->id)
        return cluster->node_id;
    const struct raft_server *server = cluster->driver == NULL ? NULL : driver_member(cluster->driver, id);
    if (server != NULL && member_parse(server->address, &member) == OK) {
        struct cluster_peer *peer = cluster_peer_by_node(cluster, member.node_id);
        return peer == NULL ? NULL : peer->node_id;
    }
    for (unsigned i = 0; i < cluster->n_peers; i++)
        if (cluster->peers[i].id == id)
            return cluster->peers[i].node_id;
    return NULL;
}

void cluster_peers_dial(struct cluster *cluster)
{
    struct net_peer peers[CLUSTER_PEERS_MAX];
    size_t n = 0;
    for (unsigned i = 0; i < cluster->n_peers; i++) {
        const char *addr = cluster_address_of(&cluster->peers[i]);
        if (addr[0] != '\0')
            peers[n++] = (struct net_peer){.node_id = cluster->peers[i].node_id, .addr = addr};
    }
    if (cluster->net != NULL && !cluster->net_closing)
        net_set_peers(cluster->net, peers, n);
}

static void note_members(struct cluster *cluster, const struct raft_configuration *members)
{
    for (unsigned i = 0; i < members->n; i++) {
        struct member member;
        if (member_parse(members->servers[i].address, &member) != OK || strcmp(member.node_id, cluster->node_id) == 0)
            continue;
        struct cluster_peer *peer = cluster_peer_make(cluster, member.node_id);
        if (peer == NULL)
            continue;
        peer->is_member = true;
        if (peer->addr[0] == '\0') /* what it says itself is newer */
            snprintf(peer->addr, sizeof peer->addr, "%s", member.cluster_addr);
    }
}

static uint64_t digest(uint64_t before, const struct raft_configuration *members)
{
    uint64_t digest = before + members->n;
    for (unsigned i = 0; i < members->n; i++)
        digest = hash_fnv(digest, members->servers[i].address, strlen(members->servers[i].address));
    return digest;
}

void cluster_peers_refresh(struct cluster *cluster)
{
    if (cluster->driver == NULL)
        return;
    const struct raft_configuration *lists[2];
    driver_lists(cluster->driver, lists);
    uint64_t seen = digest(digest(0, lists[0]), lists[1]);
    if (seen == cluster->members_seen)
        return;
    cluster->members_seen = seen;
    for (unsigned i = 0; i < cluster->n_peers; i++)
        cluster->peers[i].is_member = false;
    note_members(cluster, lists[1]);
    note_members(cluster, lists[0]);
    cluster_peers_dial(cluster);
    if (cluster->net != NULL && !cluster->net_closing)
        net_review(cluster->net);
}

static void forget_strangers(struct cluster *cluster)
{
    uint64_t now = cluster_now();
    unsigned n = 0;
    for (unsigned i = 0; i < cluster->n_peers; i++) {
        const struct cluster_peer *peer = &cluster->peers[i];
        if (peer->is_member || peer->adding != NULL || now < peer->heard + CLUSTER_STRANGE_MS)
            cluster->peers[n++] = *peer;
    }
    if (n == cluster->n_peers)
        return;
    cluster->n_peers = n;
    cluster_peers_dial(cluster);
}

/* ---- Status frames ---- */

#define TRAIT_ALWAYS 32 /* 2.6.0 reads the fields behind the form only if it is set */

static const struct {
    uint8_t trait;
    enum handicap handicap;
} trait_bits[] = {{1, HANDICAP_SEALED}, {2, HANDICAP_NON_LEADER}, {4, HANDICAP_HINDERED},
                  {8, HANDICAP_SLOW},   {16, HANDICAP_DAMAGED},   {128, HANDICAP_PLUGIN}};

static uint8_t traits_of(unsigned handicaps)
{
    uint8_t traits = TRAIT_ALWAYS;
    if (handicaps & (HANDICAP_STUCK | HANDICAP_DAMAGED)) /* peers avoid it as they do any hindered node */
        handicaps |= HANDICAP_HINDERED;
    for (size_t i = 0; i < sizeof trait_bits / sizeof trait_bits[0]; i++)
        traits |= handicaps & trait_bits[i].handicap ? trait_bits[i].trait : 0;
    return traits;
}

static unsigned handicaps_of(uint8_t traits)
{
    unsigned handicaps = 0;
    for (size_t i = 0; i < sizeof trait_bits / sizeof trait_bits[0]; i++)
        handicaps |= traits & trait_bits[i].trait ? trait_bits[i].handicap : 0;
    return handicaps;
}

/* A leader adds a joiner when its status comes. So a joiner speaks second, once it knows that the leader is not too
 * old. */
static bool must_hear_first(struct cluster *cluster, const char *node_id)
{
    const struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    return cluster->status.role == CLUSTER_OUTSIDE && (peer == NULL || peer->traits.format == 0);
}

static void tell(struct cluster *cluster, const char *node_id)
{
    if (must_hear_first(cluster, node_id))
        return;
    struct buf frame = BUF_INIT;
    struct position committed = cluster->driver == NULL ? (struct position){0} : driver_last_committed(cluster->driver);
    buf_put_u64(&frame, cluster->id);
    buf_put_u8(&frame, traits_of(cluster_fitness_own(cluster)));
    buf_put_u64(&frame, cluster_now() - cluster->sealed_since);
    buf_put_block(&frame, cluster->cluster_addr, strlen(cluster->cluster_addr));
    buf_put_block(&frame, cluster->api_addr, strlen(cluster->api_addr));
    buf_put_block(&frame, COFFER_VERSION, strlen(COFFER_VERSION));
    buf_put_u64(&frame, (uint64_t)clock_wall_ns());
    buf_put_u64(&frame, atomic_load(&cluster->time.is_known) ? (uint64_t)cluster_time_ns(cluster) : 0);
    buf_put_u8(&frame, format_newest());
    buf_put_u64(&frame, atomic_load(&cluster->spare_bytes));
    buf_put_u64(&frame, committed.index);
    buf_put_u64(&frame, committed.term);
    buf_put_u8(&frame, cluster_is_receiving(cluster, &(uint64_t){0}));
    buf_put_u8(&frame, (cluster->handicaps & HANDICAP_LOW_DISK) != 0);
    buf_put_u8(&frame, (cluster->handicaps & HANDICAP_STUCK) != 0);
    cluster_peer_send(cluster, node_id, FRAME_STATUS, frame.data, frame.len);
    buf_close(&frame);
}

void cluster_peers_tell(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->n_peers; i++)
        tell(cluster, cluster->peers[i].node_id);
}

/* Where two nodes tell clients to go to the same place, half of the redirects end at the wrong one. */
static void warn_of_twins(const struct cluster *cluster, const char *node_id, const char *api_addr)
{
    const char *twin = strcmp(cluster->api_addr, api_addr) == 0 ? cluster->node_id : NULL;
    for (unsigned i = 0; i < cluster->n_peers && twin == NULL; i++)
        if (strcmp(cluster->peers[i].node_id, node_id) != 0 && strcmp(cluster->peers[i].api_addr, api_addr) == 0)
            twin = cluster->peers[i].node_id;
    if (twin != NULL && api_addr[0] != '\0')
        log_warn("raft", "nodes %s and %s have the same api_addr, %s. Redirects need a separate address for each node",
                 node_id, twin, api_addr);
}

static int64_t get_time(struct reader *reader)
{
    uint64_t ns = reader_u64(reader);
    if (ns > INT64_MAX / 2)
        reader->failed = true;
    return (int64_t)ns;
}

static void read_status_end(struct reader *reader, struct cluster_peer *told)
{
    told->room = reader_u64(reader);
    told->committed.index = reader_u64(reader);
    told->committed.term = reader_u64(reader);
    told->is_receiving = reader_u8(reader) != 0;
    told->traits.handicaps |= reader_u8(reader) != 0 ? HANDICAP_LOW_DISK : 0;
    told->traits.handicaps |= reader_u8(reader) != 0 ? HANDICAP_STUCK : 0;
}

/* What a status says, into `told`, which begins as what was known of the peer. */
static int read_status(const void *payload, size_t len, struct cluster_peer *told)
{
    struct reader reader = reader_of(payload, len);
    struct member member;
    told->id = reader_u64(&reader);
    uint8_t traits = reader_u8(&reader);
    uint64_t sealed_for = reader_u64(&reader);
    told->traits = (struct driver_traits){.handicaps = handicaps_of(traits)};
    told->heard = cluster_now();
    told->sealed_since = sealed_for < told->heard ? told->heard - sealed_for : 1;
    bool has_texts = cluster_frame_text(&reader, told->addr, sizeof told->addr) &&
                     cluster_frame_text(&reader, told->api_addr, sizeof told->api_addr) &&
                     cluster_frame_text(&reader, told->version, sizeof told->version);
    told->has_clock = true;
    told->clock_ns = get_time(&reader) - clock_boot_ns();
    int64_t time_ns = get_time(&reader);
    told->knows_time = time_ns != 0;
    told->time_ns = time_ns - clock_boot_ns();
    told->traits.format = reader_u8(&reader);
    if (!cluster_peer_is_too_old(told))
        read_status_end(&reader, told);
    told->hint[0] = '\0';
    /* What follows was added by a version that is newer. */
    if (!has_texts || reader.failed || told->id == 0 || told->traits.format == 0)
        return ERR_CORRUPT;
    return member_make(told->node_id, told->addr, false, &member, NULL);
}

static bool is_news(const struct cluster_peer *before, const struct cluster_peer *now)
{
    return before->id != now->id || strcmp(before->addr, now->addr) != 0 ||
           strcmp(before->api_addr, now->api_addr) != 0 || before->traits.handicaps != now->traits.handicaps ||
           before->traits.format != now->traits.format;
}

/* Another disk under a member's name is another node: its turn comes when it is added. */
static bool may_tell(struct cluster *cluster, const struct cluster_peer *peer, uint64_t id)
{
    return peer->adding != NULL ||
           (driver_hears(cluster->driver, id) && cluster_may_speak_as(cluster, peer->node_id, id));
}

/* Keeps what the list of members shows of a peer that is too old. For all else, the peer counts as down. */
static void refuse_too_old(struct cluster *cluster, struct cluster_peer *peer, const struct cluster_peer *told)
{
    struct err why = {0};
    cluster->standing_changed |= peer->traits.format != told->traits.format;
    if (may_tell(cluster, peer, told->id))
        peer->id = told->id;
    peer->traits.format = told->traits.format;
    memcpy(peer->version, told->version, sizeof peer->version);
    atomic_store(&cluster->hears_too_old_until, cluster_now() + CLUSTER_SILENT_MS);
    if (cluster_now() < peer->too_old_complain_at || format_check_peer(told->traits.format, "it", &why) == OK)
        return;
    peer->too_old_complain_at = cluster_now() + COMPLAIN_MS;
    log_error("raft", "node %s (version %s) is refused: %s", peer->node_id, peer->version, err_text(&why));
}

static void take_status(struct cluster *cluster, const char *node_id, const void *payload, size_t len)
{
    struct cluster_peer *peer = cluster_peer_make(cluster, node_id);
    if (peer == NULL)
        return;
    cluster_add_check_sender(cluster, peer);
    struct cluster_peer before = *peer, told = *peer;
    if (read_status(payload, len, &told) != OK) {
        log_debug("raft", "a malformed status of %s is dropped", node_id);
        return;
    }
    if (cluster_peer_is_too_old(&told)) {
        refuse_too_old(cluster, peer, &told);
        return;
    }
    if (!may_tell(cluster, peer, told.id))
        return;
    if (strcmp(before.api_addr, told.api_addr) != 0)
        warn_of_twins(cluster, node_id, told.api_addr);
    if (before.is_receiving && !told.is_receiving)
        told.received_at = cluster_now();
    *peer = told;
    if (before.traits.format < FORMAT_OLDEST_PEER) /* it was told nothing so far, perhaps */
        tell(cluster, node_id);
    cluster_time_heard(cluster, peer);
    cluster_slow_heard(peer, before.traits.handicaps & HANDICAP_SLOW);
    cluster_repair_heard(peer, before.traits.handicaps & HANDICAP_DAMAGED);
    if (strcmp(cluster_address_of(&before), cluster_address_of(&told)) != 0)
        cluster_peers_dial(cluster);
    if (is_news(&before, &told) || !atomic_load(&cluster->time.is_known))
        cluster->standing_changed = true;
    if (before.id != told.id && net_link_up(cluster->net, node_id))
        driver_link_up(cluster->driver, told.id); /* a joiner's link may be up before its number is known */
    driver_peer_committed(cluster->driver, told.id, told.committed);
    driver_peer_told(cluster->driver, told.id, &told.traits);
    cluster_add_heard(cluster, peer);
}

/* ---- The net ---- */

/* Only a member could tell this node who the members are now (driver_known.c). */
static bool is_stranded(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->n_peers; i++)
        if (cluster->peers[i].is_member && cluster_now() < cluster->peers[i].heard + COMPLAIN_AFTER_MS)
            return false;
    return cluster->status.leader_id[0] == '\0';
}

/* Who was taken out and still runs calls several times a second; who joins does so for a moment. */
static void complain(struct cluster *cluster, const char *node_id)
{
    uint64_t now = cluster_now();
    if (now > cluster->refused + COMPLAIN_AFTER_MS)
        cluster->refused_since = now;
    cluster->refused = now;
    if (now < cluster->refused_since + COMPLAIN_AFTER_MS ||
        (cluster->complained != 0 && now < cluster->complained + COMPLAIN_MS))
        return;
    cluster->complained = now;
    log_warn("raft", "connections from %s are refused: it is not a member, or its key is not that member's", node_id);
    if (is_stranded(cluster))
        log_warn("raft", "no member that this node knows answers. If all were replaced while it was down, and the "
                         "cluster serves without it, stop it, empty its data directory, and let it join again");
}

static bool is_welcome(void *ctx, const char *node_id, const char *key, bool is_signed)
{
    struct cluster *cluster = ctx;
    const struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    const struct raft_configuration *lists[2];
    if (cluster->driver == NULL)
        return false;
    if (peer != NULL && peer->adding != NULL && strcmp(peer->adding->key, key) == 0)
        return true;
    driver_lists(cluster->driver, lists);
    if (lists[0]->n == 0)
        return is_signed;
    if (configuration_names(lists[0], node_id, key, is_signed) ||
        configuration_names(lists[1], node_id, key, is_signed))
        return true;
    driver_ask_members(cluster->driver);
    complain(cluster, node_id);
    return false;
}

static bool knows_all_members(void *ctx)
{
    struct cluster *cluster = ctx;
    return cluster_leads(cluster, atomic_load(&cluster->lead_epoch));
}

static void on_refused(void *ctx)
{
    struct cluster *cluster = ctx;
    atomic_store(&cluster->refused_until, cluster_now() + CONTACT_MS);
}

bool cluster_hears_leader(struct cluster *cluster)
{
    return cluster_now() < atomic_load(&cluster->hears_leader_until);
}

bool cluster_leader_is_silent(struct cluster *cluster)
{
    uint64_t limit_ms = (uint64_t)cluster->options.election_ms * 2 / 3;
    return cluster_now() + CONTACT_MS > atomic_load(&cluster->hears_leader_until) + limit_ms;
}

bool cluster_was_refused(struct cluster *cluster)
{
    return cluster_now() < atomic_load(&cluster->refused_until);
}

int cluster_check_peers(struct cluster *cluster, struct err *err)
{
    bool hears_too_old = cluster_now() < atomic_load(&cluster->hears_too_old_until);
    return hears_too_old ? format_check_peer(FORMAT_FIRST, "a node of the cluster", err) : OK;
}

/* In every release, a status is the first frame on a link. */
static void on_frame(void *ctx, const char *node_id, uint8_t type, const void *payload, size_t len)
{
    struct cluster *cluster = ctx;
    if (cluster->driver == NULL || strcmp(node_id, cluster->node_id) == 0)
        return;
    if (type != FRAME_STATUS && cluster_peer_is_too_old(cluster_peer_by_node(cluster, node_id)))
        return;
    if (type != FRAME_STATUS && type != FRAME_NOTE && strcmp(node_id, cluster->status.leader_id) == 0)
        atomic_store(&cluster->hears_leader_until, cluster_now() + CONTACT_MS);
    if (type == FRAME_STATUS)
        take_status(cluster, node_id, payload, len);
    else if (type == FRAME_NOTE)
        cluster_take_note(cluster, node_id, payload, len);
    else
        cluster_frame_take(cluster, node_id, type, payload, len);
}

/* By its status, or before the first by the list of members; or 0. */
static uint64_t id_of(struct cluster *cluster, const struct cluster_peer *peer)
{
    const struct raft_server *listed = configuration_find_node(driver_configuration(cluster->driver), peer->node_id);
    return peer->id != 0 || listed == NULL ? peer->id : listed->id;
}

static void on_link(void *ctx, const char *node_id, bool is_up, const char *api_addr)
{
    struct cluster *cluster = ctx;
    (void)api_addr; /* the status that comes next says it, too */
    log_debug("raft", "the link to %s is %s", node_id, is_up ? "up" : "down");
    if (cluster->driver == NULL)
        return;
    if (is_up)
        tell(cluster, node_id);
    struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    if (peer != NULL && is_up) /* whatever kept the state from reaching it may be over */
        peer->send_at = peer->failed_sends = 0;
    uint64_t id = peer == NULL ? 0 : id_of(cluster, peer);
    if (id != 0)
        (is_up ? driver_link_up : driver_link_down)(cluster->driver, id);
}

int cluster_open_net(struct cluster *cluster, struct err *err)
{
    const struct net_options options = {.loop = &cluster->loop,
                                        .identity_dir = cluster->raft_dir,
                                        .node_id = cluster->node_id,
                                        .listen_addr = cluster->listen_addr,
                                        .api_addr = cluster->api_addr,
                                        .ctx = cluster,
                                        .is_welcome = is_welcome,
                                        .knows_all_members = knows_all_members,
                                        .on_refused = on_refused,
                                        .on_frame = on_frame,
                                        .on_link = on_link,
                                        .snapshot_write = cluster_snapshot_write,
                                        .snapshot_sent = cluster_snapshot_sent,
                                        .snapshot_begin = cluster_snapshot_begin,
                                        .snapshot_chunk = cluster_snapshot_chunk,
                                        .snapshot_end = cluster_snapshot_end,
                                        .on_channel = cluster_channel_opened};
    return net_open(&options, &cluster->net, err);
}

static void open_again(struct cluster *cluster)
{
    struct call *call = cluster->reopen;
    cluster->reopen = NULL;
    int rc = cluster_open_net(cluster, &call->err);
    if (rc == OK)
        cluster_peers_dial(cluster);
    call_finish(call, rc, 0);
}

static void on_closed(void *ctx)
{
    struct cluster *cluster = ctx;
    cluster->net = NULL;
    cluster->net_closing = false;
    if (cluster->closing)
        cluster_end_loop(cluster);
    else
        open_again(cluster);
}

void cluster_reopen_net(struct cluster *cluster, struct call *call)
{
    cluster->reopen = call;
    if (cluster->net == NULL) {
        open_again(cluster);
        return;
    }
    cluster->net_closing = true;
    net_close(cluster->net, on_closed);
}

/* ---- Time ---- */

/* What is known of a member by now goes into `member`; whether that is news. */
static bool learn(struct cluster *cluster, uint64_t id, struct member *member)
{
    bool is_self = id == cluster->id, has_news = false;
    const struct cluster_peer *peer = cluster_peer_by_node(cluster, member->node_id);
    if (cluster->net == NULL || cluster->net_closing || (!is_self && (peer == NULL || peer->id != id)))
        return false;
    const char *addr = is_self ? cluster->cluster_addr : peer->addr;
    const char *key = is_self ? net_own_key(cluster->net) : net_key_of(cluster->net, member->node_id);
    if (addr[0] != '\0' && strcmp(addr, member->cluster_addr) != 0) {
        snprintf(member->cluster_addr, sizeof member->cluster_addr, "%s", addr);
        log_info("raft", "the address of node %s is now %s", member->node_id, addr);
        has_news = true;
    }
    if (member->key[0] == '\0' && key != NULL) {
        snprintf(member->key, sizeof member->key, "%s", key);
        has_news = true;
    }
    return has_news;
}

/* A member that has moved tells its new address; the leader puts it into the members' list, and keys that lack there.
 */
static void follow_members(struct cluster *cluster)
{
    const struct raft_configuration *members = driver_configuration(cluster->driver);
    struct driver_standing standing;
    driver_standing(cluster->driver, &standing);
    for (unsigned i = 0; i < members->n && standing.role == CLUSTER_LEADER; i++) {
        struct member member;
        uint64_t id = members->servers[i].id;
        if (member_parse(members->servers[i].address, &member) != OK || !learn(cluster, id, &member))
            continue;
        (void)driver_add_member(cluster->driver, id, &member, NULL, NULL);
        return;
    }
}

void cluster_peers_tick(struct cluster *cluster)
{
    if (cluster->driver == NULL)
        return;
    follow_members(cluster);
    forget_strangers(cluster);
    cluster_peers_refresh(cluster);
    cluster_peers_tell(cluster);
    cluster_address_tick(cluster);
}
