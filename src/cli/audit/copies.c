/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/copies.h"

#include "cli/audit/values.h"
#include "cli/output/text.h"

void copies_init(struct copies *copies)
{
    *copies = (struct copies){json_object(), json_object(), json_object()};
}

void copies_close(struct copies *copies)
{
    json_decref(copies->seen);
    json_decref(copies->latest);
    json_decref(copies->edited);
}

static json_t *fields_of(const json_t *latest, const char *name)
{
    const json_t *text = json_object_get(latest, name);
    return log_span_parse((struct json_span){json_string_value(text), json_string_length(text)});
}

static bool apply_patch(json_t *latest, const struct kv_access *access)
{
    json_t *fields = fields_of(latest, access->name), *patch = log_span_parse(access->fields);
    bool is_applied = json_object_update_recursive(fields, patch) == 0;
    if (is_applied) {
        char *text = json_format(fields);
        json_object_set_new_nocheck(latest, access->name, json_string_nocheck(text));
        json_text_free(text);
    }
    json_decref(fields);
    json_decref(patch);
    return is_applied;
}

/* A new reference to their names. */
static json_t *exposed_fields(const struct copies *copies, const char *name)
{
    json_t *fields = fields_of(copies->latest, name), *names = values_find(copies->seen, fields);
    json_decref(fields);
    return names;
}

/* An edited value may still contain the exposed one, and be copied in turn. */
static void add_successors(const struct copies *copies, const char *name, const json_t *exposed)
{
    json_t *fields = fields_of(copies->latest, name);
    for (size_t i = 0; i < json_array_size(exposed); i++)
        values_add(copies->seen, json_object_get(fields, json_string_value(json_array_get(exposed, i))));
    json_object_set_nocheck(copies->edited, name, json_true());
    json_decref(fields);
}

/* A deleted copy stays: it may be undeleted, or its value be in use. */
void copies_add(const struct copies *copies, const struct log_entry *entry, const struct kv_access *access)
{
    if (access->action == KV_DELETE || access->fields.len == 0 || !kv_access_is_latest(entry, access) ||
        json_span_is(access->fields, json_str(copies->latest, access->name, "")))
        return;
    json_t *exposed = exposed_fields(copies, access->name);
    if (access->action != KV_PATCH || !apply_patch(copies->latest, access))
        json_object_set_new_nocheck(copies->latest, access->name,
                                    json_stringn_nocheck(access->fields.text, access->fields.len));
    if (json_array_size(exposed) > 0)
        add_successors(copies, access->name, exposed);
    json_decref(exposed);
}

void copies_move(const struct copies *copies, const struct move *move)
{
    move_apply(move, copies->latest);
    move_apply(move, copies->edited);
}

json_t *copies_report(const struct copies *copies, const char *namespace, const json_t *except)
{
    const char **names = text_keys(copies->latest, NULL);
    json_t *rows = json_array();
    for (const char **name = names; *name != NULL; name++) {
        if (json_object_get(except, *name) != NULL || strncmp(*name, namespace, strlen(namespace)) != 0)
            continue;
        json_t *fields = exposed_fields(copies, *name);
        if (json_array_size(fields) > 0 || json_object_get(copies->edited, *name) != NULL)
            json_array_append_new(rows, json_pack("{s:s, s:O}", "path", *name, "fields", fields));
        json_decref(fields);
    }
    free(names);
    return rows;
}
