# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(text SOURCES fuzz_text.c LINK coffer_raft_net)
coffer_fuzz(x509_lint SOURCES fuzz_x509_lint.c LINK coffer_crypto)
