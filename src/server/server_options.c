/* SPDX-License-Identifier: Apache-2.0 */
#include "server/server_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/env.h"
#include "base/err.h"

const char server_usage[] =
    "Usage: coffer server [options]\n\n"
    "  Starts a node. A new node must be initialized (\"coffer operator init\") or join a cluster\n"
    "  (\"coffer operator raft join\"). After every start it must be unsealed (\"coffer operator unseal\").\n\n"
    "  With a configuration file:\n"
    "      $ coffer server -config=/etc/coffer/coffer.hcl\n\n"
    "  For development, already unsealed and without permanent storage; prints the root token:\n"
    "      $ coffer server -dev\n\n"
    "Options:\n"
    "  -config=PATH               Configuration file, or directory of .hcl and .json files. May be repeated.\n"
    "                             Environment: COFFER_CONFIG_PATH, BAO_CONFIG_PATH, VAULT_CONFIG_PATH.\n"
    "  -log-level=LEVEL           trace, debug, info, warn or error.\n"
    "  -log-format=FORMAT         standard or json.\n"
    "  -log-file=PATH             Log to this file as well as to standard error. SIGHUP reopens it, for logrotate.\n"
    "  -dev                       Start a development server. It is not secure, and loses its data when it stops.\n"
    "  -dev-root-token-id=TOKEN   Root token of the development server.\n"
    "  -dev-listen-address=ADDR   Address of the development server. The default is 127.0.0.1:8200.\n"
    "  -dev-no-store-token        Do not store the root token for the commands that follow.\n"
    "  -dev-kv-v1                 Mount version 1 of the kv engine at secret/, instead of version 2.\n"
    "  -dev-plugin-dir=PATH       Register the plugins in this directory, which the server must not be able to write.\n"
    "  -dev-tls                   Use TLS, with a newly generated certificate.\n"
    "  -dev-tls-cert-dir=PATH     Directory for its files: vault-ca.pem, vault-cert.pem and vault-key.pem.\n";

struct flag {
    const char *name;
    bool *is_set;       /* a flag without a value */
    const char **value; /* a flag with one */
};

/* "-name=value", "-name value" or "--name…". Returns how many arguments it was, 0: another flag, -1: its value is
 * missing. */
static int take(const struct flag *flag, int argc, char **argv)
{
    const char *text = argv[0] + (argv[0][1] == '-' ? 2 : 1);
    size_t len = strlen(flag->name);
    if (strncmp(text, flag->name, len) != 0 || (text[len] != '\0' && text[len] != '='))
        return 0;
    const char *value = text[len] == '=' ? text + len + 1 : NULL;
    if (flag->is_set != NULL) {
        *flag->is_set = value == NULL || strcmp(value, "false") != 0;
        return 1;
    }
    if (value == NULL && argc < 2)
        return -1;
    *flag->value = value != NULL ? value : argv[1];
    if (**flag->value == '\0')
        *flag->value = NULL; /* as in -dev-root-token-id="$TOKEN" of a script */
    return value != NULL ? 1 : 2;
}

static void refuse(const char *what, const char *argument)
{
    fprintf(stderr,
            "%s: %s\n\n"
            "Run \"coffer server -help\" for a list of options.\n",
            what, argument);
}

/* The first of argv, whichever flag it is. Returns how many arguments that was; 0: none of them, which was printed. */
static int take_first(const struct flag *flags, size_t n, int argc, char **argv)
{
    int used = 0;
    if (argv[0][0] != '-') {
        refuse("unexpected argument", argv[0]);
        return 0;
    }
    for (size_t i = 0; used == 0 && i < n; i++)
        used = take(&flags[i], argc, argv);
    if (used <= 0)
        refuse(used < 0 ? "missing value for" : "flag provided but not defined", argv[0]);
    if (used == 0 && strstr(argv[0], "-dev-skip-init") != NULL)
        fputs(
            "A development server keeps no data, so there is no initialization to skip. To keep data, leave out -dev\n"
            "and use -config.\n",
            stderr);
    return used > 0 ? used : 0;
}

int server_options_parse(int argc, char **argv, struct server_options *ret)
{
    const char *config = NULL;
    bool help = false, ends_with_core;
    const struct flag flags[] = {
        {"config", NULL, &config},
        {"log-level", NULL, &ret->log_level},
        {"log-format", NULL, &ret->log_format},
        {"log-file", NULL, &ret->log_file},
        {"log-rotate-bytes", NULL, &ret->log_rotation},
        {"log-rotate-duration", NULL, &ret->log_rotation},
        {"log-rotate-max-files", NULL, &ret->log_rotation},
        {"exit-on-core-shutdown", &ends_with_core, NULL}, /* it always does */
        {"dev", &ret->dev, NULL},
        {"dev-root-token-id", NULL, &ret->dev_root_token_id},
        {"dev-listen-address", NULL, &ret->dev_listen_address},
        {"dev-no-store-token", &ret->dev_no_store_token, NULL},
        {"dev-kv-v1", &ret->dev_kv_v1, NULL},
        {"dev-plugin-dir", NULL, &ret->dev_plugin_dir},
        {"dev-tls", &ret->dev_tls, NULL},
        {"dev-tls-cert-dir", NULL, &ret->dev_tls_cert_dir},
        {"help", &help, NULL},
        {"h", &help, NULL},
    };
    *ret = (struct server_options){.log_level = env_get("LOG_LEVEL"),
                                   .log_format = env_get("LOG_FORMAT"),
                                   .dev_root_token_id = env_get("DEV_ROOT_TOKEN_ID"),
                                   .dev_listen_address = env_get("DEV_LISTEN_ADDRESS")};
    ret->configs = must_have(calloc((size_t)argc + 1, sizeof *ret->configs));
    for (int i = 1, used; i < argc; i += used) {
        used = take_first(flags, sizeof flags / sizeof flags[0], argc - i, argv + i);
        if (used == 0)
            return 1;
        if (config != NULL)
            ret->configs[ret->n_configs++] = config;
        config = NULL;
    }
    if (ret->n_configs == 0 && env_get("CONFIG_PATH") != NULL)
        ret->configs[ret->n_configs++] = env_get("CONFIG_PATH");
    ret->dev = ret->dev || ret->dev_kv_v1 || ret->dev_tls;
    if (help)
        fputs(server_usage, stdout);
    return help ? -1 : 0;
}

void server_options_free(struct server_options *options)
{
    free(options->configs);
}
