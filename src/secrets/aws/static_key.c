/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_key.c — the access keys of a static role's user.
 *
 * AWS tells the secret of a key once, and lets a user have two keys. So the one that counts is never touched: all
 * others are deleted, among them what a change that was cut short has left; then one is made, and counts once it is
 * stored. Programs have until the next change to take it over.
 */
#include <string.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "core/engine/event_outcome.h"
#include "core/engine/rotation.h"
#include "secrets/aws/aws_private.h"

struct holder {
    struct aws_client *client;
    const char *username;
    const char *kept; /* the key that counts; or "" */
};

static int open_holder(struct request *req, const json_t *role, struct holder *ret)
{
    *ret = (struct holder){.username = json_str(role, "username", ""), .kept = json_str(role, "access_key", "")};
    return aws_client_of_mount(req, &ret->client);
}

static int find_id(struct request *req, const struct holder *holder, const char **ret_id)
{
    struct aws_answer answer;
    struct err err = {0};
    int rc = aws_call_user(holder->client, "GetUser", holder->username, NULL, NULL, &answer, &err);
    if (rc == OK)
        *ret_id = arena_strdup(&req->arena, aws_xml_text(answer.xml, "GetUserResult/User/UserId"));
    aws_answer_close(&answer);
    return rc == OK ? OK : aws_fail(req, "looking up the IAM user", &err);
}

/* Whoever replaces the keys of the user that he calls AWS as has locked himself out. */
static int check_not_own(const struct holder *holder, const char *id, struct err *err)
{
    if (strcmp(id, aws_client_access_key(holder->client)) != 0)
        return OK;
    return err_set(err, ERR_INVALID,
                   "%s is the user whose key this server itself uses for AWS: config/rotate-root replaces that, and a "
                   "static role would lock the server out",
                   holder->username);
}

/* ---- Taking over ---- */

/* The user's present key stays for one more period. Of two, that is the active one; if both are alike, the newer. */
static int find_key_in_use(struct request *req, const struct holder *holder, json_t *role)
{
    struct aws_answer answer;
    struct err err = {0};
    const char *id, *best_created = "";
    bool best_is_active = false;
    int rc = aws_call_user(holder->client, "ListAccessKeys", holder->username, NULL, NULL, &answer, &err);
    for (size_t i = 0; rc == OK && (id = aws_xml_member(answer.xml, AWS_KEYS_PATH, i, "AccessKeyId")) != NULL; i++) {
        const char *created = aws_xml_member(answer.xml, AWS_KEYS_PATH, i, "CreateDate");
        bool is_active = strcmp(aws_xml_member(answer.xml, AWS_KEYS_PATH, i, "Status"), "Active") == 0;
        rc = check_not_own(holder, id, &err);
        if (is_active != best_is_active ? best_is_active : strcmp(created, best_created) < 0)
            continue;
        best_created = created;
        best_is_active = is_active;
        json_object_set_new(role, "access_key", json_string(id));
    }
    aws_answer_close(&answer);
    return rc == OK ? OK : aws_fail(req, "taking over the access keys", &err);
}

int aws_static_take_over(struct request *req, json_t *role)
{
    struct holder holder;
    const char *id;
    int rc = open_holder(req, role, &holder);
    if (rc == OK)
        rc = find_id(req, &holder, &id);
    if (rc == OK) {
        json_object_set_new(role, "id", json_string(id));
        rc = find_key_in_use(req, &holder, role);
    }
    aws_client_free(holder.client);
    return rc;
}

/* ---- Replacing ---- */

static int delete_key(const struct holder *holder, const char *id, struct err *err)
{
    int rc = check_not_own(holder, id, err);
    if (rc == OK)
        rc = aws_call_user(holder->client, "DeleteAccessKey", holder->username, "AccessKeyId", id, NULL, err);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int delete_others(void *arg, struct err *err)
{
    const struct holder *holder = arg;
    struct aws_answer answer;
    const char *id;
    int rc = aws_call_user(holder->client, "ListAccessKeys", holder->username, NULL, NULL, &answer, err);
    for (size_t i = 0; rc == OK && (id = aws_xml_member(answer.xml, AWS_KEYS_PATH, i, "AccessKeyId")) != NULL; i++)
        if (strcmp(id, holder->kept) != 0)
            rc = delete_key(holder, id, err);
    aws_answer_close(&answer);
    return rc;
}

struct change {
    const char *name;
    const json_t *role;
    struct holder *holder;
    struct aws_user_made made;
};

static int apply(struct request *req, void *arg)
{
    struct change *change = arg;
    struct holder *holder = change->holder;
    struct err err = {0};
    int rc = delete_others(holder, &err);
    if (rc == OK)
        rc = aws_key_make(holder->client, holder->username, delete_others, holder, &change->made, &err);
    (void)failpoint("aws.after_static_key");
    return rc == OK ? OK : aws_fail(req, "replacing the access key", &err);
}

static int try_new(struct request *req, void *arg)
{
    struct change *change = arg;
    return aws_try_new_key(req, change->holder->client, buf_str(&change->made.access_key),
                           buf_str(&change->made.secret_key), false);
}

static int activate(struct request *req, void *arg)
{
    struct change *change = arg;
    struct aws_user_made *made = &change->made;
    json_t *role;
    int rc = aws_static_load(req, change->name, json_int(change->role, "number", 0), &role);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "the static role was deleted while its key was being created");
    if (rc != OK)
        return rc;
    json_object_set(role, "former_key", aws_static_has_key(role) ? json_object_get(role, "access_key") : json_null());
    json_object_set_new(role, "access_key", json_string(buf_str(&made->access_key)));
    json_object_set_new(role, "secret_key", json_string(buf_str(&made->secret_key)));
    json_object_set_new(role, "rotated", json_integer(request_time_s(req)));
    return event_if_ok(req, aws_static_store(req, change->name, role), "aws/rotate", "static-creds/", change->name);
}

/* With a new client, since the present one signs with that key. If this fails, the next rotation deletes it. */
static void delete_unused(struct request *req, struct change *change)
{
    const struct err cause = req->err;
    struct err err = {0};
    aws_client_free(change->holder->client);
    if (open_holder(req, change->role, change->holder) == OK)
        (void)!delete_key(change->holder, buf_str(&change->made.access_key), &err);
    req->err = cause;
}

static int replace_key(struct request *req, const char *name, const json_t *role, struct holder *holder)
{
    static const struct rotation_steps steps = {.apply = apply, .try_new = try_new, .activate = activate};
    struct change change = {.name = name, .role = role, .holder = holder};
    int rc = rotation_run(req, &steps, &change);
    if (rc != OK && change.made.access_key.len > 0)
        delete_unused(req, &change);
    buf_close(&change.made.access_key);
    buf_close(&change.made.secret_key);
    return rc;
}

int aws_static_rotate(struct request *req, const char *name, const json_t *role)
{
    struct holder holder;
    const char *id;
    int rc = open_holder(req, role, &holder);
    if (rc == OK)
        rc = find_id(req, &holder, &id);
    if (rc == OK && strcmp(id, json_str(role, "id", "")) != 0)
        rc = fail(req, ERR_INVALID,
                  "the IAM user %s was deleted and created again: delete this static role, and write it again",
                  holder.username);
    if (rc == OK)
        rc = replace_key(req, name, role, &holder);
    aws_client_free(holder.client);
    return event_if_failed(req, rc, "aws/rotate", "static-creds/", name);
}

/* ---- Letting go ---- */

int aws_static_let_go(struct request *req, const json_t *role)
{
    const char *ours[] = {json_str(role, "former_key", ""),
                          aws_static_has_key(role) ? json_str(role, "access_key", "") : ""};
    struct holder holder;
    struct err err = {0};
    int rc = open_holder(req, role, &holder);
    for (size_t i = 0; rc == OK && i < 2; i++)
        if (ours[i][0] != '\0' && delete_key(&holder, ours[i], &err) != OK)
            rc = aws_fail(req, "deleting the access keys", &err);
    aws_client_free(holder.client);
    return rc;
}
