# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_secrets_transit SOURCES transit.c aead.c backup.c backup_json.c backup_numbers.c batch.c byok.c certificate.c cipher.c
    config.c crypt.c describe.c export.c hmac.c import.c key.c key_store.c keys.c material.c signature.c signing.c versioned.c transit_import.c
    LINK coffer_import coffer_core PkgConfig::OPENSSL)
