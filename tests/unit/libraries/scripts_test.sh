#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# scripts_test.sh TEST: tests what the scripts in deploy/ must refuse. Uses no network.
set -eu
HERE=$(realpath "$(dirname "$0")")
DEPLOY=$HERE/../../../deploy
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
cd "$WORK"

fails_with() {
    sh "$HERE/fails_with.sh" "$@"
}

a_source_with_another_checksum_is_refused() {
    file=$(awk '$1 == "raft" { print $2; exit }' "$DEPLOY/sources.txt")
    mkdir -p mirror/pool/main/r/raft cache raft
    touch raft/forged
    tar -cz raft | tee "cache/$file" >"mirror/pool/main/r/raft/$file"
    export COFFER_MIRROR="file://$WORK/mirror" COFFER_DOWNLOADS="$WORK/cache"
    fails_with "wrong checksum" sh "$DEPLOY/fetch-source.sh" raft out
    [ ! -e out/raft/forged ]
}

# check_archive FLAG …: runs the hardening check on an archive that is hardened except for what the flags turn off.
check_archive() {
    case $(uname -m) in aarch64) branches=-mbranch-protection=standard ;; *) branches=-fcf-protection=full ;; esac
    printf '#include <stdio.h>\nvoid f(char *s) { char b[32]; sprintf(b, "%%s!", s); puts(b); }\n' |
        cc -O2 -fstack-protector-strong -D_FORTIFY_SOURCE=2 "$branches" -frecord-gcc-switches -fstack-clash-protection \
            -fno-strict-overflow -fno-strict-aliasing -fno-delete-null-pointer-checks -ftrivial-auto-var-init=zero \
            "${TRAPS:--fsanitize=bounds,object-size}" -fsanitize-undefined-trap-on-error "$@" -xc -c -o f.o -
    ar rc f.a f.o
    sh "$DEPLOY/release/check-hardening.sh" f.a
}

an_archive_without_hardening_is_refused() {
    check_archive -O2
    fails_with "lacks the stack protector" sh "$HERE/scripts_test.sh" check_archive -fno-stack-protector
    fails_with "lacks _FORTIFY_SOURCE" sh "$HERE/scripts_test.sh" check_archive -U_FORTIFY_SOURCE
    fails_with "lacks -fno-strict-aliasing" sh "$HERE/scripts_test.sh" check_archive -fstrict-aliasing
    fails_with "lacks -ftrivial-auto-var-init=zero" sh "$HERE/scripts_test.sh" check_archive -fno-record-gcc-switches
    fails_with "lacks -fsanitize=bounds,object-size" env TRAPS=-fsanitize=bounds sh "$HERE/scripts_test.sh" check_archive
}

provide() {
    for program in "$@"; do
        ln -s "$(command -v "$program")" .
    done
}

without_apt_missing_dependencies_are_listed() {
    provide sh uname mktemp rm awk grep head sort cc cmake pkg-config file patch xz tar
    fails_with "program ninja .*ninja-build" env PATH="$WORK" sh "$DEPLOY/install-deps.sh" build
    provide ninja
    ln -s sh curl # curl only has to exist; it is never run
    fails_with "library libuv " env PATH="$WORK" PKG_CONFIG_PATH= PKG_CONFIG_LIBDIR="$WORK" sh "$DEPLOY/install-deps.sh" build
    env PATH="$WORK" sh "$DEPLOY/install-deps.sh" build
}

"$@"
