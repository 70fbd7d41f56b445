/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#include "cli/data/dotenv.h"

static void expect_bytes(const char *text, size_t len, const char *value_of_a)
{
    struct err err = {0};
    json_t *values = NULL;
    if (dotenv_parse(text, len, &values, &err) != OK)
        fail_msg("%s: %s", text, err_text(&err));
    assert_string_equal(json_str(values, "A", "(absent)"), value_of_a);
    json_decref(values);
}

#define EXPECT(text, value_of_a) expect_bytes(text, sizeof(text) - 1, value_of_a)

static void expect_refusal(const char *text, const char *message)
{
    struct err err = {0};
    json_t *values = NULL;
    assert_int_equal(dotenv_parse(text, strlen(text), &values, &err), ERR_INVALID);
    if (strstr(err_text(&err), message) == NULL || strstr(err_text(&err), "s3cret") != NULL)
        fail_msg("%s: %s", text, err_text(&err));
}

static void test_unquoted(void **state)
{
    (void)state;
    EXPECT("# comment\n\n  export\tA = two words  # why\n", "two words");
    EXPECT("A=secret/app#password", "secret/app#password");
    EXPECT("A=#fff", "#fff");
    EXPECT("A= # nothing yet\nB=1", "");
    EXPECT("A=C:\\new\\it's \"x\"==", "C:\\new\\it's \"x\"==");
    EXPECT("A=1\nA=2\nexport A\nexport=3\nexported=4", "2");
    EXPECT("A\xc2\xa0=\xc2\xa0x\xc2\xa0", "x");
}

static void test_quoted(void **state)
{
    (void)state;
    EXPECT("A=' # ${B} \\n \"' # why", " # ${B} \\n \"");
    EXPECT("A=\"\\n\\t\\\"\\\\\\$\\d'\"#why", "\n\t\"\\$\\d'");
    EXPECT("A='it'\\''s'", "it's");
    EXPECT("A='it'\"'\"'s'", "it's");
    EXPECT("A='it\\'s'", "it's");
    EXPECT("A='C:\\'\nB='x'", "C:\\");
    EXPECT("A=\"one\n# two\nB=three\"", "one\n# two\nB=three");
}

static void test_references(void **state)
{
    (void)state;
    EXPECT("B=x\nA=${B}/\"${C:-y}\"", "x/\"y\"");
    EXPECT("B=x\nA=\"${B:-y} \\${B}\"", "x ${B}");
    EXPECT("A=$2b$10$pa$$word$", "$2b$10$pa$$word$");
}

static void test_encodings(void **state)
{
    (void)state;
    EXPECT("\xef\xbb\xbf\x41=1\r\nB=2\r\n", "1");
    EXPECT("B=1\n\xef\xbb\xbf\x41=2\n", "2");
    EXPECT("B=1\rA='x\ry'\r", "x\ny");
    EXPECT("A=\"x\r\ny\"\r\nB=1\n", "x\ny");
    EXPECT("A=\"x\r\ny\"\n", "x\r\ny");
    EXPECT("\xff\xfe\x41\0=\0\xe9\0\x3d\xd8\x11\xdd\r\0\n\0", "é🔑");
    EXPECT("\xfe\xff\0A\0=\0x", "x");
    EXPECT("\0\0\xfe\xff\0\0\0A\0\0\0=\0\x01\xf5\x11", "🔑");
    EXPECT("\xff\xfe\0\0A\0\0\0=\0\0\0x\0\0\0", "x");
    EXPECT("# caf\xe9\nA=1", "1");
}

static void test_refusals(void **state)
{
    (void)state;
    expect_refusal("B=1\r\n\r\ns3cret\r\n", "line 3: expected NAME=value");
    expect_refusal("A\xe2\x80\x8b=s3cret", "line 1: expected NAME=value");
    expect_refusal("B=1\nA=\"s3cret\n", "line 2: the double quote is not closed");
    expect_refusal("A='s3cret\nB='x'", "line 1: text follows the closing quote");
    expect_refusal("A=“s3cret”", "typographic");
    expect_refusal("A=$(cat s3cret)", "commands are not run");
    expect_refusal("A=${s3cret}", "no earlier line");
    expect_refusal("B=1\nA=s3cret$B", "write ${NAME}");
    expect_refusal("A=\"C:\\s3cret\\new\"", "Windows path");
    expect_refusal("A = #s3cret", "value or a comment");
    expect_refusal("export A=s3cret B=2", "several assignments");
    expect_refusal("A=s3cret\xe9", "not UTF-8");
    expect_refusal("\xff\xfe\x41", "UTF-16");
    expect_refusal("\xff\xfe\x3d\xd8\x41\x41", "UTF-16");
}

static void test_expansion_is_bounded(void **state)
{
    struct buf text = BUF_INIT;
    (void)state;
    buf_puts(&text, "A=0123456789\n");
    for (int i = 0; i < 40; i++)
        buf_puts(&text, "A=${A}${A}\n");
    expect_refusal(buf_str(&text), "more than 16 MiB");
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"an unquoted value ends at a comment or at the end of its line", test_unquoted, NULL, NULL, NULL},
        {"quotes keep blanks, # and line breaks", test_quoted, NULL, NULL, NULL},
        {"${NAME} is an earlier value, and any other $ is text", test_references, NULL, NULL, NULL},
        {"encodings and line endings do not change a value", test_encodings, NULL, NULL, NULL},
        {"an ambiguous line is refused by its number, without its value", test_refusals, NULL, NULL, NULL},
        {"references cannot expand without bound", test_expansion_is_bounded, NULL, NULL, NULL},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
