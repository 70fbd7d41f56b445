/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/command/kv_secret.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/prompt.h"

/* Only version 2 has metadata. */
static int find_versioned(struct cli *cli, struct kv_place *place)
{
    int code = kv_find_place(cli, place);
    return code || place->version > 1 ? code : cli_mistake("Metadata not supported on KV Version 1");
}

static int find_metadata(struct cli *cli, const char **ret_path)
{
    struct kv_place place;
    int code = find_versioned(cli, &place);
    if (!code)
        *ret_path = kv_path(cli, &place, "metadata");
    return code;
}

static int compare_numbers(const void *a, const void *b)
{
    long left = atol(*(const char *const *)a), right = atol(*(const char *const *)b);
    return (left > right) - (left < right);
}

/* The rows of who did it come last, so that the others keep their places for scripts. */
static void print_version(struct cli *cli, const char *number, json_t *version)
{
    static const char *const names[] = {"created_by", "deleted_by"};
    json_t *others = cli_keep(cli, json_copy(version));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        json_object_del(others, names[i]);
    output_map_block(cli, cli_printf(cli, "Version %s", number), others);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *text = json_map_at(version, names[i]) != NULL ? json_format(json_map_at(version, names[i])) : NULL;
        if (text != NULL)
            printf("%-*s    %s\n", (int)strlen("deletion_time"), names[i], text);
        json_text_free(text);
    }
}

static void print_versions(struct cli *cli, const json_t *versions)
{
    const char **numbers = text_keys(versions, compare_numbers);

    for (size_t i = 0; numbers[i] != NULL; i++) {
        putchar('\n');
        print_version(cli, numbers[i], json_map_at(versions, numbers[i]));
    }
    free(numbers);
}

static int metadata_get(struct cli *cli)
{
    json_t *secret, *data;
    const char *path = NULL;
    int code = find_metadata(cli, &path);
    if (code)
        return code;
    if (cli->format == FORMAT_TABLE && output_wanted_field(cli) == NULL)
        api_set_header(cli, "Prefer", "return=representation"); /* for person_name */
    if (api_read(cli, path, NULL, &secret))
        return cli_fail(cli, "Error reading %s", path);
    if (secret == NULL)
        return output_no_value(cli, path);
    data = json_map_at(secret, "data");
    if (output_wanted_field(cli) != NULL || cli->format != FORMAT_TABLE || data == NULL)
        return output_secret(cli, secret);
    output_warnings(secret);
    kv_print_path("Metadata Path", path);
    data = cli_keep(cli, json_copy(data));
    json_object_del(data, "versions");
    output_map_block(cli, "Metadata", data);
    print_versions(cli, json_map_at(json_map_at(secret, "data"), "versions"));
    return EXIT_OK;
}

static json_t *settings_body(struct cli *cli)
{
    json_t *body = json_object();
    option_into(cli, "max-versions", body, NULL);
    option_into(cli, "cas-required", body, NULL);
    option_into(cli, "delete-version-after", body, NULL);
    option_into(cli, "custom-metadata", body, NULL);
    return body;
}

static int send_settings(struct cli *cli, const char *method, const char *path, json_t *body)
{
    json_t *secret;
    if (api_send(cli, method, path, body, &secret))
        return cli_fail(cli, "Error writing data to %s", path);
    return output_secret_or(cli, secret, cli_printf(cli, "Success! Data written to: %s", path));
}

static int metadata_put(struct cli *cli)
{
    const char *path = NULL;
    int code = find_metadata(cli, &path);
    return code ? code : send_settings(cli, "PUT", path, settings_body(cli));
}

static int metadata_patch(struct cli *cli)
{
    const char *path = NULL;
    json_t *body, *custom, *name;
    size_t i;
    int code = find_metadata(cli, &path);
    if (code)
        return code;
    body = settings_body(cli);
    custom = json_map_at(body, "custom_metadata");
    json_array_foreach(option_list(cli, "remove-custom-metadata"), i, name)
    {
        if (custom == NULL) {
            custom = json_object();
            json_object_set_new(body, "custom_metadata", custom);
        }
        json_object_set_new(custom, json_string_value(name), json_null());
    }
    return send_settings(cli, "PATCH", path, body);
}

static int metadata_delete(struct cli *cli)
{
    struct kv_place place;
    json_t *reply;
    int code = find_versioned(cli, &place);
    if (code)
        return code;
    if (option_flag(cli, "recursive"))
        return kv_delete_folder(cli, &place, "metadata");
    const char *path = kv_path(cli, &place, "metadata");
    code = kv_check_trailing_slash(cli, &place, true);
    if (!code)
        code = prompt_confirm(cli, "This deletes %s with all its versions.", path);
    if (code)
        return code;
    if (api_call(cli, "DELETE", path, NULL, NULL, &reply))
        return cli_fail(cli, "Error deleting %s", path);
    return output_secret_or(cli, reply, cli_printf(cli, "Success! Data deleted (if it existed) at: %s", path));
}

#define SETTINGS_OPTIONS                                                                                               \
    KV_MOUNT_OPTION, {"cas-required", OPTION_FLAG, "Require every write to use check-and-set.", NULL, NULL},           \
        {"custom-metadata", OPTION_MAP, "Custom metadata of the key.", NULL, NULL},                                    \
        {"delete-version-after", OPTION_DURATION, "Delete each version this long after it was written.", NULL, NULL},  \
    {                                                                                                                  \
        "max-versions", OPTION_NUMBER, "Number of versions to keep.", NULL, NULL                                       \
    }

static const struct option_def put_options[] = {SETTINGS_OPTIONS, {0}};

static const struct option_def delete_options[] = {KV_MOUNT_OPTION, KV_RECURSIVE_OPTION, PROMPT_YES_OPTION, {0}};

static const struct option_def patch_options[] = {
    SETTINGS_OPTIONS,
    {"remove-custom-metadata", OPTION_LIST, "Custom metadata to remove.", NULL, NULL},
    {0},
};

const struct command kv_metadata_commands[] = {
    {"kv metadata", NULL, "Manage the metadata of keys", "",
     "Shows and changes the settings, custom metadata and versions of a key (version 2 of the engine).\n\n"
     "$ coffer kv metadata get -mount=secret app/db\n",
     NULL, 0, 0, 0},
    {"kv metadata get", metadata_get, "Show a key's settings and versions", "KEY",
     "Shows the settings of a key and a list of its versions, without the data.\n\n"
     "$ coffer kv metadata get -mount=secret app/db\n",
     kv_mount_option, 1, 1, COMMAND_FIELD},
    {"kv metadata put", metadata_put, "Set the metadata of a key", "KEY",
     "Sets the metadata of a key. Creates the key if it does not exist.\n\n"
     "$ coffer kv metadata put -mount=secret -max-versions=5 -custom-metadata=owner=web app/db\n",
     put_options, 1, 1, COMMAND_FORMAT},
    {"kv metadata patch", metadata_patch, "Update some metadata of a key", "KEY",
     "Changes the given settings. The others stay as they are.\n\n"
     "$ coffer kv metadata patch -mount=secret -remove-custom-metadata=owner app/db\n",
     patch_options, 1, 1, COMMAND_FORMAT},
    {"kv metadata delete", metadata_delete, "Delete a key and all its versions", "KEY",
     "Permanently deletes a key with its metadata and all versions.\n\n"
     "$ coffer kv metadata delete -mount=secret app/db\n"
     "$ coffer kv metadata delete -mount=secret -recursive staging/\n",
     delete_options, 1, 1, COMMAND_FORMAT},
    {0},
};
