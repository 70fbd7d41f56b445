# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(template ONE_THREAD SOURCES template_test.c LINK coffer_secrets_aws)
coffer_unit_test(aws_text ONE_THREAD SOURCES aws_text_test.c LINK coffer_secrets_aws)
coffer_unit_test(kv_record ONE_THREAD SOURCES kv_record_test.c LINK coffer_secrets_kv)
coffer_unit_test(device_gate ONE_THREAD SOURCES device_gate_test.c LINK coffer_external_key)
coffer_unit_test(certificate_summary ONE_THREAD SOURCES certificate_summary_test.c LINK coffer_secrets_pki)
