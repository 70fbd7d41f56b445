/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entry.h — extracts the fields that a search needs from an audit log line. Building a JSON tree for each line would be
 * too slow.
 */
#ifndef COFFER_CLI_AUDIT_ENTRY_H
#define COFFER_CLI_AUDIT_ENTRY_H

#include "base/arena.h"
#include "base/json.h"
#include "base/json_walk.h"

/* Strings are UTF-8, and "" if absent. Spans point into the line. A zeroed entry is ready for log_entry_parse(). */
struct log_entry {
    struct arena arena; /* freed with the entry, and by the next parse */
    struct json_span text, request_data, response_data, created_by, received_by, secret_id_creators, outlives_token;
    const char *type, *time, *error;
    int64_t time_ns;
    const char *entity_id, *display_name, *token, *accessor, *address;
    const char *operation, *namespace, *local_path;
    const char *path, *mount; /* prefixed with the namespace */
    const char *request_id;
    struct {
        const char *state; /* "" unless the request needs approval */
        struct json_span approvers;
        const char *unwrap_id, *unwrapper_id; /* of an executed request: the unwrap's request ID, and its entity */
    } approval;
    const char *mount_type, *mount_accessor;
    const char *lease_id, *new_token, *new_accessor, *new_entity_id, *wrapping_token, *wrapped_accessor;
    struct {
        const char *node, *device, *start, *key_id;
        int64_t number; /* 0 in logs of older versions */
    } sequence;
    bool follows_torn; /* the line begins with a part of another entry */
    bool is_skimmed;   /* only the text, sequence, time and type are set */
};

/* Returns false if the line has no complete entry. A prefix, such as syslog's, is skipped. */
bool log_entry_parse(struct log_entry *entry, const char *line, size_t len);
/*
 * Reads only the end of the line, which is all that the coverage needs. Returns false, and the line must be parsed,
 * unless it is plain (skim.h) and ends as the server writes it.
 */
bool log_entry_skim(struct log_entry *entry, const char *line, size_t len);
void log_entry_close(struct log_entry *entry);

bool log_entry_is_response(const struct log_entry *entry);
/* Whether the entry is the response to a request that was held for approval, and not executed. */
bool log_entry_is_held(const struct log_entry *entry);
/* Whether it is the empty response to an unwrap of an approved request, which has entries of its own. */
bool log_entry_starts_execution(const struct log_entry *entry);
/* Whether the entry is the response to a successful request. */
bool log_entry_succeeded(const struct log_entry *entry);
/* Whether the entry is the test entry that a newly enabled audit device writes first. */
bool log_entry_is_device_test(const struct log_entry *entry);

/* Returns a member of the object, or an empty span if it is absent. */
struct json_span log_span_member(struct json_span object, const char *name);
/* Returns a string member of the object, or "" if it is absent. */
const char *log_entry_string(struct log_entry *entry, struct json_span object, const char *name);
/* Returns the path in a string field of the request data, prefixed with the entry's namespace. */
const char *log_entry_path_field(struct log_entry *entry, const char *field);
/* Returns a new reference, or NULL if the span is not valid JSON. */
json_t *log_span_parse(struct json_span span);

#endif
