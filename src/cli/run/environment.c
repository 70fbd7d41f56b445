/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/environment.h"

#include <assert.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "base/json_text.h"
#include "base/text.h"
#include "base/url.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/run/aws_profile.h"
#include "cli/run/expand.h"

#define VARIABLE_BYTES_MAX (128u << 10) /* Linux's MAX_ARG_STRLEN, including the name */

/* Coffer's own credentials, each prefixed with COFFER_, BAO_ or VAULT_. The program does not inherit them. */
static const char *const credentials[] = {
    "TOKEN", "ROLE_ID", "SECRET_ID", "JWT", "MFA", "CLIENT_KEY_BYTES", "LDAP_PASSWORD", "AUTH_GITHUB_TOKEN", NULL};

/*
 * Variables that load code. A secret whose fields all become variables (-secret) cannot set them, because write access
 * to a secret must not grant code execution. An explicit reference can still set them.
 */
static const char *const code_loading[] = {
    "PATH",     "LD_*",      "GCONV_PATH",   "BASH_ENV",          "BASH_FUNC_*",   "PROMPT_COMMAND",   "ZDOTDIR",
    "PERL5LIB", "PERL5OPT",  "PYTHONPATH",   "PYTHONHOME",        "PYTHONSTARTUP", "PYTHONWARNINGS",   "RUBYLIB",
    "RUBYOPT",  "NODE_PATH", "NODE_OPTIONS", "JAVA_TOOL_OPTIONS", "_JAVA_OPTIONS", "JDK_JAVA_OPTIONS", NULL};

/* The conventional variables for each engine's credentials. A variable whose field has no value is removed. */
static const struct {
    const char *engine, *name, *field;
} conventions[] = {
    {"aws", "AWS_ACCESS_KEY_ID", "access_key"},
    {"aws", "AWS_SECRET_ACCESS_KEY", "secret_key"},
    {"aws", "AWS_SESSION_TOKEN", "security_token"},
    {"aws", "AWS_SECURITY_TOKEN", ""},
    {"aws", "AWS_CREDENTIAL_EXPIRATION", ""},
    {"aws", "AWS_PROFILE", ""}, /* some SDKs prefer it to a key */
    {"database", "DB_USERNAME", "username"},
    {"database", "DB_PASSWORD", "password"},
    {"database", "PGUSER", "username"},
    {"database", "PGPASSWORD", "password"},
};

static bool matches_any(const char *name, const char *const *patterns)
{
    while (*patterns != NULL && fnmatch(*patterns, name, 0) != 0)
        patterns++;
    return *patterns != NULL;
}

static bool is_credential(const char *name)
{
    static const char *const prefixes[] = {"COFFER_*", "BAO_*", "VAULT_*", NULL};
    return matches_any(name, prefixes) && matches_any(strchr(name, '_') + 1, credentials);
}

static void environment_set(struct environment *environment, const char *name, const char *value)
{
    json_object_set_new_nocheck(environment->variables, name, json_string_nocheck(value));
}

json_t *environment_inherited(struct cli *cli)
{
    struct environment environment = {.variables = cli_keep(cli, json_object())};
    for (char **entry = environ; *entry != NULL; entry++) {
        const char *name = arena_strndup(&cli->arena, *entry, strcspn(*entry, "=")), *equals = strchr(*entry, '=');
        if (equals != NULL && !is_credential(name))
            environment_set(&environment, name, equals + 1);
    }
    return environment.variables;
}

/* Sets VAULT_<setting>. Also overwrites an inherited COFFER_ or BAO_ form, which would otherwise take precedence. */
static void pass_setting(struct cli *cli, struct environment *environment, const char *setting, const char *value)
{
    static const char *const prefixes[] = {"VAULT_", "BAO_", "COFFER_"};
    for (size_t i = 0; value != NULL && i < sizeof prefixes / sizeof *prefixes; i++) {
        const char *name = cli_printf(cli, "%s%s", prefixes[i], setting);
        if (i == 0 || json_object_get(environment->variables, name) != NULL)
            environment_set(environment, name, value);
    }
}

static void pass_token(struct cli *cli, struct environment *environment)
{
    environment_set(environment, "VAULT_TOKEN", api_token(cli));
    environment_set(environment, "VAULT_ADDR", api_address(cli));
    pass_setting(cli, environment, "NAMESPACE", option_text(cli, "namespace"));
    pass_setting(cli, environment, "CACERT", option_text(cli, "ca-cert"));
}

static int set_variable(struct environment *environment, const char *name, struct buf *value, struct err *err)
{
    if (strlen(buf_str(value)) != value->len)
        return err_set(err, ERR_INVALID, "a variable cannot hold a NUL byte; pass the value with -file");
    if (strlen(name) + value->len + 2 > VARIABLE_BYTES_MAX)
        return err_set(err, ERR_TOO_LARGE, "a variable holds at most 128 KiB; pass the value with -file");
    environment_set(environment, name, buf_str(value));
    return OK;
}

/* Appends a string as is, null as empty text, and anything else as JSON. */
static void put_field(struct buf *out, const json_t *value)
{
    if (json_is_string(value))
        json_put_characters(out, value);
    else if (!json_is_null(value))
        json_put(out, value);
}

/* ---- Whole secrets ---- */

/* If AWS_PROFILE was removed, keeps that profile's region. Some SDKs read AWS_REGION, others AWS_DEFAULT_REGION. */
static void keep_aws_region(struct cli *cli, struct environment *environment)
{
    const char *profile = getenv("AWS_PROFILE");
    if (profile == NULL || json_object_get(environment->variables, "AWS_PROFILE") != NULL ||
        *json_str(environment->variables, "AWS_DEFAULT_REGION", "") != '\0')
        return;
    const char *region = aws_profile_region(cli, profile);
    if (region != NULL)
        environment_set(environment, "AWS_DEFAULT_REGION", region);
    if (region != NULL && *json_str(environment->variables, "AWS_REGION", "") == '\0')
        environment_set(environment, "AWS_REGION", region);
}

/* Returns whether the engine has conventional variables. */
static bool apply_conventions(struct environment *environment, const struct secret *secret)
{
    bool has_any = false;
    for (size_t i = 0; i < sizeof conventions / sizeof *conventions; i++) {
        const char *value = json_str(secret->data, conventions[i].field, "");
        if (strcmp(conventions[i].engine, secret->engine) != 0)
            continue;
        has_any = true;
        if (*value != '\0')
            environment_set(environment, conventions[i].name, value);
        else
            json_object_del(environment->variables, conventions[i].name);
    }
    return has_any;
}

static int set_from_field(struct environment *environment, const char *name, const json_t *value, struct err *err)
{
    struct buf text = BUF_INIT;
    if (*name == '\0' || strchr(name, '=') != NULL)
        return err_set(err, ERR_INVALID, "a variable cannot have that name");
    if (matches_any(name, code_loading))
        return err_set(err, ERR_INVALID,
                       "that variable can make a program load code; name it with -env if you want it");
    put_field(&text, value);
    int rc = set_variable(environment, name, &text, err);
    buf_close(&text);
    return rc;
}

/*
 * Maps a database role's response_fields to variables: `url`, and upper-case names, which no built-in field has.
 * Returns NULL for other fields.
 */
static const char *variable_of_database_field(const char *field)
{
    if (strcmp(field, "url") == 0)
        return "DATABASE_URL";
    return field[strspn(field, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")] == '\0' ? field : NULL;
}

static void add_whole_secret(struct environment *environment, const struct secret *secret)
{
    struct err err = {0};
    const char *field;
    json_t *value;
    bool is_database = strcmp(secret->engine, "database") == 0;
    if (apply_conventions(environment, secret) && !is_database)
        return;
    json_object_foreach(secret->data, field, value) {
        const char *name = is_database ? variable_of_database_field(field) : field;
        if (name != NULL && set_from_field(environment, name, value, &err) != OK)
            cli_mistake("coffer run: the field \"%s\" of %s is left out: %s", field, secret->source, err_text(&err));
    }
}

/* Two database secrets set the same variables, so one's password could be sent to the other's server. */
static void add_whole_secrets(struct environment *environment, const json_t *sources, const struct secrets *secrets)
{
    const struct secret *database = NULL;
    for (size_t i = 0; i < json_array_size(sources); i++) {
        const struct secret *secret = secrets_find(secrets, cli_text(json_array_get(sources, i)));
        bool is_database = strcmp(secret->engine, "database") == 0;
        if (is_database && database != NULL && database != secret)
            cli_mistake(
                "coffer run: %s overwrites the user and password of %s, whose other variables stay. Pass one of "
                "them with -env, such as -env=OTHER_URL=coffer://%s#url",
                secret->source, database->source, secret->source);
        database = is_database ? secret : database;
        add_whole_secret(environment, secret);
    }
}

/* ---- References ---- */

static int refuse_field(const struct secret *secret, const char *field, struct err *err)
{
    struct buf names = BUF_INIT;
    const char *name;
    json_t *value;
    json_object_foreach(secret->data, name, value) {
        buf_printf(&names, "%s%s", names.len > 0 ? ", " : "", name);
    }
    err_set(err, ERR_NOTFOUND, "%s has no field \"%s\"; its fields are: %s", secret->source, field, buf_str(&names));
    buf_close(&names);
    return ERR_NOTFOUND;
}

static int put_filtered(struct buf *out, const json_t *value, unsigned filters, struct err *err)
{
    struct buf bytes = BUF_INIT;
    int rc = OK;
    if ((filters & FILTER_JSON) && (filters & FILTER_BASE64))
        rc = err_set(err, ERR_INVALID, "the filters base64 and json cannot be combined");
    else if (filters & FILTER_JSON)
        json_put(&bytes, value);
    else if (!(filters & FILTER_BASE64))
        put_field(&bytes, value);
    else if (!json_is_string(value) || text_decode(cli_text(value), false, &bytes) != OK)
        rc = err_set(err, ERR_INVALID, "the field is not base64");
    if (rc == OK && (filters & FILTER_URL) && strlen(buf_str(&bytes)) != bytes.len)
        rc = err_set(err, ERR_INVALID, "the filter url cannot encode a NUL byte");
    if (filters & FILTER_URL)
        url_put_escaped(out, buf_str(&bytes), "");
    else
        buf_put(out, buf_str(&bytes), bytes.len);
    buf_close(&bytes);
    return rc;
}

static int put_reference(struct buf *out, const struct segment *segment, const struct secrets *secrets, struct err *err)
{
    const struct secret *secret = secrets_find(secrets, segment->source);
    assert(secret != NULL);
    const json_t *value = json_object_get(secret->data, segment->field);
    if (value == NULL && strcmp(segment->field, "*") == 0)
        value = secret->data;
    return value != NULL ? put_filtered(out, value, segment->filters, err) : refuse_field(secret, segment->field, err);
}

static int put_value(struct buf *out, const struct variable *variable, const struct secrets *secrets,
                     const json_t *visible, struct err *err)
{
    int rc = OK;
    for (const struct segment *segment = variable->value; segment != NULL && rc == OK; segment = segment->next) {
        if (variable->has_placeholders)
            rc = expand_text(out, segment->text, visible, err);
        else
            buf_puts(out, segment->text);
        if (rc == OK && segment->source != NULL)
            rc = put_reference(out, segment, secrets, err);
    }
    return rc;
}

static int add_variable(struct environment *environment, const struct variable *variable, const struct secrets *secrets,
                        const json_t *visible, struct err *err)
{
    struct buf value = BUF_INIT;
    int rc = put_value(&value, variable, secrets, visible, err);
    if (rc == OK && variable->file_name != NULL)
        json_object_set_new_nocheck(environment->files, variable->file_name,
                                    json_stringn_nocheck(buf_str(&value), value.len));
    else if (rc == OK)
        rc = set_variable(environment, variable->name, &value, err);
    buf_close(&value);
    return rc;
}

/* With STAGE=prod, a file that ignores it in ${STAGE:-dev} would give the program the secrets of another stage. */
static int refuse_unexpanded(json_t *unexpanded, const json_t *variables)
{
    const char *name;
    json_t *used;
    json_object_foreach(unexpanded, name, used) {
        if (*json_str(variables, name, "") != '\0' && !json_equal(json_object_get(variables, name), used))
            return cli_mistake("coffer run: %s is set, but $%s in the env file does not get that value. To expand it, "
                               "begin the file with COFFER_EXPAND=true. To keep the text, put it in single quotes.",
                               name, name);
    }
    return EXIT_OK;
}

/* Adds either the templates or all other variables. Placeholders see the variables as they were before this call. */
static int add_variables(struct cli *cli, struct environment *environment, const struct manifest *manifest,
                         const struct secrets *secrets, bool are_templates)
{
    const json_t *visible = cli_keep(cli, json_copy(environment->variables));
    struct err err = {0};
    int code = refuse_unexpanded(manifest->unexpanded, visible);
    if (code != EXIT_OK)
        return code;
    for (const struct variable *variable = manifest->variables; variable != NULL; variable = variable->next) {
        if (variable->is_template == are_templates && add_variable(environment, variable, secrets, visible, &err) != OK)
            return cli_mistake("coffer run: %s: %s", variable->name, err_text(&err));
    }
    return EXIT_OK;
}

int environment_build(struct cli *cli, const struct manifest *manifest, const struct secrets *secrets,
                      const char *files_dir, struct environment *ret)
{
    struct environment environment = {environment_inherited(cli), cli_keep(cli, json_object())};
    if (option_flag(cli, "pass-token"))
        pass_token(cli, &environment);
    add_whole_secrets(&environment, manifest->whole, secrets);
    for (const struct variable *variable = manifest->variables; variable != NULL; variable = variable->next) {
        if (variable->file_name != NULL)
            environment_set(&environment, variable->name, cli_printf(cli, "%s/%s", files_dir, variable->file_name));
    }
    int code = add_variables(cli, &environment, manifest, secrets, false);
    keep_aws_region(cli, &environment);
    if (code == EXIT_OK)
        code = add_variables(cli, &environment, manifest, secrets, true);
    if (code == EXIT_OK)
        *ret = environment;
    return code;
}

char **environment_as_array(struct cli *cli, const struct environment *environment)
{
    char **array = arena_alloc(&cli->arena, (json_object_size(environment->variables) + 1) * sizeof *array);
    size_t count = 0;
    const char *name;
    json_t *value;
    json_object_foreach(environment->variables, name, value) {
        array[count++] = arena_join(&cli->arena, name, "=", cli_text(value), NULL);
    }
    return array;
}
