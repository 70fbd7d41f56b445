# SPDX-License-Identifier: Apache-2.0
"""A secrets engine reports an error of the store as such: not as success, and not as the client's mistake."""
import functools
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import pytest
from guards.team import SECRET, Team, each_failure, idle

from lib.client import Answer, Client

Request = Callable[[], Answer]
Prepare = Callable[[Client], Request]

AUTHORITY = {"common_name": "ca", "key_type": "ed25519", "ttl": "9h"}
LEAF = {"common_name": "a.example.com", "ttl": "1h"}
PLAINTEXT = {"plaintext": "YQ=="}


def ask(method: str, path: str, /, **body: Any) -> Prepare:
    return lambda admin: functools.partial(admin.request, method, f"e/{path}", body or None)


post, get, delete = (functools.partial(ask, method) for method in ("POST", "GET", "DELETE"))


def after(first: Prepare, then: Prepare) -> Prepare:
    def prepare(admin: Client) -> Request:
        first(admin)().ok()
        return then(admin)
    return prepare


def with_result(first: Prepare, field: str, path: str, /, **body: Any) -> Prepare:
    """Posts a field of the first request's response to the path."""
    return lambda admin: post(path, **body, **{field: first(admin)().ok(200).data[field]})(admin)


class Engine(NamedTuple):
    set_up: list[Prepare]
    operations: dict[str, Prepare]


ISSUE = post("issue/r", **LEAF)
REVOKE = with_result(ISSUE, "serial_number", "revoke")
PKI_ROLE = post("roles/r", allow_any_name=True, key_type="ed25519")
ENCRYPT = post("encrypt/k", **PLAINTEXT)
SSH_ROLE = post("roles/r", key_type="ca", allow_user_certificates=True, allowed_users="u", default_user="u")
PUT = post("data/a", data=SECRET)
TOTP_KEY = post("keys/k", generate=True, issuer="a", account_name="b", qr_size=0)

ENGINES = {
    "pki": Engine([post("root/generate/internal", **AUTHORITY), PKI_ROLE], {
        "issue": ISSUE,
        "revoke": REVOKE,
        "build the CRL": after(get("crl/rotate"), get("crl/pem")),
        "rotate the CRL": after(get("crl/pem"), get("crl/rotate")),
        "configure the CRL": post("config/crl", expiry="48h"),
        "write a role": PKI_ROLE,
        "generate a key": post("keys/generate/internal", key_type="ed25519"),
        "generate a CSR": post("intermediate/generate/internal", **AUTHORITY),
    }),
    "transit": Engine([post("keys/k", exportable=True)], {
        "encrypt": ENCRYPT,
        "decrypt": with_result(ENCRYPT, "ciphertext", "decrypt/k"),
        "export": get("export/encryption-key/k"),
        "rotate": post("keys/k/rotate"),
        "configure": post("keys/k/config", deletion_allowed=True),
        "delete": after(after(post("keys/d"), post("keys/d/config", deletion_allowed=True)), delete("keys/d")),
    }),
    "ssh": Engine([post("config/ca", key_type="ed25519"), SSH_ROLE], {
        "issue": post("issue/r", key_type="ed25519"),
        "write a role": SSH_ROLE,
        "delete a role": after(SSH_ROLE, delete("roles/r")),
    }),
    "kv-v2": Engine([PUT], {
        "write": PUT,
        "read": get("data/a"),
        "limit the versions": post("metadata/a", max_versions=2),
        "delete": after(PUT, delete("data/a")),
        "delete all versions": after(PUT, delete("metadata/a")),
    }),
    "totp": Engine([TOTP_KEY], {
        "read a code": get("code/k"),
        "write a key": TOTP_KEY,
        "delete a key": after(TOTP_KEY, delete("keys/k")),
    }),
}


@pytest.fixture
def engine(team: Team, kind: str) -> Iterator[Engine]:
    team.admin.write("sys/mounts/e", type=kind).ok()
    for prepare in ENGINES[kind].set_up:
        prepare(team.admin)().ok()
    with idle(team):
        yield ENGINES[kind]


def wrong_answers(team: Team, prepare: Prepare) -> dict[int, Answer]:
    """Fails each access in turn, and returns the responses that hide the error, by the number of the access."""
    answers = []
    for failure in each_failure(team):
        request = prepare(team.admin)
        with failure:
            answers.append(request())
    answers.pop().ok()
    return {nth: answer for nth, answer in enumerate(answers, 1) if answer.status < 500 or answer.data}


@pytest.mark.parametrize("kind", ENGINES)
def test_an_operation_fails_with_a_server_error_and_no_data_if_any_of_its_accesses_does(team: Team, engine: Engine) -> None:
    for name, prepare in engine.operations.items():
        assert not wrong_answers(team, prepare), name
