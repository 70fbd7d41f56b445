# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(policy ONE_THREAD SOURCES policy_test.c LINK coffer_core)
coffer_unit_test(policy_template ONE_THREAD SOURCES template_test.c LINK coffer_core)
coffer_unit_test(policy_sample ONE_THREAD SOURCES sample_test.c LINK coffer_core)
