/* SPDX-License-Identifier: Apache-2.0 */
#include "listener.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct listener {
    int fd, type;
    void (*serve)(int fd);
};

static void *run(void *arg)
{
    const struct listener *listener = arg;
    while (listener->type == SOCK_DGRAM)
        listener->serve(listener->fd);
    for (int fd; (fd = accept(listener->fd, NULL, NULL)) >= 0; close(fd))
        listener->serve(fd);
    return NULL;
}

void listener_start_at(const char *address, int type, int port, void (*serve)(int fd))
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    struct listener *listener = malloc(sizeof *listener);
    pthread_t thread;
    if (listener == NULL || inet_pton(AF_INET, address, &at.sin_addr) != 1)
        abort();
    *listener = (struct listener){socket(AF_INET, type | SOCK_CLOEXEC, 0), type, serve};
    if (bind(listener->fd, (struct sockaddr *)&at, sizeof at) != 0 ||
        (type == SOCK_STREAM && listen(listener->fd, 16) != 0) || pthread_create(&thread, NULL, run, listener) != 0) {
        perror("listener");
        abort();
    }
}

void listener_start(int type, int port, void (*serve)(int fd))
{
    listener_start_at("127.0.0.1", type, port, serve);
}

bool listener_read_http(int fd, char ret_request[LISTENER_REQUEST_MAX])
{
    size_t len = 0, wanted = LISTENER_REQUEST_MAX - 1;
    while (len < wanted && wanted < LISTENER_REQUEST_MAX) {
        ssize_t n = read(fd, ret_request + len, wanted - len);
        if (n <= 0)
            return false;
        ret_request[len += (size_t)n] = '\0';
        if (ret_request[0] < 'A') /* a TLS handshake, which would wait for an answer */
            return false;
        const char *end = strstr(ret_request, "\r\n\r\n"), *length = strcasestr(ret_request, "\nContent-Length: ");
        if (end != NULL)
            wanted = (size_t)(end + 4 - ret_request) + (length != NULL ? strtoul(length + 17, NULL, 10) : 0);
    }
    return true;
}
