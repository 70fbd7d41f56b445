# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_auth_approle SOURCES approle.c approle_address.c approle_login.c approle_role.c approle_secret.c approle_credentials.c approle_import.c LINK coffer_import coffer_core)
