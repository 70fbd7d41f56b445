# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(core_mount ONE_THREAD SOURCES mount_test.c LINK coffer_core storage_fixture)
