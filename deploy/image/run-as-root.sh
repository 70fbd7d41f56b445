#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Runs a command as root. The command may be an init container that prepares volumes for a non-root server. So afterwards, root's
# files that the server could not otherwise use are given to the user coffer. Groups, modes and other users' files do not change.
set -u

# give_unusable DIR TEST…: gives the user coffer the files that only root can read, and empty directories. Plugins are skipped,
# because the server refuses plugins that it could modify.
give_unusable() {
    dir=$1
    shift
    find "$dir" -xdev \( -name plugins -o -name lost+found \) -prune -o \
        -user 0 "$@" \( ! -perm -004 -o -type d ! -perm -001 -o -type d -empty \) -exec chown -h coffer {} +
}

# The storage of other servers must not be changed, because they may be running.
has_storage_of_others() {
    find /vault /openbao /var/lib/coffer -name vault.db -o -path '*/core/_keyring' -o -name 'MANIFEST-[0-9]*' \
        -o -user 0 -name data.mdb | grep -q .
}

mount_points() {
    cut -d ' ' -f 5 /proc/self/mountinfo | grep -Ev '^/(proc|sys|dev)?(/|$)'
}

# A sticky directory is shared by several users, like a host's /tmp.
is_open_to_server() {
    find "$1" -maxdepth 0 -type d \( -user coffer -o -perm -002 ! -perm -1000 \) | grep -q .
}

hand_over() {
    minutes=$((($(date +%s) - started) / 60 + 1))
    for dir in /vault /openbao /var/lib/coffer; do
        find "$dir" -maxdepth 0 -user 0 -exec chown coffer {} +
    done
    find /var/lib/coffer /vault/file /vault/data /vault/logs /openbao/file /openbao/data /openbao/logs -name plugins -prune -o \
        -user 0 -exec chown -h coffer {} +
    for dir in /vault /openbao $(mount_points); do
        case $dir in
        /vault | /vault/* | /openbao | /openbao/*) give_unusable "$dir" ;;
        *) ! is_open_to_server "$dir" || give_unusable "$dir" -mmin -$minutes ;;
        esac
    done
}

trap : HUP INT QUIT TERM USR1 USR2 # these signals are meant for the command, which receives them too
started=$(date +%s)
"$@"
status=$?
{ has_storage_of_others || hand_over; } 2>/dev/null
exit $status
