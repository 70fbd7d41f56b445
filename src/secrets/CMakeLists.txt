# SPDX-License-Identifier: Apache-2.0
add_compile_options(-Wno-missing-field-initializers) # most routes leave out `records`
coffer_layer(coffer_secrets_item SOURCES item.c LINK coffer_core)
coffer_engines(secrets)
