/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redirect.h — compares the addresses in Host headers and URLs. A port that is not named is the scheme's.
 */
#ifndef COFFER_API_REDIRECT_H
#define COFFER_API_REDIRECT_H

#include <stdbool.h>

/* Whether the client has asked for this very server already. host: as it was sent, or NULL; location: an absolute URL.
 */
bool redirect_is_loop(const char *host, const char *location);
/* Whether two absolute URLs have the same host and port. False if one is not a URL, such as "". */
bool redirect_same_server(const char *url, const char *other);

#endif
