/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/events/event.h"

/* Not implemented: the message is empty. */
void event_put_protobuf(struct buf *out, const struct event *event)
{
    (void)out, (void)event;
}
