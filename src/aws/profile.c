/* SPDX-License-Identifier: Apache-2.0 */
/* profile.c — reads credentials and the region from the shared files in ~/.aws. */
#include <string.h>

#include "aws/keys_private.h"
#include "base/buf.h"
#include "base/file.h"

/* The value of the last "name = value" in a section; "" if there is none. */
static char *find_setting(struct arena *arena, const char *text, const char *section, const char *name)
{
    const char *header = arena_join(arena, "[", section, "]", NULL);
    char *rest = arena_strdup(arena, text), *found = arena_strdup(arena, "");
    bool is_inside = false;
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (line[0] == '[')
            is_inside = strcmp(aws_trimmed(line), header) == 0;
        else if (is_inside && strcmp(aws_trimmed(strsep(&line, "=")), name) == 0 && line != NULL)
            found = aws_trimmed(line);
    }
    return found;
}

/* "" if the file cannot be read. */
static const char *read_text(struct arena *arena, const char *path)
{
    struct buf text = BUF_INIT;
    bool is_read = file_read(path, AWS_KEYS_TEXT_MAX, &text, NULL) == OK;
    const char *copy = is_read ? arena_strdup(arena, buf_str(&text)) : "";
    buf_close(&text);
    return copy;
}

const char *aws_shared_file(struct arena *arena, const char *variable, const char *name)
{
    const char *in_home = arena_join(arena, aws_env(arena, "HOME", NULL), "/.aws/", name, NULL);
    return aws_first_set(aws_env(arena, variable, NULL), in_home);
}

struct aws_keys aws_profile_keys(struct arena *arena, const char *path, const char *profile)
{
    const char *text = read_text(arena, path);
    return (struct aws_keys){.access_key = find_setting(arena, text, profile, "aws_access_key_id"),
                             .secret_key = find_setting(arena, text, profile, "aws_secret_access_key"),
                             .token = find_setting(arena, text, profile, "aws_session_token")};
}

const char *aws_configured_region(struct arena *arena)
{
    const char *text = read_text(arena, aws_shared_file(arena, "AWS_CONFIG_FILE", "config"));
    const char *profile = aws_first_set(aws_env(arena, "AWS_PROFILE", NULL), "default");
    char *region = find_setting(arena, text, arena_join(arena, "profile ", profile, NULL), "region");
    if (region[0] == '\0')
        region = find_setting(arena, text, profile, "region");
    return strsep(&region, " \t#;"); /* a comment may follow */
}
