# SPDX-License-Identifier: Apache-2.0
# Signing with keys that stay in an HSM or a KMS.
coffer_layer(coffer_external_key SOURCES call.c device.c gate.c provider.c provider_awskms.c provider_pkcs11.c
    LINK coffer_hsm coffer_aws coffer_crypto)
