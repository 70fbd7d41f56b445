/* SPDX-License-Identifier: Apache-2.0 */
/*
 * account.c — finds the credentials for the AWS account that a lease was issued in.
 *
 * IAM's calls name no account. If config/root leads to another one than it did, IAM would report a live user as not
 * found, or change a user or role of the same name. So the replaced configuration is kept for as long as leases of it
 * can exist.
 *
 *   former-config   {"configs": [...]}: values of config/root, the newest first, each with the time "replaced"
 */
#include <stdio.h>
#include <string.h>

#include "aws/keys.h"
#include "base/json.h"
#include "base/str.h"
#include "core/engine/lease.h"
#include "secrets/aws/aws_private.h"

#define FORMER_PATH "former-config"
#define FORMER_MAX  8
#define LATE_S      86400 /* after the last lease has expired: for retries, and to remove deny policies */

const char *aws_account_of_arn(struct request *req, const char *arn)
{
    char account[AWS_ACCOUNT_SIZE];
    return sscanf(arn, "arn:%*[^:]:iam::%12[0-9]", account) == 1 ? arena_strdup(&req->arena, account) : "";
}

const char *aws_account_of_key(struct request *req, const char *key_id)
{
    char account[AWS_ACCOUNT_SIZE];
    bool is_of_aws = str_starts_with(key_id, "AKIA") || str_starts_with(key_id, "ASIA");
    return is_of_aws && aws_key_account(key_id, account) ? arena_strdup(&req->arena, account) : "";
}

const char *aws_account_of_config(struct request *req, const json_t *config)
{
    const char *arn = json_str(config, "role_arn", "");
    return *arn != '\0' ? aws_account_of_arn(req, arn) : aws_account_of_key(req, json_str(config, "access_key", ""));
}

static bool is_same(const char *account, const char *other)
{
    return *account != '\0' && strcmp(account, other) == 0;
}

/* ---- Former configurations ---- */

static int load_formers(struct request *req, json_t **ret_configs)
{
    json_t *record;
    int rc = mount_get_settings(req, FORMER_PATH, "{\"configs\": []}", &record);
    if (rc == OK)
        *ret_configs = json_list_at(record, "configs");
    return rc;
}

static int store_formers(struct request *req, json_t *configs)
{
    return json_array_size(configs) > 0 ? mount_put_new(req, FORMER_PATH, json_pack("{s:O}", "configs", configs))
                                        : mount_delete(req, FORMER_PATH);
}

static void drop_account(struct request *req, json_t *configs, const char *account)
{
    for (size_t i = json_array_size(configs); i-- > 0;)
        if (is_same(account, aws_account_of_config(req, json_array_get(configs, i))))
            json_array_remove(configs, i);
}

static bool may_change_account(struct request *req, const json_t *former, const json_t *config)
{
    return !is_same(aws_account_of_config(req, former), aws_account_of_config(req, config)) &&
           (!json_str_is(config, "access_key", json_str(former, "access_key", "")) ||
            strcmp(json_str(config, "role_arn", ""), json_str(former, "role_arn", "")) != 0);
}

int aws_former_keep(struct request *req, json_t *former, const json_t *config)
{
    json_t *configs;
    bool has_leases = false;
    int rc = may_change_account(req, former, config) ? lease_is_any_below(req, req->mount->path, &has_leases) : OK;
    if (rc != OK || !has_leases || (rc = load_formers(req, &configs)) != OK)
        return rc;
    drop_account(req, configs, aws_account_of_config(req, config));
    drop_account(req, configs, aws_account_of_config(req, former));
    json_object_set_new(former, "replaced", json_integer(request_time_s(req)));
    json_array_insert(configs, 0, former);
    json_array_remove(configs, FORMER_MAX);
    reply_warn(req, "if the new credentials lead to another AWS account, the existing leases of this mount are revoked "
                    "with the former ones. Keep those valid until the leases have ended");
    return store_formers(req, configs);
}

int aws_former_tidy(struct request *req)
{
    json_t *configs;
    bool has_leases;
    int64_t needless_s = request_time_s(req) - mount_max_ttl_s(req, req->mount) - LATE_S;
    int rc = load_formers(req, &configs);
    if (rc != OK || json_array_size(configs) == 0 ||
        (rc = lease_is_any_below(req, req->mount->path, &has_leases)) != OK)
        return rc;
    size_t n_before = json_array_size(configs);
    for (size_t i = n_before; i-- > 0;)
        if (!has_leases || json_int(json_array_get(configs, i), "replaced", 0) < needless_s)
            json_array_remove(configs, i);
    return json_array_size(configs) < n_before ? store_formers(req, configs) : OK;
}

/* ---- Clients ---- */

/* ERR_NOTFOUND, without a message, if STS names another account. */
static int check_account(struct request *req, struct aws_client *client, const char *account)
{
    struct aws_answer answer;
    struct err err = {0};
    int rc = aws_call(client, AWS_STS, "GetCallerIdentity", NULL, 0, &answer, &err);
    if (rc != OK)
        rc = aws_fail(req, arena_printf(&req->arena, "reaching the account %s", account), &err);
    else if (!is_same(account, aws_xml_text(answer.xml, "GetCallerIdentityResult/Account")))
        rc = ERR_NOTFOUND;
    aws_answer_close(&answer);
    return rc;
}

static int open_if_in(struct request *req, const json_t *config, const char *account, struct aws_client **ret_client)
{
    struct aws_client *client;
    bool is_former = json_object_get(config, "replaced") != NULL;
    const char *its = aws_account_of_config(req, config);
    if (is_former && *its != '\0' && !is_same(its, account))
        return ERR_NOTFOUND;
    int rc = aws_client_open(req, config, &client);
    if (rc != OK)
        return rc;
    if (is_former && !aws_client_is_temporary(client)) /* it must not follow to the mount's present key */
        aws_client_on_refused_key(client, NULL, NULL);
    if ((rc = check_account(req, client, account)) == OK)
        *ret_client = client;
    else
        aws_client_free(client);
    return rc;
}

int aws_client_in_account(struct request *req, const char *account, struct aws_client **ret_client)
{
    struct err failure = {0};
    json_t *configs, *present;
    int rc = load_formers(req, &configs);
    if (rc != OK || (rc = aws_config_get(req, &present)) != OK)
        return rc;
    json_array_insert(configs, 0, present);
    for (size_t i = 0; i < json_array_size(configs); i++) {
        req->err = (struct err){0};
        if ((rc = open_if_in(req, json_array_get(configs, i), account, ret_client)) == OK)
            return OK;
        if (rc != ERR_NOTFOUND)
            err_set(&failure, rc, "%s", err_text(&req->err));
    }
    if (failure.code != OK)
        return fail_with(req, &failure);
    return fail(req, ERR_INVALID, "it belongs to the account %s, and config/root leads to another", account);
}

/*
 * Whether the client may be in another account than `account`, judged by its access key or, if that does not tell, by
 * whether the mount has former configurations.
 */
static bool may_be_elsewhere(struct request *req, struct aws_client *client, const json_t *formers, const char *account)
{
    const char *its = aws_account_of_key(req, aws_client_access_key(client));
    return *account != '\0' && (*its != '\0' ? !is_same(its, account) : json_array_size(formers) > 0);
}

int aws_client_for_user(struct request *req, const char *account, struct aws_client **ret_client)
{
    struct aws_client *client;
    json_t *formers;
    int rc = load_formers(req, &formers);
    if (rc != OK || (rc = aws_client_of_mount(req, &client)) != OK)
        return rc;
    if (account == NULL)
        account = aws_account_of_config(req, json_array_get(formers, json_array_size(formers) - 1));
    if (!may_be_elsewhere(req, client, formers, account)) {
        *ret_client = client;
        return OK;
    }
    aws_client_free(client);
    return aws_client_in_account(req, account, ret_client);
}
