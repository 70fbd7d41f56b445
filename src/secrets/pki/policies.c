/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policies.c — under which policies certificates are given out (RFC 5280, 4.2.1.4). A role names each by its object
 * identifier, or by an object in JSON that says more of it: {"oid", "notice": what people are to read, "cps": the URL
 * of the whole}.
 */
#include <stdlib.h>
#include <string.h>

#include "core/engine/field.h"
#include "secrets/pki/extensions.h"

/* A new reference to an object; NULL when the text is neither. */
static json_t *read_policy(const char *text)
{
    json_t *policy = NULL;
    if (text[0] != '{')
        policy = json_pack("{s:s}", "oid", text);
    else if (json_parse(text, strlen(text), &policy, NULL) != OK)
        return NULL;
    const char *oid = json_str(policy, "oid", "");
    if (is_oid(oid, strlen(oid)) && name_is_ascii(json_str(policy, "cps", "")))
        return policy;
    json_decref(policy);
    return NULL;
}

/* ---- As a role has them ---- */

/* A text is a list in JSON, or has commas. A new reference; NULL when it is neither that nor a list. */
static json_t *read_list(const json_t *given)
{
    const char *text = json_string_value(given);
    json_t *list = NULL;
    if (text == NULL || text[0] != '[')
        return field_to_list(given);
    return json_parse(text, strlen(text), &list, NULL) == OK ? list : NULL;
}

static json_t *text_of(const json_t *policy)
{
    char *text = json_is_object(policy) ? json_format(policy) : NULL;
    json_t *value = text != NULL ? json_string(text) : json_incref((json_t *)policy);
    json_text_free(text);
    return value;
}

int policies_settle(struct request *req, json_t *role)
{
    json_t *list = read_list(json_object_get(role, "policy_identifiers")), *texts = json_array(), *one;
    size_t i;
    request_own(req, list);
    request_own(req, texts);
    if (!json_is_array(list))
        return fail(req, ERR_INVALID, "policy_identifiers is not a list");
    json_array_foreach(list, i, one)
    {
        json_t *text = text_of(one), *policy = json_is_string(text) ? read_policy(json_string_value(text)) : NULL;
        json_array_append_new(texts, text);
        json_decref(policy);
        if (policy == NULL)
            return fail(req, ERR_INVALID, "\"%.128s\" in policy_identifiers is not an object identifier",
                        json_is_string(text) ? json_string_value(text) : "");
    }
    json_object_set(role, "policy_identifiers", texts);
    return OK;
}

/* ---- As a certificate has them ---- */

static void qualify(POLICYINFO *policy, int nid, const char *text)
{
    if (text[0] == '\0')
        return;
    POLICYQUALINFO *info = POLICYQUALINFO_new();
    ASN1_STRING *string = ASN1_STRING_type_new(nid == NID_id_qt_cps ? V_ASN1_IA5STRING : V_ASN1_UTF8STRING);
    if (policy->qualifiers == NULL)
        policy->qualifiers = sk_POLICYQUALINFO_new_null();
    if (info == NULL || string == NULL || ASN1_STRING_set(string, text, -1) != 1 ||
        sk_POLICYQUALINFO_push(policy->qualifiers, info) <= 0)
        abort();
    info->pqualid = OBJ_nid2obj(nid);
    if (nid == NID_id_qt_cps)
        info->d.cpsuri = string;
    else if ((info->d.usernotice = USERNOTICE_new()) != NULL)
        info->d.usernotice->exptext = string;
}

/* A policy may appear only once, so one that a role repeats gets all its qualifiers. positions: by encoded OID. */
static POLICYINFO *find_or_add(CERTIFICATEPOLICIES *policies, json_t *positions, const char *text)
{
    ASN1_OBJECT *oid = OBJ_txt2obj(text, 1);
    const char *key = (const char *)OBJ_get0_data(oid);
    const json_t *position = json_object_getn(positions, key, OBJ_length(oid));
    if (position != NULL) {
        ASN1_OBJECT_free(oid);
        return sk_POLICYINFO_value(policies, (int)json_integer_value(position));
    }
    json_object_setn_new_nocheck(positions, key, OBJ_length(oid), json_integer(sk_POLICYINFO_num(policies)));
    POLICYINFO *info = POLICYINFO_new();
    if (info == NULL || sk_POLICYINFO_push(policies, info) <= 0)
        abort();
    info->policyid = oid;
    return info;
}

CERTIFICATEPOLICIES *policies_of(const json_t *role)
{
    json_t *one, *positions = json_object();
    size_t i;
    CERTIFICATEPOLICIES *policies = sk_POLICYINFO_new_null();
    json_array_foreach(json_list_at(role, "policy_identifiers"), i, one)
    {
        json_t *policy = read_policy(json_string_value(one));
        POLICYINFO *info = find_or_add(policies, positions, json_str(policy, "oid", ""));
        qualify(info, NID_id_qt_unotice, json_str(policy, "notice", ""));
        qualify(info, NID_id_qt_cps, json_str(policy, "cps", ""));
        json_decref(policy);
    }
    json_decref(positions);
    return policies;
}
