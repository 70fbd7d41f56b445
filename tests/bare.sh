#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Runs the README's two commands in bare Debian systems: nothing but the base system, CMake and Python is in them. So
# they compile with Debian's GCC, as releases do.
#
#   sh tests/bare.sh                        both commands in bookworm (Debian 12), trixie (13; the tests run without root) and other
#   sh tests/bare.sh trixie 'COMMAND'       one command in one of them, with Go and Node.js too, which the longer tests need
#
# "other" is Debian 13 under another name.
#
# Needs root, debootstrap, micromamba and unshare. What is tested is the last commit, not the work tree. The systems lie in
# $COFFER_BARE_DIR (default: build/bare) and are made anew each time; only debootstrap's result is kept beside them.
set -eu
cd "$(dirname "$0")/.."
TOP=$PWD
DIR=${COFFER_BARE_DIR:-$TOP/build/bare}

. tests/lib/roots.sh

# try RELEASE COMMAND
try() {
    printf '\nbare: %s: %s\n' "$1" "$2"
    began=$(date +%s)
    run_in "$1" sh -c "cd /coffer && $2"
    printf 'bare: %s: %s: %d s\n' "$1" "$2" "$(($(date +%s) - began))"
}

# In a clean copy, once the build's libraries are there. The system has no sudo.
try_without_root() {
    try "$1" "rm -rf build && useradd -m developer && chown -R developer . && setpriv --reuid developer --regid developer --clear-groups env HOME=/home/developer sh tests/run.sh"
}

# add_from_conda RELEASE FOLDER 'PACKAGE …' 'PROGRAM …'
add_from_conda() {
    # shellcheck disable=SC2086
    micromamba create -q -y -p "$DIR/$1$2" --relocate-prefix "$2" -c conda-forge $3
    for program in $4; do
        ln -s "$2/bin/$program" "$DIR/$1/usr/local/bin/"
    done
}

# Go is a copy of this system's, since conda-forge's is too old.
add_test_tools() {
    add_from_conda "$1" /opt/node nodejs=26 "node npm npx"
    cp -RL "$(go env GOROOT)" "$DIR/$1/opt/go"
    ln -s /opt/go/bin/go /opt/go/bin/gofmt "$DIR/$1/usr/local/bin/"
}

make_other() {
    make_root trixie other
    printf '%s\n' 'PRETTY_NAME="Other Linux 1"' ID=other VERSION_ID=1 VERSION_CODENAME=first >"$DIR/other/usr/lib/os-release"
}

main() {
    use_roots
    for release in ${1:-bookworm trixie other}; do
        if [ "$release" = other ]; then make_other; else make_root "$release"; fi
        add_from_conda "$release" /opt/tools "cmake=4.4 python=3.15" "cmake ctest cpack python3"
        mkdir -p "$DIR/$release/coffer"
        git archive HEAD | tar -C "$DIR/$release/coffer" -xf -
        if [ $# -ge 2 ]; then
            add_test_tools "$release"
            try "$release" "$2"
        else
            try "$release" "sh deploy/quickstart.sh"
            case $release in
            trixie) try_without_root "$release" ;;
            *) try "$release" "rm -rf build && sh tests/run.sh" ;;
            esac
        fi
        printf 'bare: %s: done\n' "$release"
    done
}

main "$@"
