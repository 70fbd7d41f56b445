# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_secrets_item SOURCES item.c LINK coffer_core)
coffer_engines(secrets)
