/* SPDX-License-Identifier: Apache-2.0 */
#include "sys/replication.h"

#include "base/json.h"
#include "core/engine/request.h"
#include "core/node/site/site.h"

#define OPERATION_TOKEN                                                                                                \
    "dr_operation_token", FIELD_SECRET, "At a secondary site: the token to use instead of the header's."
#define CLUSTER_ADDR "primary_cluster_addr", FIELD_STRING, "Has no effect: sites use each other's API addresses."

const struct field sys_site_link_fields[] = {
    {"link", FIELD_STRING, "The ID of the link between the two sites."},
    {"message", FIELD_STRING, "The encrypted message, in base64."},
    {0},
};

const struct field sys_primary_enable_fields[] = {{CLUSTER_ADDR}, {0}};
const struct field sys_operation_fields[] = {{OPERATION_TOKEN}, {0}};

const struct field sys_secondary_token_fields[] = {
    {"id", FIELD_STRING,
     "A name for the secondary. Whoever uses the token replaces an earlier secondary of this name."},
    {"ttl", FIELD_DURATION, "How long the token can be used. Default: 30m."},
    {0},
};

const struct field sys_revoke_secondary_fields[] = {{"id", FIELD_STRING, "The name of the secondary."}, {0}};

const struct field sys_demote_fields[] = {
    {"successor", FIELD_STRING, "The secondary that may be promoted without force. Default: the only one."},
    {0},
};

const struct field sys_secondary_join_fields[] = {
    {"token", FIELD_SECRET, "The primary's activation token."},
    {"primary_api_addr", FIELD_LINE,
     "An address to try before those of the primary's nodes, such as its load balancer."},
    {"ca_cert", FIELD_STRING, "The CA certificates that verify the primary, in PEM. Default: those of the system."},
    {"ca_file", FIELD_STRING, "A file on this site's leader with those certificates. It is read once."},
    {"ca_path", FIELD_STRING, "A directory on each of this site's nodes with those certificates."},
    {"client_cert_file", FIELD_STRING, "A file on each of this site's nodes with a TLS client certificate."},
    {"client_key_file", FIELD_STRING, "A file on each of this site's nodes with that certificate's key."},
    {"replace", FIELD_BOOL, "Whether to replace data that is unrelated to the primary's. Default: false."},
    {OPERATION_TOKEN},
    {0},
};

const struct field sys_promote_fields[] = {
    {"force", FIELD_BOOL, "Whether to promote although the primary has not handed over. Default: false."},
    {OPERATION_TOKEN},
    {CLUSTER_ADDR},
    {0},
};

int sys_replication_dr_status(struct request *req)
{
    json_t *status;
    int rc = site_status(req->core, &status, &req->err);
    if (rc == OK)
        reply_data(req, status);
    return rc;
}

/* Both forms that clients of Vault read. */
int sys_replication_status(struct request *req)
{
    json_t *status;
    int rc = site_status(req->core, &status, &req->err);
    if (rc == OK)
        reply_data(req, json_pack("{s:s, s:o, s:{s:s}}", "mode", json_str(status, "mode", ""), "dr", status,
                                  "performance", "mode", "disabled"));
    return rc;
}

static void warn_of_cluster_addr(struct request *req)
{
    if (field_str(req, "primary_cluster_addr", "")[0] != '\0')
        reply_warn(req, "primary_cluster_addr has no effect: sites use each other's API addresses");
}

int sys_primary_enable(struct request *req)
{
    warn_of_cluster_addr(req);
    return site_enable_primary(req);
}

int sys_promote(struct request *req)
{
    warn_of_cluster_addr(req);
    return site_promote(req);
}
