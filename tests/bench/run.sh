#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Coffer beside OpenBao on this machine. docs/developing/performance.md names the benchmarks.
#
#   sh tests/bench/run.sh                 throughput, latency, memory and failover
#   sh tests/bench/run.sh NAME            another benchmark, such as cpu or instructions
#   sh tests/bench/run.sh [NAME] --help   its options
#   sh tests/bench/run.sh bounds          the tests' bounds on time, memory and CPU; takes pytest's options
#   sh tests/bench/run.sh publish NAME    runs a benchmark, and writes its figures into the docs
#   sh tests/bench/run.sh all             the same for all benchmarks
set -eu
cd "$(dirname "$0")/../.."
TOP=$PWD
VENV=$TOP/build/venv

sh deploy/install-deps.sh test
sh deploy/make-venv.sh "$VENV" tests/requirements.txt
if [ "${1:-}" = bounds ]; then # these need the failpoints of the test build
    shift
    if [ -z "${COFFER_BIN:-}" ]; then
        cmake --preset test >build/test.configure.log
        cmake --build --preset test --target coffer faults -- --quiet
        export COFFER_BIN="$TOP/build/test/coffer"
    fi
    exec "$VENV/bin/python" -m pytest -c tests/pytest.ini --measure tests/server tests/cluster "$@"
fi
case " $* " in *" --binary"[\ =]*) is_named=yes ;; *) is_named=${COFFER_BIN:-} ;; esac
if [ -z "$is_named" ]; then
    cmake --preset release -DCOFFER_TESTS=OFF >build/release.configure.log
    cmake --build --preset release --target coffer -- --quiet
    export COFFER_BIN="$TOP/build/release/coffer"
fi
for library in new_sessions client_certificate; do
    cc -shared -fPIC -D_GNU_SOURCE -O2 -o "build/$library.so" "tests/bench/$library.c"
done
bench=bench
case ${1:-} in
all) bench=publish ;;
throughput) shift ;;
[a-z]*)
    bench=$(echo "$1" | tr - _)
    shift
    ;;
esac
PYTHONPATH=$TOP/tests:$TOP/tests/bench exec "$VENV/bin/python" "tests/bench/$bench.py" "$@"
