/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/field.h"

#include <stdlib.h>

#include "base/nearest.h"
#include "cli/output/output.h"
#include "cli/output/printable.h"

#define NAMES_MAX 20

/* Returns a sorted list. A field that is null counts as missing. */
static json_t *present_names(struct cli *cli, const json_t *fields)
{
    json_t *names = cli_keep(cli, json_array());
    const char **keys = text_keys(fields, NULL);
    for (const char **key = keys; *key != NULL; key++)
        if (!json_is_null(json_object_get(fields, *key)))
            json_array_append_new(names, json_string(printable_line(cli, *key)));
    free((void *)keys);
    return names;
}

static const char *list_names(struct cli *cli, const json_t *names)
{
    size_t n = json_array_size(names);
    const char *text = "";
    for (size_t i = 0; i < n && i < NAMES_MAX; i++)
        text = cli_printf(cli, "%s%s%s", text, i > 0 ? ", " : "", cli_text(json_array_get(names, i)));
    return n > NAMES_MAX ? cli_printf(cli, "%s and %zu more", text, n - NAMES_MAX) : text;
}

static const char *hint_for(struct cli *cli, const json_t *names, const char *typed)
{
    struct nearest nearest = nearest_to(typed);
    if (json_array_size(names) == 0)
        return "";
    for (size_t i = 0; i < json_array_size(names); i++)
        nearest_see(&nearest, cli_text(json_array_get(names, i)));
    if (nearest.name == NULL)
        return cli_printf(cli, "\n\nHint: the fields are: %s", list_names(cli, names));
    return cli_printf(cli, "\n\nHint: did you mean \"%s\"? The fields are: %s", nearest.name, list_names(cli, names));
}

int field_refuse(struct cli *cli, const json_t *fields, const char *name, const char *where)
{
    return cli_mistake("Field \"%s\" not present in %s%s", name, where,
                       hint_for(cli, present_names(cli, fields), name));
}

int field_print(struct cli *cli, const json_t *fields, const char *name, const char *where)
{
    const json_t *value = json_object_get(fields, name);
    if (value == NULL || json_is_null(value))
        return field_refuse(cli, fields, name, where);
    return output_field(cli, value, name, where);
}
