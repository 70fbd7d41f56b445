/* SPDX-License-Identifier: Apache-2.0 */
/* fields.h — import_check_members() for records in protobuf. */
#ifndef COFFER_IMPORT_FIELDS_H
#define COFFER_IMPORT_FIELDS_H

#include "base/protobuf.h"
#include "import/import.h"

/* The fields of a message that are known, but are not in its table because they are of no use here. */
struct import_unused {
    const struct protobuf_row *of; /* NULL ends a list of these */
    uint32_t numbers[8];
};

/*
 * Each field that is neither in the table nor unused is a lost restriction, also in nested messages. It is named by its
 * number: "entity#15", "entity#aliases.15". unused may be NULL.
 */
void import_check_fields(struct import *import, const char *kind, const void *data, size_t len,
                         const struct protobuf_row *table, const struct import_unused *unused);

#endif
