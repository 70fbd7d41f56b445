# SPDX-License-Identifier: Apache-2.0
"""Secrets from and to files: .env, YAML and binary, compared with python-dotenv, PyYAML and real shells."""
import io
import json
import random
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml
from dotenv import dotenv_values

from lib import settings
from lib.node import Node

pytestmark = pytest.mark.coffer_only

DOTENV = """# The shop's settings
export DB_USER=web
DB_PASSWORD = "p@ss#w0rd \\"x\\" \\\\ é"   # rotated in May
URL=postgres://${DB_USER}@db:5432/shop?a=b#top
HASH='$2b$10$abc'
GREETING=grüß dich 🔑 # a comment
EMPTY=
spring.profile=prod

KEY="-----BEGIN KEY-----
bGluZQ==
-----END KEY-----"
ESCAPED="one\\ntwo"
APOSTROPHE='it\\'s'
"""
YAML = """%YAML 1.1
---
# The shop's settings
defaults: &defaults {host: db, port: 5432, tls: true}
prod:
  <<: *defaults
  host: "db.prod"   # a comment
password: 'it''s #1: é🔑'
key: |
  -----BEGIN KEY-----
  bGluZQ==
folded: >-
  one
  two
list: [a, 1.5, ~]
pin: !!str 123
...
"""
SAVED_AS: dict[str, Callable[[str], bytes]] = {
    "utf-8": str.encode,
    "no last newline": lambda text: text.rstrip().encode(),
    "Notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "PowerShell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "utf-16-be": lambda text: f"\ufeff{text}".encode("utf-16-be"),
    "utf-32": lambda text: text.encode("utf-32"),
    "carriage returns": lambda text: text.replace("\n", "\r").encode(),
}
HOSTILE = ["$(touch ran)", "`touch ran`", "'; touch ran; '", '"; touch ran; "', "a\ntouch ran\n", "${HOME}", "$HOME", "~", "a:~", "=ls", "*",
           "\\", "\\'", "'\\''", "'\"'\"'", "a\\\nb", "!!", " a ", "#", "a #b", "\r\n", "", "é🔑", "C:\\new", "“q”", "\x01\x7f\x1b[m"]


@pytest.fixture(scope="module")
def kv(server: Node) -> Callable[..., subprocess.CompletedProcess[str]]:
    server.root.write("sys/mounts/v2", type="kv", options={"version": "2"}).ok()
    server.root.write("sys/mounts/v1", type="kv").ok()
    return lambda *words, **more: server.cli("kv", *words, token=server.keys.root_token, **more)


def raw(server: Node, *words: str) -> bytes:
    """The output as bytes, without Python's translation of line endings."""
    env = {"VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file), "VAULT_TOKEN": server.keys.root_token}
    return subprocess.run([settings.coffer_bin(), *words], env=env, capture_output=True, check=True).stdout


def stored(server: Node, key: str) -> dict:
    return server.root.read(f"v2/data/{key}").ok(200).data["data"]


def awkward_values(seed: int) -> dict[str, str]:
    chosen = random.Random(seed)
    made = ["".join(chosen.choices("'\"\\$`!#{} \n\r\tan:=-é\u0085\u2028", k=chosen.randrange(9))) for _ in range(1500)]
    return {f"V{number}": value for number, value in enumerate(HOSTILE + made)}


@pytest.mark.parametrize("saved_as", SAVED_AS)
def test_files_are_read_as_python_dotenv_and_pyyaml_read_them(server: Node, kv: Callable, tmp_path: Path, unique: str, saved_as: str) -> None:
    for name, text, expected in ((".env.local", DOTENV, dotenv_values(stream=io.StringIO(DOTENV))), ("shop.yml", YAML, yaml.safe_load(YAML))):
        (tmp_path / name).write_bytes(SAVED_AS[saved_as](text))
        done = kv("put", f"v2/{unique}", f"@{tmp_path / name}")
        assert done.returncode == 0, done.stderr
        assert stored(server, unique) == expected


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"])
def test_a_file_without_its_byte_order_mark_is_refused_with_that_reason(server: Node, tmp_path: Path, unique: str, encoding: str) -> None:
    put = ("kv", "put", f"cubbyhole/{unique}")
    for name, text, words, prefix in (("a.env", DOTENV, put, "@"), ("a.yml", YAML, put, "@"), ("a.json", '{"a": "b"}', put, "@"),
                                      ("a.hcl", 'path "a" { capabilities = ["read"] }', ("policy", "write", unique), "")):
        (tmp_path / name).write_bytes(text.encode(encoding))
        done = server.cli(*words, f"{prefix}{tmp_path / name}", token=server.keys.root_token)
        assert done.returncode != 0 and "without a byte order mark" in done.stderr, name


def test_yaml_keeps_the_spelling_of_what_yaml_1_1_would_convert(server: Node, kv: Callable, unique: str) -> None:
    texts = ["no", "ON", "0123", "0x1F", "12:30", "1_000", "2026-01-02", "12e34", "+49", ".inf", "1.", "1.2.3"]
    document = "".join(f"{text}: {text}\n" for text in texts) + "version: 1.10\nid: 18446744073709551616\n"
    assert kv("put", "-input-format=yaml", f"v2/{unique}", "-", stdin=document).returncode == 0
    assert {text: stored(server, unique)[text] for text in texts} == {text: text for text in texts}
    assert [kv("get", f"-field={name}", f"v2/{unique}").stdout for name in ("version", "id")] == ["1.10", "18446744073709551616"]


@pytest.mark.parametrize(("name", "content", "message"), [
    ("a.yaml", b"a: 1\na: s3cret\n", "line 2: an earlier line of this mapping has the same key"),
    ("a.yaml", b"a: !s3cret\n", "begins with ! needs quotes"),
    ("a.yaml", b"a: &s3cret\n", "begins with & needs quotes"),
    ("a.yaml", b"a: *s3cret\n", "begins with * needs quotes"),
    ("a.yaml", b"a: {{ s3cret }}\n", "begins with { needs quotes"),
    ("a.yaml", b"a: 1\n---\nb: s3cret\n", "more than one document"),
    ("a.yaml", b"a:\n\tb: s3cret\n", "line 2: YAML is indented with spaces"),
    ("a.yaml", "a: 1\nb:\xa0s3cret\nc: 1\n".encode(), "line 2: the blank after a colon is a no-break space"),
    ("a.yaml", "# a\nb:\xa0s3cret\nc: 1\n".encode(), "line 2: the blank after a colon is a no-break space"),
    ("a.yaml", b"a: 1\nb: s3cret: x\n", "line 2, column 10"),
    ("a.yaml", b"a: 1\nb: s3cret\xe9\n", "line 2: the text is not UTF-8"),
    ("a.yaml", b"a:s3cret\n", "a blank after the colon"),
    ("a.yaml", b"a: " + b"[" * 100 + b"]" * 100, "nested too deeply"),
    ("a.yaml", b"a0: &a0 x\n" + b"".join(b"a%d: &a%d [*a%d]\n" % (n + 1, n + 1, n) for n in range(64)), "with its aliases resolved"),
    ("a.yaml", b"a0: &a0 x\n" + b"".join(b"a%d: &a%d [*a%d, *a%d]\n" % (n + 1, n + 1, n, n) for n in range(50)), "10,000 values"),
    ("a.yaml", b"# nothing\n", "contains no values"),
    (".env", b"", "contains no values"),
    (".env", b"A=1\ns3cret\n", "line 2: expected NAME=value"),
    ("settings", b"A=s3cret\n", "-input-format=env"),
], ids=lambda value: value if isinstance(value, str) else "")
def test_a_file_that_could_be_misread_is_refused_with_its_cause(server: Node, kv: Callable, tmp_path: Path, unique: str, name: str,
                                                                content: bytes, message: str) -> None:
    (tmp_path / name).write_bytes(content)
    done = kv("put", f"v2/{unique}", f"@{tmp_path / name}")
    assert done.returncode == 1 and message in done.stderr and "s3cret" not in done.stderr, done.stderr
    server.root.read(f"v2/data/{unique}").refused(404)


def test_json_is_read_whatever_the_name_and_encoding_of_its_file(server: Node, kv: Callable, tmp_path: Path, unique: str) -> None:
    for name, encoding in (("a.env", "utf-8"), ("a.json", "utf-16")):
        (tmp_path / name).write_text(json.dumps({"file": name}), encoding=encoding)
        assert kv("put", f"v2/{unique}", f"@{tmp_path / name}").returncode == 0
        assert stored(server, unique) == {"file": name}


@pytest.mark.parametrize("shell", ["sh", "bash", "zsh"])
def test_a_shell_reads_every_value_as_text(server: Node, kv: Callable, tmp_path: Path, unique: str, shell: str) -> None:
    if shutil.which(shell) is None:
        pytest.skip(f"{shell} is not installed")
    values = awkward_values(1)
    server.root.write(f"v2/data/{unique}", data=values).ok()
    (tmp_path / "out.env").write_bytes(raw(server, "kv", "get", "-format=env", f"v2/{unique}"))
    for reading in (". ./out.env", 'eval "$(cat out.env)"'):
        printed = subprocess.run([shell, "-c", f"set -a; {reading}; env -0"], cwd=tmp_path, capture_output=True, check=True).stdout
        variables = dict(entry.decode().split("=", 1) for entry in printed.split(b"\0") if entry.startswith(b"V"))
        assert {name: variables[name] for name in values} == values
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize("form", ["env", "yaml"])
def test_what_is_printed_is_read_back_unchanged(server: Node, kv: Callable, tmp_path: Path, unique: str, form: str) -> None:
    values = awkward_values(2)
    server.root.write(f"v1/{unique}", **values).ok()
    (tmp_path / f"out.{form}").write_bytes(raw(server, "kv", "get", f"-format={form}", "-field=data", f"v1/{unique}"))
    assert kv("put", f"v2/{unique}", f"@{tmp_path}/out.{form}").returncode == 0
    assert stored(server, unique) == values


def test_python_dotenv_and_pyyaml_read_what_is_printed(server: Node, kv: Callable, unique: str) -> None:
    values = dict(dotenv_values(stream=io.StringIO(DOTENV.replace("spring.profile", "PROFILE"))), SHARE="\\\\server\\new", NO="no", PIN="0123")
    server.root.write(f"v2/data/{unique}", data=values).ok()
    assert dotenv_values(stream=io.StringIO(kv("get", "-format=env", f"v2/{unique}").stdout)) == values
    assert yaml.safe_load(kv("get", "-format=yaml", "-field=data", f"v2/{unique}").stdout) == values


def test_other_values_than_text_are_printed_as_json(server: Node, kv: Callable, unique: str) -> None:
    server.root.write(f"v1/{unique}", a=1.5, b=True, c=None, d={"x": [1]}).ok()
    assert raw(server, "read", "-format=env", f"v1/{unique}") == b"a=1.5\nb=true\nc=\nd='{\"x\":[1]}'\n"


@pytest.mark.parametrize("data", [{"a": "1", "b;touch ran": "1"}, {"a": "1", "1b": "1"}, {"a": "1", "b": "x\0y"}])
def test_nothing_is_printed_if_a_field_cannot_be_a_variable(server: Node, kv: Callable, unique: str, data: dict) -> None:
    server.root.write(f"v2/data/{unique}", data=data).ok()
    done = kv("get", "-format=env", f"v2/{unique}")
    assert (done.returncode, done.stdout) == (1, "") and "Cannot print as env" in done.stderr


@pytest.mark.parametrize("mount", ["v1", "v2"])
def test_a_binary_file_comes_back_unchanged(server: Node, kv: Callable, tmp_path: Path, unique: str, mount: str) -> None:
    file, path = tmp_path / "keystore.p12", f"{mount}/{unique}"
    file.write_bytes(bytes(range(256)))
    assert "Hint: -binary" in kv("put", path, f"store=@{file}").stderr
    for content in (b"", b"\0", b"text\r\n", random.Random(3).randbytes(300_001)):
        file.write_bytes(content)
        assert kv("put", "-binary", path, f"store=@{file}", "password=p w").returncode == 0
        assert raw(server, "kv", "get", "-binary", "-field=store", path) == content
    assert kv("get", "-field=password", path).stdout == "p w"
    assert "not in base64" in kv("get", "-binary", "-field=password", path).stderr
