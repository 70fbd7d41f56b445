/* SPDX-License-Identifier: Apache-2.0 */
/* listener.h — the sockets of stand-ins for other services, in the fuzz process. Errors end the process. */
#ifndef COFFER_TESTS_FUZZ_LISTENER_H
#define COFFER_TESTS_FUZZ_LISTENER_H

#include <stdbool.h>

#define LISTENER_REQUEST_MAX 65536

/*
 * Listens on 127.0.0.1, with a thread of its own. For SOCK_STREAM, serve() gets one connection at a time, which is
 * closed afterwards. For SOCK_DGRAM, it gets the socket and receives one datagram.
 */
void listener_start(int type, int port, void (*serve)(int fd));
void listener_start_at(const char *address, int type, int port, void (*serve)(int fd));

/* Reads to the end of the request, since unread data would reset the connection. False if the client has gone. */
bool listener_read_http(int fd, char ret_request[LISTENER_REQUEST_MAX]);

#endif
