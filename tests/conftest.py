# SPDX-License-Identifier: Apache-2.0
"""The fixtures that all tests share are in lib/fixtures.py, those for the command line in lib/fake.py, and those for the
web UI in lib/pages.py."""
import gc

gc.set_threshold(50_000)  # at the default of 700, a twelfth of the tests' own time goes to collecting garbage

pytest_plugins = ["lib.fixtures", "lib.fake", "lib.pages", "lib.every_page", "lib.outcomes", "lib.measure", "lib.quick"]
