/* SPDX-License-Identifier: Apache-2.0 */
/*
 * name_constraints.c — the names that an authority may sign for (RFC 5280, 4.2.1.10). Whoever checks a certificate
 * believes it for no others.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cidr.h"
#include "secrets/pki/extensions.h"

static const struct {
    const char *field;
    int type;
    bool is_excluded;
} kinds[] = {
    {"permitted_dns_domains", GEN_DNS, false},       {"excluded_dns_domains", GEN_DNS, true},
    {"permitted_ip_ranges", GEN_IPADD, false},       {"excluded_ip_ranges", GEN_IPADD, true},
    {"permitted_email_addresses", GEN_EMAIL, false}, {"excluded_email_addresses", GEN_EMAIL, true},
    {"permitted_uri_domains", GEN_URI, false},       {"excluded_uri_domains", GEN_URI, true},
};

#define N_KINDS (sizeof kinds / sizeof kinds[0])

/* "10.0.0.0/8" as an address, and the mask behind it. */
static ASN1_OCTET_STRING *range_of(struct request *req, const char *block)
{
    unsigned char bytes[32] = {0};
    size_t len = strcspn(block, "/");
    ASN1_OCTET_STRING *range = a2i_IPADDRESS(arena_strndup(&req->arena, block, len));
    int size = ASN1_STRING_length(range);
    memcpy(bytes, ASN1_STRING_get0_data(range), (size_t)size);
    for (int i = 0; i < atoi(block + len + 1); i++)
        bytes[size + i / 8] |= (unsigned char)(0x80 >> i % 8);
    for (int i = 0; i < size; i++)
        bytes[i] &= bytes[size + i];
    if (ASN1_OCTET_STRING_set(range, bytes, 2 * size) != 1)
        abort();
    return range;
}

static void add(STACK_OF(GENERAL_SUBTREE) * *subtrees, int type, void *name)
{
    GENERAL_SUBTREE *subtree = GENERAL_SUBTREE_new();
    if (*subtrees == NULL)
        *subtrees = sk_GENERAL_SUBTREE_new_null();
    if (subtree == NULL || sk_GENERAL_SUBTREE_push(*subtrees, subtree) <= 0)
        abort();
    GENERAL_NAME_set0_value(subtree->base, type, name);
}

/* An address in the form of both families has a mask of neither. */
static bool is_range(const char *text)
{
    return strchr(text, '/') != NULL && cidr_is_valid(text) && (strchr(text, ':') == NULL || strchr(text, '.') == NULL);
}

int name_constraints_check(struct request *req)
{
    json_t *one;
    size_t at;
    for (size_t i = 0; i < N_KINDS; i++) {
        json_array_foreach(field_json(req, kinds[i].field), at, one)
        {
            const char *text = json_string_value(one);
            if (kinds[i].type == GEN_IPADD ? !is_range(text) : !name_is_ascii(text))
                return fail(req, ERR_INVALID, "\"%.128s\" in %s cannot stand in a certificate", text, kinds[i].field);
        }
    }
    return OK;
}

NAME_CONSTRAINTS *name_constraints(struct request *req)
{
    NAME_CONSTRAINTS *constraints = NULL;
    json_t *one;
    size_t at;
    for (size_t i = 0; i < N_KINDS; i++) {
        json_array_foreach(field_json(req, kinds[i].field), at, one)
        {
            const char *text = json_string_value(one);
            if (constraints == NULL && (constraints = NAME_CONSTRAINTS_new()) == NULL)
                abort();
            add(kinds[i].is_excluded ? &constraints->excludedSubtrees : &constraints->permittedSubtrees, kinds[i].type,
                kinds[i].type == GEN_IPADD ? range_of(req, text) : ia5_string_new(text));
        }
    }
    return constraints;
}
