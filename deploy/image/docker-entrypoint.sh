#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Starts Coffer in a container. It accepts the same arguments and variables as the images of Vault and OpenBao:
#
#   server OPTION …     the server, with the configuration in /vault/config, /openbao/config or /etc/coffer
#   COMMAND …           a command of coffer, or any other program
#   (nothing)           the server; a development server if VAULT_DEV_ROOT_TOKEN_ID is set, and there is no configuration or data
#
# VAULT_LOCAL_CONFIG is JSON or HCL that is added to the configuration. VAULT_REDIRECT_INTERFACE and VAULT_CLUSTER_INTERFACE name
# the network interfaces that supply this node's addresses; the rest of each URL comes from VAULT_API_ADDR and VAULT_CLUSTER_ADDR.
# If started as root, the script runs Coffer as the user coffer (unless VAULT_SKIP_DROP_ROOT is set), and makes that user the
# owner of the files that Coffer needs (unless SKIP_CHOWN is set). Other programs run as root: see run-as-root.sh. All variables
# may begin with BAO_ instead of VAULT_.
set -eu
# shellcheck disable=SC3045 # Busybox has it
ulimit -c 0 # keeps keys out of core files
PLUGINS=/usr/lib/coffer/plugins # a derived image puts its plugins' stanzas here

# setting NAME: prints BAO_NAME, or else VAULT_NAME, or nothing.
setting() {
    eval "printf '%s' \"\${BAO_$1:-\${VAULT_$1:-}}\""
}

# set_address NAME INTERFACE DEFAULT: replaces the URL's host with a template for the interface's address, which the server
# resolves.
set_address() {
    [ -n "$2" ] || return 0
    url=$(setting "$1")
    url=${url:-$3}
    export "COFFER_$1=${url%%://*}://{{ GetInterfaceIP \"$2\" }}:${url##*:}"
}

# Succeeds if LOCAL_CONFIG must be added. A mounted directory may still hold the local.json that another image wrote. If that file
# equals the variable, only the file is read.
adds_local_config() {
    [ -n "$(setting LOCAL_CONFIG)" ] || return 1
    for file in /vault/config/local.json /openbao/config/local.json; do
        [ "$(cat "$file" 2>/dev/null)" != "$(setting LOCAL_CONFIG)" ] || return 1
    done
}

write_local_config() {
    for file in /vault/config/local.json /openbao/config/local.json; do
        [ ! -e "$file" ] || echo "WARNING! VAULT_LOCAL_CONFIG does not replace $file. Delete that file if another image wrote it." >&2
    done
    (umask 077 && mkdir -p /tmp/coffer && printf '%s\n' "$(setting LOCAL_CONFIG)" >/tmp/coffer/VAULT_LOCAL_CONFIG.hcl)
}

# The images of Vault and OpenBao write VAULT_LOCAL_CONFIG to config/local.json, so commands name that file or its directory.
means_local_config() {
    case ${1%/} in
    /vault/config | /openbao/config | /vault/config/local.json | /openbao/config/local.json)
        adds_local_config
        ;;
    *) false ;;
    esac
}

# Prints the -config options that are put before the user's options for "server".
configurations() {
    for dir in /vault/config /openbao/config /etc/coffer; do
        case $dir\ $* in /etc/coffer*-config* | /etc/coffer*-dev*) continue ;; esac # skipped if -config or -dev is given
        [ ! -d "$dir" ] || [ -r "$dir" ] || echo "WARNING! User $(id -u) may not read $dir, so its files are not used." >&2
        [ -z "$(find "$dir/" -maxdepth 1 -name '*.hcl' -o -name '*.json' 2>/dev/null)" ] || printf ' -config=%s' "$dir"
    done
    adds_local_config || return 0
    write_local_config
    printf ' -config=/tmp/coffer'
}

# finds PATH… TEST…: succeeds if find has a match. An unreadable directory counts as a match, but a missing one does not.
finds() {
    find -L "$@" 2>&1 | grep -qv 'No such file or directory$'
}

has_configuration() {
    [ -n "$(setting LOCAL_CONFIG)$(setting CONFIG_PATH)${COFFER_CONFIG_PATH:-}" ] ||
        finds /vault/config /openbao/config /etc/coffer ! -type d ! -name '.*'
}

# Succeeds if there is data of Coffer, or Raft, file or Pebble storage of Vault or OpenBao.
has_data() {
    finds /vault /openbao /var/lib/coffer -name data.mdb -o -name node-id -o -name vault.db -o -name _keyring -o -name 'MANIFEST-[0-9]*'
}

# Without DEV_ROOT_TOKEN_ID, a missing configuration more likely means a forgotten mount.
wants_dev_server() {
    [ -n "$(setting DEV_ROOT_TOKEN_ID)" ] && ! has_configuration && ! has_data
}

is_mounted() {
    cut -d ' ' -f 5 /proc/self/mountinfo | grep -qxF "$1"
}

# keep_in_volume SERVER NAME: the images of Vault and OpenBao declare /vault/file as a volume, which outlives the container. Doing
# so here would hide the data of users who mount all of /vault. So an unused directory becomes a link into this image's volume.
keep_in_volume() {
    dir=/$1/$2 kept=/var/lib/coffer/$1-$2
    [ ! -L "$dir" ] || return 0
    if is_mounted "/$1" || is_mounted "$dir" || [ ! -w "/$1" ] || finds "$dir" -mindepth 1; then
        [ -z "$(ls -A "$kept" 2>/dev/null)" ] || echo "WARNING! The earlier contents of $dir are in $kept, and are not used." >&2
    elif (umask 077 && mkdir -p "$kept" && rmdir "$dir") 2>/dev/null; then
        ln -s "$kept" "$dir"
        chown -h coffer: "$kept" 2>/dev/null || true
        [ "$PWD" != "$dir" ] || cd "$dir"
    fi
}

# A word that is not a program is passed to coffer too, which explains what to use instead.
is_for_coffer() {
    case $1 in
    -*) true ;;
    */*) false ;;
    *) ! command -v "$1" >/dev/null || coffer "$1" -help >/dev/null 2>&1 ;;
    esac
}

# command_text WORD…: prints the command, and the contents of the scripts and configuration files that it names.
command_text() {
    printf '%s\n' "$*"
    printf '%s\n' "$(command -v "$1") $*" | tr " ;=\"'" '\n' | while read -r path; do
        [ ! -f "$path" ] || [ "$(head -c 4 "$path" | tail -c 3)" = ELF ] || head -c 100000 "$path"
        [ ! -d "$path" ] || cat "$path"/*.hcl "$path"/*.json || true
    done 2>/dev/null | tr -d '\0'
}

is_coffer() {
    case ${1##*/} in coffer | vault | bao) true ;; *) false ;; esac
}

# Succeeds if the command starts a server, directly or through another script. Such a script runs entirely as the server's user,
# so that the server can use the files that it creates.
starts_server() {
    command_text "$(command_text "$@" | sed -E 's/^\s*#.*//')" | sed -E 's/^\s*#.*//; s/echo [^;&|]*//g' | grep -Eq '(coffer|vault|bao|entrypoint\.sh) +server( +[-"$\\]| *([;&]|$))'
}

# is_needed PATH TEXT: succeeds for the usual directories, new volumes, and paths that TEXT names. The plugins directory is
# excluded, because the server refuses plugins that it could modify.
is_needed() {
    case ${1##*/} in
    config | file | data | logs) true ;;
    plugins) false ;;
    *) { [ -d "$1" ] && ! finds "$1" -mindepth 1 -maxdepth 1 ! -name '.*' ! -name lost+found; } || printf '%s\n' "$2" | grep -qwF -e "${1##*/}" ;;
    esac
}

# The storage of Vault or OpenBao keeps its owner, because that server may still be running on it. If such storage exists, no
# other file changes its owner either, unless the command starts a server that uses different storage.
take_ownership() {
    text=$(command_text "$(command_text "$@" && env)") # a script or variable may name the configuration, which names files
    foreign=$(find /vault /openbao -name vault.db -o -path '*/core/_keyring' -o -name 'MANIFEST-[0-9]*' |
        sed -E 's,/(vault.db|core/_keyring|MANIFEST-[^/]*)$,,')
    [ -z "$foreign" ] || starts_server "$@" || return 0
    set --
    while read -r dir; do
        case $text in *"\"$dir\""* | *"\"$dir/\""*) [ -z "$dir" ] || return 0 ;; esac
        set -- "$@" -path "$dir" -prune -o
    done <<END
$foreign
END
    chown -R coffer: /var/lib/coffer
    chown coffer: /vault /openbao
    for path in /vault/* /vault/.[!.]* /openbao/* /openbao/.[!.]*; do
        ! is_needed "$path" "$text" || find "$path" "$@" -exec chown -h coffer: {} +
    done
}

# A user who cannot read the image's volume cannot tell whether the storage is in it, and would start an empty server.
check_storage_is_mounted() {
    for dir in /vault/file /vault/data /openbao/file /openbao/data; do
        if [ ! -L $dir ] && [ "$(stat -c %u $dir)" = 8200 ] && ! is_mounted $dir && ! is_mounted ${dir%/*} &&
            command_text "$@" | grep -Eq "^[^#]*\"$dir/?\""; then
            echo "Error: nothing is mounted at $dir, and user $(id -u) may not read /var/lib/coffer, where its data would be." \
                "Mount a volume there, or run as user 8200." >&2
            exit 1
        fi
    done
}

# PID 1 must reap orphans, such as those of health checks. tini runs as the command's user, so that it may signal the command.
init=
[ $$ -ne 1 ] || init="tini --"
unset COFFER_ROOT_ENTRYPOINT
for name in file data logs; do
    keep_in_volume vault $name
    keep_in_volume openbao $name
done
if [ $# -eq 0 ]; then
    set -- server
    ! wants_dev_server || set -- server -dev
fi
api_addr=$(setting API_ADDR)
[ -n "$api_addr" ] || api_addr=$(setting REDIRECT_ADDR) # the former name of API_ADDR
[ -z "$api_addr" ] || export VAULT_API_ADDR="$api_addr"
set_address API_ADDR "$(setting REDIRECT_INTERFACE)" http://0.0.0.0:8200
set_address CLUSTER_ADDR "$(setting CLUSTER_INTERFACE)" https://0.0.0.0:8201
previous=
for word; do
    shift
    case "$previous $word" in
    "-config "* | "--config "* | *" -config="* | *" --config="*)
        if means_local_config "${word#-*config=}"; then
            write_local_config
            if finds "${word#-*config=}" -maxdepth 1 -name '*.hcl' -o -name '*.json'; then
                set -- "$@" "$word"
                word=-config=/tmp/coffer
            else
                word=${word%%/*}/tmp/coffer
            fi
        fi
        ;;
    esac
    set -- "$@" "$word"
    previous=$word
done
if [ "$1" = server ]; then
    shift
    # shellcheck disable=SC2046
    set -- coffer server $(configurations "$@") -dev-listen-address="$(setting DEV_LISTEN_ADDRESS | grep . || echo 0.0.0.0:8200)" "$@"
elif is_for_coffer "$1"; then
    set -- coffer "$@"
fi
if is_coffer "$1" && [ "${2:-}" = server ] && ls $PLUGINS/*.hcl >/dev/null 2>&1; then
    named=${COFFER_CONFIG_PATH:-$(setting CONFIG_PATH)} # the server ignores these variables if -config is given
    case $* in *" -config"* | *" --config"*) ;; *) set -- "$@" ${named:+"-config=$named"} ;; esac
    set -- "$@" -config=$PLUGINS
fi
[ -x /var/lib/coffer ] || ! starts_server "$@" || check_storage_is_mounted "$@"
[ "$(id -u)" -eq 0 ] && [ -z "$(setting SKIP_DROP_ROOT)" ] || exec $init "$@"
if ! is_coffer "$1"; then
    if ! starts_server "$@"; then
        export COFFER_ROOT_ENTRYPOINT=/usr/local/bin/docker-entrypoint.sh # a server that it starts reruns this script
        [ -n "${SKIP_CHOWN:-}" ] || set -- tini -s -g -- /usr/libexec/coffer/run-as-root.sh "$@"
        exec "$@"
    fi
    echo "This command starts a server, so it runs as the user coffer. VAULT_SKIP_DROP_ROOT keeps it root." >&2
fi
export HOME=/var/lib/coffer
[ "${2:-} ${3:-}" != "operator import" ] || exec "$@" # it only reads the other server's file
[ -n "${SKIP_CHOWN:-}" ] || take_ownership "$@" 2>/dev/null || true
chown -R coffer: /tmp/coffer 2>/dev/null || true
# shellcheck disable=SC2016,SC2086
exec su -m -s /bin/sh -c 'exec "$0" "$@"' -- coffer $init "$@"
