#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# su-exec USER[:GROUP] COMMAND …: runs the command in this process as another user, like Alpine's program in Vault's image.
set -eu
[ $# -ge 2 ] || { echo "Usage: su-exec USER[:GROUP] COMMAND [ARGUMENT …]" >&2 && exit 1; }

# look_up FILE NAME_OR_ID FIELD: prints that field of the first matching line.
look_up() {
    awk -F : -v key="$2" -v field="$3" '$1 == key || $3 == key { print $field; exit }' "$1"
}

user=${1%%:*} group=${1#"${1%%:*}"}
user=${user:-$(id -u)} group=${group#:}
uid=$(look_up /etc/passwd "$user" 3) gid=$(look_up /etc/passwd "$user" 4) HOME=$(look_up /etc/passwd "$user" 6)
[ -z "$group" ] || gid=$(look_up /etc/group "$group" 3)
uid=${uid:-$user} gid=${gid:-${group:-$(id -g)}}
case $uid$gid in *[!0-9]*) echo "su-exec: there is no user or group \"$1\"" >&2 && exit 1 ;; esac
export HOME="${HOME:-/}"
shift
[ "$uid:$gid" != "$(id -u):$(id -g)" ] || exec "$@"
[ "$(id -u)" -eq 0 ] || { echo "su-exec: only root can change the user, and this is user $(id -u). Set \"user: root\" and VAULT_SKIP_DROP_ROOT=1." >&2 && exit 1; }
exec busybox nsenter -F -S "$uid" -G "$gid" -- "$@" # without a namespace, it only sets the IDs and drops other groups
