# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_auth_userpass SOURCES userpass.c userpass_import.c LINK coffer_crypto coffer_import coffer_core)
