# SPDX-License-Identifier: Apache-2.0
coffer_fuzz(sql_accounts SOURCES fuzz_sql_accounts.c LINK coffer_secrets_database)
