# SPDX-License-Identifier: Apache-2.0
# Imports the data of OpenBao and Vault. Each engine converts its own records.
coffer_layer(coffer_import SOURCES cluster.c external_keys.c fields.c members.c identity.c import.c keys.c namespaces.c leases.c left.c mfa.c mounts.c params.c plugins.c policies.c report.c
    names.c rules.c run.c source.c source_unlock.c source_unpack.c system.c templates.c tokens.c version.c
    LINK coffer_core coffer_archive)
