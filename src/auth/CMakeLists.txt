# SPDX-License-Identifier: Apache-2.0
# How methods ask others who somebody is: shared by them.
coffer_layer(coffer_auth_fetch SOURCES fetch.c fetch_call.c fetch_pace.c LINK coffer_core)
coffer_engines(auth)
