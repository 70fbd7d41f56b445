# SPDX-License-Identifier: Apache-2.0
# Keys, certificates and signed tokens in their standard formats.
coffer_layer(coffer_crypto
    SOURCES ec_curve.c ecdsa.c jwt.c jwt_key.c key_cache.c key_der.c key_der_read.c key_parts.c pem.c pgp.c pgp_library.c pgp_packets.c x509_client.c x509_text.c
            bcrypt.c key_import.c key_wrap.c name_syntax.c public_issuers.c rsa_pool.c x509_lint.c x509_lint_extensions.c x509_policy.c x509_server.c
    LINK coffer_base)
target_include_directories(coffer_crypto SYSTEM PRIVATE ${RNP_INCLUDE})
