#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# libcurl, of which Debian 12 has no archive that suits a portable program, built from its newest source package. The libraries of
# deploy/sources.txt are compiled with Coffer; here they are only checked for updates.
#
#   sh deploy/release/libraries.sh DIR [CMAKE-OPTION …]      installs it below DIR/installed
#
# deploy/install-deps.sh release has to run before.
set -eu
TOP=$(realpath "$(dirname "$0")/../..")
DIR=$1
shift
INSTALLED=$DIR/installed

die() {
    printf 'libraries: %s\n' "$*" >&2
    exit 1
}

# newest_of PACKAGE: its version in Debian 12, or among the security updates if that is higher.
newest_of() {
    apt-cache madison "$1" | awk '/ bookworm(-security)?\/main Sources$/ { print $3 }' | while read -r version; do
        dpkg --compare-versions "$version" le "${newest:-0}" || newest=$version
        echo "$newest"
    done | tail -n 1
}

# source_of PACKAGE: apt checks the archive's signature and, by it, every file.
source_of() {
    (cd "$DIR" && apt-get -q source "$1=$(newest_of "$1")" && mv "$1"-*/ "$1") >"$DIR/$1.log" 2>&1 ||
        die "the source of $1 cannot be had: $(tail -n 3 "$DIR/$1.log")"
}

# A pin must not hold back a security update.
check_pins() {
    sed -n 's/^\([a-z0-9]*\) .*_\(.*\)\.debian\.tar.*/\1 \2/p' "$TOP/deploy/sources.txt" | while read -r package pinned; do
        offered=$(newest_of "$package")
        dpkg --compare-versions "$offered" le "$pinned" || die "Debian has $package $offered: update deploy/sources.txt"
    done
}

# configure OPTION …: neither the folder nor asserts' file names show where it was built.
configure() {
    cmake -S "$DIR/curl" -B "$DIR/curl.build" -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_C_FLAGS_RELEASE=-O2 -DBUILD_SHARED_LIBS=OFF \
        -DCMAKE_PROJECT_INCLUDE="$TOP/cmake/hardening.cmake" -DCMAKE_INSTALL_PREFIX="$INSTALLED" -DCMAKE_INSTALL_LIBDIR=lib \
        -DCMAKE_C_FLAGS="-ffile-prefix-map=$DIR=. -DOPENSSL_NO_ENGINE" "$@"
}

# HTTP alone. Engines are gone from newer builds of OpenSSL, which then lack what curl would ask for.
curl() {
    configure -DBUILD_CURL_EXE=OFF -DBUILD_TESTING=OFF -DHTTP_ONLY=ON -DCURL_USE_OPENSSL=ON -DCURL_USE_LIBSSH2=OFF \
        -DUSE_LIBIDN2=OFF -DCURL_USE_LIBPSL=OFF -DCURL_BROTLI=OFF -DCURL_ZSTD=OFF \
        -DCURL_CA_BUNDLE=none -DCURL_CA_PATH=/etc/ssl/certs "$@"
    cmake --build "$DIR/curl.build"
    cmake --install "$DIR/curl.build"
    # It names the shared libraries that it is to be linked with by their paths; cmake/libraries.cmake adds them.
    # shellcheck disable=SC2016
    sed -i 's/^Libs:.*/Libs: -L${libdir} -lcurl/; /^Libs.private/d; /^Requires/d' "$INSTALLED/lib/pkgconfig/libcurl.pc"
}

rm -rf "$DIR"
mkdir -p "$INSTALLED/lib" "$INSTALLED/include"
check_pins
source_of curl
curl "$@" >>"$DIR/curl.log" 2>&1 || die "curl cannot be built: $(tail -n 20 "$DIR/curl.log")"
