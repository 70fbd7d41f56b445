/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_role.c — an IAM user who was there before and stays, and whose access key is replaced every now and then.
 *
 *   static-roles/<name>   "username" and his "id", "rotation_period", "rotated", "access_key", "secret_key",
 *                         "former_key" if it was ours, "lease", and the "number" that tells it from others of its name
 *
 * When the next key is due is kept by the lease, which comes round (lease_come_again()): so the leader makes it,
 * whoever that is, and again and again until it has worked.
 */
#include <string.h>

#include "base/json.h"
#include "base/text.h"
#include "core/engine/lease.h"
#include "core/engine/record.h"
#include "core/engine/request.h"
#include "secrets/aws/aws_private.h"

#define PERIOD_S_MIN 60

const struct field aws_static_fields[] = {
    {"username", FIELD_LINE, "Name of an existing IAM user; cannot be changed later."},
    {"rotation_period", FIELD_DURATION, "Time between rotations of the access key; at least 1m."},
    {0},
};

static const struct record_kind role_records = {.dir = "static-roles/"};

int aws_static_load(struct request *req, const char *name, int64_t number, json_t **ret_role)
{
    int rc = record_load(req, &role_records, name, ret_role);
    if (rc != OK)
        return rc;
    return number == 0 || json_int(*ret_role, "number", 0) == number ? OK : ERR_NOTFOUND;
}

int aws_static_store(struct request *req, const char *name, const json_t *role)
{
    return record_save(req, &role_records, name, role);
}

bool aws_static_has_key(const json_t *role)
{
    return json_str(role, "secret_key", "")[0] != '\0';
}

static int64_t end_s(const json_t *role)
{
    return json_int(role, "rotated", 0) + json_int(role, "rotation_period", 0);
}

/* ---- The lease ---- */

static json_t *lease_data(const char *name, const json_t *role)
{
    return json_pack("{s:s, s:s, s:I}", "type", "static_role", "name", name, "number", json_int(role, "number", 0));
}

int aws_static_revoke(struct request *req, const json_t *data)
{
    const char *name = json_str(data, "name", "");
    json_t *role;
    int rc = aws_static_load(req, name, json_int(data, "number", 0), &role);
    if (rc == ERR_NOTFOUND || req->mount->is_disabled)
        return OK;
    if (rc != OK)
        return rc;
    int64_t left_s = end_s(role) - request_time_s(req);
    if (left_s <= 0) {
        left_s = json_int(role, "rotation_period", 0);
        rc = aws_static_rotate(req, name, role);
    }
    if (rc == OK)
        lease_come_again(req, left_s);
    return rc;
}

static struct lease_terms terms_of(const json_t *role)
{
    return (struct lease_terms){.ttl_s = json_int(role, "rotation_period", 0), .comes_round = true};
}

/* ---- Writing ---- */

int aws_static_exists(struct request *req, bool *ret_exists)
{
    return record_exists(req, &role_records, ret_exists);
}

static int take_given(struct request *req, json_t *role)
{
    const char *former = json_str(role, "username", ""), *username = field_str(req, "username", former);
    int64_t period_s = field_int(req, "rotation_period", json_int(role, "rotation_period", 0));
    if (username[0] == '\0')
        return fail(req, ERR_INVALID, "missing \"username\" parameter");
    if (former[0] != '\0' && strcmp(username, former) != 0)
        return fail(req, ERR_INVALID, "the username of a static role cannot be changed");
    if (period_s < PERIOD_S_MIN)
        return fail(req, ERR_INVALID, "rotation_period must be a minute or more");
    json_object_set_new(role, "username", json_string(username));
    json_object_set_new(role, "rotation_period", json_integer(period_s));
    return OK;
}

/* What AWS has refused is not there; what it may have done is gone on with by the lease. */
static int give_up(struct request *req, const char *name, const json_t *role, int rc)
{
    struct err said = req->err;
    json_t *stored;
    if (rc != ERR_INVALID)
        (void)!lease_abandon(req);
    else if (aws_static_load(req, name, json_int(role, "number", 0), &stored) != OK ||
             (mount_delete(req, record_path(req, &role_records, name)) == OK && request_commit(req) == OK))
        (void)!lease_cancel(req);
    req->err = said;
    return rc;
}

/* Of two, each would delete the other's key. By his id a user is told from another of his name. */
static int check_alone(struct request *req, const json_t *role)
{
    json_t *names, *name, *other;
    size_t i;
    int rc = mount_list(req, "static-roles/", &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    json_array_foreach(names, i, name)
    {
        rc = aws_static_load(req, json_string_value(name), 0, &other);
        if (rc != OK)
            return rc;
        if (strcmp(json_str(other, "id", ""), json_str(role, "id", "")) == 0)
            return fail(req, ERR_INVALID, "the static role %s takes care of %s already", json_string_value(name),
                        json_str(role, "username", ""));
    }
    return OK;
}

/* The role and its lease are there before its first key: whatever dies in between, there will be one. */
static int create(struct request *req, const char *name, json_t *role)
{
    json_object_set_new(role, "number", json_integer(request_time_ns(req)));
    int rc = aws_static_take_over(req, role);
    if (rc == OK)
        rc = check_alone(req, role);
    const struct lease_terms terms = terms_of(role);
    if (rc == OK)
        rc = lease_begin_rounds(req, &terms, lease_data(name, role), role);
    if (rc == OK)
        rc = aws_static_store(req, name, role);
    if (rc == OK)
        rc = request_commit(req);
    if (rc != OK)
        return rc;
    rc = aws_static_rotate(req, name, role);
    if (rc != OK)
        return give_up(req, name, role, rc);
    rc = lease_activate(req);
    lease_hide(req); /* nobody else has to know of it */
    return rc;
}

/* The lease may have been put off for longer than a key counts now. Before the first key it is somebody's at work. */
static int change(struct request *req, const char *name, json_t *role)
{
    const struct lease_terms terms = terms_of(role);
    int rc = aws_static_has_key(role) ? lease_look_again(req, &terms, lease_data(name, role), role) : OK;
    return rc == OK ? aws_static_store(req, name, role) : rc;
}

static void reply_role(struct request *req, const json_t *role)
{
    reply_data(req, json_pack("{s:s, s:O, s:O, s:O}", "name", capture(req, "name"), "id", json_object_get(role, "id"),
                              "username", json_object_get(role, "username"), "rotation_period",
                              json_object_get(role, "rotation_period")));
}

int aws_static_write(struct request *req)
{
    const char *name = capture(req, "name");
    json_t *role;
    int rc = aws_static_load(req, name, 0, &role);
    bool is_new = rc == ERR_NOTFOUND;
    if (rc != OK && !is_new)
        return rc;
    if (is_new) {
        role = json_object();
        request_own(req, role);
    }
    rc = take_given(req, role);
    if (rc == OK)
        rc = is_new ? create(req, name, role) : change(req, name, role);
    if (rc == OK)
        reply_role(req, role);
    return rc;
}

/* ---- The rest ---- */

int aws_static_read(struct request *req)
{
    json_t *role;
    int rc = aws_static_load(req, capture(req, "name"), 0, &role);
    if (rc == OK)
        reply_role(req, role);
    return rc;
}

int aws_static_list(struct request *req)
{
    return record_list(req, &role_records, NULL);
}

int aws_static_delete(struct request *req)
{
    const char *name = capture(req, "name");
    json_t *role;
    int rc = aws_static_load(req, name, 0, &role);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = aws_static_let_go(req, role);
    if (rc == OK)
        rc = lease_forget(req, json_str(role, "lease", ""));
    return rc == OK ? mount_delete(req, record_path(req, &role_records, name)) : rc;
}

int aws_static_creds(struct request *req)
{
    json_t *role;
    int rc = aws_static_load(req, capture(req, "name"), 0, &role);
    if (rc != OK)
        return rc;
    if (!aws_static_has_key(role))
        return fail(req, ERR_INVALID, "the first key of %s is not there yet", json_str(role, "username", ""));
    reply_data(req, json_pack("{s:O, s:O, s:o}", "access_key", json_object_get(role, "access_key"), "secret_key",
                              json_object_get(role, "secret_key"), "expiration", text_time(end_s(role) * 1000000000)));
    return OK;
}
