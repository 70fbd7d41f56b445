/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/filter.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/duration.h"
#include "base/glob.h"
#include "base/json_text.h"
#include "base/str.h"
#include "cli/cli.h"
#include "cli/client/api.h"
#include "cli/command/credentials.h"
#include "cli/options.h"
#include "cli/prompt.h"

#define HASH_PREFIX     "hmac-sha256:"
#define VALUE_BYTES_MAX (1 << 20)

/* ---- Time range ---- */

/* time_of_day is the time to assume if the option gives only a date. */
static int read_time(struct cli *cli, const char *option, const char *time_of_day, int64_t *time_ns)
{
    const char *text = option_text(cli, option);
    int64_t ago_ns;
    if (text == NULL)
        return EXIT_OK;
    /* Digits alone could be seconds, a year or a Unix time. */
    if (text[strspn(text, "0123456789")] != '\0' && duration_parse_ns(text, &ago_ns) == OK && ago_ns >= 0)
        *time_ns = clock_wall_ns() - ago_ns;
    else
        *time_ns = clock_parse_rfc3339(strchr(text, 'T') != NULL ? text : cli_printf(cli, "%sT%sZ", text, time_of_day));
    if (*time_ns == -1)
        return cli_mistake("-%s=%s is not a time. Write 36h, 30d, 2026-01-31 or 2026-01-31T14:00:00Z.", option, text);
    return EXIT_OK;
}

/* ---- Clients ---- */

static int add_entity(struct log_filter *filter, const char *text)
{
    return log_client_add_entity(&filter->client, text);
}

/* ---- Paths ---- */

static int add_path(struct log_filter *filter, const char *text)
{
    const char *path = cli_trim_path(filter->cli, text);
    json_array_append_new(filter->patterns, json_sprintf("%s%s", filter->namespace, path));
    json_array_append_new(filter->patterns,
                          json_sprintf("%s%s%s", filter->namespace, path, *path != '\0' ? "/*" : "*"));
    return EXIT_OK;
}

/* A wildcard in the first path stands for a name that the entry lacks, and so for any that is searched for. */
static bool matches_first_path(const struct log_filter *filter, struct log_entry *entry, const char *below)
{
    char *path = arena_join(&entry->arena, entry->mount, below, NULL);
    for (char *plus = path + strlen(entry->mount); (plus = strchr(plus, '+')) != NULL; plus++)
        *plus = strchr(entry->path, '+') == NULL ? '*' : '+';
    for (size_t i = 0; i < json_array_size(filter->patterns); i++)
        if (glob_fits(path, cli_text(json_array_get(filter->patterns, i))))
            return true;
    return moves_fit(filter->moves, entry, path, filter->patterns);
}

static bool is_second_path(const struct log_filter *filter, struct log_entry *entry)
{
    if (!str_starts_with(entry->path, entry->mount) || !str_starts_with(entry->mount, entry->namespace))
        return false;
    json_t *paths = cli_hooks->first_paths(entry->mount_type, entry->mount + strlen(entry->namespace),
                                           entry->path + strlen(entry->mount), entry->operation);
    bool matches = false;
    for (size_t i = 0; !matches && i < json_array_size(paths); i++)
        matches = matches_first_path(filter, entry, cli_text(json_array_get(paths, i)));
    json_decref(paths);
    return matches;
}

static bool matches_path(const struct log_filter *filter, struct log_entry *entry, const struct kv_access *access)
{
    if (json_array_size(filter->patterns) == 0)
        return str_starts_with(entry->namespace, filter->namespace);
    return moves_fit(filter->moves, entry, entry->path, filter->patterns) ||
           moves_fit(filter->moves, entry, access->name, filter->patterns) ||
           moves_fit(filter->moves, entry, access->destination, filter->patterns) || is_second_path(filter, entry);
}

/* ---- Values ---- */

static void add_needle(struct log_filter *filter, const char *text, size_t len)
{
    struct buf quoted = BUF_INIT;
    json_put_string(&quoted, text, len);
    json_array_append_new(filter->needles, json_string(buf_str(&quoted)));
    buf_close(&quoted);
    string_set_add(&filter->tokens, cli_printf(filter->cli, "%.*s", (int)len, text));
}

static int add_literal(struct log_filter *filter, const char *text, size_t len)
{
    json_t *value = cli_keep(filter->cli, json_stringn(text, len));
    if (value == NULL || len == 0 || len > VALUE_BYTES_MAX)
        return cli_mistake("-value must be UTF-8 text of at most 1 MiB, and not empty");
    if (!str_starts_with(text, HASH_PREFIX))
        json_array_append(filter->values, value);
    add_needle(filter, text, len);
    return EXIT_OK;
}

static int read_value(struct cli *cli, struct buf *ret)
{
    struct err err = {0};
    for (int i = 0; i < cli->argc; i++)
        if (strcmp(cli->argv[i], "-") == 0)
            return cli_mistake("Standard input cannot hold both the value and the log");
    if (prompt_is_possible(cli))
        return prompt_value("Value (will be hidden): ", ret, &err) == OK ? EXIT_OK : cli_mistake("%s", err_text(&err));
    buf_reserve(ret, VALUE_BYTES_MAX + 2);
    ret->len = fread(ret->data, 1, VALUE_BYTES_MAX + 1, stdin);
    return EXIT_OK;
}

/* A trailing newline may come from echo or belong to a PEM file, so both forms of the value are searched for. */
static int add_value(struct log_filter *filter, const char *text)
{
    struct buf input = BUF_INIT;
    if (strcmp(text, "-") != 0)
        return add_literal(filter, text, strlen(text));
    int code = read_value(filter->cli, &input);
    size_t len = input.len;
    while (len > 0 && (input.data[len - 1] == '\n' || input.data[len - 1] == '\r'))
        len--;
    if (code == EXIT_OK)
        code = add_literal(filter, buf_str(&input), len);
    if (code == EXIT_OK && len < input.len)
        code = add_literal(filter, buf_str(&input), input.len);
    buf_close(&input);
    return code;
}

/* Hashes the text with the audit device's HMAC key. Returns NULL if the request fails. */
static const char *hash_with(struct cli *cli, const char *device, const char *text)
{
    json_t *reply;
    if (api_post(cli, cli_printf(cli, "sys/audit-hash/%s", device), json_pack("{s:s}", "input", text), &reply) != OK)
        return NULL;
    return json_str(json_map_at(reply, "data"), "hash", "");
}

static int hash_values(struct log_filter *filter, const struct log_entry *entry)
{
    struct cli *cli = filter->cli;
    const char *device = option_text(cli, "device"), *key_id = entry->sequence.key_id;
    if (device == NULL || *entry->sequence.device != '\0')
        device = *entry->sequence.device != '\0' ? entry->sequence.device : "file";
    if (strstr(device, "..") != NULL) /* a forged log must not send the value to another path */
        return cli_mistake("The log names an invalid audit device");
    if (*key_id == '\0')
        coverage_warn(filter->coverage,
                      "in entries without sequence numbers, -value is found only if the present device %s wrote them",
                      device);
    json_object_set(filter->key_ids, key_id, json_true());
    json_object_set_new(cli->options, "namespace", json_string("")); /* devices are in the root namespace */
    const char *hash = hash_with(cli, cli_trim_path(cli, device), "key_id");
    if (*key_id != '\0' &&
        (hash != NULL ? !str_starts_with(hash, cli_printf(cli, HASH_PREFIX "%s", key_id)) : cli->status == 400)) {
        coverage_warn(filter->coverage,
                      "-value cannot be found in the log of %s from %s on: the server does not have its HMAC key",
                      device, entry->time);
        return EXIT_OK;
    }
    for (size_t i = 0; hash != NULL && i < json_array_size(filter->values); i++) {
        hash = hash_with(cli, cli_trim_path(cli, device), cli_text(json_array_get(filter->values, i)));
        if (hash != NULL)
            add_needle(filter, hash, strlen(hash));
    }
    return hash != NULL
               ? EXIT_OK
               : cli_fail(cli, "Error hashing the value%s", *key_id == '\0' ? " (-device names the audit device)" : "");
}

static bool matches_value(const struct log_filter *filter, const struct log_entry *entry)
{
    json_t *needle;
    size_t i;
    json_array_foreach(filter->needles, i, needle) {
        if (memmem(entry->text.text, entry->text.len, json_string_value(needle), json_string_length(needle)) != NULL)
            return !str_starts_with(entry->path, "sys/audit-hash/"); /* ignore earlier searches for the value */
    }
    return json_array_size(filter->needles) == 0;
}

/*
 * True if a token that matches -value made the request or received the unwrapped response. An unwrap entry names its
 * recipient by token only. If -value is an accessor and the files lack the token's creation, the token is identified
 * only at its next request. Its earlier unwraps have then been missed, so a warning is added.
 */
static bool matches_token(struct log_filter *filter, struct log_entry *entry)
{
    bool is_match = log_tokens_follow(&filter->tokens, entry);
    if (!is_match && entry->received_by.len > 0)
        json_object_set(filter->recipients, log_entry_string(entry, entry->request_data, "recipient_token"),
                        json_true());
    if (is_match && json_object_del(filter->recipients, entry->token) == 0)
        coverage_warn(filter->coverage, "add -value=%s to include what this token unwrapped earlier", entry->token);
    return is_match;
}

/* ---- Combining the filters ---- */

static int add_each(struct log_filter *filter, const char *option,
                    int (*add)(struct log_filter *filter, const char *text))
{
    const json_t *texts = option_list(filter->cli, option);
    int code = EXIT_OK;
    for (size_t i = 0; code == EXIT_OK && i < json_array_size(texts); i++) {
        const char *text = cli_text(json_array_get(texts, i));
        code = *text != '\0' ? add(filter, text) : cli_mistake("-%s must not be empty", option);
    }
    return code;
}

static int read_options(struct log_filter *filter)
{
    if (read_time(filter->cli, "since", "00:00:00", &filter->since_ns) != EXIT_OK ||
        read_time(filter->cli, "until", "23:59:59.999999999", &filter->until_ns) != EXIT_OK ||
        add_each(filter, "path", add_path) != EXIT_OK || add_each(filter, "value", add_value) != EXIT_OK)
        return EXIT_LOCAL;
    if (filter->since_ns > filter->until_ns)
        return cli_mistake("-since is later than -until");
    return add_each(filter, "entity", add_entity);
}

int log_filter_init(struct log_filter *filter, struct cli *cli, struct coverage *coverage, const struct moves *moves)
{
    *filter = (struct log_filter){.cli = cli,
                                  .coverage = coverage,
                                  .namespace = credential_own_namespace(cli),
                                  .until_ns = INT64_MAX,
                                  .takes_requests = option_flag(cli, "requests"),
                                  .patterns = cli_keep(cli, json_array()),
                                  .moves = moves,
                                  .values = cli_keep(cli, json_array()),
                                  .needles = cli_keep(cli, json_array()),
                                  .recipients = cli_keep(cli, json_object()),
                                  .key_ids = cli_keep(cli, json_object())};
    if (option_flag(cli, "to-rotate") && option_is_set(cli, "value"))
        filter->tokens.members = cli_keep(cli, json_object());
    log_client_init(&filter->client, cli, coverage);
    return read_options(filter);
}

static bool has_wanted_type(const struct log_filter *filter, const struct log_entry *entry)
{
    return filter->takes_requests || log_entry_is_response(entry);
}

static bool is_in_period(const struct log_filter *filter, const struct log_entry *entry)
{
    return entry->time_ns >= filter->since_ns && entry->time_ns <= filter->until_ns;
}

/* A client's entries are needed at any time, since a token that it created before -since may be used afterwards. */
bool log_filter_needs(const struct log_filter *filter, const struct log_entry *entry)
{
    if (!has_wanted_type(filter, entry))
        return false;
    return log_client_is_any(&filter->client) ? is_in_period(filter, entry)
                                              : log_client_is_mentioned(&filter->client, entry);
}

int log_filter_test(struct log_filter *filter, struct log_entry *entry, const struct kv_access *access,
                    bool *ret_is_match)
{
    *ret_is_match = false;
    if (!has_wanted_type(filter, entry) || log_entry_is_device_test(entry))
        return EXIT_OK;
    bool is_client = log_client_matches(&filter->client, entry), is_path = matches_path(filter, entry, access);
    bool is_in_scope = is_client && is_path && is_in_period(filter, entry);
    if (!is_in_scope && filter->tokens.members == NULL)
        return EXIT_OK;
    bool needs_hashes =
        json_array_size(filter->values) > 0 && json_object_get(filter->key_ids, entry->sequence.key_id) == NULL;
    int code = needs_hashes ? hash_values(filter, entry) : EXIT_OK;
    bool is_of_token = filter->tokens.members != NULL && matches_token(filter, entry);
    *ret_is_match = code == EXIT_OK && is_in_scope && (is_of_token || matches_value(filter, entry));
    return code;
}
