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

    def __init__(self, shell, home):
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            os.chdir(home)
            os.execvpe(shell, [shell, "-i"], env_of(home))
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

    def sit_down(shell):
        typists.append(Typist(shell, home))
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


def offered_by_fish(home, line):
    done = subprocess.run(["fish", "-c", f"complete -C '{line}'"], env=env_of(home), cwd=home, capture_output=True, text=True,
                          check=True)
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
