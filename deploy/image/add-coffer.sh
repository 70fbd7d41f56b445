#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Adds Coffer's own files to a root file system: the program, its scripts, users and directories.
#
#   sh deploy/image/add-coffer.sh COFFER DIR
set -eu
FILES=$(dirname "$0")
COFFER=$1 ROOT=$2
USER_ID=8200
umask 022

install "$COFFER" "$ROOT/usr/bin/coffer"
ln -s coffer "$ROOT/usr/bin/vault"
ln -s coffer "$ROOT/usr/bin/bao"
install -D -t "$ROOT/usr/local/bin" "$FILES/docker-entrypoint.sh" "$FILES/docker-healthcheck.sh"
install -D -t "$ROOT/usr/libexec/coffer" "$FILES/run-as-root.sh"
rm -f "$ROOT/usr/bin/nc" # Busybox's link
install "$FILES/nc.sh" "$ROOT/usr/bin/nc"
install -D "$FILES/su-exec.sh" "$ROOT/usr/sbin/su-exec"

install -d -m 1777 "$ROOT/tmp"
install -d "$ROOT/home" "$ROOT/root"
install -d -o $USER_ID -g $USER_ID -m 0700 "$ROOT/var/lib/coffer" "$ROOT/run/coffer"
install -d -o $USER_ID -g $USER_ID "$ROOT/run/coffer-tls" "$ROOT/etc/coffer"

# The Helm charts of Vault and OpenBao run the server as 100:1000, which owns these directories in their images.
for server in vault openbao; do
    install -d -o $USER_ID -g 1000 -m 0775 "$ROOT/$server" "$ROOT/$server/config" "$ROOT/$server/file" "$ROOT/$server/data" "$ROOT/$server/logs"
    install -d -o 100 -g 1000 "$ROOT/home/$server"
done
printf '%s\n' "root:x:0:0:root:/root:/bin/sh" "coffer:x:$USER_ID:$USER_ID::/var/lib/coffer:/bin/false" \
    "vault:x:100:1000::/home/vault:/bin/false" "openbao:x:100:1000::/home/openbao:/bin/false" >"$ROOT/etc/passwd"
printf '%s\n' "root:x:0:" "coffer:x:$USER_ID:" "vault:x:1000:" "openbao:x:1000:" >"$ROOT/etc/group"
