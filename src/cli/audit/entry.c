/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/entry.h"

#include "base/clock.h"
#include "base/utf8.h"
#include "cli/audit/skim.h"

#define ENTRY_START  "{\"auth\":"
#define ENTRY_TAIL   ",\"sequence\":" /* after it come only the time, the timing and the type */
#define ATTEMPTS_MAX 8                /* attempts to find an entry after a torn one on the same line */
#define VALUES_MAX   (1 << 22)

struct member {
    const char *name;
    enum { STRING, NUMBER, SPAN, OBJECT } kind;
    size_t offset;
    const struct member *members;
};

#define AT(field) offsetof(struct log_entry, field), NULL

static const struct member unwrapper_members[] = {
    {"entity_id", STRING, AT(approval.unwrapper_id)},
    {"request_id", STRING, AT(approval.unwrap_id)},
    {0},
};
static const struct member approval_members[] = {
    {"approvers", SPAN, AT(approval.approvers)},
    {"state", STRING, AT(approval.state)},
    {"unwrapped_by", OBJECT, 0, unwrapper_members},
    {0},
};
static const struct member auth_members[] = {
    {"accessor", STRING, AT(accessor)},
    {"approval", OBJECT, 0, approval_members},
    {"client_token", STRING, AT(token)},
    {"created_by", SPAN, AT(created_by)},
    {"display_name", STRING, AT(display_name)},
    {"entity_id", STRING, AT(entity_id)},
    {"received_by", SPAN, AT(received_by)},
    {"secret_id_creators", SPAN, AT(secret_id_creators)},
    {0},
};
static const struct member namespace_members[] = {{"path", STRING, AT(namespace)}, {0}};
static const struct member request_members[] = {
    {"data", SPAN, AT(request_data)},
    {"id", STRING, AT(request_id)},
    {"mount_accessor", STRING, AT(mount_accessor)},
    {"mount_point", STRING, AT(mount)},
    {"mount_type", STRING, AT(mount_type)},
    {"namespace", OBJECT, 0, namespace_members},
    {"operation", STRING, AT(operation)},
    {"path", STRING, AT(local_path)},
    {"remote_address", STRING, AT(address)},
    {0},
};
static const struct member new_auth_members[] = {
    {"accessor", STRING, AT(new_accessor)},
    {"client_token", STRING, AT(new_token)},
    {"entity_id", STRING, AT(new_entity_id)},
    {0},
};
static const struct member secret_members[] = {
    {"lease_id", STRING, AT(lease_id)},
    {"outlives_token", SPAN, AT(outlives_token)},
    {0},
};
static const struct member wrap_members[] = {
    {"token", STRING, AT(wrapping_token)},
    {"wrapped_accessor", STRING, AT(wrapped_accessor)},
    {0},
};
static const struct member response_members[] = {
    {"auth", OBJECT, 0, new_auth_members},
    {"data", SPAN, AT(response_data)},
    {"secret", OBJECT, 0, secret_members},
    {"wrap_info", OBJECT, 0, wrap_members},
    {0},
};
static const struct member sequence_members[] = {
    {"device", STRING, AT(sequence.device)}, {"key_id", STRING, AT(sequence.key_id)},
    {"node", STRING, AT(sequence.node)},     {"number", NUMBER, AT(sequence.number)},
    {"start", STRING, AT(sequence.start)},   {0},
};
static const struct member entry_members[] = {
    {"auth", OBJECT, 0, auth_members},
    {"error", STRING, AT(error)},
    {"request", OBJECT, 0, request_members},
    {"response", OBJECT, 0, response_members},
    {"sequence", OBJECT, 0, sequence_members},
    {"time", STRING, AT(time)},
    {"type", STRING, AT(type)},
    {0},
};

static void *field_of(struct log_entry *entry, const struct member *member)
{
    return (char *)entry + member->offset;
}

static void clear_strings(struct log_entry *entry, const struct member *member)
{
    for (; member->name != NULL; member++)
        if (member->kind == STRING)
            *(const char **)field_of(entry, member) = "";
        else if (member->kind == OBJECT)
            clear_strings(entry, member->members);
}

/* A copy of this is cheaper than a walk through the tables for each line. A search has only one thread. */
static const struct log_entry *blank_entry(void)
{
    static struct log_entry blank;
    if (blank.type == NULL)
        clear_strings(&blank, entry_members);
    return &blank;
}

static const char *read_string(struct log_entry *entry, struct json_walk *walk)
{
    struct json_span span = json_walk_string(walk);
    if (utf8_plain_length(span.text, span.len) == span.len && memchr(span.text, '\\', span.len) == NULL)
        return arena_strndup(&entry->arena, span.text, span.len);
    json_t *value = json_read(span.text - 1, span.len + 2);
    char *text = value != NULL ? arena_strdup(&entry->arena, json_string_value(value))
                               : arena_strndup(&entry->arena, span.text, span.len);
    json_decref(value);
    utf8_mend(text);
    return text;
}

/* `opening` is the object's brace, or a comma to begin in its middle. */
static void read_members(struct log_entry *entry, struct json_walk *walk, char opening, const struct member *members)
{
    struct json_span name;
    json_walk_take(walk, opening);
    while (json_walk_member(walk, &name)) {
        const struct member *member = members;
        while (member->name != NULL && (member->name[0] != name.text[0] || !json_span_is(name, member->name)))
            member++;
        if (member->name == NULL)
            json_walk_value(walk);
        else if (member->kind == STRING)
            *(const char **)field_of(entry, member) = read_string(entry, walk);
        else if (member->kind == NUMBER)
            *(int64_t *)field_of(entry, member) = json_walk_int(walk);
        else if (member->kind == SPAN)
            *(struct json_span *)field_of(entry, member) = json_walk_value(walk);
        else
            read_members(entry, walk, '{', member->members);
    }
}

/* Reads the entry's members from an offset on, at which a brace or a comma stands. */
static bool read_entry(struct log_entry *entry, struct json_span text, size_t offset)
{
    struct json_walk walk = json_walk_of(text.text + offset, text.len - offset);
    log_entry_close(entry);
    *entry = *blank_entry();
    entry->text = text;
    entry->is_skimmed = offset > 0;
    read_members(entry, &walk, text.text[offset], entry_members);
    entry->path = arena_join(&entry->arena, entry->namespace, entry->local_path, NULL);
    entry->time_ns = clock_parse_rfc3339(entry->time);
    return json_walk_is_done(&walk) && entry->time_ns > 0 && entry->sequence.number >= 0 &&
           (strcmp(entry->type, "request") == 0 || log_entry_is_response(entry));
}

bool log_entry_parse(struct log_entry *entry, const char *line, size_t len)
{
    const char *end = line + len, *at = memmem(line, len, "{\"", 2);
    for (int attempt = 0; at != NULL && attempt < ATTEMPTS_MAX; attempt++) {
        if (read_entry(entry, (struct json_span){at, (size_t)(end - at)}, 0)) {
            entry->follows_torn = attempt > 0;
            return true;
        }
        at = memmem(at + 1, (size_t)(end - at - 1), ENTRY_START, strlen(ENTRY_START));
    }
    return false;
}

/* Returns the offset of the last ENTRY_TAIL that an object follows, or 0. */
static size_t find_tail(struct json_span text)
{
    size_t tail_len = strlen(ENTRY_TAIL), len = text.len;
    for (const char *brace; (brace = memrchr(text.text, '{', len)) != NULL;) {
        len = (size_t)(brace - text.text);
        if (len > tail_len && memcmp(brace - tail_len, ENTRY_TAIL, tail_len) == 0)
            return len - tail_len;
    }
    return 0;
}

bool log_entry_skim(struct log_entry *entry, const char *line, size_t len)
{
    const char *start = memchr(line, '{', len);
    if (start == NULL)
        return false;
    struct json_span text = {start, (size_t)(line + len - start)};
    size_t tail = find_tail(text);
    return tail > 0 && start[1] == '"' && skim_is_plain(text) && read_entry(entry, text, tail) &&
           entry->sequence.number > 0;
}

void log_entry_close(struct log_entry *entry)
{
    arena_close(&entry->arena);
}

bool log_entry_is_response(const struct log_entry *entry)
{
    return strcmp(entry->type, "response") == 0;
}

bool log_entry_is_held(const struct log_entry *entry)
{
    return *entry->wrapping_token != '\0' && strcmp(entry->approval.state, "pending") == 0;
}

bool log_entry_starts_execution(const struct log_entry *entry)
{
    return strcmp(entry->approval.state, "approved") == 0 && strcmp(entry->local_path, "sys/wrapping/unwrap") == 0;
}

bool log_entry_succeeded(const struct log_entry *entry)
{
    return *entry->error == '\0' && log_entry_is_response(entry) && !log_entry_is_held(entry);
}

bool log_entry_is_device_test(const struct log_entry *entry)
{
    return entry->sequence.number == 0 && *entry->address == '\0' && strcmp(entry->path, "sys/audit/test") == 0;
}

struct json_span log_span_member(struct json_span object, const char *name)
{
    struct json_walk walk = json_walk_of(object.text, object.len);
    struct json_span key;
    json_walk_take(&walk, '{');
    while (json_walk_member(&walk, &key)) {
        struct json_span value = json_walk_value(&walk);
        if (json_span_is(key, name))
            return value;
    }
    return (struct json_span){"", 0};
}

json_t *log_span_parse(struct json_span span)
{
    json_t *value;
    return span.len > 0 && json_parse_exactly_up_to(VALUES_MAX, span.text, span.len, &value, NULL) == OK ? value : NULL;
}

const char *log_entry_string(struct log_entry *entry, struct json_span object, const char *name)
{
    json_t *value = log_span_parse(log_span_member(object, name));
    const char *text =
        json_is_string(value) && json_is_plain(value) ? arena_strdup(&entry->arena, json_string_value(value)) : "";
    json_decref(value);
    return text;
}

const char *log_entry_path_field(struct log_entry *entry, const char *field)
{
    const char *text = log_entry_string(entry, entry->request_data, field);
    return arena_join(&entry->arena, entry->namespace, text + strspn(text, "/"), NULL);
}
