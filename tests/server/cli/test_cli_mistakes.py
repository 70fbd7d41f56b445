# SPDX-License-Identifier: Apache-2.0
"""A mistake on the command line neither destroys data nor looks like a success."""
import re
import subprocess
from collections.abc import Callable

import pytest

from lib.node import Node
from lib.terminal import Terminal

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def cli(server: Node) -> Callable[..., subprocess.CompletedProcess[str]]:
    server.root.write("sys/mounts/v2", type="kv", options={"version": "2"}).ok()
    server.root.write("sys/mounts/v1", type="kv").ok()
    return lambda *words, **more: server.cli(*words, **{"token": server.keys.root_token, **more})


def answer(server: Node, words: list[str], *steps: tuple[str, str]) -> tuple[int, str]:
    with Terminal(server, *words) as terminal:
        for question, typed in steps:
            terminal.wait_for(question)
            terminal.type(typed)
        return terminal.finish()


@pytest.mark.usefixtures("cli")
def test_values_are_asked_for_without_echo_and_stored_without_newline(server: Node, unique: str) -> None:
    code, shown = answer(server, ["kv", "put", f"v1/{unique}", "password=-", "pin=-"], ("password .*hidden", "hunter2\n"), ("pin .*hidden", " 12 \n"))
    assert code == 0 and "hunter2" not in shown
    assert server.root.read(f"v1/{unique}").data == {"password": "hunter2", "pin": " 12 "}


@pytest.mark.usefixtures("cli")
@pytest.mark.parametrize("typed", ["line one\nline two", "x" * 5000 + "\n", "\n", "\x04", "half\x03"], ids=["paste", "long", "empty", "eof", "ctrl-c"])
def test_a_value_that_was_not_typed_whole_is_not_stored(server: Node, unique: str, typed: str) -> None:
    code, shown = answer(server, ["kv", "put", f"v1/{unique}", "key=-"], ("hidden", typed))
    assert code != 0 and "line two" not in shown
    server.root.read(f"v1/{unique}").refused(404)


def test_a_piped_value_keeps_its_newline(server: Node, cli: Callable, unique: str) -> None:
    assert cli("kv", "put", f"v1/{unique}", "key=-", stdin="a\nb\n").returncode == 0
    assert server.root.read(f"v1/{unique}").data == {"key": "a\nb\n"}


@pytest.mark.usefixtures("cli")
@pytest.mark.parametrize(("command", "made", "body"), [
    ("secrets disable NAME", "sys/mounts/NAME", {"type": "kv"}),
    ("auth disable NAME", "sys/auth/NAME", {"type": "userpass"}),
    ("namespace delete NAME", "sys/namespaces/NAME", {}),
    ("kv metadata delete v2/NAME", "v2/data/NAME", {"data": {"a": "1"}}),
    ("kv destroy -versions=1 v2/NAME", "v2/data/NAME", {"data": {"a": "1"}}),
    ("write v2/destroy/NAME versions=1", "v2/data/NAME", {"data": {"a": "1"}}),
    ("delete sys/mounts/NAME", "sys/mounts/NAME", {"type": "kv"}),
    ("delete v2/metadata/NAME", "v2/data/NAME", {"data": {"a": "1"}}),
])
def test_a_terminal_asks_before_data_is_destroyed(server: Node, unique: str, command: str, made: str, body: dict) -> None:
    words, made = command.replace("NAME", unique).split(), made.replace("NAME", unique)
    server.root.write(made, **body).ok()
    for typed in ("\n", "n\n", "\x04"):
        code, shown = answer(server, words, (r"\[y/N\]", typed))
        assert code == 1 and unique in shown and server.address in shown and "Nothing was changed" in shown
    server.root.read(made).ok(200)
    code, shown = answer(server, words, (r"\[y/N\]", "y\n"))
    assert code == 0 and "Success!" in shown


def test_write_and_delete_ask_before_every_grave_operation_in_the_words_of_its_route(server: Node, unique: str) -> None:
    for engine in "pki", "ssh", "transit":
        server.root.write(f"sys/mounts/{unique}-{engine}", type=engine).ok()
    paths = server.root.read("sys/internal/specs/openapi").ok(200).json["paths"]
    grave = [(command, re.sub(r"\{\w+\}", "a", path), item[method]["x-coffer-loss"]["description"]) for path, item in paths.items()
             for method, command in (("post", ["write", "-f"]), ("delete", ["delete"])) if (item.get(method, {}).get("x-coffer-loss") or {}).get("grave")]
    assert len(grave) > 20
    for command, path, loss in grave:
        code, shown = answer(server, [*command, path], (r"\[y/N\]|Error|Success", "n\n"))
        assert code == 1 and loss in shown and "Nothing was changed" in shown, path


@pytest.mark.parametrize(("words", "env"), [("-ns=NAME sys/mounts/kv", ""), ("NAME/sys/mounts/kv", ""), ("sys/mounts/kv", "VAULT_NAMESPACE"),
                                            ("kv/metadata/a", "COFFER_NAMESPACE")])
def test_delete_asks_in_a_namespace_however_it_is_chosen(server: Node, unique: str, words: str, env: str) -> None:
    server.root.write(f"sys/namespaces/{unique}").ok()
    server.root.within(unique).write("sys/mounts/kv", type="kv-v2").ok()
    with Terminal(server, "delete", *words.replace("NAME", unique).split(), env={env: unique} if env else {}) as terminal:
        terminal.wait_for(r"\[y/N\]|Error|Success")
        terminal.type("n\n")
        code, shown = terminal.finish()
    assert code == 1 and "Nothing was changed" in shown


@pytest.mark.usefixtures("cli")
@pytest.mark.parametrize("command", ["delete v2/data/NAME", "write v1/NAME a=b", "write sys/mounts/v1/tune description=NAME", "delete -yes v2/metadata/NAME"])
def test_write_and_delete_do_not_ask_before_other_operations_or_with_yes(server: Node, unique: str, command: str) -> None:
    code, shown = answer(server, command.replace("NAME", unique).split())
    assert code == 0 and "[y/N]" not in shown


def test_the_question_costs_a_script_no_request_and_a_token_no_use(node: Node) -> None:
    node.ready().enable_audit()
    node.root.write("sys/mounts/v2", type="kv-v2").ok()
    assert node.cli("delete", "v2/metadata/a", token=node.keys.root_token).returncode == 0
    assert {entry["request"]["operation"] for entry in node.audit_entries() if entry["request"]["path"] == "v2/metadata/a"} == {"delete"}
    once = node.root.write("auth/token/create", num_uses=1).ok(200).auth["client_token"]
    with Terminal(node, "delete", "v2/data/a", token=once) as terminal:
        assert terminal.finish()[0] == 0


def test_a_restore_is_asked_about_before_its_file_is_sent(server: Node) -> None:
    code, shown = answer(server, ["operator", "raft", "snapshot", "restore", "old.snap"], (r"\[y/N\]", "\n"))
    assert code == 1 and "replaces all data" in shown and "Nothing was changed" in shown


def test_a_forced_restore_that_shows_its_progress_succeeds(node, tmp_path) -> None:
    node.ready()
    snapshot, file = ["operator", "raft", "snapshot"], str(tmp_path / "a.snap")
    assert answer(node, [*snapshot, "save", file])[0] == 0
    code, shown = answer(node, [*snapshot, "restore", "-force", file], (r"\[y/N\]", "y\n"))
    assert code == 0 and "Restoring" in shown


@pytest.mark.parametrize(("options", "env"), [(["-yes"], {}), (["-non-interactive"], {}), ([], {"COFFER_YES": "1"}), ([], {"CI": "true"})])
def test_a_script_on_a_terminal_is_not_asked(server: Node, unique: str, options: list[str], env: dict[str, str]) -> None:
    server.root.write(f"sys/mounts/{unique}", type="kv").ok()
    with Terminal(server, "secrets", "disable", *options, unique, env=env) as terminal:
        assert terminal.finish()[0] == 0
    assert f"{unique}/" not in server.root.read("sys/mounts").data


def test_an_option_after_the_arguments_is_not_stored_as_data(server: Node, cli: Callable, unique: str) -> None:
    server.root.write(f"v2/data/{unique}", data={"a": "old"}).ok()
    for words in (["kv", "put", f"v2/{unique}", "a=1", "-cas=0"], ["write", f"v1/{unique}", "a=1", "--namespace=team"]):
        done = cli(*words)
        assert done.returncode == 1 and "Nothing was done" in done.stderr
    assert server.root.read(f"v2/data/{unique}").data["data"] == {"a": "old"}
    assert cli("kv", "put", "--", f"v1/{unique}", "-cas=0").returncode == 0
    assert server.root.read(f"v1/{unique}").data == {"-cas": "0"}


def test_cas_0_does_not_replace_a_secret_of_version_1(server: Node, cli: Callable, unique: str) -> None:
    first, second = (cli("kv", "put", "-cas=0", f"v1/{unique}", f"a={value}") for value in ("old", "new"))
    assert (first.returncode, second.returncode) == (0, 2) and "has no check-and-set" in first.stderr
    assert server.root.read(f"v1/{unique}").data == {"a": "old"}


def test_version_1_of_kv_refuses_a_version_that_it_cannot_check(server: Node, cli: Callable, policy_token: Callable, unique: str) -> None:
    path = f"v1/{unique}"
    server.root.write(path, a="old").ok(204)
    writer = policy_token(f'path "{path}" {{ capabilities = ["create", "update"] }}').token
    for done in cli("kv", "put", "-cas=1", path, "a=new"), cli("kv", "put", "-cas=7", path, "a=new"), server.cli(
            "kv", "put", "-cas=0", path, "a=new", token=writer):
        assert done.returncode == 2 and "has no check-and-set" in done.stderr
    assert server.root.read(path).data == {"a": "old"}
    done = cli("kv", "get", "-version=1", path)
    assert (done.returncode, done.stdout) == (2, "") and "keeps no old versions" in done.stderr
    assert cli("kv", "get", "-version=0", "-field=a", path).stdout == "old"


def test_an_api_path_given_to_a_kv_command_gets_a_hint(cli: Callable) -> None:
    assert "You may mean v2/shop/web" in cli("kv", "put", "v2/data/shop/web", "a=1").stderr
    assert "You may mean v2/shop" in cli("kv", "list", "v2/metadata/shop").stderr
    assert cli("kv", "put", "-mount=v2", "data/shop/web", "a=1").stderr == cli("kv", "put", "v1/data/shop/web", "a=1").stderr == ""


def test_revoking_a_prefix_as_if_it_were_a_lease_is_no_success(server: Node, cli: Callable, policy_token: Callable) -> None:
    revoker = policy_token('path "sys/leases/revoke" { capabilities = ["update"] }').token
    done = cli("lease", "revoke", "-sync", "auth/token/create")
    assert (done.returncode, done.stdout) == (2, "") and "lease revoke -prefix auth/token/create" in done.stderr
    assert "does not look like a lease ID" in cli("lease", "revoke", "auth/token/create", token=revoker).stderr
    lease_id = "auth/token/create/" + server.root.list("sys/leases/lookup/auth/token/create").data["keys"][0]
    for note in ("", "Nothing was revoked"):
        done = cli("lease", "revoke", "-sync", lease_id)
        assert (done.returncode, done.stderr.split(":")[0]) == (0, note)
    for unknown in ([lease_id], ["aws/creds/no-such-role"], ["-prefix", "aws/creds/no-such-role"]):
        done = cli("lease", "revoke", *unknown)
        assert (done.returncode, done.stdout) == (0, "") and "Nothing was revoked" in done.stderr


@pytest.mark.parametrize(("path", "capability", "warning"), [
    ("v2/shop/*", "read", 'Use "v2/data/shop/*"'), ("/v2/database", "read", 'Use "v2/data/database"'), ("/v2/database", "deny", None),
    ("v2/data/shop/*", "list", 'lists at "v2/metadata/shop/*"'), ("v2/data/*/db", "read", "only at the end"),
    ("v2/data//db", "read", "two slashes"),
    *((path, "read", None) for path in ("v2/*", "v2/+/shop/*", "v2/d*", "v2/config", "v2/data/{{identity.entity.id}}/*", "v1/shop/*", "later/*")),
])
def test_a_rule_that_can_never_match_is_stored_with_a_warning(cli: Callable, unique: str, path: str, capability: str, warning: str | None) -> None:
    done = cli("policy", "write", unique, "-", stdin=f'path "{path}" {{ capabilities = ["{capability}"] }}')
    assert done.returncode == 0 and (warning in done.stderr if warning else done.stderr == ""), done.stderr


@pytest.mark.parametrize("policy", ['path “secret/*” { capabilities = ["read"] }', 'path "secret/*" { capabilities = [“read”] }',
                                    'path "secret/*” {\n capabilities = ["read"] }'])
def test_typographic_quotes_in_a_policy_are_named_as_the_cause(server: Node, policy: str) -> None:
    server.root.write("sys/policies/acl/pasted", policy=policy).refused(400, "a typographic quote")


def test_typographic_quotes_in_comments_and_strings_are_not_blamed(server: Node) -> None:
    refusal = server.root.write("sys/policies/acl/pasted", policy='# “a”\npath "“b”" { capabilities = }').refused(400)
    assert "line 2" in refusal.errors[0] and "typographic" not in refusal.errors[0]


def test_a_command_within_a_script_is_not_asked_even_on_a_terminal(server: Node, unique: str) -> None:
    server.root.write(f"sys/mounts/{unique}", type="kv").ok()
    with Terminal(server, "secrets", "disable", unique, launcher=("sh", "-c", '"$@"; echo done', "sh")) as terminal:
        terminal.wait_for("done|Continue")
    assert f"{unique}/" not in server.root.read("sys/mounts").data
