# SPDX-License-Identifier: Apache-2.0
# The types of seal, which protect the unseal key, and key shares.
coffer_layer(coffer_seal SOURCES
    seal_awskms.c seal_pkcs11.c seal_plugin.c seal_setting.c seal_static.c seal_transit.c seal_type.c seal_wrap.c shares.c
    LINK coffer_storage coffer_aws coffer_hsm coffer_config coffer_plugin)
