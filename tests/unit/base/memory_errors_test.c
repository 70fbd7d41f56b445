/* SPDX-License-Identifier: Apache-2.0 */
/* Plants memory errors in child processes. AddressSanitizer must report them; without it, the hardening must stop them.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/asan.h"
#include "base/buf.h"
#include "base/secret.h"

#define SIZE 5

/* 1 plants the error. 0 is the same code without it, which must pass. */
static volatile size_t excess;

static void write_in_arena(void)
{
    struct arena arena;
    arena_init(&arena);
    char *bytes = arena_alloc(&arena, SIZE);
    (void)arena_alloc(&arena, SIZE);
    memset(bytes, 1, SIZE + excess);
    arena_close(&arena);
}

static void write_in_struct(void)
{
    static struct {
        volatile char bytes[SIZE], next;
    } record;
    record.bytes[SIZE - 1 + excess] = record.next;
}

static void write_in_buffer(void)
{
    struct buf buf = BUF_INIT;
    buf_put(&buf, "ab", 2);
    buf_reserve(&buf, SIZE - 2);
    memset(buf.data, 1, SIZE + excess);
    buf_close(&buf);
}

static void write_in_secret(void)
{
    char *bytes = secret_alloc(SIZE);
    memset(bytes, 1, SIZE + excess);
    secret_free(bytes);
}

static void use_arena(void)
{
    struct arena arena;
    arena_init(&arena);
    volatile char *bytes = arena_alloc(&arena, SIZE);
    if (excess > 0)
        arena_close(&arena);
    (void)bytes[0];
    arena_close(&arena);
}

/* Returns the wait status, and what the child wrote to stderr. */
static int run_child(void (*work)(void), struct buf *ret_report)
{
    char bytes[4096];
    int fds[2], status;
    assert_int_equal(pipe(fds), 0);
    pid_t child = fork();
    if (child == 0) {
        signal(SIGILL, SIG_DFL); /* cmocka catches it */
        dup2(fds[1], STDERR_FILENO);
        work();
        _exit(0);
    }
    close(fds[1]);
    for (ssize_t n; (n = read(fds[0], bytes, sizeof bytes)) > 0;)
        buf_put(ret_report, bytes, (size_t)n);
    close(fds[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

static void assert_is_caught(void (*work)(void), const char *sanitizer_report)
{
    struct buf report = BUF_INIT;
    excess = 0;
    assert_int_equal(run_child(work, &report), 0);
    excess = 1;
    int status = run_child(work, &report);
    assert_true(HAS_ASAN ? status != 0 && strstr(buf_str(&report), sanitizer_report) != NULL : WIFSIGNALED(status));
    buf_close(&report);
}

static void a_one_byte_overflow_of_an_arena_allocation_ends_the_process(void **state)
{
    (void)state;
    assert_is_caught(write_in_arena, "heap-buffer-overflow");
}

static void a_one_byte_overflow_within_a_struct_ends_the_process(void **state)
{
    (void)state;
    assert_is_caught(write_in_struct, "out of bounds");
}

static void a_one_byte_overflow_of_a_small_buffer_is_reported(void **state)
{
    (void)state;
    assert_is_caught(write_in_buffer, "use-after-poison");
}

static void a_one_byte_overflow_of_secret_memory_is_reported(void **state)
{
    (void)state;
    assert_is_caught(write_in_secret, "AddressSanitizer");
}

static void a_read_after_arena_close_is_reported(void **state)
{
    (void)state;
    assert_is_caught(use_arena, "heap-use-after-free");
}

int main(void)
{
    static const struct CMUnitTest in_all_builds[] = {
        cmocka_unit_test(a_one_byte_overflow_of_an_arena_allocation_ends_the_process),
        cmocka_unit_test(a_one_byte_overflow_within_a_struct_ends_the_process),
    };
    static const struct CMUnitTest with_sanitizer[] = {
        cmocka_unit_test(a_one_byte_overflow_of_a_small_buffer_is_reported),
        cmocka_unit_test(a_one_byte_overflow_of_secret_memory_is_reported),
        cmocka_unit_test(a_read_after_arena_close_is_reported),
    };
    int n_failed = cmocka_run_group_tests(in_all_builds, NULL, NULL);
    return n_failed + (HAS_ASAN ? cmocka_run_group_tests(with_sanitizer, NULL, NULL) : 0);
}
