# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(password SOURCES fuzz_password.c LINK coffer_core)
coffer_fuzz(key_file SOURCES fuzz_key_file.c LINK coffer_core)
coffer_fuzz(plugin_needs SOURCES fuzz_plugin_needs.c LINK coffer_core)
