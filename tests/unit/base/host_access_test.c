/* SPDX-License-Identifier: Apache-2.0 */
/* Only the checks are called: nothing here connects. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/host_access.h"
#include "base/lookup.h"
#include "http/curl.h"

#define EACH(array) for (size_t i = 0; i < sizeof(array) / sizeof((array)[0]); i++)

static int check_ip(const char *rules_text, const char *ip)
{
    json_t *rules = json_loads(rules_text, 0, NULL);
    assert_non_null(rules);
    int rc = host_check_ip((struct host_access){.rules = rules}, ip, NULL);
    json_decref(rules);
    return rc;
}

static void test_no_setting_opens_a_metadata_address_in_any_spelling(void **state)
{
    static const char *const all[] = {"169.254.169.254",     "169.254.170.2", "2852039166",       "0xa9fea9fe",
                                      "0251.0376.0251.0376", "169.254.43518", "::ffff:a9fe:a9fe", "fe80::1",
                                      "64:ff9b::a9fe:a9fe",  "fd00:ec2::254", "fd20:ce::254",     "100.100.100.200",
                                      "168.63.129.16",       "192.0.0.192"};
    struct lookup_addresses found;
    (void)state;
    EACH(all)
    {
        assert_int_equal(check_ip("{\"allowed_addresses\": [\"0.0.0.0/0\", \"::/0\"]}", all[i]), ERR_INVALID);
        assert_int_equal(lookup_allowed((struct host_access){0}, all[i], &found, NULL), ERR_INVALID);
        assert_int_equal(host_check_ip(HOST_UNRESTRICTED, all[i], NULL), OK);
    }
}

static void test_the_address_in_a_url_is_judged_as_libcurl_reads_it(void **state)
{
    static const char *const all[] = {"http://169.254.169.254/latest", "169.254.169.254", "http://0xa9fea9fe:80/",
                                      "https://[fd00:ec2::254]/", "http://example.com@169.254.169.254/"};
    (void)state;
    EACH(all) assert_int_equal(curl_check_url((struct host_access){0}, all[i], NULL), ERR_INVALID);
    assert_int_equal(curl_check_url((struct host_access){0}, "https://example.com/169.254.169.254", NULL), OK);
}

static void test_other_addresses_are_open_until_a_list_says_otherwise(void **state)
{
    (void)state;
    assert_int_equal(check_ip("{}", "10.0.0.1"), OK);
    assert_int_equal(check_ip("{\"denied_addresses\": []}", "10.0.0.1"), OK);
    assert_int_equal(check_ip("{\"allowed_addresses\": []}", "10.0.0.1"), ERR_INVALID);
    const char *both = "{\"allowed_addresses\": [\"10.0.0.0/8\"], \"denied_addresses\": [\"10.1.0.0/16\"]}";
    assert_int_equal(check_ip(both, "10.2.0.1"), OK);
    assert_int_equal(check_ip(both, "10.1.0.1"), ERR_INVALID);
    assert_int_equal(check_ip(both, "192.0.2.1"), ERR_INVALID);
}

static void test_loopback_is_closed_by_all_its_names_unless_it_is_lent_and_not_denied(void **state)
{
    static const char *const all[] = {"127.1", "127.9.9.9", "0.0.0.0",          "0",
                                      "::",    "::1",       "::ffff:127.0.0.1", "::ffff:0.0.0.0"};
    (void)state;
    EACH(all)
    {
        assert_int_equal(check_ip("{}", all[i]), ERR_INVALID);
        assert_int_equal(check_ip("{\"allowed_addresses\": [\"0.0.0.0/0\", \"::/0\"]}", all[i]), ERR_INVALID);
        assert_int_equal(check_ip("{\"lend\": [\"loopback\"]}", all[i]), OK);
        assert_int_equal(
            check_ip("{\"lend\": [\"loopback\"], \"denied_addresses\": [\"127.0.0.0/8\", \"::1\"]}", all[i]),
            ERR_INVALID);
    }
    assert_int_equal(check_ip("{\"lend\": [\"loopback\"]}", "localhost"), ERR_INVALID);
}

static void test_nothing_is_lent_to_who_was_given_no_rules(void **state)
{
    (void)state;
    for (enum host_resource resource = 0; resource < HOST_RESOURCES; resource++)
        assert_false(host_lends((struct host_access){0}, resource));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_setting_opens_a_metadata_address_in_any_spelling),
        cmocka_unit_test(test_the_address_in_a_url_is_judged_as_libcurl_reads_it),
        cmocka_unit_test(test_other_addresses_are_open_until_a_list_says_otherwise),
        cmocka_unit_test(test_loopback_is_closed_by_all_its_names_unless_it_is_lent_and_not_denied),
        cmocka_unit_test(test_nothing_is_lent_to_who_was_given_no_rules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
