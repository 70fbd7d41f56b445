/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_keys.h — tables of settings: a key's name, what it may be, where it goes, and what the manual says of it
 * (docs/reference/configuration.md).
 *
 * For src/config, and for src/reference, which writes that page. Errors begin with "file:line: " ("file: " in JSON,
 * which has no lines for us).
 */
#ifndef COFFER_CONFIG_CONFIG_KEYS_H
#define COFFER_CONFIG_CONFIG_KEYS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "config/hcl.h"

enum key_kind {
    KEY_TEXT,    /* char *, owned */
    KEY_PLACE,   /* the same; "{{ GetPrivateIP }}" in it is the machine's address: config_fill_address() */
    KEY_BOOL,    /* bool; also "true", "1", 1 */
    KEY_NEGATED, /* the same, stored as its opposite: for a default of true */
    KEY_COUNT,   /* int64_t, not negative; also "12" */
    KEY_LIMIT,   /* the same; what is below 0 is -1, for none */
    KEY_BLOCKS,  /* struct config_blocks, owned: addresses and blocks of them; also "a,b" */
    KEY_SECONDS, /* int64_t, not negative; seconds, or a duration as text */
    KEY_GIVEN,   /* bool: that it is there, whatever it says */
    KEY_BLOCK,   /* a block that is read elsewhere */
    KEY_TEXTS,   /* a list that is read elsewhere */
    KEY_OTHER,   /* a setting of Vault's that needs nothing here */
    KEY_WARN,    /* one that asks for something that is not there */
};

struct config_key {
    const char *name; /* NULL ends a table */
    enum key_kind kind;
    size_t offset;                                   /* of the member in what is filled */
    int (*check)(const char *text, struct err *err); /* of a text, or NULL */
    const char *usual;                               /* what holds when it is not given, for people; or NULL */
    const char *help;                                /* in Markdown; NULL: it has no effect */
    bool restricts; /* a misspelling would leave the server more open than was meant, and so is an error */
};

/* Whether two structs that were filled by the keys have the same values. It skips those that are read elsewhere. */
bool config_keys_equal(const struct config_key *keys, const void *a, const void *b);
/* Either may be NULL. */
bool config_texts_equal(const char *a, const char *b);

struct config;

/* A block of a configuration file. Those of one name differ in their type. */
struct config_block {
    const char *name; /* "listener"; "": it is none, or stands within another; NULL ends the table */
    int (*read)(const char *file, const struct hcl_item *item, struct config *config, struct err *err);
    const char *title;             /* how it begins: `listener "tcp"`; NULL: the manual is silent about it */
    const char *help;              /* in Markdown */
    const struct config_key *keys; /* what may stand in it */
};

extern const struct config_block config_blocks[];

int config_fail(struct err *err, const char *file, int line, const char *fmt, ...) PRINTF_LIKE(4, 5);
void config_warn(const char *file, int line, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* NULL: it is not there. */
const struct config_key *config_find_key(const struct config_key *keys, const char *name);
/* ERR_INVALID if a name that is not in the table is close to a key that restricts. */
int config_check_near_miss(const char *file, int line, const struct config_key *keys, const char *name,
                           struct err *err) MUST_CHECK;
/* Sets the members of `ret` that the body names. Refuses near misses, and warns of other unknown keys. */
int config_read_keys(const char *file, const struct hcl_body *body, const struct config_key *keys, void *ret,
                     struct err *err) MUST_CHECK;

/* A value as KEY_BOOL takes it; false: it is none. */
bool config_read_flag(const json_t *value, bool *ret_flag) MUST_CHECK;
/* HCL writes one block, or a list of one: the member of such a list, else the value itself. Borrowed. */
json_t *config_unwrap(json_t *value);
/* A stanza within a block, whichever way it was written, as an object: a new reference; NULL: it is there twice, or
 * none. */
json_t *config_stanza(const struct hcl_item *item);
/* Puts this machine's address in the place of "{{ … }}". ERR_INVALID; then the text is not what it was. */
int config_fill_address(char **text, struct err *err) MUST_CHECK;

/* ---- Checks ---- */

int config_check_address(const char *text, struct err *err);   /* "host:port" */
int config_check_url(const char *text, struct err *err);       /* "https://host[:port]" */
int config_check_file_mode(const char *text, struct err *err); /* "0660" */
int config_check_node_id(const char *text, struct err *err);
int config_check_tls_version(const char *text, struct err *err);
int config_check_least_tls(const char *text, struct err *err); /* also of those that are not spoken any more */
int config_check_proxy_behavior(const char *text, struct err *err);
int config_check_log_level(const char *text, struct err *err);
int config_check_log_format(const char *text, struct err *err);

#endif
