/* SPDX-License-Identifier: Apache-2.0 */
#include "base/format.h"

#include <stdlib.h>

#include "base/failpoint.h"

#define OLDEST_PEER_RELEASE "2.6.0"
_Static_assert(FORMAT_OLDEST_PEER == 8, "name the first release with that format");

uint8_t format_newest(void)
{
#ifdef COFFER_FAILPOINTS
    const char *pretended = getenv("COFFER_TEST_FORMAT");
    if (pretended != NULL)
        return (uint8_t)atoi(pretended);
#endif
    return FORMAT_NEWEST;
}

int format_check_peer(uint8_t format, const char *peer, struct err *err)
{
    if (format >= FORMAT_OLDEST_PEER)
        return OK;
    return err_set(err, ERR_UNSUPPORTED,
                   "%s runs a release before %s, which cannot work with this version. Either upgrade in steps, all "
                   "nodes to %s first, or stop all nodes and start this version on each",
                   peer, OLDEST_PEER_RELEASE, OLDEST_PEER_RELEASE);
}
