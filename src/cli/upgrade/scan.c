/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/scan.h"

#include <string.h>

#include "base/words.h"
#include "cli/client/api.h"
#include "cli/options.h"

#define PATH_LEN_MAX 8192 /* stops the recursion if a server lists directories without end */

struct upgrade_mount {
    struct upgrade_scan *scan;
    const char *path, *type;
    struct upgrade_record entry;
    json_t *related; /* path → data, or null */
};

/* ---- Reading ---- */

static void add_unread(json_t *list, const char *namespace, const char *path, const char *error)
{
    json_array_append_new(list, json_pack("{s:o, s:s, s:o}", "namespace", json_string_nocheck(namespace), "path", path,
                                          "error", json_string_nocheck(error)));
}

/* Why the last call failed, in one line. */
static const char *last_error(struct cli *cli)
{
    json_t *reply = cli->status >= 400 ? json_read(buf_str(&cli->body), cli->body.len) : NULL;
    if (reply == NULL)
        return buf_str(&cli->failure);
    const char *error = cli_text(json_array_get(json_list_at(cli_keep(cli, reply), "errors"), 0));
    const char *bullet = strstr(error, "\t* ");
    return cli_printf(cli, "%ld %s", cli->status, cli_trim(cli, bullet != NULL ? bullet + 3 : error, ""));
}

/* Lists a path that ends in a slash, and reads any other. NULL if nothing is there, or after an error. */
static json_t *fetch(struct upgrade_scan *scan, const char *namespace, const char *path,
                     const struct upgrade_rule *rule)
{
    struct cli *cli = scan->cli;
    json_t *reply = NULL;
    size_t len = strlen(path);
    if (len + strlen(namespace) > PATH_LEN_MAX) {
        add_unread(scan->unread, namespace, path, "the path is too long");
        return NULL;
    }
    json_object_set_new(cli->options, "namespace", json_string_nocheck(namespace));
    json_t *query = rule->flag != NULL ? json_pack("{s:s}", rule->flag, "true") : NULL;
    if ((path[len - 1] == '/' ? api_list : api_read)(cli, path, query, &reply) != OK)
        add_unread(rule->is_optional && cli->status == 403 ? scan->skipped : scan->unread, namespace, path,
                   last_error(cli));
    return json_map_at(reply, "data");
}

static json_t *fetch_required(struct upgrade_scan *scan, const char *namespace, const char *path)
{
    return fetch(scan, namespace, path, &(struct upgrade_rule){0});
}

const json_t *upgrade_related_below(const struct upgrade_record *record, const char *below, const char *path)
{
    struct upgrade_mount *mount = record->mount;
    struct cli *cli = mount->scan->cli;
    const char *key = cli_printf(cli, "%s %s", below, path);
    if (json_object_get(mount->related, key) == NULL) {
        json_t *data = fetch_required(mount->scan, cli_printf(cli, "%s%s", record->namespace, below),
                                      cli_printf(cli, "%s%s", mount->path, path));
        json_object_set(mount->related, key, data != NULL ? data : json_null());
    }
    return json_map_at(mount->related, key);
}

const json_t *upgrade_related(const struct upgrade_record *record, const char *path)
{
    return upgrade_related_below(record, "", path);
}

/* ---- The records of a mount ---- */

static bool has_path(const struct upgrade_rule *rule, const char *path)
{
    return *path == '\0' ? *rule->path == '\0' : has_word(rule->path, path);
}

static bool rule_applies(const struct upgrade_rule *rule, const struct upgrade_mount *mount)
{
    return has_word(rule->mount, mount->type) && (rule->affects_mount == NULL || rule->affects_mount(&mount->entry));
}

/* Each record is read once, as the first rule with its path says, and all rules with that path are applied to it. */
struct visit {
    struct upgrade_mount *mount;
    const struct upgrade_rule *first_rule;
    const char *rule_path; /* as the rules spell it */
    const char *path;      /* within the namespace */
};

static void apply_rule(const struct visit *visit, const struct upgrade_rule *rule, const struct upgrade_record *record)
{
    struct upgrade_scan *scan = visit->mount->scan;
    json_t *items = rule->affected_items != NULL ? cli_keep(scan->cli, rule->affected_items(record)) : NULL;
    if (items != NULL ? json_array_size(items) == 0 : !rule->affects(record))
        return;
    if (json_object_get(scan->affected, rule->id) == NULL)
        json_object_set_new(scan->affected, rule->id, json_array());
    json_array_append_new(
        json_object_get(scan->affected, rule->id),
        json_pack("{s:s, s:s, s:O*}", "namespace", record->namespace, "path", visit->path, "names", items));
}

static void apply_rules(const struct visit *visit, const json_t *data)
{
    struct upgrade_record record = visit->mount->entry;
    record.data = data;
    for (const struct upgrade_rule *rule = upgrade_rules; rule->id != NULL; rule++)
        if (has_path(rule, visit->rule_path) && rule_applies(rule, visit->mount))
            apply_rule(visit, rule, &record);
}

static int visit_path(void *arg)
{
    const struct visit *visit = arg;
    struct cli *cli = visit->mount->scan->cli;
    const json_t *data = fetch(visit->mount->scan, visit->mount->entry.namespace, visit->path, visit->first_rule);
    bool is_directory = visit->path[strlen(visit->path) - 1] == '/';
    if (data != NULL && !is_directory)
        apply_rules(visit, data);
    const json_t *names = is_directory ? json_list_at(data, "keys") : NULL;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = cli_text(json_array_get(names, i));
        struct visit child = *visit;
        child.path = cli_printf(cli, "%s%s", visit->path, name);
        if (*name != '\0')
            cli_in_scratch_memory(cli, visit_path, &child);
    }
    return OK;
}

static void visit_new_paths(struct upgrade_mount *mount, const struct upgrade_rule *rule, json_t *visited)
{
    struct cli *cli = mount->scan->cli;
    char *rest = cli_printf(cli, "%s", rule->path);
    for (const char *path; (path = strsep(&rest, " ")) != NULL;) {
        if (json_list_has(visited, path))
            continue;
        json_array_append_new(visited, json_string(path));
        visit_path(&(struct visit){mount, rule, path, cli_printf(cli, "%s%s", mount->path, path)});
    }
}

static int scan_mount(void *arg)
{
    struct upgrade_mount *mount = arg;
    struct cli *cli = mount->scan->cli;
    json_t *visited = cli_keep(cli, json_pack("[s]", ""));
    mount->related = cli_keep(cli, json_object());
    mount->entry.mount = mount;
    apply_rules(&(struct visit){mount, NULL, "", mount->path}, mount->entry.data);
    for (const struct upgrade_rule *rule = upgrade_rules; rule->id != NULL; rule++)
        if (rule_applies(rule, mount))
            visit_new_paths(mount, rule, visited);
    return OK;
}

/* ---- Namespaces ---- */

/* Returns the mount's type as the rules spell it. */
static const char *type_of(const json_t *entry)
{
    const char *type = json_str(entry, "type", "");
    if (strncmp(type, "ns_", 3) == 0)
        type += 3;
    if (strcmp(type, "kv") == 0 && strcmp(json_str(json_map_at(entry, "options"), "version", ""), "2") == 0)
        return "kv-v2";
    return strcmp(type, "system") == 0 ? "sys" : type;
}

static void scan_mounts(struct upgrade_scan *scan, const char *namespace, const char *table, const char *prefix)
{
    json_t *entries = fetch_required(scan, namespace, table), *entry;
    const char *path;
    if (entries == NULL && (scan->cli->status == 404 || scan->cli->status / 100 == 2))
        add_unread(scan->unread, namespace, table, "the server returned no mounts");
    json_object_foreach(entries, path, entry) {
        struct upgrade_mount mount = {.scan = scan,
                                      .path = cli_printf(scan->cli, "%s%s", prefix, path),
                                      .type = cli_printf(scan->cli, "%s%s", prefix, type_of(entry)),
                                      .entry = {.data = entry, .namespace = namespace, .mount_entry = entry}};
        cli_in_scratch_memory(scan->cli, scan_mount, &mount);
    }
}

static void scan_namespace(struct upgrade_scan *scan, const char *namespace)
{
    const json_t *children = json_list_at(fetch_required(scan, namespace, "sys/namespaces/"), "keys");
    scan_mounts(scan, namespace, "sys/mounts", "");
    scan_mounts(scan, namespace, "sys/auth", "auth/");
    for (size_t i = 0; i < json_array_size(children); i++) {
        const char *child = cli_trim_path(scan->cli, cli_text(json_array_get(children, i)));
        scan_namespace(scan, cli_printf(scan->cli, "%s%s/", namespace, child));
    }
}

void upgrade_scan_run(struct upgrade_scan *scan)
{
    const char *given = option_text(scan->cli, "namespace");
    const char *name = cli_trim_path(scan->cli, given != NULL ? given : "");
    scan_namespace(scan, *name == '\0' || strcmp(name, "root") == 0 ? "" : cli_mount_path(scan->cli, name));
}
