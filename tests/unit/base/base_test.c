/* SPDX-License-Identifier: Apache-2.0 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/encoding.h"
#include "base/err.h"
#include "base/file.h"
#include "base/glob.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/log_private.h"
#include "base/pool.h"
#include "base/secret.h"
#include "base/turns.h"
#include "base/wait.h"

static void a_sentence_gets_its_context(void **state)
{
    (void)state;
    struct err err = {0};
    assert_int_equal(err_set(&err, ERR_CORRUPT, "a bit is wrong"), ERR_CORRUPT);
    assert_int_equal(err_wrap(&err, "%s", "the file"), ERR_CORRUPT);
    assert_string_equal(err_text(&err), "the file: a bit is wrong");
    assert_int_equal(err_wrap(NULL, "%s", "the file"), ERR_INTERNAL);
}

/* Whatever stands before them, one of four lengths cuts each character in each of its places. */
static void a_long_sentence_ends_with_a_whole_character(void **state)
{
    static const char *const characters[] = {"\xc3\xa4", "\xe2\x82\xac", "\xf0\x9f\x94\x91"};
    char text[1000];
    struct err err = {0};
    (void)state;
    for (size_t i = 0; i < 3; i++)
        for (size_t before = 0; before < 4; before++) {
            memset(text, 'x', sizeof text);
            text[before] = '\0';
            while (strlen(text) < sizeof err.text + 4)
                strcat(text, characters[i]);
            err_set(&err, ERR_INVALID, "%s", text);
            json_t *value = json_string(err.text);
            assert_non_null(value);
            assert_true(strlen(err.text) > sizeof err.text - 5);
            json_decref(value);
        }
}

static void durations_are_read(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t ns;
    } good[] = {{"", 0},
                {"0", 0},
                {"45", 45000000000},
                {"1h30m", 5400000000000},
                {"1.5h", 5400000000000},
                {"300ms", 300000000},
                {"2d", 172800000000000},
                {"-5s", -5000000000},
                {"1us", 1000},
                {"768h", 2764800000000000}};
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        int64_t ns = -1;
        assert_int_equal(duration_parse_ns(good[i].text, &ns), OK);
        assert_int_equal(ns, good[i].ns);
    }
}

static void less_than_a_second_is_one(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t seconds;
    } cases[] = {{"1ns", 1}, {"300ms", 1}, {"0.5s", 1}, {"1.9s", 1}, {"0ms", 0}, {"", 0}, {"-300ms", 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int64_t seconds = -1;
        assert_int_equal(duration_parse_s(cases[i].text, &seconds), OK);
        assert_int_equal(seconds, cases[i].seconds);
    }
}

static void a_star_stands_for_any_text(void **state)
{
    (void)state;
    static const struct {
        const char *pattern, *text;
        bool fits;
    } cases[] = {{"a", "a", true},     {"a", "ab", false},        {"", "", true},          {"", "a", false},
                 {"*", "", true},      {"*", "any", true},        {"a*", "a", true},       {"a*", "ba", false},
                 {"*a", "bba", true},  {"a*c", "abcbc", true},    {"a*c", "abcb", false},  {"*b*", "abc", true},
                 {"a**b", "ab", true}, {"*ab*ab", "abab", true},  {"*aab", "aaaab", true}, {"a?", "ab", false},
                 {"[a]", "a", false},  {"a*b*c", "aXbYcZ", false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(glob_fits(cases[i].pattern, cases[i].text), cases[i].fits);
}

static void what_is_no_duration_is_refused(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "1w", "1y", "h", "1h30", "abc", "-", "1 h", "99999999999999999999", "9999999999999h", "1..5h", "+"};
    int64_t ns;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(duration_parse_ns(bad[i], &ns), ERR_INVALID);
}

static void durations_are_printed_as_go_does(void **state)
{
    (void)state;
    static const struct {
        int64_t ns;
        const char *go;
    } rows[] = {{0, "0s"},
                {1500000000, "1.5s"},
                {3600000000000, "1h0m0s"},
                {60000000000, "1m0s"},
                {12345, "12.345\xc2\xb5s"},
                {1500000, "1.5ms"},
                {-1000000000, "-1s"}};
    char text[40];
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        duration_format_go(rows[i].ns, text, sizeof text);
        assert_string_equal(text, rows[i].go);
    }
    duration_format_short(2764800, text, sizeof text);
    assert_string_equal(text, "768h");
    duration_format_short(5400, text, sizeof text);
    assert_string_equal(text, "1h30m");
    duration_format_short(0, text, sizeof text);
    assert_string_equal(text, "0s");
}

static void times_survive_printing(void **state)
{
    (void)state;
    char text[40];
    int64_t now = clock_wall_ns();
    clock_format_rfc3339(now, text, sizeof text);
    assert_int_equal(clock_parse_rfc3339(text), now);
    assert_int_equal(clock_parse_rfc3339("2026-01-01T02:00:00+02:00"), clock_parse_rfc3339("2026-01-01T00:00:00Z"));
    assert_int_equal(clock_parse_rfc3339("2026-01-01"), -1);
    assert_int_equal(clock_parse_rfc3339("2026-01-01T00:00:00"), -1);
    assert_int_equal(clock_parse_rfc3339("2026-01-01T00:00:00Zx"), -1);
    assert_true(clock_later_ns(now, 1) == now + 1000000000 && clock_later_ns(now, INT64_MAX / 1000000000) == INT64_MAX);
    assert_true(clock_parse_rfc3339("0001-01-01T00:00:00Z") == INT64_MIN);
    assert_true(clock_parse_rfc3339("9999-12-31T23:59:59.999999999+23:59") == INT64_MAX);
}

static void base64_is_read_with_and_without_padding(void **state)
{
    (void)state;
    unsigned char bytes[64];
    size_t size;
    assert_int_equal(base64_decode("aGVsbG8=", bytes, sizeof bytes, &size), OK);
    assert_int_equal(size, 5);
    assert_int_equal(base64_decode("aGVsbG8", bytes, sizeof bytes, &size), OK);
    assert_memory_equal(bytes, "hello", 5);
    assert_int_equal(base64_decode("aGVsbA", bytes, sizeof bytes, &size), OK);
    assert_int_equal(size, 4);
    static const char *const bad[] = {"a", "aGVsb===", "aG=sbG8=", "aGVs bG8=", "aGVs\n", "!!!!", "aGVs----"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(base64_decode(bad[i], bytes, sizeof bytes, &size), ERR_INVALID);
}

static void every_byte_survives_hex_and_base64(void **state)
{
    (void)state;
    unsigned char bytes[256], back[300];
    char text[600];
    size_t size;
    for (int i = 0; i < 256; i++)
        bytes[i] = (unsigned char)i;
    for (size_t n = 0; n <= 256; n++) {
        hex_encode(bytes, n, text);
        assert_int_equal(hex_decode(text, back, &size), OK);
        assert_int_equal(size, n);
        assert_memory_equal(back, bytes, n);
        base64_encode(bytes, n, text);
        assert_int_equal(base64_decode(text, back, sizeof back, &size), OK);
        assert_int_equal(size, n);
        assert_memory_equal(back, bytes, n);
        base64url_encode(bytes, n, text);
        assert_null(strpbrk(text, "+/="));
        assert_int_equal(base64url_decode(text, back, sizeof back, &size), OK);
        assert_int_equal(size, n);
        assert_memory_equal(back, bytes, n);
    }
}

static void base64_fills_an_output_of_its_size_and_is_refused_by_a_smaller_one(void **state)
{
    (void)state;
    static const unsigned char bytes[] = "0123456789";
    char text[BASE64_SIZE(sizeof bytes)];
    for (size_t n = 1; n < sizeof bytes; n++) {
        unsigned char back[sizeof bytes] = {0};
        size_t size = 0;
        base64_encode(bytes, n, text);
        assert_int_equal(base64_decode(text, back, n - 1, &size), ERR_INVALID);
        assert_int_equal(back[n - 1], 0);
        assert_int_equal(base64_decode(text, back, n, &size), OK);
        assert_memory_equal(back, bytes, n);
        assert_int_equal(back[n], 0);
    }
}

static void the_alphabet_for_names_is_another_one(void **state)
{
    (void)state;
    static const char *const bad[] = {"+w", "/w", "Zg==", "Z", "Z g", "Zg\n"};
    unsigned char back[16];
    size_t size;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(base64url_decode(bad[i], back, sizeof back, &size), ERR_INVALID);
}

static void a_reader_never_runs_over(void **state)
{
    (void)state;
    struct buf buf = BUF_INIT;
    buf_put_u32(&buf, 7);
    buf_put_block(&buf, "abc", 3);
    struct reader reader = reader_of(buf.data, buf.len);
    size_t len;
    assert_int_equal(reader_u32(&reader), 7);
    assert_memory_equal(reader_block(&reader, 3, &len), "abc", 3);
    assert_true(reader_done(&reader));
    assert_int_equal(reader_u64(&reader), 0);
    assert_true(reader.failed);
    reader = reader_of(buf.data + 4, buf.len - 5); /* one byte short */
    assert_null(reader_block(&reader, 100, &len));
    reader = reader_of(buf.data + 4, buf.len - 4);
    assert_null(reader_block(&reader, 2, &len)); /* longer than allowed */
    buf_close(&buf);
}

static void arena_memory_is_zeroed_and_aligned(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena);
    for (size_t size = 0; size < 20000; size = size * 2 + 3) {
        unsigned char *memory = arena_alloc(&arena, size);
        assert_int_equal((uintptr_t)memory % _Alignof(max_align_t), 0);
        for (size_t i = 0; i < size; i++)
            assert_int_equal(memory[i], 0);
        memset(memory, 0xff, size);
    }
    assert_string_equal(arena_printf(&arena, "%s-%d", "a", 7), "a-7");
    arena_close(&arena);
}

static int parse(const char *text)
{
    json_t *value = NULL;
    struct err err = {0};
    int rc = json_parse(text, strlen(text), &value, &err);
    json_decref(value);
    return rc;
}

static void json_bombs_are_refused(void **state)
{
    (void)state;
    char *deep = malloc(20001), *wide = malloc(200003);
    memset(deep, '[', 20000);
    deep[20000] = '\0';
    assert_int_equal(parse(deep), ERR_INVALID);
    wide[0] = '[';
    for (int i = 0; i < 100000; i++)
        memcpy(wide + 1 + 2 * i, "1,", 2);
    strcpy(wide + 200000, "1]");
    assert_int_equal(parse(wide), ERR_INVALID);
    free(deep);
    free(wide);
    assert_int_equal(parse("{\"a\":1} x"), ERR_INVALID);
    assert_int_equal(parse("{\"a\":\"\\u0000\"}"), ERR_INVALID);
    assert_int_equal(parse("\"[[[[[[\\\"[[[\""), OK);
    assert_int_equal(parse("{\"a\":[1,2,{\"b\":null}]}"), OK);
}

static void assert_json_refused(const char *text, const char *reason)
{
    json_t *value = NULL;
    struct err err = {0};
    assert_int_equal(json_parse(text, strlen(text), &value, &err), ERR_INVALID);
    assert_string_equal(err_text(&err), reason);
}

static void what_is_wrong_with_json_is_said_with_its_place(void **state)
{
    (void)state;
    assert_json_refused("{\"a\":1,\n \"b\":2,}", "line 2, column 8: there is a comma after the last value");
    assert_json_refused("{\"a\":", "line 1, column 6: unexpected end of JSON input");
    assert_json_refused("\"M\374nchen\"", "line 1, column 3: the text is not UTF-8");
    assert_json_refused("\xff\xfe{", "line 1, column 1: the text is UTF-16; it must be UTF-8");
    assert_json_refused("\"a\nb\"", "line 1, column 3: a control character in a string must be escaped");
    assert_json_refused("\"C:\\dir\"", "line 1, column 5: unknown escape in a string");
    assert_json_refused("[01]", "line 1, column 2: a number must not begin with 0");
    assert_json_refused("1e999", "line 1, column 1: a number is too large");
}

static void arena_texts_of_any_length(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena);
    for (int len = 0; len < 20000; len += 37) {
        char *text = arena_printf(&arena, "<%*s>", len, "");
        char *after = arena_strdup(&arena, "after");
        assert_int_equal(strlen(text), len + 2);
        assert_int_equal(text[len + 1], '>');
        assert_string_equal(after, "after");
    }
    arena_close(&arena);
}

static void json_is_printed_as_go_does(void **state)
{
    (void)state;
    json_t *value = json_pack("{s:s, s:i}", "b", "<a> & c", "a", 1);
    char *text = json_format(value);
    assert_string_equal(text, "{\"a\":1,\"b\":\"\\u003ca\\u003e \\u0026 c\"}");
    json_text_free(text);
    json_decref(value);
}

static void every_character_is_escaped_alike_at_every_place(void **state)
{
    static const char named[] = "\"\\\b\f\n\r\t", names[] = "\"\\bfnrt";
    (void)state;
    for (int c = 1; c < 0x80; c++)
        for (int at = 0; at < 20; at++) {
            char text[] = "xxxxxxxxxxxxxxxxxxxx", escape[8], expected[40];
            const char *found = strchr(named, c);
            if (found != NULL)
                snprintf(escape, sizeof escape, "\\%c", names[found - named]);
            else
                snprintf(escape, sizeof escape, c < ' ' || strchr("<>&", c) != NULL ? "\\u%04x" : "%c", c);
            snprintf(expected, sizeof expected, "\"%.*s%s%s\"", at, text, escape, text + at + 1);
            struct buf out = BUF_INIT;
            text[at] = (char)c;
            json_put_string(&out, text, strlen(text));
            assert_string_equal(buf_str(&out), expected);
            buf_close(&out);
        }
}

static void any_json_survives_printing(void **state)
{
    static const char *const texts[] = {
        "null",
        "true",
        "-9223372036854775808",
        "9223372036854775807",
        "0",
        "1.5",
        "[]",
        "{}",
        "\"\"",
        "[1,[],{\"a\":{}}]",
        "\"\\\"\\\\/\\b\\f\\n\\r\\t\\u0000\\u0001\\u000b\\u001f\\u003c\177\303\251\360\237\230\200\"",
    };
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        json_t *value = json_read(texts[i], strlen(texts[i]));
        char *text = json_format(value);
        assert_string_equal(text, texts[i]);
        json_text_free(text);
        json_decref(value);
    }
}

static void assert_exact(const char *text)
{
    json_t *value = NULL;
    assert_int_equal(json_parse_exactly(text, strlen(text), &value, NULL), OK);
    char *printed = json_format(value);
    assert_string_equal(printed, text);
    json_text_free(printed);
    json_decref(value);
}

static void what_jansson_has_no_value_for_is_kept_as_it_is_written(void **state)
{
    static const char *const texts[] = {
        "1.50", "-0", "1e3", "1E+400", "18446744073709551616", "\"\\u0000\"", "\"a\\ud83d\"", "\"\\ude00\\ud83d\\n\"",
    };
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_exact(texts[i]);
    assert_exact("{\"a\\u0000\":[1.0,19.99,0.30000000000000004]}");
}

static void a_kept_number_can_be_used_and_a_kept_text_cannot(void **state)
{
    json_t *value = json_read_exactly("{\"a\":[1.50]}", 12), *plain = json_plain(value);
    (void)state;
    assert_false(json_is_plain(value));
    assert_true(json_real_value(json_array_get(json_object_get(plain, "a"), 0)) == 1.5);
    json_decref(plain);
    json_decref(value);
    value = json_read_exactly("[\"\\u0000\"]", 10);
    assert_null(json_plain(value));
    json_decref(value);
}

static void objects_of_any_size_are_sorted(void **state)
{
    (void)state;
    for (int n = 0; n < 100; n++) {
        struct buf expected = BUF_INIT;
        json_t *object = json_object();
        char name[8];
        buf_puts(&expected, "{");
        for (int i = 0; i < n; i++) {
            snprintf(name, sizeof name, "%03d", i);
            json_put_name(&expected, name);
            json_put_int(&expected, i);
            snprintf(name, sizeof name, "%03d", n - 1 - i);
            json_object_set_new(object, name, json_integer(n - 1 - i));
        }
        buf_puts(&expected, "}");
        char *text = json_format(object);
        assert_string_equal(text, buf_str(&expected));
        json_text_free(text);
        json_decref(object);
        buf_close(&expected);
    }
}

static void a_replaced_file_is_whole(void **state)
{
    (void)state;
    char path[] = "/tmp/coffer-base-XXXXXX";
    struct err err = {0};
    struct buf text = BUF_INIT;
    assert_int_not_equal(close(mkstemp(path)), -1);
    assert_int_equal(file_replace(path, "one", 3, 0600, &err), OK);
    assert_int_equal(file_replace(path, "second", 6, 0600, &err), OK);
    assert_int_equal(file_read(path, 100, &text, &err), OK);
    assert_string_equal(buf_str(&text), "second");
    assert_int_equal(file_read(path, 3, &text, &err), ERR_TOO_LARGE);
    unlink(path);
    assert_int_equal(file_read(path, 100, &text, &err), ERR_NOTFOUND);
    buf_close(&text);
}

static void secrets_are_compared_whole(void **state)
{
    (void)state;
    assert_true(secret_equal_str("abc", "abc"));
    assert_false(secret_equal_str("abc", "abd"));
    assert_false(secret_equal_str("abc", "abcd"));
    unsigned char *key = secret_alloc(5000);
    for (size_t i = 0; i < 5000; i++)
        assert_int_equal(key[i], 0);
    secret_free(key);
}

static void count_up(void *arg)
{
    __atomic_fetch_add((int *)arg, 1, __ATOMIC_SEQ_CST);
}

static void a_pool_runs_everything_before_it_ends(void **state)
{
    (void)state;
    int count = 0;
    struct pool *pool = pool_new("test", 4);
    for (int i = 0; i < 1000; i++)
        pool_run(pool, count_up, &count);
    pool_free(pool);
    assert_int_equal(count, 1000);
}

static void clients_are_served_in_turn(void **state)
{
    (void)state;
    struct turn hers[100], his[2], *served[4];
    struct turns turns;
    uint64_t she = turns_client("she"), he = turns_client("he");
    assert_int_not_equal(she, he);
    turns_init(&turns);
    assert_null(turns_take(&turns));
    for (size_t i = 0; i < 100; i++)
        turns_add(&turns, she, &hers[i]);
    for (size_t i = 0; i < 2; i++)
        turns_add(&turns, he, &his[i]);
    assert_int_equal(turns_count(&turns, she), 100);
    for (size_t i = 0; i < 4; i++)
        served[i] = turns_take(&turns);
    assert_true(served[0] == &hers[0] && served[1] == &his[0] && served[2] == &hers[1] && served[3] == &his[1]);
    for (size_t i = 2; i < 100; i++)
        assert_ptr_equal(turns_take(&turns), &hers[i]);
    assert_int_equal(turns.n, 0);
    turns_add(&turns, he, &his[0]);
    turns_close(&turns);
}

static void note_order(void *arg)
{
    static int n;
    *(int *)arg = __atomic_add_fetch(&n, 1, __ATOMIC_SEQ_CST);
}

static void wait_for_gate(void *gate)
{
    pthread_rwlock_rdlock(gate);
    pthread_rwlock_unlock(gate);
}

static void nobody_takes_all_threads_of_a_pool(void **state)
{
    (void)state;
    pthread_rwlock_t gate = PTHREAD_RWLOCK_INITIALIZER;
    int count = 0;
    struct pool *pool = pool_new("test", 4);
    pthread_rwlock_wrlock(&gate);
    for (int i = 0; i < 100; i++)
        pool_run_for(pool, "a", wait_for_gate, &gate);
    for (int i = 0; i < 100; i++)
        pool_run_for(pool, i % 2 == 0 ? "b" : NULL, count_up, &count);
    while (__atomic_load_n(&count, __ATOMIC_SEQ_CST) < 100 || pool_queued(pool, "a", NULL) > 98)
        usleep(1000);
    assert_int_equal(pool_queued(pool, "a", NULL), 98);
    assert_int_equal(pool_queued(pool, "b", NULL), 0);
    pthread_rwlock_unlock(&gate);
    pool_free(pool);
}

struct nested_job {
    struct pool *pool;
    struct nested_job *next;
    pthread_barrier_t *all_run;
    int niceness;
};

static void note_niceness(void *arg)
{
    struct nested_job *job = arg;
    job->niceness = getpriority(PRIO_PROCESS, (id_t)gettid());
    if (job->next != NULL)
        pool_run(job->pool, note_niceness, job->next);
    pthread_barrier_wait(job->all_run);
}

static void niceness_does_not_add_up(void **state)
{
    (void)state;
    pthread_barrier_t all_run;
    struct nested_job second = {.all_run = &all_run};
    struct nested_job first = {.pool = pool_new_behind("test", 2), .next = &second, .all_run = &all_run};
    pthread_barrier_init(&all_run, NULL, 3);
    pool_run(first.pool, note_niceness, &first);
    pthread_barrier_wait(&all_run);
    pool_free(first.pool);
    pthread_barrier_destroy(&all_run);
    assert_int_equal(first.niceness, MIN(19, getpriority(PRIO_PROCESS, 0) + 5));
    assert_int_equal(second.niceness, first.niceness);
}

static void a_tenant_has_one_turn_however_many_clients_it_has(void **state)
{
    (void)state;
    struct turns turns;
    struct turn theirs[100], others[2];
    char name[32];
    turns_init(&turns);
    for (int i = 0; i < 100; i++) {
        snprintf(name, sizeof name, "many" TURNS_OF "%d", i / 2);
        turns_add(&turns, turns_client(name), &theirs[i]);
    }
    turns_add(&turns, turns_client("one" TURNS_OF "0"), &others[0]);
    turns_add(&turns, turns_client("0"), &others[1]);
    struct turn *expected[] = {&theirs[0], &others[0], &others[1], &theirs[2], &theirs[4]};
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++)
        assert_ptr_equal(turns_take(&turns), expected[i]);
    turns_close(&turns);
}

static void a_tenant_whose_work_hangs_leaves_threads_to_others(void **state)
{
    (void)state;
    pthread_rwlock_t gate = PTHREAD_RWLOCK_INITIALIZER;
    int count = 0;
    char name[32];
    struct pool *pool = pool_new("test", 8);
    pthread_rwlock_wrlock(&gate);
    for (int i = 0; i < 20; i++) {
        snprintf(name, sizeof name, "many" TURNS_OF "%d", i);
        pool_run_for(pool, name, wait_for_gate, &gate);
    }
    pool_run_for(pool, "other" TURNS_OF "0", count_up, &count);
    for (int i = 0; i < 10000 && __atomic_load_n(&count, __ATOMIC_SEQ_CST) == 0; i++)
        usleep(1000);
    int done = __atomic_load_n(&count, __ATOMIC_SEQ_CST);
    pthread_rwlock_unlock(&gate);
    pool_free(pool);
    assert_int_equal(done, 1);
}

struct handoff {
    int n_waiting, n_released, n_served;
};

static bool is_counted(void *count)
{
    return __atomic_load_n((int *)count, __ATOMIC_SEQ_CST) > 0;
}

static int await_count(int *count)
{
    return wait_until(
        &(struct wait){.is_over = is_counted, .arg = count, .deadline_ms = clock_steady_ms() + 10000, .poll_us = 1000});
}

static void await_release(void *arg)
{
    struct handoff *handoff = arg;
    count_up(&handoff->n_waiting);
    if (await_count(&handoff->n_released) == OK)
        count_up(&handoff->n_served);
}

/* Of two threads, an owner's share is one. */
static void check_handoff(struct pool *pool, void (*run)(struct pool *, const char *, void (*)(void *), void *))
{
    struct handoff handoff = {0};
    for (int i = 0; i < 3; i++)
        pool_run_for(pool, "mount", await_release, &handoff);
    assert_int_equal(await_count(&handoff.n_waiting), OK);
    run(pool, "mount", count_up, &handoff.n_released);
    assert_int_equal(await_count(&handoff.n_released), OK);
    pool_free(pool);
    assert_int_equal(handoff.n_served, 3);
}

static void waiting_jobs_make_room_for_the_job_that_they_wait_for(void **state)
{
    (void)state;
    check_handoff(pool_new_elastic("test", 2), pool_run_for);
}

static void an_urgent_job_runs_although_waiting_jobs_fill_its_share(void **state)
{
    (void)state;
    check_handoff(pool_new("test", 2), pool_run_urgent);
}

static void a_pool_works_for_each_client_in_turn(void **state)
{
    (void)state;
    pthread_rwlock_t gate = PTHREAD_RWLOCK_INITIALIZER;
    int hers[50] = {0}, his = 0;
    struct pool *pool = pool_new("test", 1);
    pthread_rwlock_wrlock(&gate);
    pool_run_in_turn(pool, "mount", "she", wait_for_gate, &gate);
    for (int i = 0; i < 50; i++)
        pool_run_in_turn(pool, "mount", "she", note_order, &hers[i]);
    pool_run_in_turn(pool, "mount", "he", note_order, &his);
    pthread_rwlock_unlock(&gate);
    pool_free(pool);
    assert_true(his <= 2);
    assert_int_equal(hers[49], 51);
}

/* What a peer sent may be all of "<": each takes six bytes then. */
static void a_line_of_the_log_is_whole(void **state)
{
    char text[1024], line[LOG_LINE_MAX + 1];
    const struct log_entry entry = {.level = LOG_WARN, .module = "core", .text = text, .time = "2026-01-01T00:00:00Z"};
    (void)state;
    for (size_t len = 100; len < sizeof text; len += 100) {
        memset(text, '<', len);
        memcpy(text + len - 2, "\xc3\xa4", 3);
        size_t size = log_format(&entry, true, line);
        assert_in_range(size, len, LOG_LINE_MAX);
        assert_int_equal(line[size - 1], '\n');
        line[size - 1] = '\0';
        json_t *read = json_loads(line, 0, NULL);
        assert_non_null(read);
        assert_int_equal(json_str(read, "@message", "")[0], '<');
        json_decref(read);
    }
}

static const struct CMUnitTest tests[] = {
    {"a sentence gets its context, also when nobody reads it", a_sentence_gets_its_context, NULL, NULL, NULL},
    {"a sentence that is too long ends with a whole character", a_long_sentence_ends_with_a_whole_character, NULL, NULL,
     NULL},
    {"durations are read as seconds, days and Go's form", durations_are_read, NULL, NULL, NULL},
    {"in whole seconds, less than one is one and not none", less_than_a_second_is_one, NULL, NULL, NULL},
    {"what is no duration, or too long a one, is refused", what_is_no_duration_is_refused, NULL, NULL, NULL},
    {"a star in a pattern stands for any text, and nothing else is special", a_star_stands_for_any_text, NULL, NULL,
     NULL},
    {"durations are printed as Go prints them", durations_are_printed_as_go_does, NULL, NULL, NULL},
    {"a time is the same after printing and reading it", times_survive_printing, NULL, NULL, NULL},
    {"base64 is read with and without padding, and nothing else is", base64_is_read_with_and_without_padding, NULL,
     NULL, NULL},
    {"every byte survives hex and base64", every_byte_survives_hex_and_base64, NULL, NULL, NULL},
    {"base64 fills an output of its size, and is refused by a smaller one",
     base64_fills_an_output_of_its_size_and_is_refused_by_a_smaller_one, NULL, NULL, NULL},
    {"base64 for names is read in its own alphabet alone", the_alphabet_for_names_is_another_one, NULL, NULL, NULL},
    {"a reader never runs over its end", a_reader_never_runs_over, NULL, NULL, NULL},
    {"arena memory is zeroed and aligned", arena_memory_is_zeroed_and_aligned, NULL, NULL, NULL},
    {"JSON that is too deep, too wide or has a NUL is refused", json_bombs_are_refused, NULL, NULL, NULL},
    {"an arena formats texts of any length", arena_texts_of_any_length, NULL, NULL, NULL},
    {"JSON is printed with sorted keys and Go's escapes", json_is_printed_as_go_does, NULL, NULL, NULL},
    {"a character is escaped alike wherever it stands in a string", every_character_is_escaped_alike_at_every_place,
     NULL, NULL, NULL},
    {"any JSON is the same after reading and printing it", any_json_survives_printing, NULL, NULL, NULL},
    {"an error in JSON is named with its place", what_is_wrong_with_json_is_said_with_its_place, NULL, NULL, NULL},
    {"JSON that is only kept is written as it came", what_jansson_has_no_value_for_is_kept_as_it_is_written, NULL, NULL,
     NULL},
    {"a kept number can be used, and a kept NUL cannot", a_kept_number_can_be_used_and_a_kept_text_cannot, NULL, NULL,
     NULL},
    {"objects of any size are printed sorted", objects_of_any_size_are_sorted, NULL, NULL, NULL},
    {"a replaced file has the new contents, and too large a file is refused", a_replaced_file_is_whole, NULL, NULL,
     NULL},
    {"secrets are compared whole, and key memory begins zeroed", secrets_are_compared_whole, NULL, NULL, NULL},
    {"clients are served in turn", clients_are_served_in_turn, NULL, NULL, NULL},
    {"waiting jobs make room for the job that they wait for", waiting_jobs_make_room_for_the_job_that_they_wait_for,
     NULL, NULL, NULL},
    {"an urgent job runs although waiting jobs fill its share", an_urgent_job_runs_although_waiting_jobs_fill_its_share,
     NULL, NULL, NULL},
    {"a pool works for each client in turn", a_pool_works_for_each_client_in_turn, NULL, NULL, NULL},
    {"a tenant has one turn, however many clients it has", a_tenant_has_one_turn_however_many_clients_it_has, NULL,
     NULL, NULL},
    {"a tenant whose work hangs leaves threads to others", a_tenant_whose_work_hangs_leaves_threads_to_others, NULL,
     NULL, NULL},
    {"a pool runs everything it was given before it ends", a_pool_runs_everything_before_it_ends, NULL, NULL, NULL},
    {"a line of the log is whole JSON, whatever is in it", a_line_of_the_log_is_whole, NULL, NULL, NULL},
    {"a low-priority thread has the same priority if another one started it", niceness_does_not_add_up, NULL, NULL,
     NULL},
    {"nobody takes all threads of a pool", nobody_takes_all_threads_of_a_pool, NULL, NULL, NULL},
};

int main(void)
{
    json_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
