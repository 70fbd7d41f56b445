# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_auth_jwt SOURCES claims.c config.c groups.c jwt_auth.c login.c oidc_begin.c oidc_client.c oidc_device.c oidc_finish.c
    pairs.c provider.c role.c service.c userinfo.c jwt_import.c
    LINK coffer_import coffer_auth_fetch coffer_core)
