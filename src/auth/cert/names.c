/* SPDX-License-Identifier: Apache-2.0 */
/* names.c — what a certificate says, held against what an entry allows. */
#include <openssl/x509v3.h>
#include <string.h>

#include "auth/cert/cert_private.h"
#include "base/glob.h"
#include "crypto/x509_text.h"

/* ---- Names ---- */

/* Adds those of a kind. One that cannot be read whole is none. */
static void add_alt_names(struct request *req, X509 *certificate, int type, json_t *list)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        const char *text = name->type == type ? x509_text(&req->arena, name->d.ia5) : NULL;
        if (text != NULL)
            json_array_append_new(list, json_string(text));
    }
    GENERAL_NAMES_free(names);
}

/* By which he is known, too: no other one must let him in. */
static void add_common_name(struct request *req, X509 *certificate, int nid, json_t *list)
{
    const char *name = x509_name_part(&req->arena, X509_get_subject_name(certificate), nid);
    if (name[0] != '\0')
        json_array_append_new(list, json_string(name));
}

static void add_subject(struct request *req, X509 *certificate, int nid, json_t *list)
{
    x509_name_parts(&req->arena, X509_get_subject_name(certificate), nid, list);
}

/* Each has patterns in an entry, of which one must fit one of the names; without patterns any will do. */
static const struct {
    const char *patterns;
    void (*add)(struct request *req, X509 *certificate, int what, json_t *list);
    int what;
} kinds[] = {
    {"allowed_common_names", add_common_name, NID_commonName},
    {"allowed_dns_sans", add_alt_names, GEN_DNS},
    {"allowed_email_sans", add_alt_names, GEN_EMAIL},
    {"allowed_uri_sans", add_alt_names, GEN_URI},
    {"allowed_organizational_units", add_subject, NID_organizationalUnitName},
    /* Any of the first three. */
    {"allowed_names", add_common_name, NID_commonName},
    {"allowed_names", add_alt_names, GEN_DNS},
    {"allowed_names", add_alt_names, GEN_EMAIL},
};
#define N_KINDS (sizeof kinds / sizeof kinds[0])

static bool fits_any(const json_t *patterns, const json_t *names)
{
    const json_t *name;
    size_t i;
    json_array_foreach(names, i, name)
    {
        if (glob_list_fits(patterns, json_string_value(name)))
            return true;
    }
    return false;
}

static bool allows_names(struct request *req, const json_t *entry, X509 *certificate)
{
    for (size_t i = 0, next; i < N_KINDS; i = next) {
        const json_t *patterns = json_list_at(entry, kinds[i].patterns);
        next = i + 1;
        if (json_array_size(patterns) == 0)
            continue;
        json_t *names = json_array();
        request_own(req, names);
        for (next = i; next < N_KINDS && strcmp(kinds[next].patterns, kinds[i].patterns) == 0; next++)
            kinds[next].add(req, certificate, kinds[next].what, names);
        if (!fits_any(patterns, names))
            return false;
    }
    return true;
}

/* ---- Extensions ---- */

/* The text in one, whatever ASN.1 calls it; "" when it is no text; NULL when there is no such extension. */
static const char *extension_text(struct request *req, X509 *certificate, const char *oid)
{
    ASN1_OBJECT *object = OBJ_txt2obj(oid, 1);
    int at = object != NULL ? X509_get_ext_by_OBJ(certificate, object, -1) : -1;
    ASN1_OBJECT_free(object);
    if (at < 0)
        return NULL;
    const ASN1_OCTET_STRING *value = X509_EXTENSION_get_data(X509_get_ext(certificate, at));
    const unsigned char *bytes = ASN1_STRING_get0_data(value);
    ASN1_TYPE *type = d2i_ASN1_TYPE(NULL, &bytes, ASN1_STRING_length(value));
    unsigned long is_text = type != NULL ? ASN1_tag2bit(type->type) & (B_ASN1_DIRECTORYSTRING | B_ASN1_IA5STRING) : 0;
    const char *text = is_text != 0 ? x509_text(&req->arena, type->value.asn1_string) : NULL;
    ASN1_TYPE_free(type);
    return text != NULL ? text : "";
}

static bool has_extensions(struct request *req, const json_t *entry, X509 *certificate)
{
    const json_t *wanted;
    size_t i;
    json_array_foreach(json_list_at(entry, "required_extensions"), i, wanted)
    {
        char *oid = arena_strdup(&req->arena, json_string_value(wanted)), *pattern = strchr(oid, ':');
        if (pattern == NULL)
            return false;
        *pattern++ = '\0';
        const char *text = extension_text(req, certificate, oid);
        if (text == NULL || !glob_fits(pattern, text))
            return false;
    }
    return true;
}

bool entry_allows(struct request *req, const json_t *entry, X509 *certificate)
{
    return allows_names(req, entry, certificate) && has_extensions(req, entry, certificate);
}

/* "1.2.3" is known as "1-2-3", which can stand in a policy's path. */
void entry_add_extensions(struct request *req, const json_t *entry, X509 *certificate, json_t *metadata)
{
    const json_t *oid;
    size_t i;
    json_array_foreach(json_list_at(entry, "allowed_metadata_extensions"), i, oid)
    {
        const char *text = extension_text(req, certificate, json_string_value(oid));
        char *key = arena_strdup(&req->arena, json_string_value(oid));
        for (char *at = key; *at != '\0'; at++)
            if (*at == '.')
                *at = '-';
        if (text != NULL)
            json_object_set_new(metadata, key, json_string(text));
    }
}
