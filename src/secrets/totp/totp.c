/* SPDX-License-Identifier: Apache-2.0 */
/* totp.c — the map of the totp engine. */
#include "secrets/totp/totp.h"

#include "core/engine/library_need.h"
#include "core/engine/record.h"
#include "core/engine/totp/totp.h"
#include "secrets/totp/totp_private.h"

static const struct field key_fields[] = {
    {"name", FIELD_STRING, "Name of the key."},
    {"generate", FIELD_BOOL, "Generate a new key instead of importing one.", .flags = FIELD_PLAIN | FIELD_UNSTORED},
    {"issuer", FIELD_STRING, "Issuer of the account, shown by authenticator apps.", FIELD_PLAIN},
    {"account_name", FIELD_STRING, "Name of the account, shown by authenticator apps.", FIELD_PLAIN},
    {"period", FIELD_DURATION, "Validity period of a code; default 30s.", FIELD_PLAIN, .fallback = "30"},
    {"algorithm", FIELD_STRING,
     "Hash algorithm: SHA1 (default), SHA256 or SHA512. Not all authenticator apps support the last two.", FIELD_PLAIN,
     .menu = "SHA1 SHA256 SHA512", .fallback = "SHA1"},
    {"digits", FIELD_INT, "Number of digits in a code: 6 (default) or 8.", FIELD_PLAIN, .menu = "6 8", .fallback = "6"},
    {"skew", FIELD_INT, "Number of periods that a device's clock may be off: 0 or 1 (default).", .menu = "0 1",
     .flags = FIELD_PLAIN | FIELD_UNSHOWN, .fallback = "1"},
    /* Of a key that is brought. */
    {"url", FIELD_STRING,
     "Key to import with all its settings, as an otpauth:// URL, the content of the QR code for apps.",
     .flags = FIELD_PLAIN | FIELD_SENSITIVE | FIELD_UNSTORED},
    {"key", FIELD_STRING, "Key to import, in base32.", .flags = FIELD_PLAIN | FIELD_SENSITIVE},
    /* Of one that is made. */
    {"exported", FIELD_BOOL, "Return the generated key and its QR code, this one time; default true.",
     .flags = FIELD_PLAIN | FIELD_DEFAULT_TRUE | FIELD_UNSTORED},
    {"key_size", FIELD_INT, "Size of the generated key in bytes; default 20.", .flags = FIELD_PLAIN | FIELD_UNSTORED},
    {"qr_size", FIELD_INT, "Width of the QR code in pixels; default 200, 0 for no QR code.",
     .flags = FIELD_PLAIN | FIELD_UNSTORED},
    {0},
};

const struct record_kind totp_keys = {.dir = "keys/", .fields = key_fields, .replaces = true, .check = totp_key_settle};

static const struct field code_fields[] = {
    {"name", FIELD_STRING, "Name of the key."},
    {"code", FIELD_STRING, "Code to verify.", FIELD_PLAIN},
    {0},
};

static const struct route routes[] = {
    {"keys/", OP_LIST, record_route_list, 0, "List the keys.", list_fields, .records = &totp_keys},
    {"keys/@name", OP_READ, record_route_read, ROUTE_CONFIG, "Read a key's settings, without the key itself.",
     .records = &totp_keys},
    {"keys/@name", OP_UPDATE, record_route_write, 0, "Generate or import a key.", key_fields, .records = &totp_keys,
     .loss = "What is stored there now is overwritten."},
    {"keys/@name", OP_DELETE, record_route_delete, 0, "Delete a key.", .records = &totp_keys},
    {"code/@name", OP_READ, totp_code_read, 0, "Generate the current code.", NULL, NULL},
    {"code/@name", OP_UPDATE, totp_code_check, 0, "Verify a code; each code is accepted only once.", code_fields, NULL},
    {0},
};

static const struct library_need libraries[] = {{"liboath", totp_load_library, NULL}, {0}};

const struct engine totp_engine = {
    .type = "totp",
    .kind = ENGINE_SECRET,
    .description = "time-based one-time passwords",
    .routes = routes,
    .libraries = libraries,
    .import = &totp_importer,
};
