# SPDX-License-Identifier: Apache-2.0
"""No secret reaches a log, in any test.

lib/client.py reports the secrets that a test sends and gets. Each error reply is searched for them at once, and the servers' logs
and audit files when the servers stop. A test that exposes one on purpose names it:

    leaks.allow(token)                 this value, wherever it is
    leaks.allow_file(node.audit_file)  anything in this file, such as the log of a device with log_raw
"""
import contextlib
import json
import pathlib
import re
from collections.abc import Iterator
from typing import Any

FIELDS = (r"\w*password|bindpass|\w*_token|token|secret_id|\w*secret_key|\w*secret_access_key|\w*client_secret|\w*private_key|"
          r"plaintext|jwt|token_reviewer_jwt|pin")
_FIELD = re.compile(rf'"(?:{FIELDS})": ?("(?:[^"\\]|\\.)*")'.encode())
_ARGUMENT = re.compile(rf"-?(?:{FIELDS})=(.*)", re.DOTALL)
_SHARES = ("keys_base64", "recovery_keys_base64")
_WORD = re.compile(rb"[A-Za-z0-9]{6,}")
_HASH = re.compile(rb"hmac-sha256:[0-9a-f]{64}")
LENGTH_MIN = 10  # a shorter value, or a plain word, is found in any log


class Secrets:
    """Indexed by the longest word of each, so that a search takes one pass however many there are."""

    def __init__(self) -> None:
        self.by_word: dict[bytes, set[bytes]] = {}
        self.allowed: set[bytes] = set()
        self.allowed_files: set[pathlib.Path] = set()
        self.in_replies: list[tuple[bytes, str]] = []

    def add(self, value: object) -> None:
        if not isinstance(value, str) or len(value) < LENGTH_MIN or re.fullmatch(r"[a-z _/-]*", value):
            return
        lines = value.splitlines()
        secret = (lines[len(lines) // 2] if "PRIVATE KEY" in value else value).encode(errors="replace")
        if words := _WORD.findall(secret):
            self.by_word.setdefault(max(words, key=len), set()).add(secret)

    def found_in(self, text: bytes) -> Iterator[tuple[bytes, str]]:
        """Yields each secret with the text around it."""
        for word in set(_WORD.findall(_HASH.sub(b"", text))):
            for secret in self.by_word.get(word, set()) - self.allowed:
                if (at := text.find(secret)) >= 0:
                    yield secret, f"{secret[:80]!r} in {text[max(0, at - 150):at + len(secret[:80]) + 30]!r}"


_known: Secrets | None = None  # None outside of pytest, as in benchmarks


def allow(*values: str) -> None:
    if _known:
        _known.allowed.update(value.encode() for value in values)


def allow_file(path: pathlib.Path) -> None:
    if _known:
        _known.allowed_files.add(pathlib.Path(path))


def note(*values: object) -> None:
    """Reports secrets that no request or reply shows under one of the usual names."""
    for value in values if _known else ():
        _known.add(value)


def note_arguments(arguments: list[str]) -> None:
    note(*(found[1] for argument in arguments if (found := _ARGUMENT.fullmatch(argument))))


def _note_json(raw: bytes) -> None:
    for quoted in _FIELD.findall(raw):
        try:
            note(json.loads(quoted))
        except ValueError:  # tests send broken JSON too
            continue


def note_exchange(path: str, token: str | None, body: Any, answer: Any) -> None:
    if _known is None:
        return
    note(token)
    if isinstance(body, dict):
        _note_json(json.dumps(body).encode())
        if "/data/" in path and isinstance(body.get("data"), dict):  # the values of a kv secret
            note(*body["data"].values())
    if answer.status >= 400:
        _known.in_replies += ((secret, f"the reply to {answer.asked}: {text}") for secret, text in _known.found_in(answer.raw))
        return
    _note_json(answer.raw)
    if isinstance(answer.json, dict):
        note(*(share for name in _SHARES for share in answer.json.get(name) or ()))


def in_files(folder: pathlib.Path) -> list[str]:
    """Searches the log and the audit files in a node's folder."""
    files = {*folder.glob("server.log"), *folder.glob("*audit*.log*")} - _known.allowed_files if _known else ()
    return [f"{file}: {text}" for file in sorted(files) if file.is_file() for _, text in _known.found_in(file.read_bytes())]


def in_replies() -> list[str]:
    """Returns what error replies have exposed since the last call."""
    found, _known.in_replies = _known.in_replies, []
    return [text for secret, text in found if secret not in _known.allowed]


def describe(found: list[str]) -> str:
    return "\n".join(["A secret was exposed. If that is the test's purpose, name it with leaks.allow():", *found[:10]])


@contextlib.contextmanager
def collecting() -> Iterator[None]:
    global _known
    _known = Secrets()
    try:
        yield
    finally:
        _known = None
