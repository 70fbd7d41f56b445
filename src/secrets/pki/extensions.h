/* SPDX-License-Identifier: Apache-2.0 */
/* extensions.h — what a certificate is for, and where its issuer is to be found (RFC 5280, 4.2). */
#ifndef COFFER_SECRETS_PKI_EXTENSIONS_H
#define COFFER_SECRETS_PKI_EXTENSIONS_H

#include "secrets/pki/pki_private.h"

/* False when OpenSSL fails. The certificate has its names and its key already. urls: of its issuer. */
bool extensions_put(struct request *req, const struct order *order, const json_t *urls, X509 *certificate);
/* says_ca: whether it asks to be an authority, as some others want it. */
bool extensions_put_in_csr(const struct order *order, bool says_ca, X509_REQ *csr);

/* In the place of what it says of its issuer now. */
bool extensions_put_issuer(const struct ca *ca, const json_t *urls, X509 *certificate);

/* The first of a role's list, key_usage or ext_key_usage, that is not known here; NULL when all are. */
const char *unknown_usage(const json_t *role, const char *list);

/* By which key an issuer signs; the caller frees it. */
AUTHORITY_KEYID *authority_id(X509 *issuer);
/*
 * name_constraints.c: what a request for an authority says of the names that it may sign for. The caller frees it;
 * NULL: any. The request was checked.
 */
NAME_CONSTRAINTS *name_constraints(struct request *req);

/* policies.c: those that a role names; the caller frees them. */
CERTIFICATEPOLICIES *policies_of(const json_t *role);

/* Where lists are to be found, as certificates and lists say it; the caller frees it. */
CRL_DIST_POINTS *distribution_points(const json_t *urls);
/* Whether common verifiers can parse the usages and policies of a role. */
int extensions_lint_role(const json_t *role, struct err *err) MUST_CHECK;

#endif
