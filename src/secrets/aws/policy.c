/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "secrets/aws/aws_private.h"

#define POLICY_MAX  131072
#define COUNTED_MAX 2048 /* of a user's policies, and of a session's; in characters, blanks left out */

/* Drops blanks outside of strings; the order and spelling of everything else stay. */
static void drop_blanks(const char *text, struct buf *out)
{
    bool in_string = false;
    for (; *text != '\0'; text++) {
        if (!in_string && strchr(" \t\r\n", *text) != NULL)
            continue;
        buf_put_u8(out, (uint8_t)*text);
        if (*text == '\\' && in_string)
            buf_put_u8(out, (uint8_t) * ++text);
        else if (*text == '"')
            in_string = !in_string;
    }
}

static size_t count_characters(const char *text)
{
    size_t n = 0;
    for (; *text != '\0'; text++)
        n += strchr(" \t\r\n", *text) == NULL && ((unsigned char)*text & 0xc0) != 0x80;
    return n;
}

/* "PolicyVersion.Document": where the policy is in what `aws iam get-policy-version` and its like print; or NULL. */
static const char *find_policy_in(struct arena *arena, const json_t *object, int depth)
{
    const char *name, *below;
    json_t *value;
    json_object_foreach((json_t *)object, name, value)
    {
        if (json_object_get(value, "Statement") != NULL)
            return name;
        if (depth > 0 && (below = find_policy_in(arena, value, depth - 1)) != NULL)
            return arena_join(arena, name, ".", below, NULL);
    }
    return NULL;
}

/* What IAM would refuse only when somebody asks for credentials. */
static int check(struct arena *arena, const json_t *policy, const char *text, size_t reserved, struct err *err)
{
    if (!json_is_object(policy))
        return err_set(err, ERR_INVALID, "policy_document is not a JSON object");
    const char *place = json_object_get(policy, "Statement") == NULL ? find_policy_in(arena, policy, 1) : NULL;
    if (place != NULL)
        return err_set(err, ERR_INVALID, "policy_document has a policy in it, and is none: give what is in %s alone",
                       place);
    size_t n = count_characters(text);
    if (n + reserved > COUNTED_MAX)
        return err_set(
            err, ERR_INVALID,
            "policy_document has %zu characters without blanks, and AWS takes %zu%s: make a managed policy of it, "
            "and name that in policy_arns",
            n, COUNTED_MAX - reserved, reserved > 0 ? " beside the policy of expires_in_aws" : "");
    return OK;
}

int aws_policy_compact(struct arena *arena, const char *text, size_t reserved, const char **ret_text, struct err *err)
{
    struct buf out = BUF_INIT;
    json_t *policy;
    if (strlen(text) > POLICY_MAX)
        return err_set(err, ERR_INVALID, "policy_document is longer than %d bytes", POLICY_MAX);
    int rc = json_parse(text, strlen(text), &policy, err);
    if (rc != OK) {
        err_wrap(err, "policy_document is not JSON");
        return rc;
    }
    rc = check(arena, policy, text, reserved, err);
    json_decref(policy);
    if (rc != OK)
        return rc;
    drop_blanks(text, &out);
    *ret_text = arena_strdup(arena, buf_str(&out));
    buf_close(&out);
    return OK;
}
