#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Builds Coffer and tests it, on Linux; "all" needs Debian 12 or 13.
#
#   sh tests/run.sh               unit and guard tests, the simulation, and the main job on three servers: under 10 minutes on two
#                                 cores. Installs only the build's libraries (root, if they are missing) and a small venv.
#   sh tests/run.sh all           everything: about 55 minutes on two cores, as root. Says first what it will install.
#   sh tests/run.sh unit server   some parts: lint tour unit chaos cluster released server asan tsan sim fuzz
#
# Ends with a line of how many parts passed, and with a status other than 0 if any failed; what failed is said again at the
# end (tests/lib/verdict.sh has the rules). For one test by hand see CONTRIBUTING.md; the long runs (chaos, simulation,
# fuzzing for hours) are commands of their own there.
set -u
cd "$(dirname "$0")/.."
TOP=$PWD
VENV=$TOP/build/venv
FUZZ_SECONDS=${FUZZ_SECONDS:-12} # a target, on a processor that it shares with the tests it runs behind
FUZZ_PRESET=${FUZZ_PRESET:-asan} # "fuzz" is quicker, and one build more
SIM_SEEDS=${SIM_SEEDS:-2000}
CHAOS_SECONDS=${CHAOS_SECONDS:-120}
CHAOS_SEED=${CHAOS_SEED:-$(date +%s)}
RECORDED=${RECORDED:-} # a folder with released.py and its recordings of the releases
RELEASES=$(grep -v '^#' tests/releases.txt)
FIRST_RELEASE=$(echo "$RELEASES" | head -n 1)
# Those that mostly wait come first, while the sanitizers' builds can use what they leave of the processors.
ALL_PARTS="lint tour unit chaos cluster released server asan tsan sim fuzz"
QUICK_PARTS="unit guards job sim"
CHAOS_LATE=3 # how run.py ends when service was late and nothing else was wrong
CORES=$(nproc)
LOGS=$TOP/build/logs # the output of each part
WRAP=
NICE=
MARKS=
UNIT_MARKS=
WORKERS=
# shellcheck source=tests/lib/verdict.sh
. tests/lib/verdict.sh

die() {
    printf 'run: %s\n' "$*" >&2
    exit 1
}

can_be_alone() {
    unshare --net ip link set lo up 2>/dev/null
}

# With a loopback of its own where it may have one: other runs on this machine then do not share its ports. Nothing can
# be reached from there, so OpenSSL's defaults will do: a system's own settings may prefer curves that take ten times as long.
alone() {
    if can_be_alone; then
        OPENSSL_CONF=/dev/null unshare --net sh -c 'ip link set lo up && exec "$@"' alone "$@"
    else
        "$@"
    fi
}

# Most files are the same with and without the places for faults: what one preset compiled serves the next.
share_objects() {
    command -v ccache >/dev/null || return 0
    export CMAKE_C_COMPILER_LAUNCHER=ccache CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 CCACHE_BASEDIR="$TOP"
    export CCACHE_DIR="${CCACHE_DIR:-$TOP/build/ccache}"
}

# Python compiles each module once, and not for each of the tests' processes, whatever this system's settings say.
share_bytecode() {
    unset PYTHONDONTWRITEBYTECODE
    export PYTHONPYCACHEPREFIX="$TOP/build/pycache"
}

# No other preset has what is compiled for a sanitizer, so a cache would only cost time.
build() {
    say "building: $1"
    (
        case $1 in asan | tsan) unset CMAKE_C_COMPILER_LAUNCHER ;; esac
        flock 9
        cmake --preset "$1" >"build/$1.configure.log" 2>&1 || { cat "build/$1.configure.log"; exit 1; }
        $NICE cmake --build --preset "$1" -- --quiet
    ) 9>"build/$1.lock"
}

# While packages are installed the processors have little to do: whoever has built Coffer before has what this needs.
begin_early() {
    share_objects
    command -v cmake >/dev/null || return
    cmake --preset test && cmake --build --preset test --target coffer -- --quiet
    case " $* " in *" server "* | *" cluster "*) sh tests/counterparts.sh ;; esac
}

# A whole cluster on virtual time: any seed that goes wrong is printed, and one command repeats it.
simulate() {
    build test && $NICE build/test/tests/cluster/coffer_sim --seeds "1-$SIM_SEEDS"
}

# recheck_slow TARGET PREFIX: at a low priority, an input may have taken 10 s for lack of a processor. At a normal one it must not.
recheck_slow() {
    for input in "$2"slow-unit-*; do
        [ ! -e "$input" ] || "$1" -timeout=10 -artifact_prefix="$2" "$input" >"$2again" 2>&1 || return 1
    done
}

# fuzz_one TARGET: with what it found in earlier runs, and then for some seconds with what it makes up.
fuzz_one() {
    name=${1##*/fuzz_}
    corpus=build/fuzz/corpus/$name
    mkdir -p "$corpus"
    seeds=tests/fuzz/corpus/$name
    [ -d "$seeds" ] || seeds=
    # shellcheck disable=SC2086
    $NICE "$1" -max_total_time="$FUZZ_SECONDS" -report_slow_units=10 -timeout=150 -rss_limit_mb=2048 \
        -artifact_prefix="build/fuzz/$name-" "$corpus" $seeds >"build/fuzz/$name.log" 2>&1 || tail -n 40 "build/fuzz/$name.log"
    recheck_slow "$1" "build/fuzz/$name-" || tee "build/fuzz/$name.log" <"build/fuzz/$name-again"
    printf '  %-24s %s\n' "$name" "$(grep -o 'Done [0-9]* runs.*' "build/fuzz/$name.log" || echo FAILED)"
}

# As many targets at once as there are cores.
fuzz_all() {
    build "$FUZZ_PRESET" || return 1
    running=0
    for target in "build/$FUZZ_PRESET"/tests/fuzz/fuzz_*; do
        [ -x "$target" ] && [ -f "$target" ] || continue
        fuzz_one "$target" &
        running=$((running + 1))
        [ $((running % CORES)) -ne 0 ] || wait
    done
    wait
    [ "$running" -gt 0 ] && [ -z "$(grep -L 'Done [0-9]* runs' build/fuzz/*.log)" ]
}

# What waits for no clock is done behind the tests that do, by what they leave of the processors.
work_behind() {
    NICE="nice -n 19"
    for part in "$@"; do
        case $part in
        fuzz) build "$FUZZ_PRESET" ;;
        asan | tsan) build "$part" ;;
        lint | unit | guards | job | sim | server | cluster | released) build test ;;
        esac
    done >build/behind.log 2>&1
    case " $* " in *" sim "*) simulate >"$LOGS/sim.behind" 2>&1 && echo "no seed went wrong" >"$LOGS/sim.ended" ;; esac
    case " $* " in *" fuzz "*) fuzz_all >"$LOGS/fuzz.behind" 2>&1 && echo "no target failed" >"$LOGS/fuzz.ended" ;; esac
}

# Of a part that has run behind the others.
say_how_it_ended() {
    tail --pid="$BEHIND" -n +1 -f "$LOGS/$1.behind"
    cat "$LOGS/$1.ended" 2>/dev/null
}

sim() {
    say_how_it_ended sim
}

fuzz() {
    say_how_it_ended fuzz
}

# The README's first command; it speaks only when something is wrong.
quickstart() {
    sh deploy/quickstart.sh >build/tour.log 2>&1 || { tail -n 60 build/tour.log; return 1; }
}

# With the warning options of the test preset, or ccache would not share its objects.
tour() {
    cmake --preset release -DCOFFER_TESTS=OFF -DCOFFER_WERROR=ON >build/release.configure.log 2>&1 && quickstart
}

# The same with the program that the tests have built, which saves a second build.
job() {
    build test && COFFER_BIN=$TOP/build/test/coffer quickstart
}

# unit_tests PRESET ARGUMENT …
unit_tests() {
    tested=build/$1
    shift
    judge_ctest "$tested" alone $WRAP ctest -j $((CORES + 2)) "$@"
}

unit() {
    # shellcheck disable=SC2086
    build test && unit_tests test $UNIT_MARKS
}

# pytest PRESET ARGUMENT …. More tests at once than there are cores, since they wait more than they work.
pytest() {
    COFFER_BIN=$TOP/build/$1/coffer
    export COFFER_BIN
    shift
    judge_pytest "${WORKERS:-$((CORES + 2))}" alone $WRAP "$VENV/bin/python" -m pytest -c tests/pytest.ini "$@"
}

# The guarantees of the manual, on the real program. In "all", these tests are part of "server".
guards() {
    grep -E '^(pytest|urllib3|requests|cryptography)' tests/requirements.txt >build/guards-requirements.txt
    build test && sh deploy/make-venv.sh build/guards-venv build/guards-requirements.txt || return 1
    VENV=$TOP/build/guards-venv pytest test @tests/guards/suite.txt
}

# What runs under both sanitizers has no need of a third time.
leave_quick_ones() {
    case " $* " in
    *" asan"*" tsan"*) MARKS="not quick or serial" UNIT_MARKS="-LE unit" ;;
    esac
}

server() {
    build test && sh tests/counterparts.sh || return 1
    WORKERS=$((CORES + 3)) pytest test -m "$MARKS" tests/guards tests/server tests/scenarios tests/clients/terraform
}

cluster() {
    build test && sh tests/counterparts.sh || return 1
    pytest test tests/cluster
}

lint() {
    build test && sh tests/lint.sh "$FIRST_RELEASE"
}

lint_if_known() {
    if git cat-file -e "$FIRST_RELEASE^{commit}" 2>/dev/null; then
        step lint "linters, on new files"
    else
        leave_out lint "git's history, to know which files are new"
    fi
}

# surface_of RELEASE: its routes, fields, commands, flags and settings. The first described reads and deletes with the fields of
# writes.
surface_of() {
    if [ "$1" = "$FIRST_RELEASE" ]; then
        grep -Ev '^route (GET|DELETE) [^ ]+ .*:' "$RECORDED/$1/surface.txt"
    else
        cat "$RECORDED/$1/surface.txt"
    fi
}

# replay RELEASE: what was recorded of it is answered as it was, but for what tests/corrected names; and nothing of its surface
# is gone.
replay() {
    say "replaying $1"
    differs=0
    alone "$VENV/bin/python" "$RECORDED/released.py" check build/test/coffer "$RECORDED/$1" --port 21000 \
        --corrected "tests/corrected/$1.txt" || differs=1
    surface_of "$1" >"build/$1.surface" &&
        alone "$VENV/bin/python" "$RECORDED/released.py" surface-check "build/$1.surface" build/test/coffer --port 21000 || differs=1
    return $differs
}

# They mostly wait, so they run side by side where each can have a loopback of its own.
released() {
    build test || return 1
    for release in $RELEASES; do
        { replay "$release" || echo "DIFFERS: $release"; } >"$LOGS/$release.replay" 2>&1 &
        can_be_alone || wait
    done
    wait
    for release in $RELEASES; do cat "$LOGS/$release.replay"; done | tee "$LOGS/replays"
    ! grep -q '^DIFFERS: ' "$LOGS/replays"
}

released_if_recorded() {
    if [ -n "$RECORDED" ]; then
        step released "answers as the released versions"
    else
        leave_out released "recordings of the releases, in the folder that RECORDED names"
    fi
}

# What chaos needs and this machine has not; nothing if it can run.
chaos_lacks() {
    if [ "$(id -u)" -ne 0 ] || ! unshare --net --mount true 2>/dev/null; then
        echo "root, who may make namespaces"
    elif ! [ -c /dev/net/tun ]; then
        echo "/dev/net/tun"
    elif ! command -v go >/dev/null; then
        echo "Go"
    elif ! (cd tests/cluster/chaos && go build -o "$TOP/build/chaos/" ./...) >build/chaos.log 2>&1; then
        echo "its Go programs, which cannot be built (build/chaos.log)"
    elif ! PYTHONPATH=tests "$VENV/bin/python" -c 'from clients.build import build; build("openbao-go")' >build/chaos.log 2>&1; then
        echo "OpenBao's Go client, which cannot be built (build/chaos.log)"
    fi
}

# chaos_once SCRIPT ARGUMENT …
chaos_once() {
    COFFER_BIN=$TOP/build/test/coffer "$VENV/bin/python" "$@" --seed "$CHAOS_SEED"
}

# Late service is a wait that timed out, and gets a second try; nothing else does.
chaos_run() {
    chaos_once "$@"
    status=$?
    [ $status -eq $CHAOS_LATE ] || return $status
    say "once more, with the same seed"
    chaos_once "$@" && echo "$1, seed $CHAOS_SEED: service came late" >>"$REPEATED"
}

# Short forms of what docs/developing/reliability.md describes.
chaos() {
    build test && chaos_run tests/cluster/chaos/run.py --seconds "$CHAOS_SECONDS" --longest 6 &&
        chaos_run tests/cluster/chaos/sites/run.py
}

chaos_if_possible() {
    lacks=$(chaos_lacks)
    if [ -z "$lacks" ]; then
        step chaos "chaos"
    else
        leave_out chaos "$lacks"
    fi
}

# sanitized PRESET MARKS: the unit tests, and the server's tests with these marks. WRAP comes before each command.
sanitized() {
    build "$1" && sh tests/counterparts.sh || return 1
    status=0
    unit_tests "$1" || status=1
    COFFER_TEST_PATIENCE=6
    export COFFER_TEST_PATIENCE
    WORKERS=$((CORES + 3)) pytest "$1" -m "$2" tests/server tests/cluster || status=1
    unset COFFER_TEST_PATIENCE
    return $status
}

asan() {
    sanitized asan quick
}

# gcc's TSan cannot place its shadow memory where the kernel randomises addresses by more than 28 bits.
tsan() {
    WRAP="setarch $(uname -m) --addr-no-randomize"
    $WRAP true 2>/dev/null || WRAP=
    # It takes a descriptor that libuv has from io_uring for the one that had its number before.
    UV_USE_IO_URING=0
    export UV_USE_IO_URING
    status=0
    sanitized tsan "quick and not serial" || status=1
    unset UV_USE_IO_URING
    WRAP=
    return $status
}

# Whether a part needs more than the build's libraries and the tour's venv.
needs_tools() {
    for part in "$@"; do
        case $part in unit | guards | job | sim | tour) ;; *) return 0 ;; esac
    done
    return 1
}

announce() {
    missing=$(sh deploy/install-deps.sh test --list) || exit 1
    cat <<END
This installs:
  - Debian packages, as root. Servers among them are disabled as services. Missing here: ${missing:-none}
  - into build/: Python packages (tests/requirements.txt, 600 MB), Go modules and npm packages (tests/clients, tests/plugins), and, if
    micromamba is there, Kubernetes, OpenTofu and actionlint from conda-forge (1 GB)
END
    [ -n "$missing" ] && [ -t 0 ] || return 0
    printf 'Press Enter to go on, or Ctrl-C to stop. '
    read -r _
}

install_tools() {
    announce
    begin_early "$@" >build/early.log 2>&1 &
    early=$!
    sh deploy/install-deps.sh test || die "something could not be installed; see above"
    say "Python packages for the tests"
    sh deploy/make-venv.sh "$VENV" tests/requirements.txt || die "the Python packages could not be installed; see above"
    wait "$early"
}

check_parts() {
    for part in "$@"; do
        case " $ALL_PARTS guards job " in
        *" $part "*) ;;
        *) die "unknown part '$part'; give nothing, 'all', or some of: $ALL_PARTS" ;;
        esac
    done
}

# shellcheck disable=SC2086 # the lists of parts are split into words
main() {
    [ $# -gt 0 ] || set -- $QUICK_PARTS
    [ "$*" != all ] || set -- $ALL_PARTS
    check_parts "$@"
    if needs_tools "$@"; then
        install_tools "$@"
    else
        sh deploy/install-deps.sh demo || die "something could not be installed; see above"
    fi
    share_objects
    share_bytecode
    export ASAN_OPTIONS="detect_stack_use_after_return=1"
    export UBSAN_OPTIONS="print_stacktrace=1"
    export TSAN_OPTIONS="second_deadlock_stack=1:suppressions=$TOP/tests/tsan.supp"
    leave_quick_ones "$@"
    rm -f "$LOGS"/*.ended
    : >"$LOGS/sim.behind" && : >"$LOGS/fuzz.behind"
    work_behind "$@" &
    BEHIND=$!
    # shellcheck disable=SC2064
    trap "kill $BEHIND 2>/dev/null; exit 130" INT TERM
    for part in "$@"; do
        case $part in
        tour) step tour "quickstart" ;;
        job) step job "the main job, on three servers" ;;
        unit) step unit "unit tests" ;;
        guards) step guards "guards" ;;
        sim) step sim "simulation" ;;
        server) step server "one server" ;;
        cluster) step cluster "three servers" ;;
        lint) lint_if_known ;;
        released) released_if_recorded ;;
        chaos) chaos_if_possible ;;
        fuzz) step fuzz "fuzzing" ;;
        asan) step asan "AddressSanitizer and UBSan" ;;
        tsan) step tsan "ThreadSanitizer" ;;
        esac
    done
    summary
}

main "$@"
