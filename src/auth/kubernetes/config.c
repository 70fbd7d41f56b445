/* SPDX-License-Identifier: Apache-2.0 */
/* config.c — which cluster it is, and how its API is asked. */
#include <string.h>
#include <unistd.h>

#include "auth/fetch.h"
#include "auth/kubernetes/kubernetes_private.h"
#include "base/file.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "core/engine/settings.h"
#include "crypto/jwt.h"
#include "crypto/x509_text.h"
#include "http/pod.h"

#define POD_FILES     "/var/run/secrets/kubernetes.io/serviceaccount/"
#define POD_FILE_SIZE (64 << 10)

static int read_keys(struct request *req, json_t *config)
{
    struct err err = {0};
    json_t *keys;
    if (jwt_keys_of_pems(json_list_at(config, "pem_keys"), &keys, &err) != OK)
        return fail_with(req, &err);
    json_object_set_new(config, "keys", keys);
    return OK;
}

/*
 * The name of a file, say, is refused. A certificate that cannot be read is warned of: examples and tests of clients
 * have dots in its place.
 */
static int check_authority(struct request *req, const char *pem)
{
    struct err err = {0};
    if (pem[0] == '\0' || x509_check_pem(pem, NULL, &err) == OK)
        return OK;
    if (strstr(pem, "-----BEGIN CERTIFICATE-----") == NULL)
        return fail(req, ERR_INVALID, "invalid kubernetes_ca_cert: %s", err_text(&err));
    reply_data(req, NULL);
    reply_warn(req, "nobody can log in with this kubernetes_ca_cert: %s", err_text(&err));
    return OK;
}

/* The cluster is not asked for the reviewer's rights: it need not be reachable when the configuration is written. */
static void warn_of_renewals(struct request *req)
{
    bool has_reviewer = field_trimmed(req, "token_reviewer_jwt")[0] != '\0' ||
                        (!field_bool(req, "disable_local_ca_jwt", false) && access(POD_FILES "token", F_OK) == 0);
    settings_warn(req,
                  "once the JWT of a login has expired, its token is renewed only %s may get serviceaccounts and pods",
                  has_reviewer ? "if the reviewer" : "with a token_reviewer_jwt that");
}

static int store(struct request *req)
{
    json_t *pems = field_json(req, "pem_keys");
    const char *ca_pem = field_str(req, "kubernetes_ca_cert", "");
    bool is_alone = field_bool(req, "disable_local_ca_jwt", false);
    if (field_str(req, "kubernetes_host", "")[0] == '\0')
        return fail(req, ERR_INVALID, "no host provided");
    json_t *config =
        json_pack("{s:s, s:s, s:s, s:s, s:b, s:b, s:b, s:o}", "kubernetes_host", field_str(req, "kubernetes_host", ""),
                  "kubernetes_ca_cert", ca_pem, "token_reviewer_jwt", field_trimmed(req, "token_reviewer_jwt"),
                  "issuer", field_str(req, "issuer", ""), "disable_iss_validation",
                  field_bool(req, "disable_iss_validation", true), "disable_local_ca_jwt", is_alone, ANNOTATIONS,
                  field_bool(req, ANNOTATIONS, false), "pem_keys", pems != NULL ? json_incref(pems) : json_array());
    request_own(req, config);
    int rc = read_keys(req, config);
    if (rc == OK)
        rc = check_authority(req, ca_pem);
    return rc == OK ? mount_put(req, "config", config) : rc;
}

/* ERR_NOTFOUND without a sentence. */
static int load(struct request *req, json_t **ret_config)
{
    int rc = mount_get(req, "config", ret_config);
    if (rc == OK)
        request_own(req, *ret_config);
    return rc;
}

/* A read shows token_reviewer_jwt_set in place of the token, so a configuration that is written back keeps it. */
static int keep_reviewer(struct request *req)
{
    json_t *stored;
    if (!field_bool(req, "token_reviewer_jwt_set", false) || field_given(req, "token_reviewer_jwt"))
        return OK;
    int rc = load(req, &stored);
    if (rc == OK && json_str_is(stored, "kubernetes_host", field_str(req, "kubernetes_host", "")))
        json_object_set(req->fields, "token_reviewer_jwt", json_object_get(stored, "token_reviewer_jwt"));
    return rc == ERR_NOTFOUND ? OK : rc;
}

/*
 * A write with the host replaces everything: the reviewer's token must not be sent to another cluster, and Terraform
 * removes a setting by leaving it out.
 */
int kubernetes_config_write(struct request *req)
{
    int rc = field_given(req, "kubernetes_host") ? keep_reviewer(req) : settings_keep_record(req, "config");
    if (rc == OK)
        rc = store(req);
    if (rc == OK)
        warn_of_renewals(req);
    return rc;
}

int kubernetes_config_read(struct request *req)
{
    static const char *const names[] = {"kubernetes_host",        "kubernetes_ca_cert",   "pem_keys", "issuer",
                                        "disable_iss_validation", "disable_local_ca_jwt", NULL};
    json_t *config;
    int rc = load(req, &config);
    if (rc != OK)
        return rc;
    json_t *data =
        json_pack("{s:b, s:b}", "token_reviewer_jwt_set", json_str(config, "token_reviewer_jwt", "")[0] != '\0',
                  ANNOTATIONS, json_flag(config, ANNOTATIONS, false));
    for (size_t i = 0; names[i] != NULL; i++)
        json_object_set(data, names[i], json_object_get(config, names[i]));
    reply_data(req, data);
    return OK;
}

/* ---- Reaching it ---- */

/*
 * What is not told yet is looked for in a pod, each time: Kubernetes changes the token every hour. One that is there
 * and cannot be read is not as good as none: without the authority whomever this machine trusts would be believed.
 */
static int look_in_pod(struct request *req, const char *path, const char **told)
{
    struct buf text = BUF_INIT;
    struct err err = {0};
    if ((*told)[0] != '\0')
        return OK;
    int rc = file_read(path, POD_FILE_SIZE, &text, &err);
    if (rc == OK)
        *told = arena_strndup(&req->arena, buf_str(&text), text.len);
    buf_close(&text);
    return rc == OK || rc == ERR_NOTFOUND ? OK : fail_with(req, &err);
}

static const char *url_of(struct request *req, const char *host)
{
    size_t len = strlen(host);
    return arena_printf(&req->arena, "%s%.*s", strstr(host, "://") != NULL ? "" : "https://",
                        (int)(len - (host[len - 1] == '/')), host);
}

static int check_pod_token(struct request *req, const char *url)
{
    const struct host_access host = namespace_host_access(req);
    struct err err = {0};
    if (host_check_resource(host, HOST_POD_TOKEN, "using the server's service account token", &err) == OK &&
        (pod_is_own_api(url) || host_check_endpoint(host, url, &err) == OK))
        return OK;
    return fail(req, err.code, "%s; set token_reviewer_jwt or disable_local_ca_jwt", err_text(&err));
}

static int borrow_pod_token(struct request *req, struct cluster_api *api)
{
    if (api->reviewer[0] != '\0')
        return OK;
    int rc = look_in_pod(req, POD_FILES "token", &api->reviewer);
    return rc == OK && api->reviewer[0] != '\0' ? check_pod_token(req, api->host) : rc;
}

int cluster_api_find(struct request *req, struct cluster_api *ret)
{
    json_t *config;
    int rc = load(req, &config);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INTERNAL, "could not load backend configuration");
    if (rc != OK)
        return rc;
    *ret = (struct cluster_api){.host = url_of(req, json_str(config, "kubernetes_host", "")),
                                .ca_pem = json_str(config, "kubernetes_ca_cert", ""),
                                .reviewer = json_str(config, "token_reviewer_jwt", ""),
                                .config = config};
    if (json_flag(config, "disable_local_ca_jwt", false))
        return OK;
    rc = look_in_pod(req, POD_FILES "ca.crt", &ret->ca_pem);
    return rc == OK ? borrow_pod_token(req, ret) : rc;
}

int cluster_api_get(struct request *req, const struct cluster_api *api, const char *token, const char *path,
                    json_t **ret_answer)
{
    const struct fetch fetch = {.url = arena_join(&req->arena, api->host, path, NULL),
                                .bearer = api->reviewer[0] != '\0' ? api->reviewer : token,
                                .ca_pem = api->ca_pem};
    struct err err = {0};
    int status, rc = fetch_json(req, &fetch, &status, ret_answer, &err);
    if (rc != OK)
        return fail_with(req, &err);
    request_own(req, *ret_answer);
    if (status == 404) /* deleted: the cluster confirms tokens for some seconds longer */
        return fail(req, ERR_DENIED, "permission denied");
    if (status == 200 && json_map_at(*ret_answer, "metadata") != NULL)
        return OK;
    return fail(req, ERR_UPSTREAM, "the cluster's API answered with HTTP status %d: %.200s", status,
                json_str(*ret_answer, "message", "the response is not an object of Kubernetes"));
}
