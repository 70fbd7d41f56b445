/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/moves.h"

#include <sys/stat.h>

#include "base/buf.h"
#include "base/glob.h"
#include "cli/audit/lines.h"
#include "cli/audit/merge.h"

void moves_init(struct moves *moves)
{
    *moves = (struct moves){json_object(), json_object(), json_object(), json_object(), false};
}

void moves_close(struct moves *moves)
{
    json_decref(moves->paths);
    json_decref(moves->accessors);
    json_decref(moves->later);
    json_decref(moves->earlier);
}

static bool is_mount(const char *name)
{
    return *name != '\0' && name[strlen(name) - 1] == '/';
}

/* ---- Finding ---- */

static void place_mount(const struct moves *moves, const char *accessor, const char *path)
{
    json_object_set_new_nocheck(moves->paths, accessor, json_string_nocheck(path));
    json_object_set_new_nocheck(moves->accessors, path, json_string_nocheck(accessor));
}

static const char *mount_field(struct log_entry *entry, const char *field)
{
    const char *path = log_entry_path_field(entry, field);
    return is_mount(path) ? path : arena_join(&entry->arena, path, "/", NULL);
}

static struct move requested_move(const struct moves *moves, struct log_entry *entry)
{
    struct move move = {.from = mount_field(entry, "from"), .to = mount_field(entry, "to")};
    const char *accessor = json_str(moves->accessors, move.from, "");
    if (strstr(move.from, "hmac-sha256:") != NULL)
        return (struct move){.is_hashed = true};
    if (strcmp(json_str(moves->paths, accessor, ""), move.from) == 0)
        place_mount(moves, accessor, move.to);
    return move;
}

/*
 * Detects a move by the mount's accessor, which stays the same. This finds moves whose request is hashed or missing
 * from the log, and undoes a requested move that failed.
 */
static struct move observed_move(const struct moves *moves, struct log_entry *entry)
{
    const char *before = json_str(moves->paths, entry->mount_accessor, "");
    struct move move = {0};
    if (*entry->mount_accessor == '\0' || !is_mount(entry->mount) || strcmp(before, entry->mount) == 0)
        return move;
    if (*before != '\0')
        move = (struct move){.from = arena_strdup(&entry->arena, before),
                             .to = entry->mount,
                             .is_late = strcmp(json_str(moves->accessors, before, ""), entry->mount_accessor) != 0};
    place_mount(moves, entry->mount_accessor, entry->mount);
    return move;
}

static void add_link(json_t *links, const char *name, int64_t time_ns, const char *other)
{
    if (json_object_get(links, name) == NULL)
        json_object_set_new_nocheck(links, name, json_array());
    json_array_append_new(json_object_get(links, name), json_pack("[I, s]", (json_int_t)time_ns, other));
}

struct move moves_add(struct moves *moves, struct log_entry *entry, const struct kv_access *access)
{
    struct move move = {0};
    if (access->action == KV_MOVE)
        move = (struct move){.from = access->name, .to = access->destination};
    else if (log_entry_succeeded(entry))
        move = (strcmp(entry->local_path, "sys/remount") == 0 ? requested_move : observed_move)(moves, entry);
    /* Date the move just before the entry, which may use the new name. */
    if (move.from != NULL && !moves->is_complete) {
        add_link(moves->later, move.from, entry->time_ns - 1, move.to);
        add_link(moves->earlier, move.to, entry->time_ns - 1, move.from);
    }
    return move;
}

/* ---- Reading ahead. Errors are ignored here; the search itself reports them. ---- */

/* A substring search is much faster than parsing, and most logs contain no move. */
static bool mentions_move(const char *file)
{
    struct err err = {0};
    struct lines *lines;
    const char *line;
    size_t len;
    bool is_found = false;
    if (lines_open(file, &lines, &err) != OK)
        return false;
    while (!is_found && lines_next(lines, &line, &len))
        is_found = memmem(line, len, "sys/kv/move", strlen("sys/kv/move")) != NULL ||
                   memmem(line, len, "sys/remount", strlen("sys/remount")) != NULL;
    lines_close(lines);
    return is_found;
}

static bool may_show_move(const struct log_entry *entry, void *)
{
    return log_entry_is_response(entry);
}

static bool collect_move(struct log_entry *entry, void *moves)
{
    struct kv_access access = kv_access_of(entry);
    moves_add(moves, entry, &access);
    return true;
}

void moves_read_ahead(struct moves *moves, char *const *files, size_t n)
{
    struct err err = {0};
    struct stat info;
    bool has_moves = false;
    for (size_t i = 0; i < n; i++) {
        if (strcmp(files[i], "-") == 0 || stat(files[i], &info) != 0 || !S_ISREG(info.st_mode))
            return;
        has_moves = has_moves || mentions_move(files[i]);
    }
    struct coverage *coverage = coverage_new();
    const struct merge_visitor visitor = {may_show_move, collect_move, moves};
    moves->is_complete = has_moves && merge_logs(files, n, true, coverage, &visitor, &err) == OK;
    coverage_free(coverage);
    json_object_clear(moves->paths);
    json_object_clear(moves->accessors);
}

/* ---- Following ---- */

static int64_t time_of(const json_t *link)
{
    return json_integer_value(json_array_get(link, 0));
}

/* Returns the first link after time_ns if is_forward, otherwise the last link before it. NULL if there is none. */
static const json_t *nearest_link(const json_t *list, int64_t time_ns, bool is_forward)
{
    size_t low = 0, high = json_array_size(list);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (time_of(json_array_get(list, middle)) - is_forward < time_ns)
            low = middle + 1;
        else
            high = middle;
    }
    return is_forward ? json_array_get(list, low) : low > 0 ? json_array_get(list, low - 1) : NULL;
}

/*
 * Follows the nearest move of the secret or its mount, forward or backward from *time_ns. Returns the resulting name
 * and sets *time_ns to the time of the move. Returns NULL if there is no such move.
 */
static const char *next_name(const json_t *links, struct arena *arena, const char *name, bool is_forward,
                             int64_t *time_ns)
{
    const json_t *best = NULL;
    const char *rest = "";
    for (size_t len = 1; name[len - 1] != '\0'; len++) {
        if (name[len - 1] != '/' && name[len] != '\0')
            continue;
        const json_t *link = nearest_link(json_object_getn(links, name, len), *time_ns, is_forward);
        if (link != NULL && (best == NULL || (time_of(link) < time_of(best)) == is_forward)) {
            best = link;
            rest = name + len;
        }
    }
    *time_ns = time_of(best);
    return best != NULL ? arena_join(arena, json_string_value(json_array_get(best, 1)), rest, NULL) : NULL;
}

static bool leads_to(const json_t *links, struct log_entry *entry, const char *name, bool is_forward,
                     const json_t *patterns)
{
    int64_t time_ns = entry->time_ns;
    while (json_object_size(links) > 0 && (name = next_name(links, &entry->arena, name, is_forward, &time_ns)) != NULL)
        if (glob_list_fits(patterns, name))
            return true;
    return false;
}

bool moves_fit(const struct moves *moves, struct log_entry *entry, const char *name, const json_t *patterns)
{
    return name != NULL && (glob_list_fits(patterns, name) || leads_to(moves->later, entry, name, true, patterns) ||
                            leads_to(moves->earlier, entry, name, false, patterns));
}

static void rename_member(const struct move *move, json_t *by_name, const char *name, json_t *renamed)
{
    struct buf to = BUF_INIT;
    buf_printf(&to, "%s%s", move->to, name + strlen(move->from));
    json_object_set_nocheck(renamed, buf_str(&to), json_object_get(by_name, name));
    buf_close(&to);
    if (!move->is_late) /* after a late move, the old name may be the other mount's, so keep it */
        json_object_del(by_name, name);
}

void move_apply(const struct move *move, json_t *by_name)
{
    json_t *renamed = json_object(), *value;
    const char *name;
    void *next;
    if (!is_mount(move->from))
        rename_member(move, by_name, move->from, renamed);
    else
        json_object_foreach_safe(by_name, next, name, value) {
            if (strncmp(name, move->from, strlen(move->from)) == 0)
                rename_member(move, by_name, name, renamed);
        }
    json_object_update(by_name, renamed);
    json_decref(renamed);
}
