# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(cli_text ONE_THREAD SOURCES test_text.c LINK coffer_cli)
coffer_unit_test(cli_arguments ONE_THREAD SOURCES test_arguments.c LINK coffer_cli)
coffer_unit_test(cli_reply ONE_THREAD SOURCES test_reply.c LINK coffer_cli)
coffer_unit_test(cli_dotenv ONE_THREAD SOURCES test_dotenv.c LINK coffer_cli)
