/* SPDX-License-Identifier: Apache-2.0 */
/* Messages between nodes: whatever the bytes, no crash; and what decodes encodes to the same bytes. */
#include <stdlib.h>
#include <string.h>

#include "raft/cluster/cluster_private.h"
#include "raft/driver/member.h"
#include "raft/driver/message.h"

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

static void check_message(const unsigned char *data, size_t size)
{
    struct message message;
    struct buf again = BUF_INIT;
    if (message_decode(data, size, &message) != OK)
        return;
    message_encode(&message.raft, message.entries, data[0], &again); /* the form that it bears */
    /* A list of members may be padded with anything; all else has one form. */
    if (message.raft.type != RAFT_INSTALL_SNAPSHOT && (again.len != size || memcmp(again.data, data, size) != 0))
        abort();
    buf_close(&again);
    message_close(&message);
}

/* The node has no network, so it reads the frames and dials nobody. */
static void check_address_frames(const unsigned char *data, size_t size)
{
    static struct cluster cluster = {.n_peers = 1, .peers = {{.node_id = "a", .is_member = true}}};
    struct reader question = reader_of(data, size), answer = question;
    cluster_address_asked(&cluster, 1, &question);
    cluster_address_answered(&cluster, 1, &answer);
}

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
    struct raft_configuration members;
    check_message(data, size);
    check_address_frames(data, size);
    if (configuration_decode(data, size, &members) == OK)
        raft_configuration_close(&members);
    return 0;
}
