# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(core_event_record ONE_THREAD SOURCES event_record_test.c LINK coffer_core)
