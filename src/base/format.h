/* SPDX-License-Identifier: Apache-2.0 */
/*
 * format.h — the forms in which nodes write entries of the log and speak to each other, counted from 1.
 *
 * A program reads all forms from the first to its newest. It writes an entry in the newest form that every member of
 * the cluster reads, and a message in the newest that its receiver reads; so versions may be mixed while they are
 * exchanged one after the other. Who changes a form adds one to FORMAT_NEWEST and goes on writing the old one when
 * asked to (docs/decisions/0012-formats.md). Nothing is written below FORMAT_OLDEST_PEER, and a peer that reads less is
 * refused.
 *
 *   2  the list of members has their keys (raft/driver/member.h); what clients store may be any JSON (base/json.h);
 *      the older versions of a transit key have records of their own (secrets/transit/key_store.c)
 *   3  namespaces (core/records/namespace/namespace.h); tokens are stored by their accessor
 *      (core/records/token/token_name.c); a table of many mounts is stored in parts (core/records/mount/mount_record.c)
 *   4  namespaces with seals of their own (core/records/namespace/realm.h); mounts on their way to another namespace
 *      (core/records/mount_admin/mount_carry.c)
 *   5  log entries contain events (storage/txn/batch.h, core/records/event/event_record.h)
 *   6  settings, records and messages of version 2.2 that an older member would ignore or misread
 *   7  the same of version 2.5
 *   8  the same of version 2.6
 *   9  the same of version 2.7
 */
#ifndef COFFER_BASE_FORMAT_H
#define COFFER_BASE_FORMAT_H

#include <stdint.h>

#include "base/err.h"

#define FORMAT_FIRST       1
#define FORMAT_OLDEST_PEER 8 /* that of the previous release, the only one that may run beside this one */
#define FORMAT_NEWEST      9

#define FORMAT_WITH_KEYS 2
#define FORMAT_EVENTS    5
#define FORMAT_2_7       9

/* FORMAT_NEWEST; a build with failpoints takes COFFER_TEST_FORMAT for it, to be the version after this one. */
uint8_t format_newest(void);
/* ERR_UNSUPPORTED, with the two ways to upgrade, if `format` is below FORMAT_OLDEST_PEER. `peer` begins the message. */
int format_check_peer(uint8_t format, const char *peer, struct err *err) MUST_CHECK;

#endif
