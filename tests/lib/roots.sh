# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# Creates bare Debian systems to test in, with only the base system installed. The caller sets TOP, and DIR, the folder for these
# systems. Only debootstrap's results are reused between runs.

die() {
    printf '%s: %s\n' "$(basename "$0" .sh)" "$*" >&2
    exit 1
}

# use_roots: locks DIR against other runs until the script ends.
use_roots() {
    [ "$(id -u)" -eq 0 ] || die "this needs root"
    command -v debootstrap >/dev/null || die "debootstrap is missing (apt-get install debootstrap)"
    mkdir -p "$DIR"
    exec 9>"$DIR/lock"
    flock -n 9 || die "$DIR is used by another run, or by what one that was killed has left running"
}

# The address of this system's mirror.
mirror() {
    # shellcheck disable=SC2016
    apt-get indextargets --format '$(CREATED_BY) $(COMPONENT) $(REPO_URI)' |
        awk '$1 == "Packages" && $2 == "main" && $3 !~ /security/ { print $3; exit }'
}

make_base() {
    [ ! -e "$DIR/$1.tar" ] || return 0
    printf 'debootstrap %s (about a minute)\n' "$1"
    rm -rf "$DIR/$1.new"
    debootstrap --variant=minbase "$1" "$DIR/$1.new" "$(mirror)" >"$DIR/$1.log" 2>&1 ||
        die "debootstrap failed; see $DIR/$1.log"
    tar -C "$DIR/$1.new" -cf "$DIR/$1.tar.new" . && mv "$DIR/$1.tar.new" "$DIR/$1.tar"
    rm -rf "$DIR/$1.new"
}

# Copies this system's settings for reaching package registries, and nothing else, into the bare system.
take_network_settings() {
    for file in /etc/resolv.conf /etc/hosts /etc/pip.conf /etc/apt/apt.conf.d/*proxy* /etc/apt/apt.conf.d/*registry* \
        /usr/local/share/ca-certificates/*.crt; do
        [ -e "$file" ] || continue
        mkdir -p "$1${file%/*}"
        cp -L "$file" "$1$file"
    done
}

# make_root RELEASE [NAME]: creates a fresh system, replacing any earlier one of that name.
make_root() {
    make_base "$1"
    rm -rf "${DIR:?}/${2:-$1}"
    mkdir -p "$DIR/${2:-$1}"
    tar -C "$DIR/${2:-$1}" -xf "$DIR/$1.tar"
    take_network_settings "$DIR/${2:-$1}"
}

# run_in NAME COMMAND [ARGUMENT …]: runs the command in its own PID and mount namespaces, so that its leftover processes and
# mounts end with it. With ALONE=--net, it also gets its own loopback and no other network.
run_in() {
    settings=$(env | grep -E '^(PIP_|NODE_EXTRA_CA_CERTS=|[a-zA-Z]+_proxy=)' | tr '\n' ' ' || true)
    ROOT=$DIR/$1
    export ROOT
    shift
    # shellcheck disable=SC2086,SC2016
    unshare ${ALONE:-} --mount --pid --fork --kill-child sh -euc '
        ip link set lo up
        mount --bind "$ROOT" "$ROOT" # who mounts anything in there wants its root to be a mount
        mount -t proc proc "$ROOT/proc"
        mount --rbind /dev "$ROOT/dev"
        mount -t sysfs -o ro sys "$ROOT/sys"
        cd "$ROOT"
        mount --move . / # chroot alone is undone when a test enters a mount namespace
        settings=$1
        shift
        exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 $settings \
            chroot . "$@"' sh "$settings" "$@" </dev/null
}
