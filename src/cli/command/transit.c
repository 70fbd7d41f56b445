/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transit: bringing a key along. It leaves this machine encrypted: with an AES key (RFC 5649), and that with the public
 * key of the mount (RSA-OAEP). Everything else that transit does is written and read as any path is.
 */
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <string.h>

#include "base/encoding.h"
#include "crypto/key_wrap.h"
#include "crypto/pem.h"
#include "cli/client/api.h"
#include "cli/data_args.h"
#include "cli/options.h"

/* ---- The key, as it was given ---- */

static int read_key(struct cli *cli, const char *given, struct buf *ret_key, struct err *err)
{
    struct buf text = BUF_INIT;
    int rc = OK;
    if (given[0] == '@')
        rc = data_args_read_file(cli, given + 1, &text, err);
    else
        buf_puts(&text, given);
    if (rc == OK) {
        rc = base64_append(cli_trim(cli, buf_str(&text), ""), ret_key);
        if (rc != OK || ret_key->len == 0)
            rc = err_set(err, ERR_INVALID, "the key must be in base64: raw bytes, or PKCS #8 in DER");
    }
    buf_close(&text);
    return rc;
}

/* ---- Wrapping ---- */

/* In base64; NULL when the public key is none. */
static json_t *wrap(const char *public_key, const struct buf *key)
{
    BIO *bio = pem_open(public_key, strlen(public_key));
    EVP_PKEY *wrapping = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);
    json_t *text = wrapping != NULL ? key_wrap_rsa_aes(wrapping, EVP_sha256(), key) : NULL;
    EVP_PKEY_free(wrapping);
    BIO_free(bio);
    return text;
}

/* ---- The commands ---- */

static int send_key(struct cli *cli, const char *path, const char *name, const char *action, const struct buf *key,
                    json_t *data)
{
    json_t *secret = NULL;
    if (api_read(cli, cli_printf(cli, "%s/wrapping_key", path), NULL, &secret)) {
        json_decref(data);
        return cli_fail(cli, "Error reading the wrapping key");
    }
    json_t *ciphertext = wrap(json_str(json_object_get(secret, "data"), "public_key", ""), key);
    if (ciphertext == NULL) {
        json_decref(data);
        return cli_refuse("%s returned no wrapping key: is it a transit mount?", path);
    }
    json_object_set_new(data, "ciphertext", ciphertext);
    if (api_write(cli, cli_printf(cli, "%s/keys/%s/%s", path, name, action), data, &secret))
        return cli_fail(cli, "Error importing the key");
    return cli_success(cli, "Success! Imported the key %s/keys/%s", path, name);
}

static int import(struct cli *cli, const char *action)
{
    char *path = cli_trim_path(cli, cli->argv[0]), *keys = strstr(path, "/keys/");
    struct buf key = BUF_INIT;
    struct err err = {0};
    json_t *data;
    if (keys == NULL || keys == path || keys[6] == '\0' || strchr(keys + 6, '/') != NULL)
        return cli_mistake("PATH must be the path of a key, transit/keys/NAME, not %s", cli->argv[0]);
    *keys = '\0';
    if (read_key(cli, cli->argv[1], &key, &err) != OK) {
        buf_close(&key);
        return cli_mistake("%s", err_text(&err));
    }
    int code = data_args_take(cli, 2, &data) ? send_key(cli, path, keys + 6, action, &key, data) : EXIT_LOCAL;
    buf_close(&key);
    return code;
}

static int import_new(struct cli *cli)
{
    return import(cli, "import");
}

static int import_version(struct cli *cli)
{
    return import(cli, "import_version");
}

const struct command transit_commands[] = {
    {"transit", NULL, "Import keys into the transit secrets engine", "",
     "For all other operations, use the API paths of transit: see \"coffer path-help transit\".\n\n"
     "$ coffer transit import transit/keys/orders @orders.key\n",
     NULL, 0, 0, 0},
    {"transit import", import_new, "Import a key", "PATH KEY [DATA K=V...]",
     "Encrypts a key for the server and imports it as a new key. KEY is in base64, or @FILE with the base64 text: the "
     "bytes of a symmetric key, or PKCS #8 in DER. K=V pairs are parameters of the new key.\n\n"
     "$ coffer transit import transit/keys/orders @orders.key type=aes256-gcm96\n",
     NULL, 2, ARGS_ANY, 0},
    {"transit import-version", import_version, "Import a new version of a key", "PATH KEY [DATA K=V...]",
     "Imports a key as the latest version of a key that was imported before.\n\n"
     "$ coffer transit import-version transit/keys/orders @orders-2.key\n",
     NULL, 2, ARGS_ANY, 0},
    {0},
};
