# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(audit_log SOURCES fuzz_audit_log.c LINK coffer_cli)
coffer_fuzz(dotenv SOURCES fuzz_dotenv.c LINK coffer_cli)
coffer_fuzz(yaml SOURCES fuzz_yaml.c LINK coffer_cli)
coffer_fuzz(references SOURCES fuzz_references.c LINK coffer_cli)
