/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/x509_client.h"

#include <openssl/x509v3.h>

#include "base/err.h"
#include "crypto/x509_policy.h"

/*
 * If subject and issuer have the same name and no key identifiers tell them apart, OpenSSL treats a certificate as
 * self-signed and looks for no other issuer. Short scripts create such certificates, as do libraries when no name is
 * given. So a copy with key identifiers is verified instead, and only the signature is checked on the original.
 */

static X509 *signer_among(X509 *own, STACK_OF(X509) * some)
{
    for (int i = 0; i < sk_X509_num(some); i++)
        if (X509_verify(own, X509_get0_pubkey(sk_X509_value(some, i))) == 1)
            return sk_X509_value(some, i);
    return NULL;
}

static X509 *copy_with_ids(X509 *own, const ASN1_OCTET_STRING *signer_id)
{
    static const unsigned char own_id[] = "own", other_id[] = "other";
    X509 *copy = must_have(X509_dup(own));
    AUTHORITY_KEYID *authority = must_have(AUTHORITY_KEYID_new());
    ASN1_OCTET_STRING *id = must_have(ASN1_OCTET_STRING_new());
    authority->keyid = must_have(signer_id != NULL ? ASN1_OCTET_STRING_dup(signer_id) : ASN1_OCTET_STRING_new());
    if ((signer_id == NULL && ASN1_OCTET_STRING_set(authority->keyid, other_id, sizeof other_id) != 1) ||
        ASN1_OCTET_STRING_set(id, own_id, sizeof own_id) != 1 || X509_set_version(copy, X509_VERSION_3) != 1 ||
        X509_add1_ext_i2d(copy, NID_subject_key_identifier, id, 0, X509V3_ADD_REPLACE) != 1 ||
        X509_add1_ext_i2d(copy, NID_authority_key_identifier, authority, 0, X509V3_ADD_REPLACE) != 1)
        abort();
    ASN1_OCTET_STRING_free(id);
    AUTHORITY_KEYID_free(authority);
    return copy;
}

/* Returns a copy with key identifiers. NULL if OpenSSL handles the original correctly, or no known CA has signed it. */
static X509 *copy_if_ambiguous(X509_STORE_CTX *check, X509 *own)
{
    if (X509_self_signed(own, 0) != 1 || X509_self_signed(own, 1) == 1)
        return NULL;
    STACK_OF(X509) *trusted = X509_STORE_CTX_get1_certs(check, X509_get_issuer_name(own));
    X509 *signer = signer_among(own, trusted);
    if (signer == NULL)
        signer = signer_among(own, X509_STORE_CTX_get0_untrusted(check));
    X509 *copy = signer != NULL ? copy_with_ids(own, X509_get0_subject_key_id(signer)) : NULL;
    sk_X509_pop_free(trusted, X509_free);
    return copy;
}

static int check_signature(int is_good, X509_STORE_CTX *check)
{
    X509 *own = X509_STORE_CTX_get_app_data(check),
         *signer = sk_X509_value(X509_STORE_CTX_get0_chain(check), X509_STORE_CTX_get_error_depth(check) + 1);
    if (is_good || X509_STORE_CTX_get_error(check) != X509_V_ERR_CERT_SIGNATURE_FAILURE ||
        X509_STORE_CTX_get_error_depth(check) != 0 || X509_verify(own, X509_get0_pubkey(signer)) != 1)
        return is_good;
    X509_STORE_CTX_set_error(check, X509_V_OK);
    return 1;
}

static int verify_chain(X509_STORE_CTX *check)
{
    X509 *own = X509_STORE_CTX_get0_cert(check), *copy = copy_if_ambiguous(check, own);
    X509_STORE_CTX_set_flags(check, X509_V_FLAG_PARTIAL_CHAIN);
    if (copy == NULL)
        return X509_verify_cert(check);
    X509_STORE_CTX_set_cert(check, copy);
    (void)X509_STORE_CTX_set_app_data(check, own);
    X509_STORE_CTX_set_verify_cb(check, check_signature);
    int is_good = X509_verify_cert(check);
    X509_STORE_CTX_set_cert(check, own);
    X509_free(copy);
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    if (sk_X509_num(chain) > 0 && X509_up_ref(own) == 1) {
        X509_free(sk_X509_value(chain, 0));
        (void)sk_X509_set(chain, 0, own);
    }
    return is_good;
}

int x509_client_check(X509_STORE_CTX *check)
{
    int is_good = verify_chain(check);
    return is_good == 1 ? x509_policy_check(check) : is_good;
}
