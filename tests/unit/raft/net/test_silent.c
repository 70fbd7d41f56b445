/* SPDX-License-Identifier: Apache-2.0 */
/* A peer that accepts and then does not read, or leaves. */
#include "fixture.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft/net/net_private.h"

struct sink {
    SSL_CTX *context;
    int listener;
    atomic_bool done;
    pthread_t thread;
};

static void *run_sink(void *arg)
{
    struct sink *sink = arg;
    int fd = accept(sink->listener, NULL, NULL);
    SSL *ssl = SSL_new(sink->context);
    SSL_set_fd(ssl, fd);
    if (SSL_accept(ssl) == 1)
        say_hello(ssl);
    while (!atomic_load(&sink->done))
        usleep(10000);
    SSL_free(ssl);
    close(fd);
    return NULL;
}

static void sink_open(struct fixture *fixture, struct sink *sink)
{
    struct sockaddr_in addr = loopback(PORT_FAKE);
    struct err err = {0};
    char dir[128];
    int on = 1;
    *sink = (struct sink){.listener = socket(AF_INET, SOCK_STREAM, 0)};
    identity_give(fixture, &fixture->ours, "s", "s", dir, sizeof dir);
    assert_int_equal(identity_context(dir, true, &sink->context, &err), OK);
    setsockopt(sink->listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    assert_int_equal(bind(sink->listener, (struct sockaddr *)&addr, sizeof addr), 0);
    assert_int_equal(listen(sink->listener, 8), 0);
    assert_int_equal(pthread_create(&sink->thread, NULL, run_sink, sink), 0);
}

static void sink_close(struct sink *sink)
{
    atomic_store(&sink->done, true);
    pthread_join(sink->thread, NULL);
    close(sink->listener);
    SSL_CTX_free(sink->context);
}

static bool is_down(void *arg)
{
    const struct node *node = arg;
    return node->links_down > 0;
}

static void test_not_reading(void **state)
{
    struct node a;
    struct sink sink;
    char addr[64];
    size_t len = 1u << 20, sent = 0;
    void *payload = calloc(1, len);
    sink_open(*state, &sink);
    node_start(*state, &a, "a", PORT_A);
    snprintf(addr, sizeof addr, "127.0.0.1:%d", PORT_FAKE);
    node_peer(&a, "s", addr);
    assert_true(run_until(*state, is_linked, &a, 3000));
    while (net_send(a.net, "s", 2, payload, len)) {
        sent += len;
        assert_true(sent < NET_BACKLOG_MAX + (32u << 20));
        /* Fill the socket only now: NET_DEAD_MS after that, TCP would drop the link, even below the bound. */
        if (sent == NET_BACKLOG_MAX - len)
            run_for(*state, 40);
    }
    assert_true(sent >= NET_BACKLOG_MAX - len);
    assert_int_equal(a.links_down, 0); /* not from inside net_send */
    assert_false(net_link_up(a.net, "s"));
    assert_true(run_until(*state, is_down, &a, 5000));
    node_stop(&a);
    sink_close(&sink);
    free(payload);
}

/* It has nothing to say, so only reading tells. */
static void test_listener_leaves(void **state)
{
    struct node a;
    struct sink sink;
    char addr[64];
    sink_open(*state, &sink);
    node_start(*state, &a, "a", PORT_A);
    snprintf(addr, sizeof addr, "127.0.0.1:%d", PORT_FAKE);
    node_peer(&a, "s", addr);
    assert_true(run_until(*state, is_linked, &a, 3000));
    atomic_store(&sink.done, true);
    assert_true(run_until(*state, is_down, &a, 5000));
    node_stop(&a);
    sink_close(&sink);
}

int main(int argc, char **argv)
{
    static const struct CMUnitTest tests[] = {
        {"a peer that does not read is cut at the bound, and not before", test_not_reading, NULL, NULL, NULL},
        {"a dialler notices that the link is closed", test_listener_leaves, NULL, NULL, NULL},
    };
    if (argc > 1) /* one of them: its sentence, or with * a part of it */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, fixture_open, fixture_close);
}
