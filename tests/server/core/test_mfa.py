# SPDX-License-Identifier: Apache-2.0
"""Logins that ask for a second factor. What each request answers is compared with OpenBao in scenarios/mfa.scenario."""
import base64
import concurrent.futures
import json
import os
import pty
import re
import subprocess
import termios

import pytest

from lib import settings
from lib.authenticator import App
from lib.process import wait_for

pytestmark = pytest.mark.sanitized

DAY = 86400  # as a period it hardly ends while a test runs


class People:
    """A mount of userpass where everybody is asked for a code."""

    def __init__(self, server, name, **method):
        self.server, self.root, self.name, self.mount = server, server.root, name, f"auth/{name}"
        self.root.write(f"sys/auth/{name}", type="userpass").ok(204)
        self.method = self.root.write("identity/mfa/method/totp", method_name=name, issuer="Example", period=DAY, qr_size=0,
                                      **method).ok(200).data["method_id"]

    def add(self, name):
        """Makes a user, with an app."""
        self.root.write(f"{self.mount}/users/{name}", password="secret", token_policies="own").ok(204)
        entity = self.login(name).ok(200).auth["entity_id"]
        made = self.root.write("identity/mfa/method/totp/admin-generate", method_id=self.method, entity_id=entity).ok(200)
        return App(made.data["url"])

    def enforce(self, *methods):
        accessor = self.root.read(f"sys/auth/{self.name}").ok(200).data["accessor"]
        self.root.write(f"identity/mfa/login-enforcement/{self.name}", mfa_method_ids=methods or [self.method],
                        auth_method_accessors=accessor).ok(204)

    def login(self, name, factor=None):
        headers = {"X-Vault-MFA": factor} if factor else None
        return self.server.client().request("POST", f"{self.mount}/login/{name}", {"password": "secret"}, headers=headers)

    def begin(self, name):
        return self.login(name).ok(200).auth["mfa_requirement"]["mfa_request_id"]

    def validate(self, login, *codes):
        return self.server.client().write("sys/mfa/validate", mfa_request_id=login, mfa_payload={self.method: list(codes)})


@pytest.fixture
def people(server, unique):
    made = People(server, unique)
    yield made
    made.root.delete(f"identity/mfa/login-enforcement/{unique}").ok()


def test_a_login_in_two_steps_gives_the_token_that_one_without_mfa_gives(server, people):
    app = people.add("ann")
    before = people.login("ann").ok(200).auth
    people.enforce()
    asked = people.login("ann").ok(200)
    assert asked.auth["client_token"] == "" and "subject to MFA validation" in asked.warnings[0]
    after = people.validate(asked.auth["mfa_requirement"]["mfa_request_id"], app.code()).ok(200).auth
    own = {"client_token", "accessor"}
    assert {name: value for name, value in after.items() if name not in own} \
        == {name: value for name, value in before.items() if name not in own}
    looked = server.client(after["client_token"]).read("auth/token/lookup-self").ok(200).data
    assert looked["path"] == f"{people.mount}/login/ann" and looked["policies"] == ["default", "own"]


def test_what_a_login_waits_with_is_no_token(server, people):
    people.add("ann")
    people.enforce()
    waiting = server.client(people.begin("ann"))
    for path in ("auth/token/lookup-self", "sys/mounts", "cubbyhole/x", "sys/capabilities-self"):
        waiting.read(path).refused(403)
    waiting.write("auth/token/renew-self").refused(403)


def test_what_a_login_waits_with_cannot_be_looked_up_or_revoked_as_a_token(root, people):
    app = people.add("ann")
    people.enforce()
    login = people.begin("ann")
    unknown = "hvs.unknown"
    for path in ("auth/token/lookup", "auth/token/renew", "auth/token/revoke", "auth/token/revoke-orphan"):
        answers = [root.write(path, token=token) for token in (unknown, login)]
        assert answers[0].status == answers[1].status and answers[0].errors == answers[1].errors, answers
    answers = [root.write("sys/capabilities", token=token, paths=["sys/mounts"]) for token in (unknown, login)]
    answers[1].refused(400, answers[0].refused(400, "invalid token").errors[0])
    people.validate(login, app.code()).ok(200)


def test_no_token_can_be_turned_into_another_by_validating_it(server, root, people):
    app = people.add("ann")
    people.enforce()
    for token in (root.token, root.write("auth/token/create").ok(200).auth["client_token"]):
        people.validate(token, app.code()).refused(400, "invalid request ID")


@pytest.mark.parametrize("steps", [1, 2])
def test_of_many_who_use_a_code_at_once_one_gets_in(people, steps):
    app = people.add("ann")
    people.enforce()
    code = app.code()
    if steps == 2:
        logins = [people.begin("ann") for _ in range(8)]
        tries = [lambda login=login: people.validate(login, code) for login in logins]
    else:
        tries = [lambda: people.login("ann", f"{people.method}:{code}")] * 8
    with concurrent.futures.ThreadPoolExecutor(len(tries)) as pool:
        answers = list(pool.map(lambda ask: ask().status, tries))
    assert sorted(answers) == [200] + 7 * [403]


def test_a_login_that_waits_is_good_for_one_token(people):
    app = people.add("ann")
    people.enforce()
    login = people.begin("ann")
    people.validate(login, app.code()).ok(200)
    people.validate(login, app.code(away=1)).refused(400, "invalid request ID")


@pytest.mark.cve("N-036")
def test_a_code_is_one_however_it_is_written_and_each_try_counts(people):
    app = people.add("ann")
    people.enforce()
    people.login("ann", f"{people.name}:{app.code()}").ok(200)
    login, code = people.begin("ann"), app.code()
    for typed in (code, f" {code}", f"{code} ", f"{code[:3]}\t{code[3:]}", f"{code}\n"):
        people.validate(login, typed).refused(403)
    people.validate(login, app.code(away=1)).refused(403, "not supplied or incorrect")  # a right one, after five


def test_guesses_at_the_same_time_are_no_more_than_the_method_allows(server, unique):
    people = People(server, unique, max_validation_attempts=3)
    app = people.add("ann")
    people.enforce()
    login = people.begin("ann")
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        assert {answer.status for answer in pool.map(lambda guess: people.validate(login, f"{guess:06}x"), range(12))} == {403}
    people.validate(login, app.code()).refused(403)
    people.root.delete(f"identity/mfa/login-enforcement/{unique}").ok()


def test_after_the_period_in_which_he_guessed_too_often_he_may_try_again(server, unique):
    people = People(server, unique, max_validation_attempts=1)
    people.root.write(f"identity/mfa/method/totp/{people.method}", issuer="Example", period=2, max_validation_attempts=1,
                      qr_size=0).ok(204)
    app = people.add("ann")
    people.enforce()
    people.validate(people.begin("ann"), "000000x").refused(403)
    wait_for("a code is taken again", lambda: people.login("ann", f"{people.method}:{app.code()}").status == 200, every=0.3)
    people.root.delete(f"identity/mfa/login-enforcement/{unique}").ok()


def test_a_code_satisfies_all_that_ask_for_it(people):
    app = people.add("ann")
    people.enforce()
    second = people.name + "-all"
    people.root.write(f"identity/mfa/login-enforcement/{second}", mfa_method_ids=people.method,
                      auth_method_accessors=people.root.read(f"sys/auth/{people.name}").data["accessor"]).ok(204)
    people.login("ann", f"{people.method}:{app.code()}").ok(200)
    people.root.delete(f"identity/mfa/login-enforcement/{second}").ok(204)


def test_who_is_in_a_group_below_one_that_must_show_a_factor_must_show_it(people, unique):
    app = people.add("ann")
    entity = people.login("ann").ok(200).auth["entity_id"]
    inner = people.root.write("identity/group", name=f"{unique}-inner", member_entity_ids=entity).ok(200).data["id"]
    outer = people.root.write("identity/group", name=f"{unique}-outer", member_group_ids=inner).ok(200).data["id"]
    people.root.write(f"identity/mfa/login-enforcement/{unique}", mfa_method_ids=people.method, identity_group_ids=outer).ok(204)
    people.validate(people.begin("ann"), app.code()).ok(200)
    people.root.write(f"identity/group/id/{inner}", member_entity_ids=[]).ok()
    assert people.login("ann").ok(200).auth["client_token"]


def test_who_was_disabled_while_his_login_waited_gets_no_token(people):
    app = people.add("ann")
    entity = people.login("ann").ok(200).auth["entity_id"]
    people.enforce()
    login = people.begin("ann")
    people.root.write(f"identity/entity/id/{entity}", disabled=True).ok()
    people.validate(login, app.code()).refused(403)


def test_a_login_in_a_request_s_headers_brings_its_factor_there_or_is_refused(server, people):
    app = people.add("ann")
    people.enforce()
    password = base64.urlsafe_b64encode(b'{"key": "password", "value": "secret"}').decode().rstrip("=")
    headers = {"X-Vault-Inline-Auth-Path": f"{people.mount}/login/ann", "X-Vault-Inline-Auth-Parameter-Password": password}

    def ask(**more):
        return server.client().request("POST", "sys/capabilities-self", {"paths": "x"}, headers={**headers, **more})
    ask().refused(403)
    ask(**{"X-Vault-MFA": f"{people.method}:{app.code()}"}).ok(200)


def test_a_merged_entity_keeps_its_app(people, unique):
    app = people.add("ann")
    old = people.login("ann").ok(200).auth["entity_id"]
    new = people.root.write("identity/entity", name=f"{unique}-ann").ok(200).data["id"]
    people.enforce()
    people.root.write("identity/entity/merge", from_entity_ids=old, to_entity_id=new).ok(204)
    assert people.login("ann", f"{people.method}:{app.code()}").ok(200).auth["entity_id"] == new


def test_an_enforcement_for_an_entity_holds_for_the_one_that_took_it_in(people, unique):
    app = people.add("ann")
    old = people.login("ann").ok(200).auth["entity_id"]
    new = people.root.write("identity/entity", name=f"{unique}-ann").ok(200).data["id"]
    people.root.write(f"identity/mfa/login-enforcement/{unique}", mfa_method_ids=people.method, identity_entity_ids=old).ok(204)
    people.root.write("identity/entity/merge", from_entity_ids=old, to_entity_id=new).ok(204)
    people.validate(people.begin("ann"), app.code()).ok(200)


def test_logins_that_wait_take_no_place_in_a_quota(people, unique):
    app = people.add("ann")
    people.enforce()
    people.root.write(f"sys/leases/revoke-prefix/{people.mount}").ok(204)
    quota = f"sys/quotas/lease-count/{unique}"
    people.root.request("POST", quota, body={"path": people.mount, "max_leases": 1}).ok(204)
    wait_for("the leases are counted", lambda: people.root.read(quota).ok(200).data["counter"] == 0)
    logins = [people.begin("ann") for _ in range(3)]
    assert people.root.read(quota).ok(200).data["counter"] == 0
    people.validate(logins[0], app.code()).ok(200)
    people.validate(logins[1], app.code(away=1)).refused(429, "lease count quota exceeded")
    people.root.delete(quota).ok(204)


def test_a_login_that_waits_ends_when_its_mount_moves(nodes):
    node = nodes.node()
    gate = node.folder / "gate"
    node.env["COFFER_FAILPOINTS"] = f"mount.before_arrival=hold:{gate}"
    node.start()
    people = People(node.ready(), "people")
    app = people.add("ann")
    people.enforce()
    login = people.begin("ann")
    gate.touch()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(people.root.write, "sys/remount", **{"from": "auth/people", "to": "auth/staff"})
        try:
            wait_for("it has left", lambda: people.login("ann").errors)
            people.validate(login, app.code()).refused(400, "invalid request ID")
        finally:
            gate.unlink()
        moving.result().ok(200)
    wait_for("it has arrived", lambda: "staff/" in people.root.read("sys/auth").ok(200).data)
    people.validate(login, app.code()).refused(400, "invalid request ID")


# ---- At a terminal ----

def type_into(command, words, env):
    """Runs a command at a terminal, where somebody types these words, each when the command has asked for one."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvpe(command[0], command, env)
    said, words = b"", list(words)
    while True:
        try:
            said += os.read(terminal, 4096)
        except OSError:  # it has ended
            break
        if words and said.rstrip().endswith(b":"):
            wait_for("what is typed is not shown", lambda: not termios.tcgetattr(terminal)[3] & termios.ECHO, every=0.01)
            os.write(terminal, words.pop(0).encode() + b"\n")
            said += b"\n"
    os.close(terminal)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), said.decode()


@pytest.mark.parametrize("program", ["coffer", pytest.param("bao", marks=pytest.mark.exhaustive)])
def test_a_login_at_a_terminal_asks_for_the_code(server, people, tmp_path, program):
    app = people.add("ann")
    people.enforce()
    binary = settings.coffer_bin() if program == "coffer" else settings.bao_bin()
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file)}
    command = [str(binary), "login", "-method=userpass", f"-path={people.name}", "-token-only", "username=ann"]
    code, said = type_into(command, ["secret", app.code()], env)
    assert code == 0, said
    server.client(re.search(r"hvs\.\w{24}", said)[0]).read("auth/token/lookup-self").ok(200)


def test_without_a_terminal_the_login_says_what_to_go_on_with(server, people, tmp_path):
    app = people.add("ann")
    people.enforce()
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file)}
    done = subprocess.run([settings.coffer_bin(), "login", "-method=userpass", f"-path={people.name}", "username=ann", "password=secret"],
                          env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=True)
    rows = dict(line.split(None, 1) for line in done.stdout.splitlines() if len(line.split()) == 2)
    assert rows[f"mfa_constraint_{people.name}_totp_id"] == people.method
    people.validate(rows["mfa_request_id"], app.code()).ok(200)
    assert not (tmp_path / ".vault-token").exists()


@pytest.mark.parametrize("given", [{"key_size": 5000}, {"qr_size": 5000}, {"period": 2**40}])
def test_a_method_whose_keys_nobody_could_use_is_refused(server, unique, given):
    fields = {"method_name": unique, "issuer": "Example"} | given
    assert server.root.write("identity/mfa/method/totp", **fields).status == 400
    assert unique not in json.dumps(server.root.list("identity/mfa/method").json)


def test_methods_without_a_name_do_not_replace_each_other(server):
    ids = [server.root.write("identity/mfa/method/totp", issuer=issuer).ok(200).data["method_id"] for issuer in ("One", "Two")]
    assert [server.root.read(f"identity/mfa/method/totp/{one}").ok(200).data["issuer"] for one in ids] == ["One", "Two"]
