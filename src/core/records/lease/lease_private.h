/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease_private.h — between lease*.c, which are about the records, and expiry*.c, which end what is due.
 */
#ifndef COFFER_CORE_LEASE_PRIVATE_H
#define COFFER_CORE_LEASE_PRIVATE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/records/expiry/expiry_order.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/lease/lease.h"
#include "storage/barrier/barrier.h"

/* A target that ends a credential by itself does so this long after its lease: calls take time, and clocks differ. */
#define LEASE_GRACE_S 5
/* How many leases of one mount, or of one place, are revoked at once. */
#define LEASE_REVOKING_MAX 16

#define SWEPT_FOR "swept_for" /* in a lease's record: the entity whose revocation has ended the lease */

/* Takes over the record; the lease lives as long as the request's transaction and what it keeps. */
struct lease *lease_of(struct request *req, json_t *record);
/* Its mount's uuid, and its place if it has one: leases with the same are revoked through one queue. */
const char *lease_queue(struct request *req, const struct lease *lease);
/* Stores a new one, pending, which is to be looked at then. */
int lease_insert(struct request *req, struct lease *lease, int64_t when_s) MUST_CHECK;
/* Its ID without the last segment; owned by the arena. */
const char *lease_creation_path(struct request *req, const struct lease *lease);
/* It is pending no more. */
int lease_forget_pending(struct request *req, const struct lease *lease) MUST_CHECK;
/* lease_activate() in the transaction of own; the lease is the one that lease_begin() made, and is told its times. */
int lease_activate_in(struct request *own, void *granted_lease) MUST_CHECK;
/* Writes the record as the members now say. */
int lease_store(struct request *req, struct lease *lease) MUST_CHECK;
/* Moves it to another place in the order of expiry, and stores it. */
int lease_refile(struct request *req, struct lease *lease, int64_t when_s) MUST_CHECK;
/* The same, so that it is due when the quarantine ends. */
int lease_quarantine(struct request *req, struct lease *lease, enum quarantine_work work) MUST_CHECK;
/* quarantine_holds_lease(). Never for a timer, whose engine knows whether its work must wait. */
bool lease_is_inherited(struct request *req, const struct lease *lease);
/* Whether the worker must leave it alone: see quarantine_awaits_sites(). */
bool lease_awaits_sites(struct request *req, const struct lease *lease);
/* Whether the worker will revoke it without another request; for a client, also during a later quarantine. */
bool lease_is_being_revoked(struct request *req, const struct lease *lease);
/* Whether its engine would renew it now; notes the present maximum. In its namespace; errors as lease_renew(). */
int lease_check_renewal(struct request *req, struct lease *lease) MUST_CHECK;
/* Has the engine extend the credential to the lease's present end, as in a renewal. May change its data. Waits. */
int lease_update_target(struct request *req, struct lease *lease) MUST_CHECK;
/* Lets it go on without the token that it hangs on, which has ended. */
int lease_detach(struct request *req, struct lease *lease) MUST_CHECK;
/* Takes a dormant lease out of the quotas, the index of its token, and quarantines, for good. Store it afterwards. */
int lease_set_aside(struct request *req, struct lease *lease) MUST_CHECK;
/*
 * Notes a cause in the lease, if it outranks the present one. Returns whether it did: the engine must then be called
 * again, and the lease be stored.
 */
bool lease_raise_cause(struct request *req, struct lease *lease, enum end_cause cause, const char *command);
/* The command that has revoked the lease explicitly; or "". */
const char *lease_command(const struct lease *lease);
/* Ends the lease, unless it has ended already, and schedules the next call to its engine. */
int lease_mark_revoking(struct request *req, struct lease *lease, int64_t when_s) MUST_CHECK;

/* lease_failing.c: after an attempt that failed; and when the lease goes. */
int lease_note_failing(struct request *req, const struct lease *lease) MUST_CHECK;
int lease_forget_failing(struct request *req, const struct lease *lease) MUST_CHECK;

/* The mount with that uuid as the transaction sees it; NULL when there is none. */
const struct mount *lease_mount(struct request *req, const char *uuid);
/* The `outlasts` of the lease's engine. */
unsigned lease_outlasts(struct request *req, const struct lease *lease);

struct lease_progress {
    enum due_stage next; /* if later than the attempt's own stage: attempt it again as that */
    int64_t due_s;       /* after a failure: since when it should be revoked */
};
/*
 * The worker's attempt to revoke a lease and remove it; on failure it is filed for the next. Its entry in the order of
 * expiry is removed if it leads nowhere. OK also when there is no such lease (any more). ret is always set.
 */
int lease_attempt(struct core *core, uint64_t epoch, const struct due *due, struct lease_progress *ret) MUST_CHECK;

/* What became of a lease that was revoked without an error; the worse, the further down. */
enum lease_outcome {
    LEASE_GONE,
    LEASE_DORMANT, /* see lease_is_dormant() */
    LEASE_UNCLEAN, /* it waits for clean_up() */
    LEASE_MISSED,  /* it stays for a while: see REVOKE_NOT_FOUND */
    LEASE_AT_WORK, /* it stays for a while: its request may still be at work outside */
};
/* As lease_revoke_now(), but OK also for LEASE_AT_WORK; and the error that says so. */
int lease_revoke_one(struct core *core, uint64_t epoch, const char *id, struct revoke_command *command,
                     enum lease_outcome *ret_outcome, struct err *err) MUST_CHECK;
/* The same without clean_up(). */
int lease_lock_out(struct core *core, uint64_t epoch, const char *id, struct revoke_command *command,
                   enum lease_outcome *ret_outcome, struct err *err) MUST_CHECK;
int lease_say_at_work(struct err *err);

/* ---- lease_event.c: each adds its event to the transaction, if the lease is one to tell of ---- */

#define LEASE_WARNING_S 600 /* lease/expiring comes this long before the end */

/* engine_event: see lease_terms. */
void lease_tell_issued(struct request *req, const struct lease *lease, const char *engine_event);
void lease_tell_renewed(struct request *req, const struct lease *lease);
/* An active lease has expired, or is being revoked. */
void lease_tell_ended(struct request *req, const struct lease *lease);
/* Returns whether it added one. */
bool lease_tell_expiring(struct request *req, const struct lease *lease);
/* After each attempt that failed. */
void lease_tell_failing(struct request *req, const struct lease *lease);

/* ---- lease_sweep.c: everything in a directory is to end ---- */

/* A directory of the request's namespace as the worker finds it, which is in no namespace. */
const char *lease_tree_of(struct request *req, const char *dir, const char *prefix);
/* Hands all leases whose ids begin with prefix to the worker. Waits. */
int lease_expire_below(struct core *core, uint64_t epoch, const char *namespace_id, const char *prefix,
                       struct revoke_command *command, struct err *err) MUST_CHECK;

/* The worker's part: ends what is in the directory of an entry of kind 'd', which goes when nothing is left. Waits. */
int lease_sweep(struct core *core, uint64_t epoch, const struct due *due, struct err *err) MUST_CHECK;

/* ---- due_list.c ---- */

/* Leaves an empty one behind, for which due_close() is fine. */
struct due due_move(struct due *due);
void due_close(struct due *due);

#define DUE_MAX 1024

/* Some things that are due, minute by minute, and where to go on. */
struct due_list {
    const char *common; /* whose order: "/", or "/own/<realm>/" */
    struct due items[DUE_MAX];
    size_t n;
    bool more;      /* there is more after these */
    int64_t next_s; /* when the next of what was not yet due is, as far as was seen; INT64_MAX: never */
    int64_t day;    /* the cursor: after this place */
    int minute;
    char name[BARRIER_NAME_MAX + 1];
    bool is_of_quarantine; /* gathers what is held in quarantine, instead of what is not */
    int64_t up_to_s;       /* with that, unless 0: takes all that is due by then for held */
};
struct due_list *due_list_new(const char *common);
void due_list_free(struct due_list *list);
/* Sets the cursor behind an entry ("<day>/<minute>/<entry>"); false when it is none. */
bool due_list_seek(struct due_list *list, const char *after);
/*
 * For request_run_internal(): fills the list (arg) with what is due now, from its cursor on; what is held in quarantine
 * is left out. Reads only.
 */
int due_list_fill(struct request *req, void *arg) MUST_CHECK;

/*
 * The present for an end that a target is told: the later of the wall clocks and the cluster's time. Whichever of the
 * two is behind, the credential then lasts as long as its lease. Rounded down.
 */
int64_t lease_target_now_s(const struct request *req);

/* The directory of a minute since 1970, owned by the request's arena; and the kind of an entry in it, by its name. */
const char *expiry_minute_dir(struct request *req, const char *common, int64_t minute);
char expiry_entry_kind(const char *name);

/* ERR_UNAVAILABLE if the request's mount was disabled or moved since the request began. */
int lease_check_mount(struct request *req) MUST_CHECK;

#endif
