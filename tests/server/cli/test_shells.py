# SPDX-License-Identifier: Apache-2.0
"""The Tab key in real shells, after `coffer -autocomplete-install` and as packages install it."""
import os
import pathlib
import pty
import shutil
import signal
import subprocess

import pytest

from lib import settings
from lib.process import wait_for
from lib.running import client_env

pytestmark = pytest.mark.coffer_only


def needs(shell):
    return pytest.param(shell, marks=pytest.mark.skipif(shutil.which(shell) is None, reason=f"there is no {shell} here"))


@pytest.fixture
def home(tmp_path):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "coffer").symlink_to(pathlib.Path(settings.coffer_bin()).resolve())
    for name in (".bashrc", ".zshrc", ".config/fish/config.fish"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("" if "fish" in name else "PS1='ready> '\n")
    (tmp_path / "policy.hcl").touch()
    return tmp_path


def env_of(home):
    return {"HOME": str(home), "PATH": f"{home / 'bin'}:{os.environ['PATH']}", "TERM": "dumb"}


def install(home):
    subprocess.run(["coffer", "-autocomplete-install"], env=env_of(home), check=True, capture_output=True)


class Typist:
    """Somebody at a shell."""

    def __init__(self, shell, home, env=None):
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            os.chdir(home)
            os.execvpe(shell, [shell, "-i"], env_of(home) | (env or {}))
        os.set_blocking(self.terminal, False)
        self.shown = ""

    def sees(self, text):
        try:
            self.shown += os.read(self.terminal, 65536).decode(errors="replace")
        except BlockingIOError:
            pass
        return text in self.shown

    def types(self, keys, until):
        self.shown = ""
        os.write(self.terminal, keys.encode())
        wait_for(f"{until!r} is shown", lambda: self.sees(until), timeout=30)

    def leave(self):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self.terminal)


@pytest.fixture
def at(home):
    typists = []

    def sit_down(shell, env=None):
        typists.append(Typist(shell, home, env))
        wait_for("the shell is ready", lambda: typists[-1].sees("ready> "), timeout=30)
        return typists[-1]
    yield sit_down
    for typist in typists:
        typist.leave()


@pytest.mark.parametrize("shell", [needs("bash"), needs("zsh")])
def test_a_word_is_finished_by_the_tab_key(home, at, shell):
    install(home)
    typist = at(shell)
    typist.types("coffer kv metad\t", "coffer kv metadata")
    typist.types("\x15coffer policy write app pol\t", "policy.hcl")  # where no word is known, files are


@pytest.mark.parametrize("shell", [needs("zsh")])
def test_the_file_of_the_package_does_the_same(home, at, shell):
    subprocess.run(["coffer", f"-write-documents={home}"], env=env_of(home), check=True)
    (home / ".zshrc").write_text(f"fpath=({home / 'zsh'} $fpath); autoload -Uz compinit; compinit -u; PS1='ready> '\n")
    at(shell).types("coffer kv metad\t", "coffer kv metadata")


def offered_by_fish(home, line, env=None):
    done = subprocess.run(["fish", "-c", f"complete -C '{line}'"], env=env_of(home) | (env or {}), cwd=home, capture_output=True,
                          text=True, check=True)
    return done.stdout.split()


@pytest.mark.parametrize("shell", [needs("fish")])
@pytest.mark.parametrize("is_packaged", [False, True])
def test_fish_offers_words_or_files_and_never_both(home, shell, is_packaged):
    if is_packaged:
        subprocess.run(["coffer", f"-write-documents={home}"], env=env_of(home), check=True)
        (home / ".config" / shell / "completions").symlink_to(home / "fish")
    else:
        install(home)
    assert offered_by_fish(home, "coffer kv metadata ") == ["delete", "get", "patch", "put"]
    assert "policy.hcl" in offered_by_fish(home, "coffer policy write app ")


# ---- Names from the server ----

ODD_NAME = "odd $(touch ran); a:b=c"


@pytest.fixture(scope="module")
def stocked(server):
    root = server.root
    root.write("sys/mounts/secret", type="kv", options={"version": "2"}).ok()
    root.write("sys/mounts/cloud/aws", type="aws").ok()
    root.write("cloud/aws/roles/deploy", credential_type="iam_user", policy_arns="arn:aws:iam::aws:policy/ReadOnlyAccess").ok()
    root.write("sys/auth/people", type="userpass").ok()
    for name in ("payments/stripe", "payments/eu/bank", "shop/web", ODD_NAME):
        root.write(f"secret/data/{name}", data={"key": f"value-{len(name)}"}).ok()
    root.write("sys/policies/acl/payments", policy='path "secret/+/none" { capabilities = ["read"] }\n'
               'path "secret/data/payments/*" { capabilities = ["read"] }\n'
               'path "secret/metadata/payments/*" { capabilities = ["list"] }').ok()
    return server


@pytest.fixture
def logged_in(stocked, home):
    return client_env(stocked, home, stocked.keys.root_token) | env_of(home)


def offered(env, line):
    done = subprocess.run(["coffer"], env=env | {"COMP_LINE": line}, capture_output=True, text=True, timeout=60, check=True)
    assert done.stderr == ""
    return sorted(set(done.stdout.splitlines()))


@pytest.mark.parametrize(("line", "words"), [
    ("kv get secret/payments/s", ["secret/payments/stripe"]),
    ("kv get secret/pay", ["secret/payments/", "secret/payments/eu/", "secret/payments/stripe"]),
    ("kv get -mount=secret shop/w", ["shop/web"]),
    ("kv get ", ["cubbyhole/", "secret/"]),
    ("kv put secret/shop/web ", []),
    ("read secret/data/shop/w", ["secret/data/shop/web"]),
    ("read -output-curl-string cloud/aws/creds/d", ["cloud/aws/creds/deploy"]),
    ("run -secret=cloud/aws/creds/d", ["-secret=cloud/aws/creds/deploy"]),
    ("run -secret secret/shop/w", ["secret/shop/web"]),
    ("run -- ls -", []),
    ("policy read ", ["default", "payments", "root"]),
    ("token create -policy=pa", ["-policy=payments"]),
    ("secrets enable k", ["kv", "kv-v2"]),
    ("secrets disable cl", ["cloud/aws/"]),
    ("auth disable pe", ["people/"]),
    ("status -format=", ["-format=json", "-format=table", "-format=yaml"]),
    ("kv get -address=https://127.0.0.1:1 secret/", []),
])
def test_paths_mounts_policies_and_values_are_offered(logged_in, line, words):
    assert offered(logged_in, f"coffer {line}") == words


def test_each_offered_type_can_be_enabled(logged_in, nodes):
    node = nodes.node()
    node.start()
    root = node.ready().root
    for group, table in (("secrets", "mounts"), ("auth", "auth")):
        kinds = offered(logged_in, f"coffer {group} enable ")
        assert len(kinds) > 7 and all(root.write(f"sys/{table}/{kind}", type=kind).status == 204 for kind in kinds)


def test_a_narrow_policy_leads_through_folders_that_may_not_be_listed(logged_in, stocked):
    logged_in["VAULT_TOKEN"] = stocked.root.write("auth/token/create", policies=["payments"]).auth["client_token"]
    assert offered(logged_in, "coffer kv get secret/") == ["secret/payments/", "secret/payments/eu/", "secret/payments/stripe"]


@pytest.mark.parametrize("shell", [needs("bash"), needs("zsh")])
def test_tab_walks_a_path_and_an_options_value_and_a_name_stays_text(home, at, logged_in, shell):
    install(home)
    typist = at(shell, logged_in)
    typist.types("coffer kv get -field=key sec\tpay\ts\t\n", f"value-{len('payments/stripe')}")
    typist.types("coffer kv get -format=j\tsecret/sh\tw\t\n", f'"key": "value-{len("shop/web")}"')
    typist.types("coffer kv get -field=key secret/odd\\ \t\n", f"value-{len(ODD_NAME)}")
    assert not (home / "ran").exists()


@pytest.mark.parametrize("shell", [needs("fish")])
def test_fish_offers_paths_and_values(home, logged_in, shell):
    install(home)
    assert offered_by_fish(home, "coffer kv get secret/payments/s", logged_in) == ["secret/payments/stripe"]
    assert offered_by_fish(home, "coffer status -format=j", logged_in) == ["-format=json"]
