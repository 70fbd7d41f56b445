/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_turns.c — in which order a worker does what its clients want.
 *
 * h2o reads from every connection that has sent something before it looks for more. Were all of that answered at once,
 * a client would wait behind each request of one who has hundreds of connections. So that is done for a moment only;
 * the others wait in line, from which each client is served in turn, and in between h2o looks who else has come.
 */
#include <string.h>

#include "api/http/http_private.h"
#include "base/clock.h"

#define SLICE_US 100 /* until h2o looks again: some short requests */

uint64_t turns_client_of(const struct worker *worker, const struct call *call)
{
    uint64_t known = worker->known[call->token % HTTP_KNOWN_TOKENS];
    return call->token != 0 && known - TURNS_TENANT_OF(known) == call->token ? known
                                                                             : turns_client(call->pub.remote_addr);
}

void worker_know(struct worker *worker, const struct call *call)
{
    if (call->known != 0)
        worker->known[call->token % HTTP_KNOWN_TOKENS] = call->known;
}

void worker_do(struct worker *worker, struct message *message, uint64_t client)
{
    int64_t now_us = clock_steady_us();
    if (worker->busy_since_us == 0)
        worker->busy_since_us = now_us;
    if (worker->turns.n == 0 && now_us - worker->busy_since_us < SLICE_US) {
        message->run(message);
    } else {
        turns_add(&worker->turns, client, &message->turn);
    }
}

bool worker_take_turns(struct worker *worker)
{
    struct turn *turn;
    int64_t until_us = worker->turns.n > 0 ? clock_steady_us() + SLICE_US : 0;
    worker->busy_since_us = 0;
    if (worker->turns.n == 0)
        return false;
    while ((turn = turns_take(&worker->turns)) != NULL) {
        struct message *message = H2O_STRUCT_FROM_MEMBER(struct message, turn, turn);
        message->run(message);
        if (clock_steady_us() >= until_us)
            break;
    }
    return true;
}
