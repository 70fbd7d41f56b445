/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/file.h"
#include "base/json.h"
#include "base/log.h"
#include "config/config.h"

#define LISTENER "listener \"tcp\" { tls_disable = true }\n"
#define STORAGE  "storage \"raft\" { path = \"/data\" }\n"
#define IN_JSON  "{\"storage\":{\"inmem\":{}},\"listener\":{\"tcp\":{\"tls_disable\":true}},"

static char dir[] = "/tmp/coffer-config-XXXXXX";

static const char *write_file(const char *name, const char *text)
{
    static char path[128];
    struct err err = {0};
    snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_int_equal(file_replace(path, text, strlen(text), 0600, &err), OK);
    return path;
}

static void forget_file(const char *name)
{
    char path[128];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    (void)unlink(path);
}

static struct config *load(const char *name, const char *text)
{
    const char *path = write_file(name, text);
    struct config *config = NULL;
    struct err err = {0};
    if (config_load(&path, 1, &config, &err) != OK)
        fail_msg("%s", err_text(&err));
    return config;
}

static void assert_refused(const char *name, const char *text, const char *sentence)
{
    const char *path = write_file(name, text);
    struct config *config = NULL;
    struct err err = {0};
    assert_int_equal(config_load(&path, 1, &config, &err), ERR_INVALID);
    assert_null(config);
    if (strstr(err_text(&err), sentence) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", sentence, err_text(&err));
}

static void whole(void **state)
{
    struct config *config = load("c.hcl", "ui = true\n"
                                          "disable_mlock = \"true\"\n"
                                          "api_addr = \"https://a.example:8200\"\n"
                                          "cluster_addr = \"https://a.example:8201\"\n"
                                          "cluster_name = \"prod\"\n"
                                          "pid_file = \"/run/coffer.pid\"\n"
                                          "log_level = \"warn\"\n"
                                          "log_format = \"json\"\n"
                                          "default_lease_ttl = \"1h\"\n"
                                          "max_lease_ttl = 7200\n"
                                          "default_max_request_duration = \"30s\"\n"
                                          "storage \"raft\" {\n"
                                          "  path = \"/data\"\n"
                                          "  node_id = \"n1\"\n"
                                          "  performance_multiplier = 1\n"
                                          "  election_ms = 400\n"
                                          "  heartbeat_ms = \"60\"\n"
                                          "  retry_join { leader_api_addr = \"https://b:8200\" }\n"
                                          "  retry_join {\n"
                                          "    leader_api_addr = \"https://c:8200\"\n"
                                          "    leader_ca_cert_file = \"/ca.pem\"\n"
                                          "  }\n"
                                          "}\n"
                                          "listener \"tcp\" {\n"
                                          "  address = \"[::]:8200\"\n"
                                          "  cluster_address = \"[::]:8201\"\n"
                                          "  tls_cert_file = \"/c.pem\"\n"
                                          "  tls_key_file = \"/k.pem\"\n"
                                          "  tls_min_version = \"tls13\"\n"
                                          "  tls_client_ca_file = \"/ca.pem\"\n"
                                          "  tls_require_and_verify_client_cert = true\n"
                                          "  max_request_size = 1000\n"
                                          "  max_request_duration = \"5s\"\n"
                                          "}\n"
                                          "listener \"tcp\" { tls_disable = 1 }\n"
                                          "seal \"shamir\" {}\n"
                                          "telemetry { disable_hostname = true }\n");
    (void)state;
    assert_true(config->ui && config->disable_mlock && config->log_json);
    assert_string_equal(config->api_addr, "https://a.example:8200");
    assert_string_equal(config->cluster_addr, "https://a.example:8201");
    assert_string_equal(config->cluster_name, "prod");
    assert_string_equal(config->pid_file, "/run/coffer.pid");
    assert_string_equal(config->log_level, "warn");
    assert_int_equal(config->default_lease_ttl_s, 3600);
    assert_int_equal(config->max_lease_ttl_s, 7200);
    assert_string_equal(config->storage_type, "raft");
    assert_string_equal(config->storage_path, "/data");
    assert_string_equal(config->node_id, "n1");
    assert_int_equal(config->performance_multiplier, 1);
    assert_int_equal(config->election_ms, 400);
    assert_int_equal(config->heartbeat_ms, 60);
    assert_int_equal(json_array_size(config->retry_join), 2);
    assert_string_equal(json_str(json_array_get(config->retry_join, 1), "leader_ca_cert_file", ""), "/ca.pem");
    assert_int_equal(config->n_listeners, 2);
    assert_string_equal(config->listeners[0].address, "[::]:8200");
    assert_string_equal(config->listeners[0].cluster_address, "[::]:8201");
    assert_string_equal(config->listeners[0].tls_min_version, "tls13");
    assert_true(config->listeners[0].tls_require_and_verify_client_cert);
    assert_int_equal(config->listeners[0].max_request_size, 1000);
    assert_int_equal(config->listeners[0].max_request_duration_s, 5);
    assert_true(config->listeners[1].tls_disable);
    assert_string_equal(config->listeners[1].address, "127.0.0.1:8200");
    assert_int_equal(config->listeners[1].max_request_duration_s, 30);
    config_free(config);
}

static void json(void **state)
{
    struct config *config = load(
        "c.json", "{\"storage\":{\"raft\":{\"path\":\"/data\",\"retry_join\":[{\"leader_api_addr\":\"https://b\"}]}},"
                  "\"listener\":[{\"tcp\":{\"tls_disable\":\"true\",\"address\":\"127.0.0.1:1\"}},"
                  "{\"tcp\":{\"tls_disable\":1,\"address\":\"127.0.0.1:2\"}}],\"max_lease_ttl\":\"10h\"}");
    (void)state;
    assert_string_equal(config->storage_path, "/data");
    assert_int_equal(json_array_size(config->retry_join), 1);
    assert_int_equal(config->n_listeners, 2);
    assert_string_equal(config->listeners[1].address, "127.0.0.1:2");
    assert_int_equal(config->max_lease_ttl_s, 36000);
    config_free(config);
    assert_refused("c.json", "{\"storage\":{\"raft\":{\"path\":1}}}", "c.json: \"path\" must be a text");
    forget_file("c.json");
}

/* As programs write it that turn HCL into JSON: each block is a list of such. */
static void json_of_lists(void **state)
{
    struct config *config =
        load("c.json",
             "{\"storage\":[{\"raft\":[{\"path\":\"/data\",\"retry_join\":[{\"leader_api_addr\":\"https://b\"}]}]}],"
             "\"listener\":{\"tcp\":[{\"tls_disable\":true,\"address\":\"127.0.0.1:1\","
             "\"telemetry\":[{\"unauthenticated_metrics_access\":true}]},"
             "{\"tls_disable\":true,\"address\":\"127.0.0.1:2\"}]}}");
    (void)state;
    assert_string_equal(config->storage_path, "/data");
    assert_int_equal(json_array_size(config->retry_join), 1);
    assert_int_equal(config->n_listeners, 2);
    assert_true(config->listeners[0].unauthenticated_metrics_access);
    assert_string_equal(config->listeners[1].address, "127.0.0.1:2");
    config_free(config);
    assert_refused("c.json", "{\"storage\":{\"raft\":{}},\n\"storage\":{\"raft\":{}}}", "c.json: line 2: a key appears twice");
    forget_file("c.json");
}

static void directory(void **state)
{
    const char *path = dir;
    struct config *config = NULL;
    struct err err = {0};
    (void)state;
    forget_file("c.hcl");
    assert_int_equal(config_load(&path, 1, &config, &err), ERR_INVALID);
    write_file("2.hcl", "cluster_name = \"two\"\n" LISTENER);
    write_file("1.json", "{\"cluster_name\":\"one\",\"storage\":{\"file\":{\"path\":\"/f\"}}}");
    write_file("3.txt", "this is no configuration");
    write_file(".#2.hcl", "what an editor leaves");
    assert_int_equal(config_load(&path, 1, &config, &err), OK);
    forget_file(".#2.hcl");
    assert_string_equal(config->cluster_name, "two");
    assert_string_equal(config->storage_type, "file");
    config_free(config);
    forget_file("1.json");
    forget_file("2.hcl");
    forget_file("3.txt");
    path = "/dev/null/missing";
    assert_int_equal(config_load(&path, 1, &config, &err), ERR_NOTFOUND);
}

static void later_wins(void **state)
{
    char first[128];
    struct config *config = NULL;
    struct err err = {0};
    (void)state;
    snprintf(first, sizeof first, "%s",
             write_file("a.hcl", "storage \"raft\" { path = \"/a\" node_id = \"a\" }\n" LISTENER));
    const char *paths[] = {first, write_file("b.hcl", "storage \"raft\" { path = \"/b\" }\n")};
    assert_int_equal(config_load(paths, 2, &config, &err), OK);
    assert_string_equal(config->storage_path, "/b");
    assert_null(config->node_id);
    config_free(config);
    forget_file("a.hcl");
    forget_file("b.hcl");
}

static void file_in_directory(void **state)
{
    struct config *config = NULL;
    struct err err = {0};
    const char *paths[] = {dir, write_file("a.hcl", STORAGE LISTENER)};
    (void)state;
    forget_file("c.hcl");
    assert_int_equal(config_load(paths, 2, &config, &err), OK);
    assert_int_equal(config->n_listeners, 1);
    config_free(config);
    forget_file("a.hcl");
}

/* Of Vault's Helm chart, and of guides that are older than it. */
static void others_ways(void **state)
{
    struct config *config = load("c.hcl", "log_level = \"notice\"\nlog_format = \"JSON\"\nseal \"Shamir\" {}\n"
                                          "storage \"Raft\" { path = \"/data\" performance_multiplier = \"5\" }\n"
                                          "listener \"TCP\" {\n  tls_disable = 1\n  tls_min_version = \"tls10\"\n"
                                          "  telemetry { unauthenticated_metrics_access = \"true\" }\n}\n");
    (void)state;
    assert_true(config->log_json);
    assert_string_equal(config->storage_type, "raft");
    assert_string_equal(config->listeners[0].tls_min_version, "tls12");
    assert_true(config->listeners[0].unauthenticated_metrics_access);
    assert_int_equal(config->election_ms, 1500);
    assert_int_equal(config->heartbeat_ms, 250);
    config_free(config);
}

/* One device, written in three ways. */
static void audit_devices(void **state)
{
    static const char *const texts[][2] = {
        {"c.hcl",
         STORAGE LISTENER "audit \"file\" \"to\" { description = \"d\" options { file_path = \"stdout\" } }\n"},
        {"c.json",
         IN_JSON "\"audit\":{\"file\":{\"to\":{\"description\":\"d\",\"options\":{\"file_path\":\"stdout\"}}}}}"},
        {"c.json", IN_JSON "\"audit\":[{\"file\":[{\"to\":[{\"description\":\"d\",\"options\":"
                           "[{\"file_path\":\"stdout\"}]}]}]}]}"},
    };
    json_t *wanted = json_pack("{s:{s:s, s:s, s:b, s:{s:s}}}", "to/", "type", "file", "description", "d", "local", 0,
                               "options", "file_path", "stdout");
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct config *config = load(texts[i][0], texts[i][1]);
        assert_true(json_equal(config->audit, wanted));
        config_free(config);
    }
    json_decref(wanted);
    forget_file("c.json");
}

static void errors(void **state)
{
    (void)state;
    assert_refused("c.hcl", STORAGE "listener \"tcp\" { address = \"127.0.0.1:8200\" }\n",
                   "c.hcl:2: the listener has no \"tls_cert_file\"");
    assert_refused("c.hcl", STORAGE "listener \"tcp\" { tls_cert_file = \"/c\" }\n", "\"tls_key_file\"");
    assert_refused("c.hcl", LISTENER, "no storage is configured");
    assert_refused("c.hcl", STORAGE, "no listener is configured");
    assert_refused("c.hcl", LISTENER "storage \"raft\" {}\n", "storage \"raft\" has no \"path\"");
    assert_refused("c.hcl", LISTENER "storage \"consul\" {}\n", "c.hcl:2: storage type \"consul\" is not supported");
    assert_refused("c.hcl", "storage {}\n", "c.hcl:1: write it as storage \"type\" { … }");
    assert_refused("c.hcl", "listener \"quic\" {}\n", "listener type \"quic\"");
    assert_refused("c.hcl", STORAGE "listener \"unix\" {}\n", "api_addr is needed");
    assert_refused("c.hcl", "listener \"unix\" {\n  socket_mode = \"rw\" }\n",
                   "c.hcl:2: \"socket_mode\": \"rw\" is not a file mode");
    assert_refused("c.hcl", "\n\nseal \"ocikms\" {}\n", "c.hcl:3: seal type \"ocikms\"");
    assert_refused("c.hcl", "seal \"awskms\" { disabled = \"yes\" }\n", "c.hcl:1: \"disabled\" must be true or false");
    assert_refused("c.hcl", "audit \"file\" {}\n", "c.hcl:1: write it as audit \"type\" \"path\" { … }");
    assert_refused("c.hcl", "audit \"file\" \"a\" {}\naudit \"file\" \"a/\" {}\n",
                   "c.hcl:2: the audit device \"a/\" is there twice");
    assert_refused("c.hcl", "audit \"file\" \"a\" { options = 3 }\n", "is a block, with one block \"options\" in it");
    assert_refused("c.hcl", "default_lease_ttl = \"1w\"\n", "c.hcl:1: \"default_lease_ttl\" must be a duration");
    assert_refused("c.hcl", "default_lease_ttl = \"-1h\"\n", "must be a duration");
    assert_refused("c.hcl", "ui = \"maybe\"\n", "\"ui\" must be true or false");
    assert_refused("c.hcl", "ui {}\n", "\"ui\" is a setting, not a block");
    assert_refused("c.hcl", "log_level = \"loud\"\n", "\"log_level\": there are");
    assert_refused("c.hcl", "log_format = \"xml\"\n", "\"log_format\": there are");
    assert_refused("c.hcl", "api_addr = \"vault:8200\"\n", "c.hcl:1: \"api_addr\": \"vault:8200\" is not a URL");
    assert_refused("c.hcl", STORAGE LISTENER "default_lease_ttl = 3\nmax_lease_ttl = 2\n", "longer than");
    assert_refused("c.hcl", "storage \"raft\" { node_id = \"a b\" }\n", "\"node_id\": ");
    assert_refused("c.hcl", "storage \"raft\" { election_ms = 149 heartbeat_ms = 50 }\n", "at least three times");
    assert_refused("c.hcl", "storage \"raft\" { heartbeat_ms = 9223372036854775807 }\n", "at least three times");
    assert_refused("c.hcl", "storage \"raft\" { election_ms = -1 }\n", "not negative");
    assert_refused("c.hcl", "storage \"raft\" { retry_join { } }\n", "leader_api_addr");
    assert_refused("c.hcl", "storage \"raft\" { retry_join = \"x\" }\n", "retry_join is a block");
    assert_refused("c.hcl", "storage \"raft\" { retry_join { leader_api_addr = \"b:1\" } }\n", "is not a URL");
    assert_refused("c.hcl", "a = [\n", "c.hcl: line 2, column 1: expected a value, found the end");
}

static void addresses(void **state)
{
    static const char *const bad[] = {"127.0.0.1", "127.0.0.1:", "127.0.0.1:0", "127.0.0.1:65536", "127.0.0.1:80x",
                                      "::1:8200",  "[::1]",      "[::1:8200",   "a:b:1",           "127.0.0.1:-1",
                                      ""};
    char text[256];
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        snprintf(text, sizeof text, STORAGE "listener \"tcp\" {\n tls_disable = true\n address = \"%s\"\n}\n", bad[i]);
        assert_refused("c.hcl", text, "c.hcl:4: \"address\": ");
    }
    config_free(load("c.hcl", STORAGE "listener \"tcp\" { tls_disable = true address = \":8200\" }"));
}

static void own_addresses(void **state)
{
    struct config *config = load("c.hcl", "api_addr = \"https://{{ GetInterfaceIP \\\"lo\\\" }}:8200\"\n" STORAGE
                                          "listener \"tcp\" {\n  tls_disable = true\n"
                                          "  address = \"{{GetInterfaceIP \\\"lo\\\"}}:1\"\n}\n");
    (void)state;
    assert_string_equal(config->api_addr, "https://127.0.0.1:8200");
    assert_string_equal(config->listeners[0].address, "127.0.0.1:1");
    config_free(config);
    assert_refused("c.hcl", "api_addr = \"https://{{ GetAllInterfaces }}\"\n",
                   "c.hcl:1: \"api_addr\": \"{{ GetAllInterfaces }}\": it must end in | attr \"address\"");
    assert_refused("c.hcl", "api_addr = \"https://{{ attr \\\"address\\\" }}\"\n", "\"attr\" is not valid there");
    assert_refused("c.hcl", "api_addr = \"https://{{ GetAllInterfaces | include \\\"rfc\\\" \\\"1\\\" }}\"\n",
                   "\"1\" is not a valid rfc");
    assert_refused("c.hcl", "cluster_addr = \"https://{{ GetInterfaceIP \\\"none0\\\" }}\"\n",
                   "this machine has no address");
    assert_refused("c.hcl", "api_addr = \"https://{{ GetPrivateIP\"\n", "is not a URL");
}

static void initialize(void **state)
{
    static const char *const texts[][2] = {
        {"c.hcl", STORAGE LISTENER
         "seal \"static\" { current_key_id = \"a\" current_key = \"b\" }\n"
         "initialize \"a\" { request \"b\" { operation = \"read\" path = \"c\" data = { d = [\"e\"] } }\n"
         "request \"f\" { operation = \"read\" path = \"g\" } }\ninitialize \"h\" {}\n"},
        {"c.json",
         "{\"storage\":{\"raft\":{\"path\":\"/d\"}},\"listener\":{\"tcp\":{\"tls_disable\":true}},"
         "\"seal\":{\"static\":{\"current_key_id\":\"a\",\"current_key\":\"b\"}},\"initialize\":[{\"a\":{\"request\":["
         "{\"b\":{\"operation\":\"read\",\"path\":\"c\",\"data\":{\"d\":[\"e\"]}}},"
         "{\"f\":{\"operation\":\"read\",\"path\":\"g\"}}]}},{\"h\":{}}]}"},
    };
    json_t *wanted = json_pack("[{s:s, s:[{s:s, s:s, s:s, s:{s:[s]}}, {s:s, s:s, s:s}]}, {s:s, s:[]}]", "name", "a",
                               "requests", "name", "b", "operation", "read", "path", "c", "data", "d", "e", "name", "f",
                               "operation", "read", "path", "g", "name", "h", "requests");
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct config *config = load(texts[i][0], texts[i][1]);
        assert_true(json_equal(config->initialize, wanted));
        config_free(config);
        forget_file(texts[i][0]);
    }
    json_decref(wanted);
    assert_refused("c.hcl", "initialize \"a b\" {}\n", "c.hcl:1: \"a b\" is not a valid name");
    assert_refused("c.hcl", "initialize \"a\" { request \"b\" { path = \"c\" } }\n", "needs \"operation\"");
    assert_refused("c.hcl", "initialize \"a\" {}\ninitialize \"a\" {}\n", "c.hcl:2: \"a\" is there twice");
    assert_refused("c.hcl", STORAGE LISTENER "initialize \"a\" {}\n", "needs auto-unseal");
}

static void environment(void **state)
{
    struct err err = {0};
    struct config *config;
    const char *path;
    (void)state;
    setenv("VAULT_API_ADDR", "https://vault:1", 1);
    setenv("BAO_API_ADDR", "https://bao:1", 1);
    setenv("VAULT_RAFT_NODE_ID", "from-env", 1);
    setenv("COFFER_RAFT_PATH", "/env", 1);
    setenv("VAULT_LOG_LEVEL", "", 1);
    setenv("VAULT_SEAL_TYPE", "awskms", 1);
    setenv("VAULT_CLUSTER_ADDR", "https://{{ GetInterfaceIP \"lo\" }}:1", 1);
    config = load("c.hcl", "api_addr = \"https://file:1\"\nstorage \"raft\" {}\n" LISTENER);
    assert_string_equal(config->api_addr, "https://bao:1");
    assert_string_equal(config->node_id, "from-env");
    assert_string_equal(config->storage_path, "/env");
    assert_null(config->log_level);
    assert_string_equal(config->seal_type, "awskms");
    assert_string_equal(config->cluster_addr, "https://127.0.0.1:1");
    config_free(config);
    setenv("COFFER_CLUSTER_ADDR", "nonsense", 1);
    path = write_file("c.hcl", STORAGE LISTENER);
    assert_int_equal(config_load(&path, 1, &config, &err), ERR_INVALID);
    assert_non_null(strstr(err_text(&err), "environment variable COFFER_CLUSTER_ADDR: "));
    unsetenv("VAULT_API_ADDR");
    unsetenv("BAO_API_ADDR");
    unsetenv("VAULT_RAFT_NODE_ID");
    unsetenv("COFFER_RAFT_PATH");
    unsetenv("VAULT_LOG_LEVEL");
    unsetenv("VAULT_SEAL_TYPE");
    unsetenv("VAULT_CLUSTER_ADDR");
    unsetenv("COFFER_CLUSTER_ADDR");
}

static void seals(void **state)
{
    struct err err = {0};
    struct config *config;
    (void)state;
    config = load("c.hcl", STORAGE LISTENER "seal \"transit\" { tls_skip_verify = true key_name = 7 token = \"t\" }\n");
    assert_string_equal(config->seal_type, "transit");
    assert_string_equal(json_string_value(json_object_get(config->seal, "tls_skip_verify")), "true");
    assert_string_equal(json_string_value(json_object_get(config->seal, "key_name")), "7");
    config_free(config);
    assert_refused("c.hcl", "seal \"transit\" { token = [\"t\"] }\n", "c.hcl:1: \"token\" must be a text");
    setenv("BAO_SEAL_TYPE", "awskms", 1);
    config = load("c.hcl", STORAGE LISTENER);
    assert_string_equal(config->seal_type, "awskms");
    config_free(config);
    config = load("c.hcl", STORAGE LISTENER "seal \"static\" {}\n"); /* it holds whatever stanza there is, as Vault's */
    assert_string_equal(config->seal_type, "awskms");
    config_free(config);
    setenv("BAO_SEAL_TYPE", "wax", 1);
    const char *path = write_file("c.hcl", STORAGE LISTENER);
    assert_int_equal(config_load(&path, 1, &config, &err), ERR_INVALID);
    assert_non_null(strstr(err_text(&err), "environment variable BAO_SEAL_TYPE: seal type \"wax\" is not supported"));
    unsetenv("BAO_SEAL_TYPE");
}

/* The log goes to standard error; what is said there while text is loaded. */
static void assert_warns(const char *text, const char *sentence)
{
    char log[128], said[4096];
    snprintf(log, sizeof log, "%s/log", dir);
    int saved = dup(STDERR_FILENO);
    FILE *file = freopen(log, "w", stderr);
    assert_non_null(file);
    config_free(load("c.hcl", text));
    fflush(stderr);
    assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
    close(saved);
    file = fopen(log, "r");
    said[fread(said, 1, sizeof said - 1, file)] = '\0';
    fclose(file);
    (void)unlink(log);
    if (sentence == NULL)
        assert_string_equal(said, "");
    else if (strstr(said, sentence) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", sentence, said);
}

static void warnings(void **state)
{
    (void)state;
    assert_warns(STORAGE LISTENER "cache_size = 5\ntelemetry { disable_hostname = true }\n", NULL);
    assert_warns(STORAGE LISTENER "telemetry { metrics_prefix = \"a\" }\n", "\"metrics_prefix\" has no effect here");
    assert_warns(STORAGE LISTENER "service_registration \"consul\" {}\n",
                 "service_registration \"consul\" has no effect here");
    assert_warns(STORAGE LISTENER "telemetry \"prometheus\" {\n statsd_address = \"a:1\"\n}\n"
                                  "service_registration \"kubernetes\" {}\n",
                 NULL);
    assert_warns(STORAGE LISTENER "frobnicate = 5\n", "c.hcl:3: unknown setting \"frobnicate\"");
    assert_warns(STORAGE LISTENER "frobnicate \"x\" {}\n", "c.hcl:3: unknown setting \"frobnicate\"");
    assert_warns(STORAGE LISTENER "disable_clustering = true\n", "c.hcl:3: \"disable_clustering\" has no effect here");
    assert_warns(STORAGE "listener \"tcp\" {\n tls_disable = true\n tls_cpiher = 1\n}\n", "c.hcl:4: unknown setting");
}

static void assert_misspelling_refused(const char *typed, const char *meant)
{
    char text[512];
    snprintf(text, sizeof text, STORAGE "listener \"tcp\" {\n tls_disable = true\n %s = true\n}\n", typed);
    assert_refused("c.hcl", text, meant);
}

static void misspelt_restrictions(void **state)
{
    static const char name[] = "tls_require_and_verify_client_cert";
    char typed[sizeof name + 1];
    (void)state;
    for (int at = 0; name[at] != '\0'; at++) {
        snprintf(typed, sizeof typed, "%.*s%s", at, name, name + at + 1);
        assert_misspelling_refused(typed, name);
        snprintf(typed, sizeof typed, "%.*ss%s", at + 1, name, name + at + 1);
        assert_misspelling_refused(typed, name);
    }
    assert_misspelling_refused("TLS-require-and-verify-client-certs", name);
    assert_misspelling_refused("tls_require_and_verify_client_certificate", name);
    assert_misspelling_refused("require_and_verify_client_cert", name);
    assert_misspelling_refused("tls_minimum_version", "tls_min_version");
    assert_refused("c.hcl", STORAGE LISTENER "tls_require_and_verify_client_cert = true\n", "belongs in a listener");
    assert_refused("c.hcl", STORAGE LISTENER "namespaces \"*\" {}\n", "did you mean \"namespace\"?");
    assert_misspelling_refused("chroot_namspace", "did you mean \"chroot_namespace\"?");
    assert_refused("c.hcl", STORAGE LISTENER "max_leases_ttl = 5\n", "max_lease_ttl");
    assert_warns(STORAGE LISTENER "log_levle = \"info\"\n", "unknown setting");
}

static int make_dir(void **state)
{
    (void)state;
    return mkdtemp(dir) != NULL ? 0 : -1;
}

static int remove_dir(void **state)
{
    (void)state;
    return file_remove_tree(dir, NULL);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        {"every setting arrives where it belongs", whole, NULL, NULL, NULL},
        {"JSON says the same as HCL", json, NULL, NULL, NULL},
        {"a block in JSON may be a list of such, and none is lost to another of its name", json_of_lists, NULL, NULL,
         NULL},
        {"a file that is named, and lies in a directory that is named, is read once", file_in_directory, NULL, NULL,
         NULL},
        {"what guides and charts for Vault write is understood", others_ways, NULL, NULL, NULL},
        {"an audit device is what sys/audit would be told of it", audit_devices, NULL, NULL, NULL},
        {"an address may be left to the machine", own_addresses, NULL, NULL, NULL},
        {"a directory's files are read in order of name, others are left alone", directory, NULL, NULL, NULL},
        {"a later file's storage replaces an earlier one's whole", later_wins, NULL, NULL, NULL},
        {"what is wrong is refused, with file and line", errors, NULL, NULL, NULL},
        {"addresses without host or port are refused", addresses, NULL, NULL, NULL},
        {"what a new cluster begins with is the same in HCL and JSON", initialize, NULL, NULL, NULL},
        {"the environment wins over the files", environment, NULL, NULL, NULL},
        {"a seal's settings are texts, and its type may be in the environment", seals, NULL, NULL, NULL},
        {"unknown settings are warned of, known ones without effect too", warnings, NULL, NULL, NULL},
        {"a near miss of a setting that restricts is refused", misspelt_restrictions, NULL, NULL, NULL},
    };
    json_setup();
    log_configure(LOG_WARN, false);
    return cmocka_run_group_tests(tests, make_dir, remove_dir);
}
