#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Fetches and builds the third-party programs that the tests need, and the earlier releases from git's history. The tests
# themselves may have no network. They skip whatever cannot be fetched here, and in CI such a skip fails the run.
set -eu
cd "$(dirname "$0")/.." || exit
mkdir -p build
exec 9>build/counterparts.lock
flock 9
python3 tests/plugins/build.py
python3 tests/clients/build.py
PYTHONPATH=tests python3 -m lib.conda awscli kubernetes terraform
python3 tests/lib/released.py
