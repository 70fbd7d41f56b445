#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Builds Coffer and tests it, on Linux.
#
#   sh tests/run.sh               the quick tests: do the guarantees hold? Installs only the build's libraries (as root, if they
#                                 are missing) and two small venvs.
#   sh tests/run.sh features      what .ci/run adds to them: does every feature work, tried in one way?
#   sh tests/run.sh rest          what CI leaves out: long cases, second ways, chaos and ThreadSanitizer
#   sh tests/run.sh all           all three. Its seeds are fixed, so the same commit gives the same verdict.
#   sh tests/run.sh nightly       all, with new seeds; also a release build, and fuzzing
#   sh tests/run.sh unit server   some parts of the table below
#   sh tests/run.sh list          the long runs, each of which is started by its name
#
# All but the quick tests need root on Debian 12 or 13, and say first what they install.
# Ends with the time of each part and the number of tests, and with a status other than 0 if any failed (tests/lib/verdict.sh has
# the rules). build/logs has each part's output, and the durations of the tests. For one test by hand see CONTRIBUTING.md.
set -u
cd "$(dirname "$0")/.."
TOP=$PWD
[ "${1:-}" != list ] || exec awk '/^== / { print (n++ ? "\n" : "") substr($0, 4) ":" } /^[a-z]/ { print "  " $0 }' tests/long.txt
long_run=$(awk -v name="${1:-}" '/^[a-z]/ && $1 == name { getline; print }' tests/long.txt)
[ -z "$long_run" ] || PATH=$TOP/build/venv/bin:$PATH exec sh -c "$long_run \"\$@\"" "$@"
# Runs in one clone share their builds and logs, so they take turns.
if [ "${COFFER_RUN_LOCKED:-}" != "$TOP" ]; then
    # shellcheck source=deploy/prepare.sh
    . deploy/prepare.sh
    open_build_folder || exit 1
    flock -n build/run.lock true || echo "run: waiting for another run in this clone" >&2
    exec env COFFER_RUN_LOCKED="$TOP" flock -o build/run.lock setpriv --pdeathsig TERM sh tests/run.sh "$@"
fi

# Each part is a function in tests/lib/parts.sh. What it needs is made by tests/lib/prepare.sh, before any part begins.
#   level    part        needs                         title
PARTS="
    quick    job         test,tour_venv                the main job, on three servers
    quick    sim         test                          the simulation
    quick    unit        test                          unit tests
    quick    guards      test,guards_venv              guards
    features lint        test,tools                    linters and the type checker, on new files
    features released    test,tools                    replays of the releases
    features server      test,tools,counterparts       one server
    features cluster     test,tools,counterparts       three servers
    features asan        asan,tools                    AddressSanitizer and UBSan: units, guards and bad input
    features corpus      asan,tools                    the fuzz corpus
    rest     sim_bugs    test,tools                    the simulation finds its planted bugs
    rest     exhaustive  test,tools,counterparts,conda long cases and second ways
    rest     chaos       test,tools                    chaos
    rest     asan_rest   asan,tools,counterparts,conda AddressSanitizer and UBSan: engines and clusters
    rest     tsan        tsan,tools,counterparts,conda ThreadSanitizer
    nightly  tour        release,tour_venv             the main job, with a release build
    nightly  fuzz        fuzz,tools                    fuzzing
    nightly  fuzz_lines  fuzz,tools                    the lines that the fuzz corpus executes in each parser"
LOGS=$TOP/build/logs
SIM= # the simulation's process, while it runs in the background
# shellcheck source=tests/lib/verdict.sh
. tests/lib/verdict.sh
# shellcheck source=tests/lib/prepare.sh
. tests/lib/prepare.sh
# shellcheck source=tests/lib/parts.sh
. tests/lib/parts.sh

# rows LEVEL-OR-PART …: in the order of the table.
rows() {
    echo "$PARTS" | while read -r level part more; do
        for name in "$@"; do
            [ "$name" != "$level" ] && [ "$name" != "$part" ] || echo "$part $more"
        done
    done | uniq | grep '[a-z]'
}

check_names() {
    for name in "$@"; do
        rows "$name" >/dev/null || die "'$name' is not 'all', 'list', or one of these levels and parts:$PARTS"
    done
}

# run_part PART TITLE. A function PART_lacks prints what keeps the part from running on this machine.
run_part() {
    lacks=$(! command -v "$1_lacks" >/dev/null || "$1_lacks")
    if [ -n "$lacks" ]; then
        leave_out "$1" "$lacks"
        return
    fi
    # The main job and the unit tests mostly wait, and the simulation only computes, so these three run together.
    case $1 in
    job) step "$@" & ;;
    sim) step "$@" & SIM=$! ;;
    unit) step "$@" ;;
    *)
        [ -z "$SIM" ] || wait "$SIM"
        SIM=
        step "$@"
        ;;
    esac
}

main() {
    case $* in
    "") set -- quick ;;
    all) set -- quick features rest ;;
    nightly)
        [ "$SEED_OFFSET" -ne 0 ] || SEED_OFFSET=$(date +%s)
        say "to repeat this run: SEED_OFFSET=$SEED_OFFSET sh tests/run.sh nightly"
        THREADED=.
        set -- quick features rest nightly
        ;;
    esac
    check_names "$@"
    NEEDS=$(rows "$@" | awk '{ print $2 }' | tr , '\n' | sort -u)
    trap 'exit 130' INT TERM
    trap 'rm -rf "$STATE"; return_build_folder' EXIT
    install_packages
    step prepare "compiling and downloading" || die "nothing was tested; see above"
    for part in $(rows "$@" | cut -d ' ' -f 1); do
        run_part "$part" "$(rows "$part" | sed 's/^[^ ]* [^ ]* *//')"
    done
    wait
    summary
}

main "$@"
