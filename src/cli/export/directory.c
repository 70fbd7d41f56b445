/* SPDX-License-Identifier: Apache-2.0 */
/*
 * directory.c — an export as files.
 *
 * The manifest lists the API paths that have a file. All other files are somebody else's: they are neither read nor
 * changed. Links below the directory are never followed, because a checkout may have any.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json.h"
#include "base/utf8.h"
#include "cli/data/unicode.h"
#include "cli/export/export.h"
#include "cli/output/printable.h"
#include "cli/output/text.h"

#define MANIFEST        "coffer-export.json"
#define MANIFEST_FORMAT 1
#define FILE_BYTES_MAX  ((size_t)256 << 20)

struct directory {
    struct cli *cli;
    const char *path;
};

struct export export_new(struct cli *cli)
{
    return (struct export){cli_keep(cli, json_object()), cli_keep(cli, json_object()), cli_keep(cli, json_array())};
}

static void trim_end(struct buf *text, const char *blanks)
{
    while (text->len > 0 && strchr(blanks, text->data[text->len - 1]) != NULL)
        text->len--;
}

json_t *export_policy_text(const char *text)
{
    struct buf lines = BUF_INIT;
    for (text += utf8_mark_size(text, strlen(text)); *text != '\0'; text++) {
        if (*text == '\n')
            trim_end(&lines, " \t\r");
        buf_put_u8(&lines, (uint8_t)*text);
    }
    trim_end(&lines, " \t\r\n");
    buf_puts(&lines, "\n");
    json_t *value = json_string(buf_str(&lines));
    buf_close(&lines);
    return value;
}

/* ---- Files ---- */

static const char *path_of(const struct directory *dir, const char *name)
{
    return arena_join(&dir->cli->arena, dir->path, "/", name, NULL);
}

static int refuse(const struct directory *dir, const char *name, const char *why)
{
    return cli_refuse("Error: %s: %s", path_of(dir, name), printable_line(dir->cli, why));
}

/* Finds out whether a regular file has this name. Anything else in its place, or in that of a folder, is an error. */
static int look_at(const struct directory *dir, const char *name, bool *ret_exists)
{
    for (size_t len = strcspn(name, "/");; len += 1 + strcspn(name + len + 1, "/")) {
        const char *part = arena_strndup(&dir->cli->arena, name, len);
        struct stat info;
        *ret_exists = lstat(path_of(dir, part), &info) == 0;
        if (!*ret_exists)
            return errno == ENOENT ? EXIT_OK : refuse(dir, part, strerror(errno));
        if (name[len] == '\0')
            return S_ISREG(info.st_mode) ? EXIT_OK : refuse(dir, part, "it is not a regular file");
        if (!S_ISDIR(info.st_mode))
            return refuse(dir, part, "it is a file or a link, but the export needs a folder there");
    }
}

static int read_text(const struct directory *dir, const char *name, struct buf *ret_text)
{
    struct buf bytes = BUF_INIT;
    struct err err = {0};
    bool exists;
    int code = look_at(dir, name, &exists);
    if (code || !exists)
        return code ? code : refuse(dir, name, "the file is missing; \"coffer config export\" writes it");
    int rc = file_read(path_of(dir, name), FILE_BYTES_MAX, &bytes, &err);
    if (rc == OK)
        rc = unicode_to_utf8(buf_str(&bytes), bytes.len, ret_text, &err);
    buf_close(&bytes);
    return rc == OK ? EXIT_OK : refuse(dir, name, err_text(&err));
}

static int read_object(const struct directory *dir, const char *name, json_t **ret_object)
{
    struct buf text = BUF_INIT;
    json_error_t error;
    int code = read_text(dir, name, &text);
    json_t *object = code ? NULL : json_loads(buf_str(&text), JSON_REJECT_DUPLICATES, &error);
    buf_close(&text);
    if (object == NULL)
        return code ? code : refuse(dir, name, cli_printf(dir->cli, "line %d: %s", error.line, error.text));
    *ret_object = cli_keep(dir->cli, object);
    return json_is_object(object) ? EXIT_OK : refuse(dir, name, "it is not a JSON object");
}

static int read_policy(const struct directory *dir, const char *name, json_t **ret_text)
{
    struct buf text = BUF_INIT;
    int code = read_text(dir, name, &text);
    json_t *policy = code ? NULL : export_policy_text(buf_str(&text));
    buf_close(&text);
    if (policy == NULL)
        return code ? code : refuse(dir, name, "it is not UTF-8");
    *ret_text = cli_keep(dir->cli, policy);
    return EXIT_OK;
}

static bool has_text(const char *path, const char *text)
{
    struct buf present = BUF_INIT;
    bool is_same = file_read(path, strlen(text), &present, NULL) == OK && strcmp(buf_str(&present), text) == 0;
    buf_close(&present);
    return is_same;
}

/* A file that is not the export's own must be new. Its mode follows the umask. */
static int write_file(const struct directory *dir, const char *name, const char *text, bool is_own)
{
    const char *path = path_of(dir, name);
    int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC | (is_own ? O_TRUNC : O_EXCL);
    struct err err = {0};
    if (is_own && has_text(path, text))
        return EXIT_OK;
    int fd = open(path, flags, 0666);
    if (fd < 0 && errno == ENOENT) {
        if (file_make_dir(arena_strndup(&dir->cli->arena, path, (size_t)(strrchr(path, '/') - path)), 0777, &err) != OK)
            return refuse(dir, name, err_text(&err));
        fd = open(path, flags, 0666);
    }
    bool is_written = fd >= 0 && file_write_all(fd, text, strlen(text));
    if (fd >= 0 && close(fd) != 0)
        is_written = false;
    return is_written ? EXIT_OK : refuse(dir, name, strerror(errno));
}

/* Also removes the folders that this leaves empty. */
static int remove_file(const struct directory *dir, const char *name)
{
    char *rest = arena_strdup(&dir->cli->arena, name);
    if (unlink(path_of(dir, name)) != 0 && errno != ENOENT)
        return refuse(dir, name, strerror(errno));
    for (char *slash; (slash = strrchr(rest, '/')) != NULL;) {
        *slash = '\0';
        if (rmdir(path_of(dir, rest)) != 0)
            break;
    }
    return EXIT_OK;
}

static const char *json_file_text(struct cli *cli, const json_t *value)
{
    json_t *sorted = text_sorted(value);
    const char *text = arena_join(&cli->arena, printable_json(cli, sorted), "\n", NULL);
    json_decref(sorted);
    return text;
}

/* ---- The manifest ---- */

/* The manifest's lists of API paths, one for each kind of file. */
static const struct {
    const char *member, *extension;
    int (*read)(const struct directory *dir, const char *name, json_t **ret_value);
} kinds[] = {{"settings", ".json", read_object}, {"policies", ".hcl", read_policy}};

#define N_KINDS (sizeof kinds / sizeof kinds[0])

static json_t *entries_of(const struct export *export, size_t kind)
{
    return kind == 0 ? export->settings : export->policies;
}

/* Every API path has a slash, so no list can claim a file beside the manifest. */
static bool is_path_list(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strchr(cli_text(json_array_get(list, i)), '/') == NULL)
            return false;
    return list != NULL;
}

static int read_manifest(const struct directory *dir, json_t **ret_manifest)
{
    int code = read_object(dir, MANIFEST, ret_manifest);
    if (code)
        return code;
    const json_t *manifest = *ret_manifest;
    if (json_int(manifest, "format", 0) != MANIFEST_FORMAT || !is_path_list(json_list_at(manifest, "settings")) ||
        !is_path_list(json_list_at(manifest, "policies")) || !is_path_list(json_list_at(manifest, "not_covered")))
        return refuse(dir, MANIFEST, "it is not the manifest of an export, or a newer release has written it");
    return EXIT_OK;
}

/* With the `former` manifest, this marks an export as unfinished, and claims the files of both exports. */
static int write_manifest(const struct directory *dir, const struct export *export, const json_t *former)
{
    struct cli *cli = dir->cli;
    json_t *manifest = cli_keep(cli, json_pack("{s:i, s:o, s:o*}", "format", MANIFEST_FORMAT, "not_covered",
                                               json_list_sorted(export->not_covered), "unfinished",
                                               former != NULL ? json_true() : NULL));
    struct err err = {0};
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        json_t *paths = cli_keep(cli, json_array()), *value;
        const char *path;
        json_array_extend(paths, json_list_at(former, kinds[kind].member));
        json_object_foreach(entries_of(export, kind), path, value)
            json_array_append_new(paths, json_string(path));
        json_object_set_new(manifest, kinds[kind].member, json_list_sorted(paths));
    }
    const char *text = json_file_text(cli, manifest), *file = path_of(dir, MANIFEST);
    if (!file_exists(file))
        return write_file(dir, MANIFEST, text, false);
    return file_rewrite(file, text, strlen(text), &err) == OK ? EXIT_OK : refuse(dir, MANIFEST, err_text(&err));
}

/* ---- Loading ---- */

int export_load(struct cli *cli, const char *path, struct export *ret)
{
    const struct directory dir = {cli, path};
    json_t *manifest = NULL;
    int code = read_manifest(&dir, &manifest);
    if (!code && json_flag(manifest, "unfinished", false))
        code = refuse(&dir, MANIFEST, "the export was interrupted; run it again");
    *ret = export_new(cli);
    json_array_extend(ret->not_covered, json_list_at(manifest, "not_covered"));
    for (size_t kind = 0; kind < N_KINDS; kind++) {
        const json_t *paths = json_list_at(manifest, kinds[kind].member);
        for (size_t i = 0; !code && i < json_array_size(paths); i++) {
            const char *entry = cli_text(json_array_get(paths, i));
            json_t *value = NULL;
            if (!(code = kinds[kind].read(&dir, export_file_name(cli, entry, kinds[kind].extension), &value)))
                json_object_set(entries_of(ret, kind), entry, value);
        }
    }
    return code;
}

/* ---- Saving ---- */

/* The files of a manifest, as the keys of an object. */
static json_t *own_files(struct cli *cli, const json_t *manifest)
{
    json_t *files = cli_keep(cli, json_object()), *path;
    size_t i;
    for (size_t kind = 0; kind < N_KINDS; kind++)
        json_array_foreach(json_list_at(manifest, kinds[kind].member), i, path)
            json_object_set_new(files, export_file_name(cli, cli_text(path), kinds[kind].extension), json_true());
    return files;
}

/* The entries of an export, by file. */
static json_t *new_files(struct cli *cli, const struct export *export)
{
    json_t *files = cli_keep(cli, json_object()), *value;
    const char *path;
    for (size_t kind = 0; kind < N_KINDS; kind++)
        json_object_foreach(entries_of(export, kind), path, value)
            json_object_set(files, export_file_name(cli, path, kinds[kind].extension), value);
    return files;
}

static int check_files(const struct directory *dir, json_t *files, const json_t *own)
{
    const char *name;
    json_t *value;
    json_object_foreach(files, name, value) {
        bool exists;
        int code = look_at(dir, name, &exists);
        if (code)
            return code;
        if (exists && json_object_get(own, name) == NULL)
            return refuse(dir, name, "the export did not write this file, and does not overwrite it");
    }
    return EXIT_OK;
}

static int replace_files(const struct directory *dir, json_t *files, json_t *own)
{
    const char *name;
    json_t *value;
    int code = EXIT_OK;
    json_object_foreach(files, name, value)
        if (!code)
            code = write_file(dir, name, json_is_string(value) ? cli_text(value) : json_file_text(dir->cli, value),
                              json_object_get(own, name) != NULL);
    json_object_foreach(own, name, value)
        if (!code && json_object_get(files, name) == NULL)
            code = remove_file(dir, name);
    return code;
}

int export_save(struct cli *cli, const char *path, const struct export *export)
{
    const struct directory dir = {cli, path};
    json_t *former = cli_keep(cli, json_object());
    bool exists;
    int code = look_at(&dir, MANIFEST, &exists);
    if (code || (exists && (code = read_manifest(&dir, &former))))
        return code;
    json_t *own = own_files(cli, former), *files = new_files(cli, export);
    if ((code = check_files(&dir, files, own)) || (code = check_files(&dir, own, own)) ||
        (code = write_manifest(&dir, export, former)) || (code = replace_files(&dir, files, own)))
        return code;
    return write_manifest(&dir, export, NULL);
}
