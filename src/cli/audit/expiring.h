/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiring.h — credentials that can stay valid until they expire, even after their holder is revoked or secrets are
 * rotated.
 */
#ifndef COFFER_CLI_AUDIT_EXPIRING_H
#define COFFER_CLI_AUDIT_EXPIRING_H

#include "cli/audit/entry.h"

struct expiring {
    json_t *rows;     /* by path and type */
    json_t *triggers; /* what revokes certificates, such as an entity's ID → an array of their states */
};

void expiring_init(struct expiring *expiring);
void expiring_close(struct expiring *expiring);
/* Counts the credential that the entry issued, unless it has expired. */
void expiring_add(const struct expiring *expiring, struct log_entry *entry, int64_t now_ns);
/* Call it for every successful request, by any client. */
void expiring_note_revocation(const struct expiring *expiring, struct log_entry *entry);
/* After a snapshot restore, no certificate counts as revoked. */
void expiring_note_restore(const struct expiring *expiring);
/*
 * Returns a new reference to a sorted list of {"path", "type", "count", "expire_time", "serial_numbers"}. "expire_time"
 * is the latest expiry in the row, or null if unknown. If the log shows that some were revoked, "revoked" counts them.
 */
json_t *expiring_report(const struct expiring *expiring);

#endif
