/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/events/event_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "storage/barrier/barrier.h"

int event_id_cluster_tag(struct barrier *barrier, uint32_t *ret_tag)
{
    unsigned char mac[32];
    int rc = barrier_mac(barrier, "events", "id", 2, mac);
    struct reader reader = reader_of(mac, sizeof mac);
    if (rc == OK)
        *ret_tag = reader_u32(&reader);
    return rc;
}

void event_id_write(struct log_position position, uint32_t cluster_tag, char ret_id[EVENT_ID_SIZE])
{
    snprintf(ret_id, EVENT_ID_SIZE, "%08" PRIx32 "-%04x-8%03x-8%03x-%04x%08" PRIx32, (uint32_t)(position.index >> 16),
             (unsigned)(position.index & 0xffff), (position.place >> 12) & 0xfff, position.place & 0xfff,
             (unsigned)position.term, cluster_tag);
}

/* The digits of the id that stand where the layout has this letter. */
static uint64_t read_number(const char *id, char letter)
{
    static const char layout[] = "iiiiiiii-iiii-8ppp-8ppp-ttttcccccccc";
    uint64_t number = 0;
    for (size_t i = 0; layout[i] != '\0'; i++)
        if (layout[i] == letter)
            number = number << 4 | ((unsigned)(id[i] <= '9' ? id[i] - '0' : id[i] - 'a' + 10) & 0xf);
    return number;
}

/* Only what is written back the same is an id. */
bool event_id_read(const char *id, struct log_position *ret_position, uint32_t *ret_cluster_tag)
{
    char again[EVENT_ID_SIZE];
    if (strlen(id) != EVENT_ID_SIZE - 1)
        return false;
    *ret_position = (struct log_position){
        .index = read_number(id, 'i'), .place = (uint32_t)read_number(id, 'p'), .term = (uint16_t)read_number(id, 't')};
    *ret_cluster_tag = (uint32_t)read_number(id, 'c');
    event_id_write(*ret_position, *ret_cluster_tag, again);
    return strcmp(id, again) == 0;
}
