/* SPDX-License-Identifier: Apache-2.0 */
/* keys.c — the places where keys may be, in their order. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "aws/keys_private.h"
#include "aws/session_cache.h"
#include "base/buf.h"
#include "base/file.h"

#define SPARE_S 30 /* keys that count for so long still are of use, if there are no others */

bool aws_keys_are_whole(const struct aws_keys *keys)
{
    return keys->access_key[0] != '\0' && keys->secret_key[0] != '\0';
}

char *aws_trimmed(char *text)
{
    while (isspace((unsigned char)*text))
        text++;
    for (size_t len = strlen(text); len > 0 && isspace((unsigned char)text[len - 1]);)
        text[--len] = '\0';
    return text;
}

const char *aws_env(struct arena *arena, const char *name, const char *old_name)
{
    const char *value = getenv(name);
    if (value == NULL || value[0] == '\0')
        value = old_name != NULL ? getenv(old_name) : NULL;
    return value != NULL ? aws_trimmed(arena_strdup(arena, value)) : "";
}

/* ---- The environment, and ~/.aws/credentials ---- */

/* One half alone is a mistake, not a reason to be somebody else. */
static int check_halves(const struct aws_keys *keys, const char *place, struct err *err)
{
    if (aws_keys_are_whole(keys))
        return OK;
    if (keys->access_key[0] == '\0' && keys->secret_key[0] == '\0')
        return ERR_NOTFOUND;
    return err_set(err, ERR_INVALID, "%s has an AWS access key without its secret key, or the other way round", place);
}

static int find_in_env(struct arena *arena, struct aws_keys *ret, struct err *err)
{
    *ret = (struct aws_keys){.access_key = aws_env(arena, "AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"),
                             .secret_key = aws_env(arena, "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"),
                             .token = aws_env(arena, "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN")};
    return check_halves(ret, "the environment", err);
}

/* "name = value" */
static void take_setting(char *line, struct aws_keys *ret)
{
    char *value = strchr(line, '=');
    if (value == NULL)
        return;
    *value++ = '\0';
    const char *name = aws_trimmed(line);
    const struct {
        const char *name, **place;
    } known[] = {{"aws_access_key_id", &ret->access_key},
                 {"aws_secret_access_key", &ret->secret_key},
                 {"aws_session_token", &ret->token}};
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strcmp(name, known[i].name) == 0)
            *known[i].place = aws_trimmed(value);
}

static int find_in_file(struct arena *arena, struct aws_keys *ret, struct err *err)
{
    const char *path = aws_env(arena, "AWS_SHARED_CREDENTIALS_FILE", NULL),
               *profile = aws_env(arena, "AWS_PROFILE", NULL);
    const char *section = arena_join(arena, "[", profile[0] != '\0' ? profile : "default", "]", NULL);
    struct buf text = BUF_INIT;
    bool is_inside = false;
    *ret = (struct aws_keys){.access_key = "", .secret_key = "", .token = ""};
    if (path[0] == '\0')
        path = arena_join(arena, aws_env(arena, "HOME", NULL), "/.aws/credentials", NULL);
    char *rest = file_read(path, AWS_KEYS_TEXT_MAX, &text, NULL) == OK ? arena_strdup(arena, buf_str(&text)) : NULL;
    buf_close(&text);
    for (char *line = strsep(&rest, "\n"); line != NULL; line = strsep(&rest, "\n")) {
        if (line[0] == '[')
            is_inside = strcmp(aws_trimmed(line), section) == 0;
        else if (is_inside && line[0] != '#')
            take_setting(line, ret);
    }
    return check_halves(ret, path, err);
}

/* ---- The order ---- */

/* https://docs.aws.amazon.com/sdkref/latest/guide/standardized-credentials.html */
static const struct place {
    const char *name;
    int (*find)(struct arena *arena, struct aws_keys *ret, struct err *err);
} places[] = {{"environment", find_in_env},
              {"pod", aws_keys_of_pod},
              {"file", find_in_file},
              {"container", aws_keys_of_container},
              {"instance", aws_keys_of_instance}};

struct search {
    const struct place *place;
    struct arena *arena;
};

static int fetch(void *arg, struct aws_keys *ret, struct err *err)
{
    const struct search *search = arg;
    return search->place->find(search->arena, ret, err);
}

static int find_in(const struct place *place, struct arena *arena, const char *refused, struct aws_keys *ret,
                   struct err *err)
{
    struct err why = {0};
    int rc = aws_session_get(arena, place->name, refused, fetch, &(struct search){place, arena}, ret, &why);
    if (rc == OK || aws_session_cached(arena, place->name, SPARE_S, ret))
        return OK;
    return rc == ERR_NOTFOUND ? rc : err_set(err, rc, "%s", err_text(&why));
}

int aws_keys_replace(struct arena *arena, const char *refused, struct aws_keys *ret, struct err *err)
{
    int rc = ERR_NOTFOUND;
    for (size_t i = 0; rc == ERR_NOTFOUND && i < sizeof places / sizeof places[0]; i++)
        rc = find_in(&places[i], arena, refused, ret, err);
    if (rc != ERR_NOTFOUND)
        return rc;
    return err_set(err, ERR_INVALID,
                   "no AWS credentials: none are configured, and there are neither AWS_ACCESS_KEY_ID and "
                   "AWS_SECRET_ACCESS_KEY, nor AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, nor ~/.aws/credentials, "
                   "nor a role of this container or instance");
}

int aws_keys_find(struct arena *arena, struct aws_keys *ret, struct err *err)
{
    return aws_keys_replace(arena, NULL, ret, err);
}
