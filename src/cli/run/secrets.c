/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/secrets.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/glob.h"
#include "base/url.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/run/folder.h"
#include "cli/run/reference.h"

#define IAM_WAIT_MS 10000

struct location {
    const char *path; /* the API path */
    size_t mount_len;
    const char *engine;
    bool is_versioned; /* kv version 2 */
};

static struct location location_of(const struct secret *secret)
{
    return (struct location){.path = secret->path,
                             .mount_len = secret->mount_len,
                             .engine = secret->engine,
                             .is_versioned = secret->is_versioned};
}

/*
 * Finds a secret's mount and API path. `path` is written as for "coffer kv get": without the "data/" of kv version 2.
 *
 * The mount lookup gets 403 both if the mount is denied and if it no longer exists. So if the secret was read before
 * (`known`), a 403 falls back to its old location, and reading the secret then shows which case it is.
 */
static int locate_secret(struct cli *cli, const char *path, const struct secret *known, struct location *ret)
{
    json_t *reply = NULL;
    if (api_preflight(cli, cli_printf(cli, "sys/internal/ui/mounts/%s", path), &reply) != OK && cli->status != 404) {
        if (known == NULL || cli->status != 403)
            return cli_fail(cli, "Error reading %s", path);
        *ret = location_of(known);
        return EXIT_OK;
    }
    const json_t *mount = json_map_at(reply, "data");
    const char *prefix = json_str(mount, "path", "");
    *ret = (struct location){.path = path, .engine = json_str(mount, "type", "")};
    ret->mount_len = strncmp(path, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0;
    ret->is_versioned = strcmp(json_str(json_map_at(mount, "options"), "version", ""), "2") == 0 && ret->mount_len > 0;
    if (ret->is_versioned)
        ret->path = cli_printf(cli, "%sdata/%s", prefix, path + strlen(prefix));
    return EXIT_OK;
}

static json_t *query_of(const char *source)
{
    const char *text = reference_query(source);
    json_t *query = NULL;
    int rc = url_read_pairs(text, strlen(text), &query);
    assert(rc == OK);
    return query;
}

/* `was_read`: the secret existed earlier in this run, so its path is not a mistake. */
static int refuse_missing(struct cli *cli, const char *path, const struct location *location, bool was_read)
{
    const char *hint = "";
    if (location->is_versioned && strstr(location->path, "/data/data/") != NULL)
        hint = "\n\nHint: write the path without \"data/\", as for \"coffer kv get\".";
    else if (!was_read && strcmp(location->engine, "kv") == 0)
        hint = cli_printf(cli, "\n\nHint: if it is a folder, write '%s/*' for all secrets in it.",
                          cli_trim_path(cli, path));
    return cli_refuse("No value found at %s%s", path, hint);
}

static struct secret *add_secret(struct secrets *secrets, const char *source, const struct location *location,
                                 json_t *data)
{
    struct secret *secret = arena_alloc(&secrets->arena, sizeof *secret);
    *secret = (struct secret){.source = arena_strdup(&secrets->arena, source),
                              .engine = arena_strdup(&secrets->arena, location->engine),
                              .path = arena_strdup(&secrets->arena, location->path),
                              .mount_len = location->mount_len,
                              .is_versioned = location->is_versioned,
                              .data = json_incref(data),
                              .next = secrets->first};
    secrets->first = secret;
    return secret;
}

/* Starts tracking the reply's lease, if it has one. Without a lease ID, lease_duration is only a caching hint. */
static void start_lease(struct secrets *secrets, struct secret *secret, const json_t *reply, int64_t asked_ms)
{
    const char *id = json_str(reply, "lease_id", "");
    if (*id == '\0')
        return;
    secret->lease = (struct lease){.name = secret->source, .id = arena_strdup(&secrets->arena, id)};
    lease_start(&secret->lease, asked_ms, json_int(reply, "lease_duration", 0), json_flag(reply, "renewable", false));
}

/* ---- Certificates ---- */

static bool issues_certificates(const struct location *location)
{
    const char *route = location->path + location->mount_len;
    return strcmp(location->engine, "pki") == 0 &&
           (glob_fits("issue/*", route) || glob_fits("issuer/*/issue/*", route));
}

/* Adds the field "full_chain": the certificate followed by its CA chain, as a TLS server presents them. */
static void add_full_chain(json_t *data)
{
    const json_t *chain = json_list_at(data, "ca_chain");
    struct buf pem = BUF_INIT;
    buf_printf(&pem, "%s\n", json_str(data, "certificate", ""));
    for (size_t i = 0; i < json_array_size(chain); i++)
        buf_printf(&pem, "%s\n", cli_text(json_array_get(chain, i)));
    json_object_set_new(data, "full_chain", json_string(buf_str(&pem)));
    buf_close(&pem);
}

static int take_certificate(struct secret *secret)
{
    int64_t expires_s = json_int(secret->data, "expiration", 0), now_ms = clock_wall_ms();
    if (expires_s <= now_ms / 1000)
        return cli_mistake("coffer run: by this machine's clock, the certificate from %s has expired already",
                           secret->path);
    add_full_chain(secret->data);
    secret->is_certificate = true;
    secret->lease.name = secret->source;
    lease_start(&secret->lease, lease_now_ms() - now_ms % 1000, expires_s - now_ms / 1000, false);
    return EXIT_OK;
}

/* ---- Folders ---- */

static bool may_be_folder(const char *source, const struct location *location)
{
    const char *slash = strrchr(source, '/');
    return strcmp(location->engine, "kv") == 0 && slash != NULL && strcmp(slash, "/*") == 0 &&
           strchr(source, '?') == NULL;
}

static int read_folder(struct cli *cli, struct secrets *secrets, const char *source, const struct location *location)
{
    const char *path = reference_path(&cli->arena, source), *key = path + location->mount_len;
    const struct kv_place folder = {.mount = arena_strndup(&cli->arena, path, location->mount_len),
                                    .key = cli_trim_path(cli, arena_strndup(&cli->arena, key, strlen(key) - 1)),
                                    .version = location->is_versioned ? 2 : 1};
    json_t *fields = cli_keep(cli, json_object());
    int code = cli->is_dry_run ? EXIT_OK : folder_read(cli, &folder, fields);
    if (option_flag(cli, "output-policy"))
        folder_print_rule(cli, &folder);
    if (code == EXIT_OK)
        add_secret(secrets, source, location, fields);
    return code;
}

/* ---- Any secret ---- */

static int read_at(struct cli *cli, struct secrets *secrets, const char *source, const struct location *location)
{
    const char *path = reference_path(&cli->arena, source);
    int64_t asked_ms = lease_now_ms(), waited_ms = cli->approval.waited_ms;
    json_t *reply = NULL;
    int rc = (issues_certificates(location) ? api_write : api_read)(cli, location->path, query_of(source), &reply);
    asked_ms += cli->approval.waited_ms - waited_ms; /* an approved request's lease begins at its execution */
    json_t *data = json_map_at(location->is_versioned ? json_map_at(reply, "data") : reply, "data");
    /* If no secret is literally named "*", the path means all secrets in the folder. */
    if (data == NULL && may_be_folder(source, location) && !failover_may_help(cli))
        return read_folder(cli, secrets, source, location);
    if (cli->is_dry_run)
        add_secret(secrets, source, location, NULL);
    if (rc != OK)
        return cli_fail(cli, "Error reading %s", path);
    if (data == NULL)
        return refuse_missing(cli, path, location, secrets_find(secrets, source) != NULL);
    struct secret *secret = add_secret(secrets, source, location, data);
    start_lease(secrets, secret, reply, asked_ms);
    return issues_certificates(location) ? take_certificate(secret) : EXIT_OK;
}

int secrets_read(struct cli *cli, struct secrets *secrets, const char *source)
{
    struct location location = {0};
    int code = locate_secret(cli, reference_path(&cli->arena, source), secrets_find(secrets, source), &location);
    return code != EXIT_OK || location.path == NULL ? code : read_at(cli, secrets, source, &location);
}

const struct secret *secrets_find(const struct secrets *secrets, const char *source)
{
    for (; secrets != NULL; secrets = secrets->fallback) {
        for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
            if (strcmp(secret->source, source) == 0)
                return secret;
        }
    }
    return NULL;
}

static void adopt_secret(struct secrets *secrets, struct secret *old)
{
    const struct location location = location_of(old);
    struct secret *secret = add_secret(secrets, old->source, &location, old->data);
    secret->is_certificate = old->is_certificate;
    secret->lease = old->lease;
    secret->lease.name = secret->source;
    secret->lease.id = old->lease.id != NULL ? arena_strdup(&secrets->arena, old->lease.id) : NULL;
    old->lease = (struct lease){0};
}

void secrets_adopt_missing(struct secrets *secrets, struct secrets *old)
{
    for (struct secret *secret = old->first; secret != NULL; secret = secret->next) {
        if (secrets_find(secrets, secret->source) == NULL)
            adopt_secret(secrets, secret);
    }
}

/* The field "ttl" of a static role counts down, which does not count as a change. */
static bool differs_only_in_ttl(const struct secret *secret, json_t *data)
{
    json_t *copy = json_copy(data);
    json_object_set(copy, "ttl", json_object_get(secret->data, "ttl"));
    bool is_same = secret_is_static_credential(secret) && json_equal(copy, secret->data);
    json_decref(copy);
    return is_same;
}

void secrets_swap_data(struct secrets *all, struct secrets *some)
{
    for (struct secret *one = some->first; one != NULL; one = one->next) {
        struct secret *other = (struct secret *)secrets_find(all, one->source);
        json_t *data = one->data;
        assert(other != NULL);
        if (differs_only_in_ttl(other, data))
            continue;
        one->data = other->data;
        other->data = data;
    }
}

const struct secret *secrets_first_denied(const struct secrets *secrets)
{
    const struct secret *secret = secrets->first;
    while (secret != NULL && !secret->is_denied)
        secret = secret->next;
    return secret;
}

bool secrets_have_lease(const struct secrets *secrets)
{
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (secret->lease.id != NULL && secret->lease.ttl_s != 0)
            return true;
    }
    return false;
}

bool secrets_have_certificate(const struct secrets *secrets)
{
    const struct secret *secret = secrets->first;
    while (secret != NULL && !secret->is_certificate)
        secret = secret->next;
    return secret != NULL;
}

/* AWS cannot revoke a session, so STS credentials are skipped. */
static void revoke_secret(struct cli *cli, struct failover *failover, struct secret *secret)
{
    if (secret->lease.id != NULL && secret->lease.ttl_s != 0 && secret_aws_session_token(secret->data) == NULL)
        lease_revoke(cli, failover, &secret->lease);
}

void secrets_revoke(struct cli *cli, struct failover *failover, struct secrets *secrets)
{
    for (struct secret *secret = secrets->first; secret != NULL; secret = secret->next)
        revoke_secret(cli, failover, secret);
}

void secrets_revoke_outliving(struct cli *cli, struct failover *failover, struct secrets *secrets)
{
    for (struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (secret->lease.id != NULL && secret->lease.ttl_s != 0)
            lease_revoke_if_outliving(cli, failover, &secret->lease);
    }
}

void secrets_drop_newest(struct cli *cli, struct failover *failover, struct secrets *secrets)
{
    struct secret *secret = secrets->first;
    revoke_secret(cli, failover, secret);
    json_decref(secret->data);
    secrets->first = secret->next;
}

void secrets_close(struct secrets *secrets)
{
    for (struct secret *secret = secrets->first; secret != NULL; secret = secret->next)
        json_decref(secret->data);
    arena_close(&secrets->arena);
    secrets->first = NULL;
}

const char *secret_aws_session_token(const json_t *data)
{
    const char *token = json_str(data, "session_token", json_str(data, "security_token", ""));
    return *token != '\0' ? token : NULL;
}

bool secret_is_static_credential(const struct secret *secret)
{
    return secret->lease.id == NULL && strcmp(secret->engine, "kv") != 0 &&
           glob_fits("static-cred*/*", secret->path + secret->mount_len);
}

bool secret_is_new_iam_user(const struct secret *secret)
{
    return strcmp(secret->engine, "aws") == 0 && secret->lease.id != NULL &&
           secret_aws_session_token(secret->data) == NULL;
}

int64_t secret_iam_wait_ms(struct cli *cli, int64_t ttl_s)
{
    int64_t wait_ms = option_duration_ms(cli, "iam-wait", IAM_WAIT_MS);
    return MAX(0, MIN(wait_ms, ttl_s * 1000 / 3));
}
