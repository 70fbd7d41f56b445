/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/x509_policy.h"

#include <openssl/x509v3.h>
#include <stdbool.h>

#include "base/err.h"

/* The last certificate is the trust anchor, whose extensions are not part of the path. */
static bool is_constrained(STACK_OF(X509) * chain)
{
    for (int i = 0; i < sk_X509_num(chain) - 1; i++) {
        const X509 *certificate = sk_X509_value(chain, i);
        if (X509_get_ext_by_NID(certificate, NID_policy_constraints, -1) >= 0 ||
            X509_get_ext_by_NID(certificate, NID_policy_mappings, -1) >= 0)
            return true;
    }
    return false;
}

/*
 * Other chains cannot violate a policy. They are not evaluated, because OpenSSL would refuse an empty or repeated list
 * of policies, which earlier versions have issued.
 */
int x509_policy_check(X509_STORE_CTX *check)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    if (!is_constrained(chain))
        return 1;
    STACK_OF(ASN1_OBJECT) *accepted = must_have(sk_ASN1_OBJECT_new_reserve(NULL, 1));
    X509_POLICY_TREE *tree = NULL;
    int is_explicit;
    (void)sk_ASN1_OBJECT_push(accepted, OBJ_nid2obj(NID_any_policy));
    int result = X509_policy_check(&tree, &is_explicit, chain, accepted, 0);
    X509_policy_tree_free(tree);
    sk_ASN1_OBJECT_free(accepted);
    if (result == X509_PCY_TREE_VALID)
        return 1;
    X509_STORE_CTX_set_error(check, result == X509_PCY_TREE_FAILURE ? X509_V_ERR_NO_EXPLICIT_POLICY
                                                                    : X509_V_ERR_INVALID_POLICY_EXTENSION);
    return 0;
}
