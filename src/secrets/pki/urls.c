/* SPDX-License-Identifier: Apache-2.0 */
/* urls.c — where certificates say that their issuer and its lists are to be found (RFC 5280, 4.2.1.13 and 4.2.2.1). */
#include <string.h>

#include "secrets/pki/pki_private.h"

const char *const url_kinds[] = {"issuing_certificates", "crl_distribution_points", "delta_crl_distribution_points",
                                 "ocsp_servers", NULL};

const char *bad_url(const json_t *urls)
{
    json_t *url;
    size_t i;
    json_array_foreach(urls, i, url)
    {
        const char *text = json_string_value(url), *host = strstr(text, "://");
        if (host == NULL || host == text || host[3] == '\0' || host[3] == '/' || strpbrk(text, "{} ") != NULL)
            return text;
    }
    return NULL;
}

bool urls_are_set(const json_t *settings)
{
    for (size_t i = 0; url_kinds[i] != NULL; i++)
        if (json_array_size(json_list_at(settings, url_kinds[i])) > 0)
            return true;
    return false;
}

/* One without any has those of the mount. */
static int find_urls(struct request *req, const json_t *issuer, json_t **ret_urls)
{
    if (urls_are_set(issuer)) {
        *ret_urls = json_copy((json_t *)issuer);
        request_own(req, *ret_urls);
        json_object_set(*ret_urls, "enable_templating", json_object_get(issuer, "enable_aia_url_templating"));
        return OK;
    }
    int rc = mount_get(req, "config/urls", ret_urls);
    if (rc == ERR_NOTFOUND) {
        *ret_urls = json_object();
        rc = OK;
    }
    if (rc == OK)
        request_own(req, *ret_urls);
    return rc;
}

/* Puts what they stand for in the place of {{issuer_id}}, {{cluster_path}} and {{cluster_aia_path}}. */
static int fill_url(struct request *req, const json_t *cluster, const json_t *issuer, const char *url, json_t **ret_url)
{
    const struct {
        const char *name, *value;
    } values[] = {{"{{issuer_id}}", json_str(issuer, "id", "")},
                  {"{{cluster_path}}", json_str(cluster, "path", "")},
                  {"{{cluster_aia_path}}", json_str(cluster, "aia_path", "")}};
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        const char *at;
        while ((at = strstr(url, values[i].name)) != NULL) {
            if (values[i].value[0] == '\0')
                return fail(req, ERR_INVALID,
                            "a URL of this mount contains %s, which has no value: set it in config/cluster",
                            values[i].name);
            url = arena_printf(&req->arena, "%.*s%s%s", (int)(at - url), url, values[i].value,
                               at + strlen(values[i].name));
        }
    }
    *ret_url = json_string(url);
    return OK;
}

static int fill_urls(struct request *req, const json_t *issuer, json_t *urls)
{
    json_t *cluster = NULL, *url, *filled = NULL;
    size_t at;
    int rc = mount_get(req, "config/cluster", &cluster);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    request_own(req, cluster);
    for (size_t i = 0; url_kinds[i] != NULL; i++) {
        json_t *list = json_array();
        json_array_foreach(json_list_at(urls, url_kinds[i]), at, url)
        {
            rc = fill_url(req, cluster, issuer, json_string_value(url), &filled);
            if (rc != OK) {
                json_decref(list);
                return rc;
            }
            json_array_append_new(list, filled);
        }
        json_object_set_new(urls, url_kinds[i], list);
        const char *bad = bad_url(list); /* a template could not be checked before */
        if (bad != NULL)
            return fail(req, ERR_INVALID, "error validating templated %s; invalid URI: %.256s", url_kinds[i], bad);
    }
    return OK;
}

/* It is no more than a warning: config/cluster, which templates need, may come later. */
int urls_warn(struct request *req, const json_t *issuer, const json_t *config)
{
    json_t *urls = json_copy((json_t *)config);
    request_own(req, urls);
    int rc = fill_urls(req, issuer, urls);
    if (rc != ERR_INVALID)
        return rc;
    reply_warn(req, "issuance may fail: %s", err_text(&req->err));
    req->err = (struct err){0};
    return OK;
}

int issuer_urls(struct request *req, const json_t *issuer, json_t **ret_urls)
{
    int rc = find_urls(req, issuer, ret_urls);
    if (rc != OK || !json_flag(*ret_urls, "enable_templating", false))
        return rc;
    if (issuer != NULL)
        return fill_urls(req, issuer, *ret_urls);
    json_object_clear(*ret_urls); /* a new root has no id yet, and nobody looks for what is above it */
    return OK;
}
