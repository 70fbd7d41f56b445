/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/identity/login_alias.h"

#include <string.h>

#include "base/json.h"

struct login_alias login_alias_read(const json_t *record)
{
    const char *accessor = json_str(record, "alias_mount", NULL);
    if (accessor == NULL)
        return (struct login_alias){0};
    json_t *metadata = json_map_at(record, "alias_metadata");
    return (struct login_alias){accessor, metadata != NULL ? metadata : json_map_at(record, "meta")};
}

void login_alias_write(struct login_alias login, json_t *record)
{
    if (login.accessor == NULL)
        return;
    json_object_set_new(record, "alias_mount", json_string(login.accessor));
    if (!json_equal(login.metadata, json_map_at(record, "meta")))
        json_object_set_new(record, "alias_metadata",
                            login.metadata != NULL ? json_incref(login.metadata) : json_object());
}

void login_alias_put_key(struct login_alias login, struct buf *key)
{
    const char *name;
    const json_t *value;
    buf_put_block(key, login.accessor, login.accessor != NULL ? strlen(login.accessor) : 0);
    buf_put_u64(key, json_object_size(login.metadata));
    json_object_foreach(login.metadata, name, value) {
        buf_put_block(key, name, strlen(name));
        buf_put_block(key, json_string_value(value), json_string_length(value));
    }
}
