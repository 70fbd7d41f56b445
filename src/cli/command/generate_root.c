/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/encoding.h"
#include "base/secret.h"
#include "cli/client/api.h"
#include "cli/command/keys.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/command/pgp_keys.h"

#define OTP_MAX     128
#define ENCODED_MAX 512

/* A token that has expired must not stand in the way at a listener that needs none. */
static bool is_open(struct cli *cli)
{
    json_t *status = NULL;
    return api_probe(cli, "sys/generate-root/attempt", &status) == OK;
}

/*
 * Calls "attempt" or "update". With a token, under the paths that want one: those without may be closed. Vault has only
 * these. A server in recovery mode has neither.
 */
static int ask(struct cli *cli, const char *method, const char *part, json_t *body, json_t **ret_reply)
{
    static const char *const usual[] = {"sys/generate-root-token", "sys/generate-root", NULL};
    static const char *const recovery[] = {"sys/generate-recovery-token", NULL};
    static const char *const operation[] = {"sys/replication/dr/secondary/generate-operation-token", NULL};
    const char *const *base = option_flag(cli, "dr-token")         ? operation
                              : option_flag(cli, "recovery-token") ? recovery
                              : *api_token(cli)                    ? usual
                                                                   : usual + 1;
    int rc;
    do
        rc = api_call(cli, method, cli_printf(cli, "%s/%s", *base, part), NULL, json_incref(body), ret_reply);
    while (rc && cli->status == 404 && *++base != NULL);
    if (rc && cli->status == 403 && base == usual && is_open(cli))
        rc = api_call(cli, method, cli_printf(cli, "%s/%s", usual[1], part), NULL, json_incref(body), ret_reply);
    json_decref(body);
    if (!rc && json_map_at(*ret_reply, "data") != NULL)
        *ret_reply = json_map_at(*ret_reply, "data");
    return rc;
}

/* How far it is, and how long an OTP must be. */
static int read_status(struct cli *cli, json_t **ret_status)
{
    if (ask(cli, "GET", "attempt", NULL, ret_status))
        return cli_fail(cli, "Error getting root generation status");
    return EXIT_OK;
}

static int print_status(struct cli *cli, const json_t *status)
{
    struct table table;
    const char *encoded = json_str(status, "encoded_token", json_str(status, "encoded_root_token", ""));
    const char *otp = json_str(status, "otp", ""), *fingerprint = json_str(status, "pgp_fingerprint", "");
    table_init(&table, &cli->arena, 2);
    table_row(&table, "Nonce", json_str(status, "nonce", ""));
    table_row(&table, "Started", cli_flag_text(status, "started"));
    table_row(&table, "Progress",
              cli_printf(cli, "%lld/%lld", (long long)json_int(status, "progress", 0),
                         (long long)json_int(status, "required", 0)));
    table_row(&table, "Complete", cli_flag_text(status, "complete"));
    table_row_if_set(&table, "PGP Fingerprint", fingerprint);
    table_row_if_set(&table, "Encoded Token", encoded);
    if (*otp) {
        fprintf(stderr, "The one-time password below is shown once. It is needed to decode the %s token.\n\n",
                option_flag(cli, "dr-token") ? "operation" : "root");
        table_row(&table, "OTP", otp);
    }
    table_row(&table, "OTP Length", cli_int_text(cli, status, "otp_length"));
    return output_table_or_value(cli, &table, status);
}

static int show_status(struct cli *cli)
{
    json_t *status;
    int code = read_status(cli, &status);
    return code || cli->is_dry_run ? code : print_status(cli, status);
}

static int begin(struct cli *cli)
{
    json_t *status, *body = cli_keep(cli, json_object());
    int code;
    if (option_is_set(cli, "otp") && option_is_set(cli, "pgp-key"))
        return cli_mistake("Error initializing: cannot specify both -otp and -pgp-key");
    option_into(cli, "otp", body, NULL);
    code = pgp_key_into(cli, "pgp-key", body, "pgp_key");
    if (code)
        return code;
    if (ask(cli, "PUT", "attempt", json_incref(body), &status))
        return cli_fail(cli, "Error initializing root generation");
    return print_status(cli, status);
}

static int cancel(struct cli *cli)
{
    json_t *reply;
    if (ask(cli, "DELETE", "attempt", NULL, &reply))
        return cli_fail(cli, "Error canceling root token generation");
    return cli_success(cli, "Success! Root token generation canceled (if it was started)");
}

static int give(struct cli *cli)
{
    json_t *status, *body;
    int code = read_status(cli, &status);
    if (code || cli->is_dry_run)
        return code;
    if (!json_flag(status, "started", false))
        return cli_mistake("No root generation is in progress. Start a root generation by running \"coffer operator\n"
                           "generate-root%s -init\". An OTP of your own must be %lld characters long.",
                           option_flag(cli, "dr-token") ? " -dr-token" : "",
                           (long long)json_int(status, "otp_length", 0));
    code = keys_take_share(cli, status, "Unseal", &body);
    if (code)
        return code;
    if (ask(cli, "PUT", "update", json_incref(body), &status))
        return cli_fail(cli, "Error posting unseal key");
    return print_status(cli, status);
}

/* ---- One-time passwords ---- */

static int generate_otp(struct cli *cli)
{
    json_t *status;
    char otp[OTP_MAX + 1] = "";
    int code = read_status(cli, &status);
    int64_t length;
    if (code || cli->is_dry_run)
        return code;
    length = json_int(status, "otp_length", 0);
    if (length < 1 || length > OTP_MAX)
        return cli_refuse("The server reports an impossible OTP length: %lld characters", (long long)length);
    random_base62(otp, (size_t)length);
    otp[length] = '\0';
    status = cli_keep(cli, json_pack("{s:s, s:I}", "otp", otp, "otp_length", (json_int_t)length));
    secret_wipe(otp, sizeof otp);
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, status);
    printf("%s\n", json_str(status, "otp", ""));
    return EXIT_OK;
}

/* Nobody need be asked for it: the token was XORed with the OTP and is base64. */
static int unmix(struct cli *cli, const char *encoded, const char *otp)
{
    unsigned char bytes[ENCODED_MAX];
    size_t size;
    json_t *token;
    if (base64_decode(encoded, bytes, sizeof bytes, &size))
        return cli_mistake("Error decoding root token: it is not valid base64");
    if (size != strlen(otp))
        return cli_mistake("Error decoding root token: the token has %zu characters and the OTP %zu", size,
                           strlen(otp));
    for (size_t i = 0; i < size; i++)
        bytes[i] ^= (unsigned char)otp[i];
    token = json_stringn((const char *)bytes, size);
    secret_wipe(bytes, sizeof bytes);
    if (token == NULL)
        return cli_mistake("Error decoding root token: the token and the OTP do not match");
    token = cli_keep(cli, json_pack("{s:o}", "token", token));
    if (cli->format != FORMAT_TABLE)
        return output_value(cli, token);
    printf("%s\n", json_str(token, "token", ""));
    return EXIT_OK;
}

static int decode(struct cli *cli)
{
    const char *encoded = option_text(cli, "decode");
    if (!option_is_set(cli, "otp"))
        return cli_mistake("Missing otp: use -otp to supply it");
    if (strcmp(encoded, "-") == 0 && keys_read_stdin(cli, &encoded) != EXIT_OK)
        return EXIT_LOCAL;
    encoded = cli_trim(cli, encoded, "");
    if (!*encoded)
        return cli_mistake("Missing encoded value: use -decode=<string> to supply it");
    return unmix(cli, encoded, option_text(cli, "otp"));
}

static int operator_generate_root(struct cli *cli)
{
    if (option_flag(cli, "generate-otp"))
        return generate_otp(cli);
    if (option_is_set(cli, "decode"))
        return decode(cli);
    if (option_flag(cli, "cancel"))
        return cancel(cli);
    if (option_flag(cli, "init"))
        return begin(cli);
    if (option_flag(cli, "status"))
        return show_status(cli);
    return give(cli);
}

static const struct option_def generate_root_options[] = {
    {"init", OPTION_FLAG, "Start generating a root token.", NULL, NULL},
    {"otp", OPTION_TEXT, "One-time password, for -init and -decode.", NULL, NULL},
    {"pgp-key", OPTION_TEXT, "With -init: file with a PGP public key to encrypt the token with, instead of an OTP.",
     NULL, NULL},
    {"generate-otp", OPTION_FLAG, "Generate and print a one-time password.", NULL, NULL},
    {"decode", OPTION_TEXT,
     "Decode the encoded token that was returned at the end, and print the root token. \"-\" reads it from standard "
     "input.",
     NULL, NULL},
    {"status", OPTION_FLAG, "Print the progress.", NULL, NULL},
    {"cancel", OPTION_FLAG, "Cancel the root token generation.", NULL, NULL},
    {"nonce", OPTION_TEXT, "Nonce that -init printed. Required with KEY.", NULL, NULL},
    {"dr-token", OPTION_FLAG, "Generate the operation token of a secondary site. This needs no token.", NULL, NULL},
    {"recovery-token", OPTION_FLAG,
     "Generate a recovery token, for a Vault or OpenBao server started with -recovery. Coffer has no such mode.", NULL,
     NULL},
    {0},
};

const struct command generate_root_commands[] = {
    {"operator generate-root", operator_generate_root, "Generate a root token with the unseal keys", "[KEY]",
     "Generates a root token once enough unseal keys have been entered, or recovery keys if the server uses "
     "auto-unseal. KEY is one of them; \"-\" reads it from standard input, and without KEY you are prompted for it. "
     "The token is returned XORed with a one-time password, or encrypted with a PGP key; decrypt the latter with "
     "\"base64 -d | gpg --decrypt\".\n\n"
     "$ coffer operator generate-root -init\n"
     "$ coffer operator generate-root\n"
     "$ coffer operator generate-root -decode=ENCODED -otp=OTP\n",
     generate_root_options, 0, 1, COMMAND_FORMAT},
    {0},
};
