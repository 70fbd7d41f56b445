/* SPDX-License-Identifier: Apache-2.0 */
/* acme_dns.c — see acme_dns.h. */
#include "secrets/pki/acme/acme_dns.h"

#define CARES_NO_DEPRECATED /* Debian 12's c-ares has only the functions that later versions mark as deprecated */
#include <ares.h>
#include <arpa/nameser.h>
#include <poll.h>
#include <string.h>

#define WAIT_MS     5000
#define SOCKETS_MAX 16

/* The sockets that c-ares is waiting on. The set is empty once all queries are answered. */
struct sockets {
    struct pollfd fds[SOCKETS_MAX];
    nfds_t n;
};

static void on_socket(void *arg, ares_socket_t fd, int reads, int writes)
{
    struct sockets *sockets = arg;
    nfds_t i = 0;
    while (i < sockets->n && sockets->fds[i].fd != fd)
        i++;
    if (!reads && !writes) {
        if (i < sockets->n)
            sockets->fds[i] = sockets->fds[--sockets->n];
    } else if (i < SOCKETS_MAX) {
        sockets->fds[i] = (struct pollfd){.fd = fd, .events = (short)((reads ? POLLIN : 0) | (writes ? POLLOUT : 0))};
        sockets->n += i == sockets->n;
    }
}

static bool open_channel(const char *servers, struct sockets *sockets, ares_channel *ret_channel)
{
    struct ares_options options = {
        .timeout = WAIT_MS / 2, .tries = 2, .sock_state_cb = on_socket, .sock_state_cb_data = sockets};
    int mask = ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_SOCK_STATE_CB;
    sockets->n = 0;
    if (ares_init_options(ret_channel, &options, mask) != ARES_SUCCESS)
        return false;
    if (servers[0] == '\0' || ares_set_servers_ports_csv(*ret_channel, servers) == ARES_SUCCESS)
        return true;
    ares_destroy(*ret_channel);
    return false;
}

bool acme_dns_is_server(const char *servers)
{
    struct sockets sockets;
    ares_channel channel;
    bool is_server = open_channel(servers, &sockets, &channel);
    if (is_server)
        ares_destroy(channel);
    return is_server;
}

/* `ready` must be a copy, because processing changes the set of sockets. */
static void process_ready_sockets(ares_channel channel, const struct sockets *ready)
{
    for (nfds_t i = 0; i < ready->n; i++) {
        const struct pollfd *fd = &ready->fds[i];
        if (fd->revents != 0)
            ares_process_fd(channel, (fd->revents & ~POLLOUT) != 0 ? fd->fd : ARES_SOCKET_BAD,
                            (fd->revents & POLLOUT) != 0 ? fd->fd : ARES_SOCKET_BAD);
    }
}

static void wait_for_answers(ares_channel channel, struct sockets *sockets)
{
    struct timeval most = {.tv_sec = WAIT_MS / 1000}, time;
    while (sockets->n > 0) {
        const struct timeval *left = ares_timeout(channel, &most, &time);
        if (poll(sockets->fds, sockets->n, (int)(left->tv_sec * 1000 + left->tv_usec / 1000) + 1) <= 0)
            ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD); /* handles timeouts */
        struct sockets ready = *sockets;
        process_ready_sockets(channel, &ready);
    }
}

/* Classifies a lookup that did not find the wanted record. */
static enum acme_dns_result result_of(int status)
{
    bool is_answered = status == ARES_SUCCESS || status == ARES_ENODATA || status == ARES_ENOTFOUND;
    return is_answered ? ACME_DNS_NONE : ACME_DNS_FAILED;
}

/* ---- Addresses ---- */

struct address_search {
    struct acme_addresses *found;
    int status;
};

static void on_addresses(void *arg, int status, int timeouts, struct ares_addrinfo *result)
{
    struct address_search *search = arg;
    struct acme_addresses *found = search->found;
    (void)timeouts;
    search->status = status;
    if (status == ARES_SUCCESS)
        for (const struct ares_addrinfo_node *node = result->nodes; node != NULL && found->n < ACME_ADDRESSES_MAX;
             node = node->ai_next) {
            struct acme_address *address = &found->list[found->n];
            if (node->ai_addrlen > sizeof address->address)
                continue;
            memcpy(&address->address, node->ai_addr, node->ai_addrlen);
            address->len = node->ai_addrlen;
            found->n++;
        }
    if (result != NULL)
        ares_freeaddrinfo(result);
}

enum acme_dns_result acme_dns_addresses(const char *servers, const char *name, const char *port,
                                        struct acme_addresses *ret)
{
    const struct ares_addrinfo_hints hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct sockets sockets;
    ares_channel channel;
    struct address_search search = {.found = ret, .status = ARES_ETIMEOUT};
    ret->n = 0;
    if (!open_channel(servers, &sockets, &channel))
        return ACME_DNS_FAILED;
    ares_getaddrinfo(channel, name, port, &hints, on_addresses, &search);
    wait_for_answers(channel, &sockets);
    ares_destroy(channel);
    return ret->n > 0 ? ACME_DNS_FOUND : result_of(search.status);
}

/* ---- TXT records ---- */

struct search {
    const char *text;
    bool has;
    int status;
};

static void on_texts(void *arg, int status, int timeouts, unsigned char *answer, int len)
{
    struct ares_txt_reply *texts = NULL;
    struct search *search = arg;
    (void)timeouts;
    search->status = status == ARES_SUCCESS ? ares_parse_txt_reply(answer, len, &texts) : status;
    if (search->status != ARES_SUCCESS)
        return;
    for (const struct ares_txt_reply *text = texts; text != NULL; text = text->next)
        search->has |= text->length == strlen(search->text) && memcmp(text->txt, search->text, text->length) == 0;
    ares_free_data(texts);
}

enum acme_dns_result acme_dns_find_text(const char *servers, const char *name, const char *text)
{
    struct search search = {.text = text, .status = ARES_ETIMEOUT};
    struct sockets sockets;
    ares_channel channel;
    if (!open_channel(servers, &sockets, &channel))
        return ACME_DNS_FAILED;
    ares_query(channel, name, ns_c_in, ns_t_txt, on_texts, &search);
    wait_for_answers(channel, &sockets);
    ares_destroy(channel);
    return search.has ? ACME_DNS_FOUND : result_of(search.status);
}
