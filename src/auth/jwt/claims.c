/* SPDX-License-Identifier: Apache-2.0 */
/* claims.c — what a token says (RFC 7519, section 4.1), and whether that will do. */
#include <stdlib.h>
#include <string.h>

#include "auth/jwt/jwt_private.h"
#include "base/glob.h"
#include "base/json.h"
#include "crypto/public_issuers.h"

#define LEEWAY_S 150 /* of a token that does not say when it ends, or begins */
#define SKEW_S   60  /* between the clocks of who signed and of this node */

/* ---- Finding them ---- */

/* The next part of a pointer, without its escapes: "~1" is '/', "~0" is '~'. */
static void next_part(const char **at, char *ret, size_t size)
{
    size_t len = 0;
    for (++*at; **at != '\0' && **at != '/'; ++*at) {
        char c = **at;
        if (c == '~' && ((*at)[1] == '0' || (*at)[1] == '1'))
            c = *++*at == '0' ? '~' : '/';
        if (len + 1 < size)
            ret[len++] = c;
    }
    ret[len] = '\0';
}

const json_t *claim_get(const json_t *claims, const char *name)
{
    char part[256], *end;
    if (name[0] != '/')
        return json_object_get(claims, name);
    const json_t *value = claims;
    while (value != NULL && *name == '/') {
        next_part(&name, part, sizeof part);
        unsigned long i = strtoul(part, &end, 10);
        value = json_is_array(value) ? (*end == '\0' && end != part ? json_array_get(value, i) : NULL)
                                     : json_object_get(value, part);
    }
    return value;
}

const char *claim_first_part(struct request *req, const char *pointer)
{
    char part[256];
    next_part(&pointer, part, sizeof part);
    return arena_strdup(&req->arena, part);
}

json_t *claim_list(const json_t *value)
{
    if (json_is_array(value))
        return json_incref((json_t *)value);
    return value == NULL || json_is_object(value) || json_is_null(value) ? NULL : json_pack("[O]", value);
}

/* ---- By whom, about whom, for whom ---- */

static bool has_audience(const json_t *claims, const json_t *wanted)
{
    json_t *audiences = claim_list(json_object_get(claims, "aud"));
    const json_t *one;
    size_t i;
    bool has = false;
    json_array_foreach(audiences, i, one)
        has = has || (json_is_string(one) && json_list_has(wanted, json_string_value(one)));
    json_decref(audiences);
    return has;
}

/* The configuration counts even for another `iss`: GitHub signs the tokens of any enterprise with the same keys. */
int claims_check_owner(struct request *req, const json_t *config, const json_t *role, const char *iss)
{
    const struct public_issuer *issuer = public_issuer_find(iss);
    if (issuer == NULL)
        issuer = public_issuer_of_config(config);
    if (!public_issuer_admits_strangers(issuer, role))
        return OK;
    return fail(req, ERR_INVALID,
                "anybody can get a token from %s, so the role must have bound_subject or bound_claims that name an "
                "owner, such as %s, with no \"*\" in the owner's name. To admit everybody, bind \"sub\" to \"*\" with "
                "bound_claims_type=glob",
                issuer->name, issuer->advice);
}

int claims_check_names(struct request *req, const json_t *config, const json_t *role, const json_t *claims)
{
    const char *issuer = json_str(config, "bound_issuer", ""), *subject = json_str(role, "bound_subject", "");
    const json_t *audiences = json_list_at(role, "bound_audiences"), *said = json_object_get(claims, "aud");
    if (issuer[0] != '\0' && strcmp(json_str(claims, "iss", ""), issuer) != 0)
        return fail(req, ERR_INVALID, "error validating token: invalid issuer (iss) claim");
    if (subject[0] != '\0' && strcmp(json_str(claims, "sub", ""), subject) != 0)
        return fail(req, ERR_INVALID, "error validating token: invalid subject (sub) claim");
    if (json_array_size(audiences) > 0 && !has_audience(claims, audiences))
        return fail(req, ERR_INVALID,
                    "error validating token: invalid audience (aud) claim: audience claim does not match any expected "
                    "audience");
    if (json_array_size(audiences) == 0 && said != NULL && !(json_is_array(said) && json_array_size(said) == 0))
        return fail(req, ERR_INVALID, "audience claim found in JWT but no audiences bound to the role");
    return claims_check_owner(req, config, role, json_str(claims, "iss", ""));
}

/* ---- When ---- */

/* Seconds since 1970; 0 when it is not there. What is no time is one that never comes. */
static int64_t time_of(const json_t *claims, const char *name)
{
    const json_t *value = json_object_get(claims, name);
    double seconds = json_number_value(value);
    if (value == NULL || json_is_null(value))
        return 0;
    return json_is_number(value) && seconds > 0 && seconds < 1e15 ? (int64_t)seconds : -1;
}

/* As the role says it: 0 for the usual, below it for none. */
static int64_t leeway(const json_t *role, const char *name, int64_t usual)
{
    int64_t seconds = json_int(role, name, 0);
    return seconds == 0 ? usual : seconds < 0 ? 0 : seconds;
}

static int check_times(struct request *req, const json_t *role, const json_t *claims)
{
    int64_t made = time_of(claims, "iat"), begins = time_of(claims, "nbf"), ends = time_of(claims, "exp");
    int64_t now = request_clock_s(req), skew = leeway(role, "clock_skew_leeway", SKEW_S);
    if (made < 0 || begins < 0 || ends < 0)
        return fail(req, ERR_INVALID, "error validating token: iat, nbf and exp must be seconds since 1970");
    if (made == 0 && begins == 0 && ends == 0)
        return fail(req, ERR_INVALID,
                    "error validating token: no issued at (iat), not before (nbf), or expiration time (exp) claims in "
                    "token");
    if (ends == 0)
        ends = (begins > made ? begins : made) + leeway(role, "expiration_leeway", LEEWAY_S);
    if (begins == 0)
        begins = made != 0 ? made : ends - leeway(role, "not_before_leeway", LEEWAY_S);
    if (now + skew < begins)
        return fail(req, ERR_INVALID, "error validating token: invalid not before (nbf) claim: token not yet valid");
    if (now - skew > ends)
        return fail(req, ERR_INVALID, "error validating token: invalid expiration time (exp) claim: token is expired");
    if (now + skew < made)
        return fail(req, ERR_INVALID,
                    "error validating token: invalid issued at (iat) claim: token issued in the future");
    return OK;
}

int claims_check(struct request *req, const json_t *config, const json_t *role, const json_t *claims)
{
    int rc = claims_check_names(req, config, role, claims);
    return rc == OK ? check_times(req, role, claims) : rc;
}

/* ---- What a role binds ---- */

static bool is_same(const json_t *wanted, const json_t *said, bool by_glob)
{
    if (json_is_number(wanted) && json_is_number(said))
        return json_number_value(wanted) == json_number_value(said);
    if (by_glob)
        return json_is_string(wanted) && json_is_string(said) &&
               glob_fits(json_string_value(wanted), json_string_value(said));
    return json_equal(wanted, said);
}

static bool fits_any(const json_t *wanted, const json_t *said, bool by_glob)
{
    const json_t *one, *other;
    size_t i, j;
    json_array_foreach(wanted, i, one) {
        json_array_foreach(said, j, other) {
            if (is_same(one, other, by_glob))
                return true;
        }
    }
    return false;
}

static int check_bound(struct request *req, const char *name, const json_t *wanted, const json_t *value, bool by_glob)
{
    if (value == NULL || json_is_null(value))
        return fail(req, ERR_INVALID, "error validating claims: claim \"%.128s\" is missing", name);
    json_t *said = claim_list(value), *list = claim_list(wanted);
    int rc = OK;
    if (said == NULL || list == NULL)
        rc = fail(req, ERR_INVALID, "error validating claims: %s claim \"%.128s\" is not a string, bool, int or list",
                  said == NULL ? "received" : "bound", name);
    else if (!fits_any(list, said, by_glob))
        rc = fail(req, ERR_INVALID,
                  "error validating claims: claim \"%.128s\" does not match any associated bound claim values", name);
    json_decref(said);
    json_decref(list);
    return rc;
}

int claims_check_bound(struct request *req, const json_t *role, const json_t *claims)
{
    bool by_glob = strcmp(json_str(role, "bound_claims_type", ""), "glob") == 0;
    const char *name;
    json_t *wanted;
    json_object_foreach(json_map_at(role, "bound_claims"), name, wanted) {
        int rc = check_bound(req, name, wanted, claim_get(claims, name), by_glob);
        if (rc != OK)
            return rc;
    }
    return OK;
}

/* A text as it is, a truth or a number as it is written: a new reference, or NULL. */
static json_t *value_text(const json_t *value)
{
    if (json_is_string(value))
        return json_incref((json_t *)value);
    if (!json_is_boolean(value) && !json_is_number(value))
        return NULL;
    char *written = json_format(value);
    json_t *text = json_string(written);
    json_text_free(written);
    return text;
}

int claims_metadata(struct request *req, const json_t *role, const json_t *claims, json_t **ret_metadata)
{
    json_t *metadata = json_object(), *target;
    const char *source;
    json_object_foreach(json_map_at(role, "claim_mappings"), source, target) {
        const json_t *value = claim_get(claims, source);
        if (value == NULL || json_is_null(value))
            continue;
        json_t *text = value_text(value);
        if (text == NULL) {
            json_decref(metadata);
            return fail(req, ERR_INVALID, "error converting claim '%.128s' to string", source);
        }
        json_object_set_new(metadata, json_string_value(target), text);
    }
    *ret_metadata = metadata;
    return OK;
}
