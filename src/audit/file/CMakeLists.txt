# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_audit_file SOURCES file.c LINK coffer_core)
