/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/secrets.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "base/url.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/run/reference.h"

#define IAM_WAIT_MS 10000

struct location {
    const char *path; /* as the API knows it */
    size_t mount_len;
    const char *engine;
    bool is_versioned; /* kv version 2 */
};

/* Paths are written as for "coffer kv get": without the "data/" of kv version 2. */
static int locate(struct cli *cli, const char *path, struct location *ret)
{
    json_t *reply = NULL;
    if (api_preflight(cli, cli_printf(cli, "sys/internal/ui/mounts/%s", path), &reply) != OK && cli->status != 404)
        return cli_fail(cli, "Error reading %s", path);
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

static int refuse_missing(const char *path, const struct location *location)
{
    bool is_doubled = location->is_versioned && strstr(location->path, "/data/data/") != NULL;
    return cli_refuse("No value found at %s%s", path,
                      is_doubled ? "\n\nHint: write the path without \"data/\", as for \"coffer kv get\"." : "");
}

static struct secret *add(struct secrets *secrets, const char *source, const struct location *location, json_t *data)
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

/* Without a lease ID, lease_duration is only advice on how long to cache. */
static void start_lease(struct secrets *secrets, struct secret *secret, const json_t *reply, int64_t asked_ms)
{
    const char *id = json_str(reply, "lease_id", "");
    if (*id == '\0')
        return;
    secret->lease = (struct lease){.name = secret->source, .id = arena_strdup(&secrets->arena, id)};
    lease_start(&secret->lease, asked_ms, json_int(reply, "lease_duration", 0), json_flag(reply, "renewable", false));
}

int secrets_read(struct cli *cli, struct secrets *secrets, const char *source)
{
    const char *path = reference_path(&cli->arena, source);
    struct location location = {0};
    json_t *reply = NULL;
    int code = locate(cli, path, &location);
    if (code != EXIT_OK || location.path == NULL)
        return code;
    int64_t asked_ms = lease_now_ms();
    if (api_read(cli, location.path, query_of(source), &reply) != OK) {
        if (cli->is_dry_run)
            add(secrets, source, &location, NULL);
        return cli_fail(cli, "Error reading %s", path);
    }
    json_t *data = json_map_at(location.is_versioned ? json_map_at(reply, "data") : reply, "data");
    if (data == NULL)
        return refuse_missing(path, &location);
    start_lease(secrets, add(secrets, source, &location, data), reply, asked_ms);
    return EXIT_OK;
}

const struct secret *secrets_find(const struct secrets *secrets, const char *source)
{
    const struct secret *secret = secrets->first;
    while (secret != NULL && strcmp(secret->source, source) != 0)
        secret = secret->next;
    assert(secret != NULL);
    return secret;
}

void secrets_swap_data(struct secrets *all, struct secrets *some)
{
    for (struct secret *one = some->first; one != NULL; one = one->next) {
        struct secret *other = (struct secret *)secrets_find(all, one->source);
        json_t *data = one->data;
        one->data = other->data;
        other->data = data;
    }
}

bool secrets_have_lease(const struct secrets *secrets)
{
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (secret->lease.ttl_s != 0)
            return true;
    }
    return false;
}

/* AWS cannot revoke a session, so there is nothing to do for one. */
void secrets_revoke(struct cli *cli, struct failover *failover, struct secrets *secrets)
{
    for (struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (secret->lease.ttl_s != 0 && secret_aws_session_token(secret->data) == NULL)
            lease_revoke(cli, failover, &secret->lease);
    }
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
