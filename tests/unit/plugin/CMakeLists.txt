# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(plugin_wire ONE_THREAD SOURCES wire_test.c LINK coffer_plugin)
