/* SPDX-License-Identifier: Apache-2.0 */
/*
 * secret.c — leases for the secrets that plugins create.
 *
 * Coffer learns of a credential only after the plugin has created it, so it cannot record the credential in advance.
 * The lease is committed before the client gets the secret; if that fails, the secret is revoked at once. Two cases can
 * still leak a credential, and are logged and counted: the plugin did not answer, or the immediate revocation failed
 * too.
 *
 * A lease stores {"path", "issued", "secret", "data"}. The plugin expects all of that back, including the secret's
 * data.
 */
#include <string.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/log.h"
#include "core/context/metrics.h"
#include "core/engine/lease.h"
#include "plugin_mount/call.h"
#include "plugin_mount/echo.h"

#define REVOKE_AT_ONCE_MS 30000

json_t *secret_lease_data(const char *path, const json_t *secret, const json_t *data, int64_t issued_s)
{
    char *text = data != NULL ? json_format(data) : NULL;
    json_t *stored = json_pack("{s:s, s:I, s:O, s:s*}", "path", path, "issued", (json_int_t)issued_s, "secret", secret,
                               "data", text);
    json_text_free(text);
    return stored;
}

static struct backend_call call_about(const struct request *req, const char *operation, const json_t *stored)
{
    return (struct backend_call){.operation = operation,
                                 .path = backend_path_of(req, stored),
                                 .data_text = json_str(stored, "data", NULL),
                                 .secret = json_map_at(stored, "secret"),
                                 .renewal.issued_s = json_int(stored, "issued", 0)};
}

/* ---- Revoking ---- */

static int send_revocation(struct request *req, struct plugin_instance *instance, void *arg)
{
    struct backend_call *call = arg;
    json_t *reply;
    int rc = backend_send(req, instance, call, &reply);
    if (rc != OK || answer_error_text(reply) == NULL)
        return rc;
    json_t *credential = call->data_text != NULL ? json_read(call->data_text, strlen(call->data_text)) : NULL;
    rc = fail(req, ERR_UPSTREAM, "%s", echo_mask(&req->arena, answer_error_text(reply), credential));
    json_decref(credential);
    return rc;
}

struct revoke_result secret_revoke(struct request *req, const struct ended_lease *lease)
{
    struct backend_call call = call_about(req, "revoke", lease->data);
    return revoke_result_of(backend_in_turn(req, send_revocation, &call));
}

/* Runs even on a node that has just lost its leadership, because no other node knows of the secret. */
static void revoke_at_once(struct request *req, struct plugin_instance *instance, const json_t *stored)
{
    const struct err why = req->err;
    struct backend_call call = call_about(req, "revoke", stored);
    call.timeout_ms = REVOKE_AT_ONCE_MS;
    if (send_revocation(req, instance, &call) != OK) {
        metric_count(&core_metrics(req->core)->plugin_unleased);
        log_error("plugin", "a credential of %s has no lease (%s), and could not be revoked (%s). The request was %s",
                  request_whole_path(req, req->mount->path), err_text(&why), err_text(&req->err), req->id);
    }
    req->err = why;
}

void secret_note_unanswered(struct request *req)
{
    metric_count(&core_metrics(req->core)->plugin_unanswered);
    log_warn("plugin", "the plugin of %s did not answer the request %s. If it created a credential, that has no lease",
             request_whole_path(req, req->mount->path), req->id);
}

/* ---- Leasing ---- */

static int create_lease(struct request *req, json_t *stored)
{
    const json_t *given = json_map_at(json_map_at(stored, "secret"), "terms");
    const struct lease_terms terms = {.ttl_s = message_seconds(given, "ttl"),
                                      .max_ttl_s = message_seconds(given, "max_ttl"),
                                      .renewable = json_flag(given, "renewable", false)};
    if (req->token == NULL || req->mount->engine->kind != ENGINE_SECRET)
        return fail(req, ERR_UPSTREAM, "the plugin created a lease on a path that cannot have one");
    if (req->is_head)
        return fail(req, ERR_UNSUPPORTED, "the response to HEAD cannot carry a credential");
    (void)failpoint("plugin.before_lease");
    return lease_record(req, &terms, json_incref(stored));
}

int secret_settle(struct request *req, struct plugin_instance *instance, const json_t *response, int rc)
{
    const json_t *secret = json_map_at(response, "secret");
    if (secret == NULL)
        return rc;
    if (json_object_get(secret, "internal") == NULL) { /* nothing to revoke: kv uses the TTL as a refresh hint */
        int64_t ttl_s = message_seconds(json_map_at(secret, "terms"), "ttl");
        reply_lease_duration(req, ttl_s > 0 ? ttl_s : mount_default_ttl_s(req, req->mount));
        return rc;
    }
    json_t *stored = secret_lease_data(req->path, secret, json_map_at(response, "data"), request_time_s(req));
    if (rc == OK)
        rc = create_lease(req, stored);
    if (rc != OK)
        revoke_at_once(req, instance, stored);
    json_decref(stored);
    return rc;
}

/* ---- Renewing ---- */

/* If the renewal returns no data, the previously stored data is kept for the revocation. */
static void take_data(struct request *req, json_t *data, json_t *stored)
{
    reply_data(req, json_incref(data));
    if (json_object_size(data) == 0)
        return;
    char *text = json_format(data);
    json_object_set_new(stored, "data", json_string(text));
    json_text_free(text);
}

int secret_renew(struct request *req, const json_t *stored, struct renew_terms *renewal)
{
    struct backend_call call = call_about(req, "renew", stored);
    const json_t *response;
    call.renewal = (struct message_renewal){.issued_s = renewal->issued_s, .increment_s = renewal->increment_s};
    int rc = backend_renew(req, &call, &response);
    if (rc != OK)
        return rc;
    json_t *secret = json_map_at(response, "secret");
    if (json_object_get(secret, "internal") == NULL)
        return fail(req, ERR_INVALID, "lease is not renewable");
    renewal->ttl_s = message_seconds(json_map_at(secret, "terms"), "ttl");
    renewal->max_ttl_s = message_seconds(json_map_at(secret, "terms"), "max_ttl");
    request_own(req, renewal->data = json_copy((json_t *)stored));
    json_object_set(renewal->data, "secret", secret);
    take_data(req, json_map_at(response, "data"), renewal->data);
    answer_add_warnings(req, response);
    return OK;
}
