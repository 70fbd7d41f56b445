/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/pki/extensions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/x509_lint.h"

/* Adds it, unless it was copied out of a CSR. */
static bool put(X509 *certificate, int nid, void *value, bool is_critical)
{
    return value != NULL && X509_add1_ext_i2d(certificate, nid, value, is_critical, X509V3_ADD_KEEP_EXISTING) == 1;
}

bool is_oid(const char *text, size_t len)
{
    char oid[OID_TEXT_MAX];
    if (len >= sizeof oid || strspn(text, "0123456789.") < len)
        return false;
    snprintf(oid, sizeof oid, "%.*s", (int)len, text);
    ASN1_OBJECT *object = OBJ_txt2obj(oid, 1);
    ASN1_OBJECT_free(object);
    return object != NULL;
}

/* Whether a list has it in any case, as Vault's names for these are written. */
static bool has(const json_t *list, const char *name)
{
    json_t *one;
    size_t i;
    json_array_foreach(list, i, one)
        if (strcasecmp(json_string_value(one), name) == 0)
            return true;
    return false;
}

/* ---- What it is for ---- */

/* In the order of their bits. */
static const char *const usage_bits[] = {"DigitalSignature", "ContentCommitment", "KeyEncipherment",
                                         "DataEncipherment", "KeyAgreement",      "CertSign",
                                         "CRLSign",          "EncipherOnly",      "DecipherOnly"};

static const struct {
    const char *name, *flag;
    int nid;
} extended_usages[] = {{"any", NULL, NID_anyExtendedKeyUsage},
                       {"ServerAuth", "server_flag", NID_server_auth},
                       {"ClientAuth", "client_flag", NID_client_auth},
                       {"CodeSigning", "code_signing_flag", NID_code_sign},
                       {"EmailProtection", "email_protection_flag", NID_email_protect},
                       {"IPSECEndSystem", NULL, NID_ipsecEndSystem},
                       {"IPSECTunnel", NULL, NID_ipsecTunnel},
                       {"IPSECUser", NULL, NID_ipsecUser},
                       {"TimeStamping", NULL, NID_time_stamp},
                       {"OCSPSigning", NULL, NID_OCSP_sign},
                       {"MicrosoftServerGatedCrypto", NULL, NID_ms_sgc},
                       {"NetscapeServerGatedCrypto", NULL, NID_ns_sgc}};

static bool is_usage(const char *name, bool is_extended)
{
    bool is_known = false;
    for (size_t i = 0; is_extended && i < sizeof extended_usages / sizeof extended_usages[0]; i++)
        is_known = is_known || strcasecmp(extended_usages[i].name, name) == 0;
    for (size_t i = 0; !is_extended && i < sizeof usage_bits / sizeof usage_bits[0]; i++)
        is_known = is_known || strcasecmp(usage_bits[i], name) == 0;
    return is_known;
}

const char *unknown_usage(const json_t *role, const char *list)
{
    json_t *one;
    size_t i;
    json_array_foreach(json_list_at(role, list), i, one)
    {
        if (!is_usage(json_string_value(one), strcmp(list, "ext_key_usage") == 0))
            return json_string_value(one);
    }
    return NULL;
}

static bool put_usage(const struct order *order, X509 *certificate)
{
    const json_t *list = json_list_at(order->role, "key_usage");
    ASN1_BIT_STRING *usage = ASN1_BIT_STRING_new();
    bool is_any = false;
    if (usage == NULL)
        return false;
    for (int i = 0; i < (int)(sizeof usage_bits / sizeof usage_bits[0]); i++) {
        bool is_set =
            order->is_ca ? i == 5 || i == 6 || (i == 0 && has(list, usage_bits[0])) : has(list, usage_bits[i]);
        if (i >= 7 && is_any && !has(list, "KeyAgreement")) /* the last two only narrow that usage */
            break;
        is_any = is_any || is_set;
        if (is_set && ASN1_BIT_STRING_set_bit(usage, i, 1) != 1)
            abort();
    }
    bool is_put = !is_any || put(certificate, NID_key_usage, usage, true);
    ASN1_BIT_STRING_free(usage);
    return is_put;
}

static bool put_extended_usage(const struct order *order, X509 *certificate)
{
    EXTENDED_KEY_USAGE *usages = sk_ASN1_OBJECT_new_null();
    json_t *oid;
    size_t at;
    for (size_t i = 0; i < sizeof extended_usages / sizeof extended_usages[0]; i++)
        if (has(json_list_at(order->role, "ext_key_usage"), extended_usages[i].name) ||
            (extended_usages[i].flag != NULL && json_flag(order->role, extended_usages[i].flag, false)))
            sk_ASN1_OBJECT_push(usages, OBJ_nid2obj(extended_usages[i].nid));
    json_array_foreach(json_list_at(order->role, "ext_key_usage_oids"), at, oid)
        sk_ASN1_OBJECT_push(usages, OBJ_txt2obj(json_string_value(oid), 1));
    bool is_put = sk_ASN1_OBJECT_num(usages) == 0 || put(certificate, NID_ext_key_usage, usages, false);
    sk_ASN1_OBJECT_pop_free(usages, ASN1_OBJECT_free);
    return is_put;
}

/* One below whoever signs, unless it is said. */
static int64_t path_length(struct request *req, const struct order *order)
{
    long above = order->ca != NULL ? X509_get_pathlen(order->ca->certificate) : -1;
    return field_int(req, "max_path_length", above > 0 ? above - 1 : -1);
}

/* Older versions of OpenSSL believe what such a one has signed, as long as nothing says that it is no authority. */
static bool looks_like_ca(const X509 *certificate)
{
    ASN1_BIT_STRING *usage = X509_get_ext_d2i(certificate, NID_key_usage, NULL, NULL);
    bool may_sign = usage != NULL && ASN1_BIT_STRING_get_bit(usage, 5) == 1;
    ASN1_BIT_STRING_free(usage);
    return may_sign || X509_get_ext_by_NID(certificate, NID_netscape_cert_type, -1) >= 0;
}

static bool put_constraints(struct request *req, const struct order *order, X509 *certificate)
{
    int64_t length = path_length(req, order);
    if (!order->is_ca && !json_flag(order->role, "basic_constraints_valid_for_non_ca", false) &&
        !looks_like_ca(certificate))
        return true;
    BASIC_CONSTRAINTS *constraints = must_have(BASIC_CONSTRAINTS_new());
    constraints->ca = order->is_ca ? 0xff : 0;
    if (order->is_ca && length >= 0) {
        constraints->pathlen = ASN1_INTEGER_new();
        if (constraints->pathlen == NULL || ASN1_INTEGER_set_int64(constraints->pathlen, length) != 1)
            abort();
    }
    bool is_put = put(certificate, NID_basic_constraints, constraints, true);
    BASIC_CONSTRAINTS_free(constraints);
    return is_put;
}

static bool put_name_constraints(struct request *req, const struct order *order, X509 *certificate)
{
    NAME_CONSTRAINTS *constraints = order->is_ca ? name_constraints(req) : NULL;
    bool is_put = constraints == NULL || /* whatever a CSR would rather have */
                  X509_add1_ext_i2d(certificate, NID_name_constraints, constraints, 1, X509V3_ADD_REPLACE) == 1;
    NAME_CONSTRAINTS_free(constraints);
    return is_put;
}

static bool put_policies(const struct order *order, X509 *certificate)
{
    CERTIFICATEPOLICIES *policies = policies_of(order->role);
    bool is_put = sk_POLICYINFO_num(policies) == 0 || put(certificate, NID_certificate_policies, policies, false);
    sk_POLICYINFO_pop_free(policies, POLICYINFO_free);
    return is_put;
}

int extensions_lint_role(const json_t *role, struct err *err)
{
    const struct order order = {.role = role};
    X509 *sample = must_have(X509_new());
    bool is_put = put_usage(&order, sample) && put_extended_usage(&order, sample) && put_policies(&order, sample);
    int rc = is_put ? x509_lint_extensions(X509_get0_extensions(sample), err)
                    : err_set(err, ERR_INVALID, "its usages or policies cannot be encoded");
    X509_free(sample);
    return rc;
}

/* ---- Whose it is ---- */

static ASN1_OCTET_STRING *hash_of_key(const X509 *certificate)
{
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    ASN1_OCTET_STRING *id = ASN1_OCTET_STRING_new();
    if (id == NULL || X509_pubkey_digest(certificate, EVP_sha1(), hash, &len) != 1 ||
        ASN1_OCTET_STRING_set(id, hash, (int)len) != 1)
        abort();
    return id;
}

static bool put_own_id(const char *hex, X509 *certificate)
{
    ASN1_OCTET_STRING *id = hex != NULL ? s2i_ASN1_OCTET_STRING(NULL, NULL, hex) : hash_of_key(certificate);
    unsigned long way = hex != NULL ? X509V3_ADD_REPLACE : X509V3_ADD_KEEP_EXISTING;
    bool is_put = id != NULL && X509_add1_ext_i2d(certificate, NID_subject_key_identifier, id, 0, way) == 1;
    ASN1_OCTET_STRING_free(id);
    return is_put;
}

AUTHORITY_KEYID *authority_id(X509 *issuer)
{
    const ASN1_OCTET_STRING *id = X509_get0_subject_key_id(issuer);
    AUTHORITY_KEYID *authority = must_have(AUTHORITY_KEYID_new());
    authority->keyid = id != NULL ? ASN1_OCTET_STRING_dup(id) : hash_of_key(issuer);
    return authority;
}

static bool put_issuer_id(const struct ca *ca, X509 *certificate)
{
    AUTHORITY_KEYID *id = authority_id(ca != NULL ? ca->certificate : certificate);
    bool is_put = put(certificate, NID_authority_key_identifier, id, false);
    AUTHORITY_KEYID_free(id);
    return is_put;
}

/* What is taken as a CSR says it has the names that stand there, or none. */
static bool put_names(const struct order *order, X509 *certificate)
{
    if (order->copies_csr)
        return true;
    GENERAL_NAMES *names = names_of_order(order);
    bool is_put = sk_GENERAL_NAME_num(names) == 0 || put(certificate, NID_subject_alt_name, names, false);
    GENERAL_NAMES_free(names);
    return is_put;
}

/* ---- Where things are found ---- */

CRL_DIST_POINTS *distribution_points(const json_t *urls)
{
    CRL_DIST_POINTS *points = sk_DIST_POINT_new_null();
    json_t *url;
    size_t i;
    json_array_foreach(urls, i, url)
    {
        DIST_POINT *point = DIST_POINT_new();
        json_t *one = json_pack("[O]", url);
        if (point == NULL || (point->distpoint = DIST_POINT_NAME_new()) == NULL)
            abort();
        point->distpoint->type = 0; /* fullName */
        point->distpoint->name.fullname = names_of_urls(one);
        json_decref(one);
        sk_DIST_POINT_push(points, point);
    }
    return points;
}

static bool put_lists(const json_t *urls, int nid, X509 *certificate)
{
    CRL_DIST_POINTS *points = distribution_points(urls);
    bool is_put = sk_DIST_POINT_num(points) == 0 || put(certificate, nid, points, false);
    CRL_DIST_POINTS_free(points);
    return is_put;
}

static void add_access(AUTHORITY_INFO_ACCESS *access, int nid, const json_t *urls)
{
    GENERAL_NAMES *names = names_of_urls(urls);
    GENERAL_NAME *name;
    while ((name = sk_GENERAL_NAME_shift(names)) != NULL) {
        ACCESS_DESCRIPTION *description = must_have(ACCESS_DESCRIPTION_new());
        description->method = OBJ_nid2obj(nid);
        GENERAL_NAME_free(description->location);
        description->location = name;
        sk_ACCESS_DESCRIPTION_push(access, description);
    }
    GENERAL_NAMES_free(names);
}

static bool put_access(const json_t *urls, X509 *certificate)
{
    AUTHORITY_INFO_ACCESS *access = sk_ACCESS_DESCRIPTION_new_null();
    add_access(access, NID_ad_OCSP, json_list_at(urls, "ocsp_servers"));
    add_access(access, NID_ad_ca_issuers, json_list_at(urls, "issuing_certificates"));
    bool is_put = sk_ACCESS_DESCRIPTION_num(access) == 0 || put(certificate, NID_info_access, access, false);
    AUTHORITY_INFO_ACCESS_free(access);
    return is_put;
}

static bool put_issuer(const struct ca *ca, const json_t *urls, X509 *certificate)
{
    return put_issuer_id(ca, certificate) && put_access(urls, certificate) &&
           put_lists(json_list_at(urls, "crl_distribution_points"), NID_crl_distribution_points, certificate) &&
           put_lists(json_list_at(urls, "delta_crl_distribution_points"), NID_freshest_crl, certificate);
}

/* ---- All of them ---- */

/* RFC 5280 requires at least one element in each of these lists. An empty one says nothing, so it is left out. */
static void drop_empty_lists(X509 *certificate)
{
    static const int nids[] = {NID_certificate_policies, NID_policy_mappings,         NID_subject_alt_name,
                               NID_issuer_alt_name,      NID_info_access,             NID_sinfo_access,
                               NID_freshest_crl,         NID_crl_distribution_points};
    for (size_t i = 0; i < sizeof nids / sizeof nids[0]; i++) {
        int at = X509_get_ext_by_NID(certificate, nids[i], -1);
        const ASN1_OCTET_STRING *value = at >= 0 ? X509_EXTENSION_get_data(X509_get_ext(certificate, at)) : NULL;
        if (value != NULL && ASN1_STRING_length(value) == 2 && memcmp(ASN1_STRING_get0_data(value), "\x30\x00", 2) == 0)
            X509_EXTENSION_free(X509_delete_ext(certificate, at));
    }
}

/* But for what says whether it is an authority: that is not the CSR's to say. */
static bool copy_from_csr(const struct order *order, X509 *certificate)
{
    STACK_OF(X509_EXTENSION) *extensions = order->copies_csr ? X509_REQ_get_extensions(order->csr) : NULL;
    bool is_copied = true;
    for (int i = 0; i < sk_X509_EXTENSION_num(extensions); i++) {
        X509_EXTENSION *extension = sk_X509_EXTENSION_value(extensions, i);
        const ASN1_OBJECT *type = X509_EXTENSION_get_object(extension);
        if (OBJ_obj2nid(type) != NID_basic_constraints && X509_get_ext_by_OBJ(certificate, type, -1) < 0)
            is_copied = is_copied && X509_add_ext(certificate, extension, -1) == 1;
    }
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    drop_empty_lists(certificate);
    return is_copied;
}

bool extensions_put(struct request *req, const struct order *order, const json_t *urls, X509 *certificate)
{
    return copy_from_csr(order, certificate) && put_usage(order, certificate) &&
           put_extended_usage(order, certificate) && put_constraints(req, order, certificate) &&
           put_own_id(order->key_id, certificate) && put_names(order, certificate) &&
           put_policies(order, certificate) && put_name_constraints(req, order, certificate) &&
           put_issuer(order->ca, urls, certificate);
}

bool extensions_put_issuer(const struct ca *ca, const json_t *urls, X509 *certificate)
{
    static const int nids[] = {NID_authority_key_identifier, NID_info_access, NID_crl_distribution_points,
                               NID_freshest_crl};
    for (size_t i = 0; i < sizeof nids / sizeof nids[0]; i++)
        X509_EXTENSION_free(X509_delete_ext(certificate, X509_get_ext_by_NID(certificate, nids[i], -1)));
    drop_empty_lists(certificate);
    return put_own_id(NULL, certificate) && put_issuer(ca, urls, certificate);
}

static bool request_usage(const json_t *list, STACK_OF(X509_EXTENSION) * *extensions)
{
    ASN1_BIT_STRING *usage = must_have(ASN1_BIT_STRING_new());
    bool is_put = true;
    for (int i = 0; is_put && i < (int)(sizeof usage_bits / sizeof usage_bits[0]); i++)
        is_put = !has(list, usage_bits[i]) || ASN1_BIT_STRING_set_bit(usage, i, 1) == 1;
    if (is_put && ASN1_STRING_length(usage) > 0)
        is_put = X509V3_add1_i2d(extensions, NID_key_usage, usage, 1, X509V3_ADD_DEFAULT) == 1;
    ASN1_BIT_STRING_free(usage);
    return is_put;
}

bool extensions_put_in_csr(const struct order *order, bool says_ca, X509_REQ *csr)
{
    STACK_OF(X509_EXTENSION) *extensions = NULL;
    GENERAL_NAMES *names = names_of_order(order);
    BASIC_CONSTRAINTS constraints = {.ca = 0xff};
    bool is_put =
        (sk_GENERAL_NAME_num(names) == 0 ||
         X509V3_add1_i2d(&extensions, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1) &&
        (!says_ca || X509V3_add1_i2d(&extensions, NID_basic_constraints, &constraints, 1, X509V3_ADD_DEFAULT) == 1) &&
        request_usage(json_list_at(order->role, "key_usage"), &extensions) &&
        (extensions == NULL || X509_REQ_add_extensions(csr, extensions) == 1);
    GENERAL_NAMES_free(names);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    return is_put;
}
