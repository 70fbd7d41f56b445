/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/aws_profile.h"

#include <string.h>
#include <strings.h>

#include "base/file.h"
#include "base/utf8.h"

#define FILE_BYTES_MAX (16u << 20)

static char *read_file(struct cli *cli, const char *variable, const char *fallback)
{
    const char *given = getenv(variable), *home = getenv("HOME"),
               *path = given != NULL && *given != '\0' ? given : fallback;
    struct buf text = BUF_INIT;
    char *copy = NULL;
    if (strncmp(path, "~/", 2) == 0 && home != NULL)
        path = cli_printf(cli, "%s%s", home, path + 1);
    if (file_read(path, FILE_BYTES_MAX, &text, NULL) == OK)
        copy = arena_strdup(&cli->arena, buf_str(&text) + utf8_mark_size(buf_str(&text), text.len));
    buf_close(&text);
    return copy;
}

static bool is_section_of(struct cli *cli, char *header, const char *prefix, const char *profile)
{
    const char *name = cli_trim(cli, strsep(&header, "]"), "[");
    return strncmp(name, prefix, strlen(prefix)) == 0 &&
           strcmp(cli_trim(cli, name + strlen(prefix), "\"'"), profile) == 0;
}

/* A line that is indented more than the setting before it belongs to that setting. */
static const char *find_region(struct cli *cli, char *text, const char *prefix, const char *profile)
{
    size_t setting_indent = SIZE_MAX;
    bool is_inside = false;
    for (char *line; (line = strsep(&text, "\r\n")) != NULL;) {
        size_t indent = strspn(line, " \t");
        if (line[indent] == '[') {
            is_inside = is_section_of(cli, line, prefix, profile);
            setting_indent = SIZE_MAX;
        } else if (is_inside && strchr("#;", line[indent]) == NULL && indent <= setting_indent) {
            setting_indent = indent;
            if (strcasecmp(cli_trim(cli, strsep(&line, "=:"), ""), "region") == 0 && line != NULL)
                return cli_trim(cli, strsep(&line, "#;"), "");
        }
    }
    return NULL;
}

const char *aws_profile_region(struct cli *cli, const char *profile)
{
    const char *region =
        find_region(cli, read_file(cli, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"), "", profile);
    return region != NULL ? region
                          : find_region(cli, read_file(cli, "AWS_CONFIG_FILE", "~/.aws/config"), "profile ", profile);
}
