#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Coffer beside OpenBao on this machine, in one run. Most commands write their figures into docs/performance.md.
#
#   sh tests/bench/run.sh cpu             the CPU time of every common request, and the picture; about five minutes
#   sh tests/bench/run.sh                 throughput, latency, memory and failover; about ten minutes
#   sh tests/bench/run.sh [NAME] --help   less of it, or longer
#   sh tests/bench/run.sh growth          what ten times as many groups or mounts cost; about a minute
#   sh tests/bench/run.sh credentials     IAM and database users, all asked for and revoked at once; about twelve minutes
#   sh tests/bench/run.sh scale           what a million leases change; about half an hour
#   sh tests/bench/run.sh tokens          what 120,000 tokens cost in memory and disk; about five minutes
#   sh tests/bench/run.sh writes          writes with distance between the nodes, and their bytes on the disk; ten minutes
#   sh tests/bench/run.sh fair            how long one client waits for another; about ten minutes
#   sh tests/bench/run.sh instructions    how many a request costs Coffer; needs valgrind
#   sh tests/bench/run.sh migration       what it takes to import a million secrets of OpenBao; about five minutes
#   sh tests/bench/run.sh namespaces      what a request costs in a namespace; seven minutes
#   sh tests/bench/run.sh many-namespaces what ten thousand namespaces change; about ten minutes
#   sh tests/bench/run.sh plugin          the CPU time of a request to the same plugin; two minutes; needs Go
#   sh tests/bench/run.sh first-page      how soon the web UI can be used; two minutes
#   sh tests/bench/run.sh events          5,000 subscribers: memory, and how soon they are told; about a minute
set -eu
cd "$(dirname "$0")/../.."
TOP=$PWD
VENV=$TOP/build/venv

sh deploy/install-deps.sh test
sh deploy/make-venv.sh "$VENV" tests/requirements.txt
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
cpu | plugin | growth | credentials | scale | tokens | writes | fair | instructions | migration | namespaces | many-namespaces | first-page | events)
    bench=$(echo "$1" | tr - _)
    shift
    ;;
esac
PYTHONPATH=$TOP/tests:$TOP/tests/bench exec "$VENV/bin/python" "tests/bench/$bench.py" "$@"
