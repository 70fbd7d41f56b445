/* SPDX-License-Identifier: Apache-2.0 */
/*
 * external_key.h — signing with a key that stays in an HSM or a KMS. A reference, "config:key", names a key under
 * sys/external-keys in the request's namespace. The request's mount needs a grant for it, which is checked at each use.
 *
 * All errors have a message. ERR_INVALID: there is no such key, or no grant. ERR_UPSTREAM: the device has failed.
 * ERR_UNAVAILABLE: it is too busy, or a rate limit is reached. ERR_BUSY: return at once, and the handler is run again.
 */
#ifndef COFFER_CORE_ENGINE_EXTERNAL_KEY_H
#define COFFER_CORE_ENGINE_EXTERNAL_KEY_H

#include <openssl/types.h>
#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"

struct request;

/* Requests without a token have one rate limit for each purpose, so that abuse of one leaves the others working. */
enum signature_purpose {
    PURPOSE_CERTIFICATE,
    PURPOSE_CRL,
    PURPOSE_KNOWN_STATUS, /* of one certificate that the mount has stored */
    PURPOSE_OTHER_STATUS, /* of any other serial number, which a client may have made up */
};

/* Fetches the public key at the first contact. The caller frees it. */
int external_key_public(struct request *req, const char *ref, EVP_PKEY **ret_key) MUST_CHECK;

/*
 * Notes that the mount depends on this key. Until it is released or the mount is gone, the key cannot be deleted or
 * pointed at another key pair. public_key: SubjectPublicKeyInfo in base64. Needs no grant, and calls no device.
 */
int external_key_claim(struct request *req, const char *ref, const char *public_key) MUST_CHECK;
int external_key_release(struct request *req, const char *ref) MUST_CHECK;
/* OK if the key exists and the mount has a grant. Calls no device. */
int external_key_check(struct request *req, const char *ref) MUST_CHECK;

/*
 * Call this before any costly work for a signature. It fails early if the signature would be refused, and moves the
 * request to a thread that may wait. ret_needs_pss: the key allows no other RSA padding.
 */
int external_key_prepare(struct request *req, const char *ref, enum signature_purpose purpose,
                         bool *ret_needs_pss) MUST_CHECK;

struct external_signing {
    const char *ref;
    enum signature_purpose purpose;
    EVP_PKEY *public_key; /* the signature is verified with it */
    const EVP_MD *md;
    bool is_pss;
};
/* Appends the signature of the message. It releases the request's snapshot, as request_still_leading() does. */
int external_key_sign(struct request *req, const struct external_signing *signing, const struct buf *message,
                      struct buf *ret_signature) MUST_CHECK;

/* Counts, for the metrics, that an older CRL or OCSP response is served because a new one cannot be signed. */
void external_key_count_stale(void);

#endif
