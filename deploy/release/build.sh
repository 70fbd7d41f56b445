#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Builds the program that runs on every common Linux: it needs glibc 2.34 and OpenSSL 3, everything else is linked in.
#
#   sh deploy/release/build.sh ARCHITECTURE DIR      leaves DIR/coffer, its licence notices, and what cpack and parts.py read
#
# Run "deploy/install-deps.sh portable" first, or "deploy/install-deps.sh release" to cross-compile. When cross-compiling,
# COFFER_WRITER must name a coffer that runs on this machine, to write the manual pages.
set -eu
TOP=$(realpath "$(dirname "$0")/../..")
ARCHITECTURE=$1
mkdir -p "$2"
DIR=$(realpath "$2")

die() {
    printf 'build: %s\n' "$*" >&2
    exit 1
}

compile() {
    set --
    [ "$ARCHITECTURE" = "$(dpkg --print-architecture)" ] || set -- -DCMAKE_TOOLCHAIN_FILE="$TOP/deploy/release/$ARCHITECTURE.cmake"
    sh "$TOP/deploy/release/libraries.sh" "$DIR/libraries" "$@"
    [ -z "${COFFER_WRITER:-}" ] || set -- "$@" -DCOFFER_WRITER="$COFFER_WRITER"
    PKG_CONFIG_PATH=$DIR/libraries/installed/lib/pkgconfig cmake -S "$TOP" -B "$DIR" -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_C_FLAGS_RELEASE=-O2 \
        -DCOFFER_PORTABLE=ON -DCOFFER_TESTS=OFF \
        -DCMAKE_PREFIX_PATH="$DIR/libraries/installed" -DCPACK_DEBIAN_PACKAGE_ARCHITECTURE="$ARCHITECTURE" "$@"
    cmake --build "$DIR"
}

# Checks for dependencies that would keep the program from starting on other systems. The compiler and linker do not report
# them.
check() {
    symbols=$(objdump -T "$DIR/coffer")
    newest=$(printf '%s' "$symbols" | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -n 1)
    [ "$(printf 'GLIBC_2.34\n%s\n' "$newest" | sort -V | tail -n 1)" = GLIBC_2.34 ] || die "it needs $newest"
    ! printf '%s' "$symbols" | grep ENGINE_ || die "it needs engines, which newer builds of OpenSSL lack"
    others=$(objdump -p "$DIR/coffer" | awk '$1 == "NEEDED" && $2 !~ /^(libc|libm|libssl|libcrypto|ld-linux-[a-z0-9-]*)\.so\./ { print $2 }')
    [ -z "$others" ] || die "it needs $others"
}

# The list of archives comes from the link command, so that none is forgotten. Coffer's own archives are skipped: they have the
# same flags as the pinned libraries, and some are too small to call a fortified function.
check_hardening() {
    archives=$(ninja -C "$DIR" -t commands -s coffer | tr ' ' '\n' | grep '\.a$' | grep -v /libcoffer_ | sort -u)
    [ -n "$archives" ] || die "the link command names no archive"
    for build in "$DIR" "$DIR/libraries/curl.build"; do # the level leaves no trace in the files
        ninja -C "$build" -t commands | grep -e -D_FORTIFY_SOURCE=3 >/dev/null || die "$build is not compiled with _FORTIFY_SOURCE=3"
    done
    # shellcheck disable=SC2086
    (cd "$DIR" && sh "$TOP/deploy/release/check-hardening.sh" coffer $archives)
}

compile
check
check_hardening
python3 "$TOP/deploy/release/parts.py" notices "$DIR" >"$DIR/THIRD-PARTY-NOTICES"
