# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(pace ONE_THREAD SOURCES pace_test.c LINK coffer_target)
coffer_unit_test(target SOURCES target_test.c LINK coffer_target)
