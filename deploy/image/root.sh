#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Builds the file system of Coffer's image: the program, the libraries that it may load, a shell and a few tools, the openssl
# program, and the CA certificates. Nothing in the image is run during the build. So the image may be for another processor, and
# the same packages give the same files.
#
#   sh deploy/image/root.sh ARCHITECTURE COFFER NOTICES DIR       COFFER is the program, with its NOTICES; DIR gets the files
#
# The packages are those of Debian 13, whose OpenSSL offers post-quantum key exchange. Needs root on Debian 12, and busybox-static.
set -eu
FILES=$(realpath "$(dirname "$0")")
ARCHITECTURE=$1 COFFER=$2 NOTICES=$3 ROOT=$4
SUITE=trixie
LIBRARIES="libssl3t64 libcrypt1 libpq5 libmariadb3 libldap2 librnp0 liboath0t64 libqrencode4 libidn2-0 libpng16-16t64 libnghttp2-14"
# The shell of busybox-static would prefer its own nc to any other.
OTHERS="busybox netcat-openbsd procps tini dumb-init openssl ca-certificates tzdata zlib1g"
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT

# Prints apt sources for the suite and its security updates, on the mirrors that this system uses.
sources() {
    # shellcheck disable=SC2016
    apt-get indextargets --format '$(CREATED_BY) $(COMPONENT) $(CODENAME) $(REPO_URI)' | awk -v suite=$SUITE '
        $1 == "Packages" && $2 == "main" && $3 ~ /^bookworm(-security)?$/ && !seen[$3]++ {
            sub(/bookworm/, suite, $3)
            print "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]", $4, $3, "main"
        }'
}

# Runs apt-get with separate package lists and an empty status file, so that this system is not changed.
apt_of_image() {
    apt-get -q -y -o Dir::Etc::sourcelist="$WORK/sources.list" -o Dir::Etc::sourceparts=- -o Dir::State::lists="$WORK/lists" \
        -o Dir::State::status="$WORK/status" -o Dir::Cache="$WORK" -o APT::Sandbox::User=root -o APT::Update::Error-Mode=any \
        -o APT::Architecture="$ARCHITECTURE" -o APT::Architectures="$ARCHITECTURE" "$@" >"$WORK/log" 2>&1 || {
        tail -n 20 "$WORK/log" >&2
        exit 1
    }
}

# Downloads the packages with all their dependencies, as for an empty system.
download() {
    : >"$WORK/status"
    mkdir -p "$WORK/archives/partial" "$WORK/lists/partial"
    sources >"$WORK/sources.list"
    apt_of_image update
    # shellcheck disable=SC2086
    apt_of_image --download-only --no-install-recommends install $LIBRARIES $OTHERS base-files
}

# Unpacks only the libraries and the requested packages. The other downloads only serve to install packages, which nobody does in
# an image. Vulnerability scanners read the installed packages from status.d.
unpack() {
    mkdir -p "$ROOT/usr/bin" "$ROOT/usr/sbin" "$ROOT/usr/lib" "$ROOT/usr/lib64" "$ROOT/var/lib/dpkg/status.d"
    for dir in bin sbin lib lib64; do
        ln -s "usr/$dir" "$ROOT/$dir"
    done
    for archive in "$WORK/archives"/*.deb; do
        name=$(dpkg-deb -f "$archive" Package)
        case $name in libncurses* | libtinfo*) continue ;; esac # only for programs that drop_unused removes
        case " lib $OTHERS " in *" $name "* | *" ${name%"${name#lib}"} "*) ;; *) continue ;; esac
        dpkg-deb --fsys-tarfile "$archive" | tar -C "$ROOT" --keep-directory-symlink -x --exclude='./usr/share/man' \
            --exclude='./usr/share/locale' --exclude='./usr/share/lintian' --exclude='./usr/share/doc/*/[!c]*'
        dpkg-deb -f "$archive" >"$ROOT/var/lib/dpkg/status.d/$name"
    done
}

# Keeps only pgrep and pkill of procps, which Busybox lacks. The ps and kill of procps take different options than Busybox's.
drop_unused() {
    dpkg-deb -c "$WORK/archives"/procps_*.deb | awk '$1 !~ /^d/ && $6 !~ /bin\/p(grep|kill)$|copyright$/ { print $6 }' | (cd "$ROOT" && xargs rm -f)
    rm "$ROOT/usr/bin/tini-static"
}

# Vulnerability scanners need the Debian release to know which advisories apply.
name_release() {
    dpkg-deb --fsys-tarfile "$WORK/archives"/base-files_*.deb | tar -C "$ROOT" -x ./etc/debian_version ./etc/os-release ./usr/lib/os-release
}

# Without this check, a missing library would be noticed only when a feature loads it.
check_libraries() {
    find "$ROOT/usr/bin" "$ROOT/usr/lib" -type f \( -name '*.so*' -o -perm -100 \) -exec objdump -p {} + 2>/dev/null |
        awk '$1 == "NEEDED" { print $2 }' | sort -u | while read -r needed; do
        [ -n "$(find "$ROOT/usr" -name "$needed")" ] || { echo "the image lacks $needed" >&2 && exit 1; }
    done
}

# Does what the packages' installation scripts would have done.
settle() {
    { busybox --list && printf '%s\n' getfattr install nbd-client udhcpc6; } | while read -r tool; do # Debian 13 added these
        [ -e "$ROOT/usr/bin/$tool" ] || [ -e "$ROOT/usr/sbin/$tool" ] || ln -s busybox "$ROOT/usr/bin/$tool"
    done
    mkdir -p "$ROOT/etc/ssl/certs" "$ROOT/proc" "$ROOT/sys" "$ROOT/dev"
    cat "$ROOT"/usr/share/ca-certificates/mozilla/*.crt >"$ROOT/etc/ssl/certs/ca-certificates.crt"
    echo "hosts: files dns" >"$ROOT/etc/nsswitch.conf"
}

umask 022
rm -rf "$ROOT"
download
unpack
drop_unused
name_release
settle
sh "$FILES/add-coffer.sh" "$COFFER" "$ROOT"
install -D -m 0644 -t "$ROOT/usr/share/doc/coffer" "$NOTICES" "$FILES/../../LICENSE"
check_libraries
