# shellcheck shell=sh
# SPDX-License-Identifier: Apache-2.0
# Installs and compiles what the parts of tests/run.sh need, which the caller lists in NEEDS. All of it is done before the first
# test, because a running compiler starves the server's low-priority threads, and tests then miss their deadlines.

# shellcheck source=deploy/prepare.sh
. deploy/prepare.sh

needs() {
    echo "$NEEDS" | grep -qx "$1"
}

announce() {
    missing=$(sh deploy/install-deps.sh test --list) || exit 1
    cat <<END
This installs:
  - Debian packages, as root. Servers among them are disabled as services. Missing here: ${missing:-none}
  - into build/: Python packages (tests/requirements.txt, 600 MB), Go modules and npm packages (tests/clients, tests/plugins), and, if
    micromamba is there, Kubernetes, OpenTofu and actionlint from conda-forge (1 GB); for "rest", Vault and MySQL too
  - into ~/.cache: what other clones can use again, such as the programs of earlier releases
END
    [ -n "$missing" ] && [ -t 0 ] || return 0
    printf 'Press Enter to go on, or Ctrl-C to stop. '
    read -r _
}

install_packages() {
    mode=demo
    if needs tools; then
        announce
        mode="test"
    fi
    sh deploy/install-deps.sh "$mode" || die "something could not be installed; see above"
}

# Also collects the tests once: otherwise each worker would compile all their files. The part `guards` reports any errors.
guards_venv() {
    small_venv guards 'pytest|urllib3|requests|cryptography|hvac|joserfc|websockets|dnslib|pyyaml|pyasn1' || return 1
    COFFER_BIN=$TOP/build/test/coffer build/guards-venv/bin/python -m pytest -p no:cacheprovider --collect-only --quick tests >/dev/null || true
}

download() {
    for need in $NEEDS; do
        case $need in
        tools) sh deploy/make-venv.sh build/venv tests/requirements.txt ;;
        guards_venv) guards_venv ;;
        tour_venv) tour_venv ;;
        counterparts) sh tests/counterparts.sh ;;
        conda) PYTHONPATH=tests python3 -m lib.conda vault mysql ;;
        esac || return 1
    done
}

compile() {
    for need in $NEEDS; do
        case $need in
        test | asan | tsan | fuzz) say "building: $need" && build "$need" all ;;
        release) say "building: $need" && build release all -DCOFFER_TESTS=OFF -DCOFFER_WERROR=ON ;; # the compiler gives more warnings at -O2
        esac || return 1
    done
}

prepare() {
    download &
    compile
    status=$?
    wait $! && return $status
}
