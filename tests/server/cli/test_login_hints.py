# SPDX-License-Identifier: Apache-2.0
"""Who cannot log in is not advised to log in."""
import pytest

from lib.node import Node

pytestmark = pytest.mark.coffer_only


def hint(server: Node, *words: str) -> str:
    return server.cli(*words, token="").stderr.partition("Hint: ")[2]


@pytest.fixture
def mount(server: Node, unique: str) -> str:
    server.root.write(f"sys/auth/{unique}", type="userpass").ok()
    server.root.write(f"auth/{unique}/users/ann", password="right").ok()
    return unique


def test_a_login_that_is_locked_out_is_told_of_lockouts(server: Node, mount: str) -> None:
    for _ in range(5):
        server.client().write(f"auth/{mount}/login/ann", password="wrong").refused(400)
    assert "locked out" in hint(server, "login", "-method=userpass", f"-path={mount}", "username=ann", "password=right")
    assert "no token is set" in hint(server, "read", f"auth/{mount}/users/login")


def test_a_login_without_its_second_factor_is_told_of_that(server: Node, mount: str) -> None:
    method = server.root.write("identity/mfa/method/totp", issuer=mount).data["method_id"]
    accessor = server.root.read("sys/auth").data[f"{mount}/"]["accessor"]
    server.root.write(f"identity/mfa/login-enforcement/{mount}", mfa_method_ids=[method], auth_method_accessors=[accessor]).ok()
    assert "second factor" in hint(server, "login", f"-mfa={method}:000000", "-method=userpass", f"-path={mount}", "username=ann", "password=right")
    server.root.delete(f"identity/mfa/login-enforcement/{mount}").ok()


def test_generate_root_names_the_setting_that_needs_no_login(server: Node) -> None:
    assert "disable_unauthed_generate_root_endpoints" in hint(server, "operator", "generate-root", "-status")
