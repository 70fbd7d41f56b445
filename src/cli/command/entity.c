/* SPDX-License-Identifier: Apache-2.0 */
/* entity.c — `coffer entity`, and how it finds an entity by its ID, its name or a login name. */
#include <stdio.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/command/credentials.h"
#include "cli/options.h"
#include "cli/prompt.h"

#define UUID_LENGTH 36

static bool looks_like_id(const char *text)
{
    return strspn(text, "0123456789abcdef-") == UUID_LENGTH &&
           (text[UUID_LENGTH] == '\0' || text[UUID_LENGTH] == '.') && strchr(text, '/') == NULL;
}

static bool is_utf8(const char *text)
{
    json_t *value = json_string(text);
    bool is_valid = value != NULL;
    json_decref(value);
    return is_valid;
}

/* Adds the entity, if there is one, to `matches`: ID → how it was found. The query is consumed. */
static int look_up(struct cli *cli, json_t *query, const char *how, json_t *matches)
{
    json_t *reply = NULL;
    int rc = api_post(cli, "identity/lookup/entity", query, &reply);
    const char *id = json_str(json_map_at(reply, "data"), "id", NULL);
    if (rc == OK && id != NULL)
        json_object_set_new(matches, id, json_string(how));
    return rc;
}

/* wanted: the path of one auth method; NULL for all. */
static int look_up_aliases(struct cli *cli, const char *name, const char *wanted, json_t *matches)
{
    json_t *reply = NULL, *mount;
    const char *path;
    int rc = api_read(cli, "sys/auth", NULL, &reply);
    json_object_foreach(json_map_at(reply, "data"), path, mount)
    {
        if (rc == OK && (wanted == NULL || strcmp(path, wanted) == 0))
            rc = look_up(
                cli,
                json_pack("{s:s, s:s}", "alias_name", name, "alias_mount_accessor", json_str(mount, "accessor", "")),
                cli_printf(cli, "logs in with this name at %s", path), matches);
    }
    return rc;
}

static int refuse_ambiguous(struct cli *cli, const char *name, json_t *matches)
{
    const char *id;
    json_t *how;
    fprintf(stderr, "Nothing was revoked: %s matches several entities. Run the command with each ID that you mean:\n\n",
            name);
    json_object_foreach(matches, id, how) fprintf(stderr, "    %s  %s\n", id, credential_printable(cli, cli_text(how)));
    return EXIT_REMOTE;
}

static int entity_revoke(struct cli *cli)
{
    const char *name = cli->argv[0], *mount = option_text(cli, "mount");
    json_t *matches = cli_keep(cli, json_object());
    if (*name == '\0' || !is_utf8(name))
        return cli_mistake("ENTITY must be UTF-8, and not empty");
    api_stop_wrapping(cli);
    if (mount == NULL && looks_like_id(name))
        return entity_revoke_by_id(cli, name);
    int rc = mount == NULL ? look_up(cli, json_pack("{s:s}", "name", name), "has this name", matches) : OK;
    if (rc != OK || look_up_aliases(cli, name, mount != NULL ? cli_mount_path(cli, mount) : NULL, matches) != OK)
        return cli_fail(cli, "Error looking up the entity %s", name);
    if (json_object_size(matches) == 0)
        return cli_refuse("Nothing was revoked: no entity in this namespace has the name or alias %s.", name);
    if (json_object_size(matches) > 1)
        return refuse_ambiguous(cli, name, matches);
    return entity_revoke_by_id(cli, json_object_iter_key(json_object_iter(matches)));
}

static const struct option_def revoke_options[] = {
    {"created", OPTION_FLAG,
     "Also revoke the orphan tokens, secret IDs and certificates that it has created. Others may depend on them.", NULL,
     NULL},
    {"detach", OPTION_FLAG, "Return once the revocation is queued, without counting or waiting.", NULL, NULL},
    {"dry-run", OPTION_FLAG, "List what would be revoked, and change nothing.", NULL, NULL},
    {"mount", OPTION_TEXT, "ENTITY is an alias at this auth method, such as a user name or a role ID.", NULL, NULL},
    PROMPT_YES_OPTION,
    {0},
};

const struct command entity_commands[] = {
    {"entity", NULL, "Revoke what a person or application holds", "",
     "An entity is one person or application, whichever auth method it logs in with.\n\n"
     "$ coffer entity revoke -dry-run ann\n",
     NULL, 0, 0, 0},
    {"entity revoke", entity_revoke, "Disable an entity and revoke its tokens and leases", "ENTITY",
     "ENTITY is an ID, a name or an alias. Its tokens stop working at once, and stay revoked if you enable it again. "
     "The "
     "command waits until its leases are revoked, and reports what still works. Interrupting it does not stop the "
     "revocation. The exit status is 2 if a lease could not be revoked yet, or a namespace is sealed.\n\n"
     "$ coffer entity revoke -dry-run ann\n"
     "$ coffer entity revoke -mount=oidc ann@example.com\n",
     revoke_options, 1, 1, COMMAND_FORMAT},
    {0},
};
