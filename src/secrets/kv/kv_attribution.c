/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_attribution.c — who created or deleted a version. Stored as [operation, display name, entity ID, namespace ID].
 */
#include <string.h>

#include "base/json.h"
#include "base/json_text.h"
#include "core/engine/request.h"
#include "core/engine/visibility.h"
#include "secrets/kv/kv_private.h"

/* In bytes. Whoever creates a token chooses its name, and a key's record may have thousands of them. */
#define KV_ACTOR_MAX 256

enum { AT_OPERATION, AT_ACTOR, AT_ENTITY, AT_NAMESPACE, N_PARTS };

/* Never ends within a UTF-8 character. */
static size_t bounded_length(const char *text)
{
    size_t len = strnlen(text, KV_ACTOR_MAX);
    while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80)
        len--;
    return len;
}

static const char *encode(struct request *req, const char *const parts[N_PARTS])
{
    struct buf text = BUF_INIT;
    buf_puts(&text, "[");
    for (size_t i = 0; i < N_PARTS; i++) {
        json_put_comma(&text);
        json_put_string(&text, parts[i], bounded_length(parts[i]));
    }
    buf_puts(&text, "]");
    const char *attribution = arena_strdup(&req->arena, buf_str(&text));
    buf_close(&text);
    return attribution;
}

const char *kv_attribution_of_caller(struct request *req)
{
    if (req->token == NULL)
        return NULL;
    return encode(req, (const char *const[]){operation_name(req->operation), request_display_name(req),
                                             request_entity_id(req), request_token_namespace_id(req)});
}

/* Vault does not record the caller's namespace, and shows the name to every reader of the metadata. */
const char *kv_attribution_of_import(struct request *req, const json_t *source)
{
    if (json_object_size(source) == 0)
        return NULL;
    return encode(req, (const char *const[]){json_str(source, "operation", ""), json_str(source, "actor", ""),
                                             json_str(source, "entity_id", ""), request_namespace_id(req)});
}

static const char *part_of(const json_t *parts, size_t at)
{
    const char *text = json_string_value(json_array_get(parts, at));
    return text != NULL ? text : "";
}

json_t *kv_attribution_describe(struct request *req, const char *attribution)
{
    json_t *parts = attribution != NULL ? json_read(attribution, strlen(attribution)) : NULL, *shown = json_null();
    const char *entity_id = *part_of(parts, AT_ENTITY) != '\0' ? part_of(parts, AT_ENTITY) : NULL;
    if (parts != NULL && request_sees_namespace(req, part_of(parts, AT_NAMESPACE)))
        shown = json_pack("{s:s, s:s, s:s*, s:s*}", "actor", part_of(parts, AT_ACTOR), "operation",
                          part_of(parts, AT_OPERATION), "entity_id", entity_id, "client_id", entity_id);
    json_decref(parts);
    return shown;
}

/* names: entity ID → name or null, so that each of a key's few writers is looked up once. */
static void add_person_name(struct request *req, json_t *shown, json_t *names)
{
    const char *id = json_str(shown, "entity_id", "");
    if (json_object_get(names, id) == NULL)
        json_object_set_new(names, id, json_pack("s?", request_person_name(req, id)));
    if (json_is_string(json_object_get(names, id)))
        json_object_set(shown, "person_name", json_object_get(names, id));
}

void kv_attribution_add_names(struct request *req, json_t *versions)
{
    json_t *names = json_object(), *version;
    const char *number;
    json_object_foreach(versions, number, version) {
        add_person_name(req, json_map_at(version, "created_by"), names);
        add_person_name(req, json_map_at(version, "deleted_by"), names);
    }
    json_decref(names);
}
