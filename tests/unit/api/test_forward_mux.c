/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "api/forward/budget.h"
#include "api/forward/mux.h"

#include <cmocka.h>

#define CALLS 40
#define LARGE (4 * MUX_PIECE + 1)

/* Both ends of a request, indexed by stream ID. The request's head holds the length of its body. */
static struct call {
    struct mux_stream sending, receiving;
    struct buf head;
    size_t len;
    bool is_complete, is_cancelled;
} calls[CALLS];
static struct mux standby, active;
static unsigned char body[LARGE];
static size_t n_begun, n_complete;

static struct mux_stream *on_accept(void *ctx, uint32_t id)
{
    mux_attach(ctx, &calls[id].receiving, id, &calls[id]);
    return &calls[id].receiving;
}

static int on_head(void *owner, const void *payload, size_t len, uint64_t *ret_len)
{
    struct reader reader = reader_of(payload, len);
    (void)owner;
    *ret_len = reader_u32(&reader);
    n_begun++;
    return OK;
}

static void on_body(void *owner, const void *bytes, size_t len)
{
    struct call *call = owner;
    assert_int_equal(memcmp(bytes, body + call->len, len), 0);
    call->len += len;
}

static void on_received(void *owner)
{
    ((struct call *)owner)->is_complete = true;
    n_complete++;
}

static void on_cancelled(void *owner)
{
    ((struct call *)owner)->is_cancelled = true;
}

static int set_up(void **state)
{
    static const struct mux_handlers sender = {0};
    static const struct mux_handlers receiver = {
        .accept = on_accept, .head = on_head, .body = on_body, .received = on_received, .cancelled = on_cancelled};
    (void)state;
    for (size_t i = 0; i < LARGE; i++)
        body[i] = (unsigned char)(i % 251);
    memset(calls, 0, sizeof calls);
    n_begun = n_complete = 0;
    mux_init(&standby, &sender, NULL);
    mux_init(&active, &receiver, &active);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    mux_close(&standby);
    mux_close(&active);
    for (size_t i = 0; i < CALLS; i++)
        buf_close(&calls[i].head);
    return 0;
}

static struct call *submit_call(uint32_t len, uint64_t client)
{
    uint32_t id = mux_next_id(&standby);
    struct call *call = &calls[id];
    buf_put_u32(&call->head, len);
    mux_attach(&standby, &call->sending, id, call);
    mux_send(&standby, &call->sending,
             &(struct mux_message){.head = &call->head, .body = body, .len = len, .client = client});
    return call;
}

/* Writes once on the standby, and feeds the bytes to the active node in slices of the given size. */
static void transfer_in_slices(size_t slice)
{
    struct buf wire = BUF_INIT;
    assert_int_equal(mux_write(&standby, &wire), OK);
    for (size_t at = 0; at < wire.len; at += slice)
        assert_int_equal(mux_read(&active, wire.data + at, slice < wire.len - at ? slice : wire.len - at), OK);
    buf_close(&wire);
}

static void a_message_counts_as_sent_with_its_last_byte_and_arrives_whole(void **state)
{
    const struct call *call = submit_call(LARGE, 1);
    (void)state;
    while (mux_has_output(&standby)) {
        assert_false(call->sending.is_sent || call->is_complete);
        transfer_in_slices(7);
    }
    assert_true(call->sending.is_sent && call->is_complete);
    assert_int_equal(call->len, LARGE);
}

static void a_small_message_overtakes_all_large_ones(void **state)
{
    (void)state;
    for (int i = 0; i < 30; i++)
        submit_call(LARGE, 1);
    transfer_in_slices(LARGE);
    const struct call *small = submit_call(100, 1);
    transfer_in_slices(LARGE);
    assert_true(small->is_complete);
    assert_int_equal(n_complete, 1);
}

static void large_messages_travel_a_few_at_a_time_in_their_clients_turns(void **state)
{
    (void)state;
    for (int i = 0; i < 30; i++)
        submit_call(LARGE, 1);
    const struct call *other = submit_call(LARGE, 2);
    while (mux_has_output(&standby)) {
        transfer_in_slices(LARGE);
        assert_true(n_begun - n_complete <= MUX_LARGE_MAX);
        assert_true(other->is_complete || n_complete < 2);
    }
    assert_int_equal(n_complete, 31);
}

static void a_withdrawn_message_is_never_completed(void **state)
{
    const struct call *call = submit_call(MUX_PIECE + 1, 1);
    (void)state;
    transfer_in_slices(LARGE);
    mux_stop_sending(&standby);
    transfer_in_slices(LARGE);
    assert_false(call->sending.is_sent || call->is_complete || mux_has_output(&standby));
}

static void a_cancellation_reaches_its_stream_alone(void **state)
{
    const struct call *first = submit_call(0, 1), *second = submit_call(0, 1);
    (void)state;
    transfer_in_slices(1);
    mux_send_control(&standby, FORWARD_CANCEL, second->sending.id);
    mux_send_control(&standby, FORWARD_CANCEL, 1000);
    transfer_in_slices(1);
    assert_true(second->is_cancelled && !first->is_cancelled);
}

static void a_late_reply_is_dropped_and_an_early_one_is_an_error(void **state)
{
    static const unsigned char reply[] = {0, 0, 0, 1, FORWARD_REPLY, 0, 0, 0, 1, 'x'};
    (void)state;
    assert_int_equal(mux_read(&standby, reply, sizeof reply), OK);
    submit_call(0, 1);
    assert_int_equal(mux_read(&standby, reply, sizeof reply), ERR_INVALID);
}

static void large_messages_leave_room_for_small_ones(void **state)
{
    struct budget budget = {.limit = LARGE};
    (void)state;
    assert_true(budget_take(&budget, LARGE));
    assert_false(budget_take(&budget, MUX_PIECE + 1));
    assert_true(budget_take(&budget, MUX_PIECE));
    budget_give(&budget, LARGE);
    assert_true(budget_take(&budget, LARGE));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_message_counts_as_sent_with_its_last_byte_and_arrives_whole),
        TEST(a_small_message_overtakes_all_large_ones),
        TEST(large_messages_travel_a_few_at_a_time_in_their_clients_turns),
        TEST(a_withdrawn_message_is_never_completed),
        TEST(a_cancellation_reaches_its_stream_alone),
        TEST(a_late_reply_is_dropped_and_an_early_one_is_an_error),
        TEST(large_messages_leave_room_for_small_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
