# SPDX-License-Identifier: Apache-2.0
"""The answer to a name that a route cannot take."""
import pytest

from lib.client import Client

pytestmark = pytest.mark.coffer_only

RULE = 'unsupported path: a name here can have only A-Z, a-z, 0-9 and "_", and between those also '


@pytest.mark.parametrize("path", ["users/ann@example.com", "users/ann smith", "users/jürgen", "users/ann.", "users/a@b/password"])
def test_a_refused_name_is_answered_with_the_characters_that_the_route_takes(root: Client, unique: str, path: str) -> None:
    root.write(f"sys/auth/{unique}", type="userpass").ok()
    root.write(f"auth/{unique}/{path}", password="a password").refused(404, RULE + '"-" and "."')


def test_a_route_that_takes_addresses_says_so_and_an_unknown_path_names_no_characters(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}", type="totp").ok()
    root.read(f"{unique}/keys/ann smith").refused(404, RULE + '"-", "." and "@"')
    assert root.read(f"{unique}/nothing/ann smith").refused(404).json["errors"] == ["1 error occurred:\n\t* unsupported path\n\n"]
