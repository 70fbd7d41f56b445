/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/net/channel.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/secret.h"
#include "raft/identity/identity.h"
#include "raft/net/net_private.h"
#include "raft/net/net_stream.h"

#define STALLED_MS   10000 /* nothing acknowledged for so long */
#define HANDSHAKE_MS 3000
#define READ_SIZE    (64 << 10)
#define UNSENT_MAX   (128 << 10)

struct channel {
    struct stream stream;
    char node_id[NET_NODE_ID_MAX];
    char key[IDENTITY_KEY_SIZE];
    bool is_signed;
    struct buf output; /* ciphertext */
    size_t n_sent;     /* of it */
};

static int channel_new(const char *node_id, struct channel **ret_channel, struct err *err)
{
    struct channel *channel = must_have(calloc(1, sizeof *channel));
    snprintf(channel->node_id, sizeof channel->node_id, "%s", node_id);
    int rc = stream_open(&channel->stream, err);
    if (rc == OK)
        *ret_channel = channel;
    else
        free(channel);
    return rc;
}

/* ---- Opening ---- */

/* A small message cannot overtake what is in the kernel's queue, so that is kept short. */
static struct channel *limit_queue(struct channel *channel)
{
    static const int limit = UNSENT_MAX;
    (void)setsockopt(channel->stream.fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &limit, sizeof limit);
    return channel;
}

/* The first of the name's addresses that takes the connection. */
static int connect_to(struct channel *channel, const struct addr_parts *parts, struct err *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *list;
    int failed = getaddrinfo(parts->host, parts->port, &hints, &list);
    if (failed != 0)
        return err_set(err, ERR_UNAVAILABLE, "its address has no meaning: %s", gai_strerror(failed));
    int rc = ERR_UNAVAILABLE, tried = 0;
    for (const struct addrinfo *at = list; at != NULL && rc != OK && tried < NET_ADDRESSES_MAX; at = at->ai_next) {
        struct sockaddr_storage addr = {0};
        if (at->ai_family != AF_INET && at->ai_family != AF_INET6)
            continue;
        memcpy(&addr, at->ai_addr, at->ai_addrlen);
        stream_disconnect(&channel->stream);
        rc = stream_connect(&channel->stream, &addr, NET_CONNECT_MS, err);
        tried++;
    }
    freeaddrinfo(list);
    return tried > 0 ? rc : err_set(err, ERR_UNAVAILABLE, "its name has no address");
}

static int prove(struct channel *channel, const char *identity_dir, struct err *err)
{
    char named[NET_NODE_ID_MAX];
    SSL_CTX *context;
    int rc = identity_context(identity_dir, false, &context, err);
    if (rc != OK)
        return rc;
    addr_tune(channel->stream.fd, STALLED_MS);
    rc = stream_handshake(&channel->stream, context, NET_ALPN_CALL, HANDSHAKE_MS, err);
    SSL_CTX_free(context);
    if (rc == OK)
        rc = identity_peer(channel->stream.tls.ssl, named, sizeof named, &channel->is_signed, err);
    if (rc == OK && strcmp(named, channel->node_id) != 0)
        rc = err_set(err, ERR_DENIED, "its certificate names node %s", named);
    return rc == OK ? identity_peer_key(channel->stream.tls.ssl, channel->key, err) : rc;
}

int channel_dial(const char *identity_dir, const char *node_id, const char *addr, struct channel **ret_channel,
                 struct err *err)
{
    struct addr_parts parts;
    struct channel *channel;
    int rc = addr_split(addr, &parts, err);
    if (rc == OK)
        rc = channel_new(node_id, &channel, err);
    if (rc != OK)
        return rc;
    rc = connect_to(channel, &parts, err);
    if (rc == OK)
        rc = prove(channel, identity_dir, err);
    if (rc == OK)
        *ret_channel = limit_queue(channel);
    else
        channel_close(channel);
    return rc;
}

int channel_accept(struct link *link, struct channel **ret_channel, struct err *err)
{
    struct channel *channel;
    int rc = channel_new(link->node_id, &channel, err);
    if (rc != OK)
        return rc;
    memcpy(channel->key, link->key, sizeof channel->key);
    channel->is_signed = link->is_signed;
    rc = link_detach(link, &channel->stream, STALLED_MS, err);
    if (rc == OK)
        *ret_channel = limit_queue(channel);
    else
        channel_close(channel);
    return rc;
}

/* ---- Using ---- */

const char *channel_node_id(const struct channel *channel)
{
    return channel->node_id;
}

bool channel_fits(const struct channel *channel, const char *key)
{
    return key[0] == '\0' ? channel->is_signed : strcmp(channel->key, key) == 0;
}

int channel_fd(const struct channel *channel)
{
    return channel->stream.fd;
}

int channel_read(struct channel *channel, int (*take)(void *ctx, const void *bytes, size_t len), void *ctx)
{
    struct tls *tls = &channel->stream.tls;
    unsigned char bytes[READ_SIZE];
    struct err err = {0};
    ssize_t n = recv(channel->stream.fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        return ERR_UNAVAILABLE;
    if (n > 0)
        tls_feed(tls, bytes, (size_t)n);
    int rc = OK;
    while (rc == OK && (BIO_ctrl_pending(tls->in) > 0 || SSL_has_pending(tls->ssl))) {
        size_t len = 0;
        enum tls_state state = tls_read(tls, bytes, sizeof bytes, &len, &err);
        if (state != TLS_OK)
            return state == TLS_AGAIN ? OK : err.code;
        rc = take(ctx, bytes, len);
        secret_wipe(bytes, len);
    }
    return rc;
}

int channel_write(struct channel *channel, const void *bytes, size_t len)
{
    struct tls *tls = &channel->stream.tls;
    struct err err = {0};
    assert(channel_is_flushed(channel));
    if (tls_write(tls, bytes, len, &err) != TLS_OK)
        return err.code;
    channel->output.len = channel->n_sent = 0;
    buf_reserve(&channel->output, tls_pending(tls));
    channel->output.len = tls_take(tls, channel->output.data, channel->output.cap);
    return OK;
}

void channel_flush(struct channel *channel)
{
    ssize_t n = send(channel->stream.fd, channel->output.data + channel->n_sent, channel->output.len - channel->n_sent,
                     MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n >= 0)
        channel->n_sent += (size_t)n;
    else if (errno != EAGAIN && errno != EINTR)
        (void)shutdown(channel->stream.fd, SHUT_RDWR);
}

bool channel_is_flushed(const struct channel *channel)
{
    return channel->n_sent == channel->output.len;
}

void channel_close(struct channel *channel)
{
    if (channel == NULL)
        return;
    stream_close(&channel->stream);
    buf_close(&channel->output);
    free(channel);
}
