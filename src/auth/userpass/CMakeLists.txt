# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_auth_userpass SOURCES bcrypt.c userpass.c userpass_import.c LINK coffer_import coffer_core)
