#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Fetches and builds what the tests need of other projects, and the releases from git's history. The tests themselves may
# have no network; they skip what cannot be fetched here, which fails a run in CI.
set -eu
cd "$(dirname "$0")/.." || exit
mkdir -p build
exec 9>build/counterparts.lock
flock 9
python3 tests/plugins/build.py
python3 tests/clients/build.py
PYTHONPATH=tests python3 -m lib.conda kubernetes terraform
python3 tests/lib/released.py
