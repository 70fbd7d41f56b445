/* SPDX-License-Identifier: Apache-2.0 */
/* read, write, patch, delete, list, scan, unwrap, path-help: any path of the API, as it is. */
#include <stdio.h>
#include <string.h>

#include "cli/client/api.h"
#include "cli/client/pending.h"
#include "cli/command/second_factor.h"
#include "cli/data_args.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/printable.h"
#include "cli/prompt.h"

static int read_raw(struct cli *cli, const char *path, json_t *query)
{
    if (api_fetch(cli, "GET", path, query, NULL))
        return cli_fail(cli, "Error reading %s", path);
    fwrite(cli->body.data, 1, cli->body.len, stdout);
    putchar('\n');
    return EXIT_OK;
}

static int logical_read(struct cli *cli)
{
    const char *path = cli_trim_path(cli, cli->argv[0]);
    json_t *query, *secret;
    if (!data_args_take(cli, 1, &query))
        return EXIT_LOCAL;
    if (cli->format == FORMAT_RAW)
        return read_raw(cli, path, query);
    if (api_read(cli, path, query, &secret))
        return cli_fail(cli, "Error reading %s", path);
    return secret != NULL ? output_secret(cli, secret) : output_no_value(cli, path);
}

/* For a person, as "operator init" does. A script gets the table of any other write. */
static bool prints_recovery_keys(struct cli *cli, const char *path, const json_t *data)
{
    return strcmp(path, "sys/rotate/recovery/init") == 0 && json_array_size(json_list_at(data, "keys_base64")) > 0 &&
           !json_flag(data, "verification_required", false) && cli->format == FORMAT_TABLE &&
           output_wanted_field(cli) == NULL && prompt_is_attended(cli);
}

static int print_recovery_keys(struct cli *cli, const json_t *secret)
{
    const json_t *data = json_map_at(secret, "data");
    output_warnings(secret);
    output_keys("Recovery Key", json_list_at(data, "keys_base64"));
    return cli_success(cli,
                       "\nRecovery key initialized with %lld key shares and a key threshold of %lld. The recovery\n"
                       "keys above are not shown again. Give them to different people in different places.",
                       (long long)json_int(data, "n", 0), (long long)json_int(data, "t", 0));
}

/*
 * What the path's help says is lost by the operation ("post" or "delete"); NULL if it does not say. Other servers, and
 * Coffer before 2.7, are not asked: their help lacks that, and would spend a use of the token.
 */
static const json_t *find_loss(struct cli *cli, const char *path, const char *operation)
{
    const char *version = api_coffer_version(cli);
    json_t *help = NULL;
    if (version == NULL || strverscmp(version, "2.7") < 0)
        return NULL;
    api_set_optional(cli, true);
    int rc = api_preflight_query(cli, path, json_pack("{s:s}", "help", "1"), &help);
    api_set_optional(cli, false);
    json_t *paths = rc == OK ? json_map_at(json_map_at(help, "openapi"), "paths") : NULL;
    const json_t *item = json_object_size(paths) == 1 ? json_object_iter_value(json_object_iter(paths)) : NULL;
    return json_map_at(json_map_at(item, operation), "x-coffer-loss");
}

static int confirm_if_grave(struct cli *cli, const char *path, const char *operation, const char *verb)
{
    const json_t *loss = prompt_confirms(cli) ? find_loss(cli, path, operation) : NULL;
    if (!json_flag(loss, "grave", false))
        return EXIT_OK;
    return prompt_confirm(cli, "This %s %s. %s", verb, path, printable_line(cli, json_str(loss, "description", "")));
}

static int send_data(struct cli *cli, const char *method)
{
    const char *path = cli_trim_path(cli, cli->argv[0]);
    json_t *data, *secret;
    if (!data_args_take(cli, 1, &data))
        return EXIT_LOCAL;
    if (!json_object_size(data) && !option_flag(cli, "force")) {
        json_decref(data);
        return cli_mistake("Must supply data or use -force");
    }
    if (strcmp(method, "PUT") == 0 && confirm_if_grave(cli, path, "post", "writes to") != EXIT_OK) {
        json_decref(data);
        return EXIT_LOCAL;
    }
    if (api_send(cli, method, path, data, &secret))
        return cli_fail(cli, "Error writing data to %s", path);
    if (second_factor(cli, &secret)) /* it may have been a login */
        return EXIT_REMOTE;
    if (prints_recovery_keys(cli, path, json_map_at(secret, "data")))
        return print_recovery_keys(cli, secret);
    return output_secret_or(cli, secret, cli_printf(cli, "Success! Data written to: %s", path));
}

static int logical_write(struct cli *cli)
{
    return send_data(cli, "PUT");
}

static int logical_patch(struct cli *cli)
{
    return send_data(cli, "PATCH");
}

static int logical_delete(struct cli *cli)
{
    const char *path = cli_trim_path(cli, cli->argv[0]);
    json_t *query, *reply;
    if (!data_args_take(cli, 1, &query))
        return EXIT_LOCAL;
    if (confirm_if_grave(cli, path, "delete", "deletes") != EXIT_OK) {
        json_decref(query);
        return EXIT_LOCAL;
    }
    if (api_call(cli, "DELETE", path, query, NULL, &reply))
        return cli_fail(cli, "Error deleting %s", path);
    return output_secret_or(cli, reply, cli_printf(cli, "Success! Data deleted (if it existed) at: %s", path));
}

/* -after and -limit: a new reference. */
static json_t *page_query(struct cli *cli)
{
    json_t *query = json_object();
    option_into(cli, "after", query, NULL);
    option_into(cli, "limit", query, NULL);
    return query;
}

static int print_names(struct cli *cli, api_names *ask, const char *doing)
{
    const char *path = cli_trim_path(cli, cli->argv[0]);
    json_t *secret;
    if (ask(cli, path, page_query(cli), &secret))
        return cli_fail(cli, "Error %s %s", doing, path);
    return output_list(cli, path, secret);
}

static int logical_list(struct cli *cli)
{
    return print_names(cli, api_list, "listing");
}

static int logical_scan(struct cli *cli)
{
    return print_names(cli, api_scan, "scanning");
}

static int logical_unwrap(struct cli *cli)
{
    bool has_recipient = cli->argc && !option_flag(cli, "output-curl-string");
    const char *own_token = has_recipient ? cli_printf(cli, "%s", api_token(cli)) : "";
    const char *token = cli_trim(cli, cli->argc ? cli->argv[0] : api_token(cli), "");
    json_t *secret, *body = json_object();
    /* Only for the audit log. As the request's token, the caller's own would lose one of its uses. */
    if (*own_token != '\0')
        json_object_set_new(body, "recipient_token", json_string(own_token));
    /* The wrapping token is allowed to unwrap itself, so nobody needs to be logged in. */
    if (cli->argc)
        api_set_token(cli, token);
    api_stop_wrapping(cli);
    int rc = api_write(cli, "sys/wrapping/unwrap", body, &secret);
    if (api_rejected_with(cli, API_NEEDS_FURTHER_APPROVAL) && pending_waits(cli)) {
        api_set_token(cli, strcmp(own_token, token) != 0 ? own_token : ""); /* other uses would cancel the request */
        rc = api_resume(cli, token, &secret);
    } else if (rc != OK) {
        pending_explain_failure(cli, token);
    }
    if (rc != OK)
        return cli_fail(cli, "Error unwrapping");
    return output_secret_or(cli, secret, "Successfully unwrapped. There was no data in the wrapped secret.");
}

static int logical_path_help(struct cli *cli)
{
    const char *path = cli_trim_path(cli, cli->argv[0]);
    json_t *reply;
    if (api_call(cli, "GET", path, json_pack("{s:s}", "help", "1"), NULL, &reply))
        return cli_fail(cli, "Error retrieving help");
    if (cli->format == FORMAT_TABLE)
        return cli_success(cli, "%s", json_str(reply, "help", ""));
    return output_value(cli, json_map_at(reply, "openapi") != NULL ? json_map_at(reply, "openapi") : reply);
}

#define FORCE_OPTION {"force", OPTION_FLAG, "Send the request without data, as some paths require.", "f", NULL}

static const struct option_def write_options[] = {FORCE_OPTION, DATA_INPUT_FORMAT_OPTION, PROMPT_YES_OPTION, {0}};
static const struct option_def patch_options[] = {FORCE_OPTION, DATA_INPUT_FORMAT_OPTION, {0}};

static const struct option_def list_options[] = {
    {"after", OPTION_TEXT, "Start after this name, on paths that support paging.", NULL, NULL},
    {"limit", OPTION_NUMBER, "Maximum number of names, on paths that support paging.", NULL, NULL},
    {0},
};

const struct command logical_commands[] = {
    {"read", logical_read, "Read secrets and settings, and create credentials", "PATH [DATA K=V...]",
     "Reads a path. The result depends on the engine mounted there: kv returns a stored secret, an aws role creates "
     "new credentials. K=V pairs are sent as query parameters. -format=env prints the data as shell variables.\n\n"
     "$ coffer read aws/creds/my-ec2-role\n",
     NULL, 1, ARGS_ANY, COMMAND_FIELD | COMMAND_RAW | COMMAND_ENV},
    {"write", logical_write, "Write secrets, settings and other data", "PATH [DATA K=V...]",
     "Writes data to a path. A value that begins with @ is read from that file, and the value - from standard input. A "
     "single @FILE or - supplies all data, as JSON, YAML or .env. For a value that itself begins with @, put a "
     "backslash before the @, and the argument in single quotes.\n\n"
     "$ coffer write auth/approle/role/aws-app token_policies=aws-dynamic-read token_ttl=1h\n"
     "$ coffer write aws/roles/my-ec2-role credential_type=iam_user policy_document=@policy.json\n"
     "$ coffer write -f auth/approle/role/aws-app/secret-id\n",
     write_options, 1, ARGS_ANY, COMMAND_FIELD},
    {"patch", logical_patch, "Update some fields of stored data", "PATH [DATA K=V...]",
     "Sends a JSON merge patch: the given fields change, the others stay as they are. Data is given as for "
     "\"write\".\n\n"
     "$ coffer patch pki/roles/web max_ttl=72h\n",
     patch_options, 1, ARGS_ANY, COMMAND_FIELD},
    {"delete", logical_delete, "Delete secrets and settings", "PATH [DATA K=V...]",
     "Deletes the data at a path. It is not an error if there is none. On a terminal, it asks first if much would be "
     "lost for good, such as a mount or a CA; so does \"write\".\n\n"
     "$ coffer delete aws/roles/my-ec2-role\n",
     prompt_yes_option, 1, ARGS_ANY, COMMAND_FIELD},
    {"list", logical_list, "List the names below a path", "PATH",
     "Lists the names below a path. Names that end in a slash are directories.\n\n"
     "$ coffer list aws/roles\n",
     list_options, 1, 1, COMMAND_FORMAT | COMMAND_DETAILED},
    {"scan", logical_scan, "List all names below a path recursively", "PATH",
     "Lists the names below a path and in all its directories. Only the kv engine supports it.\n\n"
     "$ coffer scan secret/metadata/app\n",
     list_options, 1, 1, COMMAND_FORMAT | COMMAND_DETAILED},
    {"unwrap", logical_unwrap, "Unwrap a wrapped response", "[TOKEN]",
     "Returns the response that was wrapped with -wrap-ttl. This works only once: if it fails, somebody else may have "
     "unwrapped the response before you. Without TOKEN, the token in use is unwrapped.\n\n"
     "With the token of a request that was held for approval, it executes that request. On a terminal or with -wait, it "
     "first waits for the approvers.\n\n"
     "$ coffer token create -wrap-ttl=5m -policy=app\n"
     "$ coffer unwrap WRAPPING_TOKEN\n",
     NULL, 0, 1, COMMAND_FIELD},
    {"path-help", logical_path_help, "Show the help of an API path", "PATH",
     "Prints the server's help for a path, an engine or an auth method. With -format=json, prints it as OpenAPI.\n\n"
     "$ coffer path-help aws/\n",
     NULL, 1, 1, COMMAND_FORMAT},
    {0},
};
