# SPDX-License-Identifier: Apache-2.0
# How AWS is called: by the engine, the login and the seal of that name.
coffer_layer(coffer_aws SOURCES answer.c client.c ec2.c echo.c endpoint.c fallback.c session_cache.c key_id.c keys.c keys_given.c kms.c metadata.c params.c partition.c permit.c profile.c region.c schedule.c signature.c trust.c xml.c LINK coffer_target coffer_http_client PkgConfig::EXPAT)
