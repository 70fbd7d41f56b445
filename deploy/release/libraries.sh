#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The two libraries that Debian 12 has no archives of that suit a portable program, built from its source packages.
#
#   sh deploy/release/libraries.sh DIR [CMAKE-OPTION …]      installs them below DIR/installed
#
# deploy/install-deps.sh release has to run before.
set -eu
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

# configure NAME OPTION …: neither the folder nor asserts' file names show where it was built.
configure() {
    name=$1
    shift
    cmake -S "$DIR/$name" -B "$DIR/$name.build" -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_C_FLAGS_RELEASE=-O2 -DBUILD_SHARED_LIBS=OFF \
        -DCMAKE_POSITION_INDEPENDENT_CODE=ON -DCMAKE_INSTALL_PREFIX="$INSTALLED" -DCMAKE_INSTALL_LIBDIR=lib \
        -DCMAKE_C_FLAGS="-ffile-prefix-map=$DIR=. $FLAGS" "$@"
}

# It writes the prefix into the program, which nothing reads there.
h2o() {
    FLAGS=
    configure h2o -DCMAKE_INSTALL_PREFIX=/usr/local -DWITH_MRUBY=off -DWITH_BUNDLED_SSL=off "$@"
    cmake --build "$DIR/h2o.build" --target libh2o-evloop
    cp "$DIR/h2o.build/libh2o-evloop.a" "$INSTALLED/lib/"
    cp -R "$DIR/h2o/include/h2o.h" "$DIR/h2o/include/h2o" "$INSTALLED/include/"
}

# HTTP alone. Engines are gone from newer builds of OpenSSL, which then lack what curl would ask for.
curl() {
    FLAGS=-DOPENSSL_NO_ENGINE
    configure curl -DBUILD_CURL_EXE=OFF -DBUILD_TESTING=OFF -DHTTP_ONLY=ON -DCURL_USE_OPENSSL=ON -DCURL_USE_LIBSSH2=OFF \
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
for library in h2o curl; do
    source_of "$library"
    "$library" "$@" >>"$DIR/$library.log" 2>&1 || die "$library cannot be built: $(tail -n 20 "$DIR/$library.log")"
done
