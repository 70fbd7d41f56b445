# SPDX-License-Identifier: Apache-2.0
"""`coffer approval`, and what the other commands do when their request is held for approval."""
import json
import pathlib
import re
import shlex
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import yaml

from lib import settings
from lib.approvals import HIDDEN, Held, Office, Person, controlled, factor, held
from lib.client import Client
from lib.fixtures import _Nodes
from lib.holds import Hold, holdable
from lib.moto import Moto
from lib.node import Node
from lib.process import wait_for
from lib.terminal import Terminal

pytestmark = pytest.mark.coffer_only

EVERYTHING = "create read update patch delete list scan sudo"


@dataclass
class Team:
    """Ann has asked for nothing yet. She may use the kv secret at `path` if Bob approves."""
    server: Node
    office: Office
    ann: Person
    bob: Person
    path: str

    @property
    def api_path(self) -> str:
        return self.path.replace("/", "/data/", 1)

    def cli(self, person: Person, *words: object, **env: str) -> subprocess.CompletedProcess:
        return self.server.cli(*words, token=person.client.token, env=env)

    def terminal(self, person: Person, *words: str, **env: str) -> Terminal:
        return Terminal(self.server, *words, token=person.client.token, env=env)

    def stored(self) -> dict:
        return self.server.root.read(self.api_path).ok(200).data["data"]

    def pending(self) -> Held:
        """Waits until Bob has a request of Ann's to approve."""
        def find() -> str | None:
            return next((accessor for accessor, request in self.bob.inbox().items()
                         if request["can_approve"] and request["requester"]["entity_id"] == self.ann.entity_id), None)
        return Held("", wait_for("a request is held", find), 0)

    def approve(self) -> None:
        self.bob.approve(self.pending()).ok(200)


@pytest.fixture(scope="module")
def office(server: Node) -> Office:
    server.enable_audit()
    server.root.write("sys/mounts/secret", type="kv", options={"version": "2"}).ok()
    return Office(server.root)


@pytest.fixture
def team(server: Node, office: Office, unique: str) -> Team:
    server.root.write(f"secret/data/{unique}", data={"password": "s3cret"}).ok()
    ann = office.person(f"ann-{unique}", controlled(f"secret/data/{unique}*", EVERYTHING, factor(unique, name="security")))
    return Team(server, office, ann, office.person(f"bob-{unique}", groups=unique), f"secret/{unique}")


def word_after(command: str, text: str) -> str:
    return re.search(rf"coffer {command} (\S+)", text)[1]


# ---- In a script ----

def test_a_script_gets_status_2_and_commands_that_complete_the_request(team: Team) -> None:
    done = team.cli(team.ann, "kv", "put", "-reason=för the 100% case", team.path, "password=new")
    assert (done.returncode, done.stdout, team.stored()) == (2, "", {"password": "s3cret"})
    accessor, token = word_after("approval approve", done.stderr), word_after("unwrap", done.stderr)
    early = team.cli(team.ann, "unwrap", token)
    assert early.returncode == 2 and "the token stays valid" in early.stderr
    assert re.search(rf"{accessor} +{team.ann.name} +update {team.api_path} +waits for you +för the 100% case",
                     team.cli(team.bob, "approval", "list").stdout)
    team.office.set_policy(team.bob.name, f'path "{team.api_path}" {{ capabilities = ["read"] }}')
    assert '"password": "new"' in team.cli(team.bob, "approval", "show", accessor).stdout
    assert "can now execute" in team.cli(team.bob, "approval", "approve", accessor).stdout
    assert team.cli(team.ann, "unwrap", token).returncode == 0 and team.stored() == {"password": "new"}
    assert team.cli(team.bob, "approval", "list", "-format=json").stdout == "[]\n"
    assert "expired or been executed" in team.cli(team.bob, "approval", "show", accessor).stderr


@pytest.mark.parametrize("option", ["-format=json", "-format=yaml", "-field=wrapping_token"])
def test_a_wrapping_token_on_standard_output_stays_out_of_standard_error(team: Team, option: str) -> None:
    done = team.cli(team.ann, "read", option, team.api_path)
    token = done.stdout if "field" in option else yaml.safe_load(done.stdout)["wrap_info"]["token"]
    assert done.returncode == 2 and token not in done.stderr
    team.approve()
    assert "s3cret" in team.cli(team.ann, "unwrap", token).stdout


def test_a_secret_that_looks_like_a_held_request_is_read_and_wrapped_as_usual(team: Team) -> None:
    root = team.server.keys.root_token
    team.server.root.write(team.api_path, data={"wrap_info": {"needs_approval": "x"}}).ok()
    assert team.server.cli("kv", "get", team.path, token=root).returncode == 0
    done = team.server.cli("kv", "get", "-wrap-ttl=1m", team.path, token=root)
    assert (done.returncode, done.stderr) == (0, "") and "wrapping_token:" in done.stdout


# These never end, need no token, or name other machines and programs.
NOT_WALKED = re.compile(r"coffer (server|login|debug|run|ssh|operator (site|setup|diagnose|raft join|init|unseal|repair-log))\b")
EXAMPLE_FILES = {"policy.json": "{}", "password.txt": "x", ".env": "A=b", "shop.hcl": 'path "a" { capabilities = ["read"] }',
                 "aws-dynamic-read.hcl": 'path "a" { capabilities = ["read"] }', "orders.key": "A" * 43 + "=",
                 "orders-2.key": "A" * 43 + "="}


def test_no_command_succeeds_while_its_request_is_pending(server: Node, office: Office, tmp_path: pathlib.Path,
                                                          monkeypatch: pytest.MonkeyPatch) -> None:
    """Runs the examples of every command's help, under a policy that controls all paths."""
    for name, text in EXAMPLE_FILES.items():
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    for engine in ("aws", "pki", "ssh", "transit"):
        server.root.write(f"sys/mounts/{engine}", type=engine).ok()
    server.root.write("sys/auth/approle", type="approle").ok()
    walker = office.person("walker", controlled("*", EVERYTHING), token_policies="walker", token_no_default_policy=True)
    examples = set(re.findall(r"^\$ (coffer .*)", (settings.TOP / "docs/reference/commands.md").read_text(), re.MULTILINE))
    were_held = []
    for example in sorted(example for example in examples if not NOT_WALKED.match(example)):
        done = server.cli(*shlex.split(example)[1:], token=walker.client.token, stdin="", env={"PATH": str(tmp_path)})
        pending = list(walker.inbox())
        said = f"{example}\n{done.stdout}{done.stderr}"
        if pending:
            assert len(pending) == 1 and done.returncode != 0 and "Success" not in said, said
            assert f"coffer approval approve {pending[0]}" in done.stderr and "coffer unwrap" in done.stderr, said
            server.root.write("auth/token/revoke-accessor", accessor=pending[0]).ok()
            were_held.append(example)
    assert len(were_held) > 110, "the other examples are refused, or need no approval"


@pytest.mark.parametrize("line", ["run -secret={0} -- echo started", "run -wait 5s -secret={0} -- echo started",
                                  "kv cp {0} {0}-copy", "kv patch -method=rw {0} a=b"])
def test_a_command_that_unwrap_could_not_complete_asks_nobody_in_a_script(team: Team, line: str) -> None:
    done = team.cli(team.ann, *line.format(team.path).split())
    assert (done.returncode, done.stdout) == (2, "") and "needs approval by" in done.stderr and not team.ann.inbox()


def answered(team: Team, answer: Callable[[], object], *words: str) -> subprocess.CompletedProcess:
    """Runs a command of Ann's without a terminal, while `answer` deals with its request."""
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(team.cli, team.ann, *words, CI="true")
        answer()
        return running.result()


@pytest.mark.parametrize("line", ["kv get -wait -field=password {0}", "run -wait -secret={0} -- printenv password",
                                  "run -secret={0} -wait=5s -wait-for-approval printenv password"])
def test_with_wait_a_script_gets_only_the_response_on_standard_output(team: Team, line: str) -> None:
    done = answered(team, team.approve, *line.format(team.path).split())
    assert (done.returncode, done.stdout.strip()) == (0, "s3cret") and "coffer approval approve" in done.stderr, done.stderr
    assert "coffer unwrap" not in done.stderr, "the wrapping token must stay out of the job's log"


def test_with_wait_a_denial_gives_status_2_and_unwrap_waits_too(team: Team) -> None:
    done = answered(team, lambda: team.bob.deny(team.pending(), "no").ok(), "read", "-wait", "-format=json", team.api_path)
    assert (done.returncode, done.stdout) == (2, "") and "has denied the request: no" in done.stderr
    done = answered(team, team.approve, "unwrap", "-wait", held(team.ann.client.read(team.api_path)).token)
    assert done.returncode == 0 and "s3cret" in done.stdout


def test_a_request_that_nobody_can_approve_prints_a_warning(team: Team) -> None:
    assert "Warning" not in team.cli(team.ann, "read", team.api_path).stderr
    team.office.set_policy(team.ann.name, controlled(team.api_path, "read", factor("securty")))
    assert 'cannot be approved yet: the factor "securty"' in team.cli(team.ann, "read", team.api_path).stderr


def test_a_request_that_fails_after_its_approval_says_that_it_needs_a_new_one(team: Team) -> None:
    request = held(team.ann.client.write(team.api_path, data={}, options={"cas": 7}))
    assert "new approval" not in team.cli(team.ann, "unwrap", request.token).stderr
    team.approve()
    for done in team.cli(team.ann, "unwrap", request.token), answered(team, team.approve, "kv", "put", "-wait", "-cas=7", team.path, "a=b"):
        assert done.returncode == 2 and "check-and-set" in done.stderr and "needs a new approval" in done.stderr


@pytest.mark.exhaustive
def test_unwrap_says_that_an_outage_of_aws_has_used_up_the_approval(team: Team, unique: str) -> None:
    root, nowhere = team.server.root, "http://127.0.0.1:1"
    root.write(f"sys/mounts/{unique}", type="aws").ok()
    root.write(f"{unique}/config/root", access_key="AKIAX", secret_key="s", iam_endpoint=nowhere, sts_endpoint=nowhere, max_retries=0).ok()
    root.write(f"{unique}/roles/a", credential_type="assumed_role", role_arns="arn:aws:iam::123456789012:role/a").ok()
    team.office.set_policy(team.ann.name, controlled(f"{unique}/creds/a", "read", factor(unique)))
    request = held(team.ann.client.read(f"{unique}/creds/a"))
    team.approve()
    done = team.cli(team.ann, "unwrap", request.token)
    assert done.returncode == 2 and "Code: 502" in done.stderr and "needs a new approval" in done.stderr, done.stderr


def test_an_approver_without_the_rule_is_told_that_parameters_are_hidden(team: Team, unique: str) -> None:
    request = held(team.ann.client.write(team.api_path, data={"password": "new"}))
    shown = team.cli(team.office.person(f"eve-{unique}", groups=unique, token_policies="default"), "approval", "show", request.accessor).stdout
    assert "sys/control-group/request" in shown and "password" not in shown and "waits for you" not in shown


@pytest.mark.parametrize("line", ["kv patch {0} a=b", "kv rollback -wait -version=1 {0}", "kv cp -wait {0} {0}-copy", "kv edit -wait {0}"])
def test_a_command_that_writes_a_whole_secret_shows_an_approver_no_stored_value(team: Team, unique: str, line: str) -> None:
    def look_and_deny() -> None:
        request = team.pending()
        shown.append(team.cli(team.bob, "approval", "show", request.accessor).stdout)
        team.bob.deny(request).ok()

    shown: list[str] = []
    team.office.set_policy(team.ann.name, controlled(f"{team.api_path}*", "create read update", factor(unique, controls="create update")))
    with ThreadPoolExecutor() as pool:
        looking = pool.submit(look_and_deny)
        team.cli(team.ann, *line.format(team.path).split(), VISUAL="sed -i '1c a: b'")
        looking.result()
    assert f'"password": "{HIDDEN}"' in shown[0] and "s3cret" not in shown[0]


# ---- On a terminal ----

@pytest.mark.sanitized
def test_a_command_names_the_approvers_waits_and_prints_the_response(team: Team) -> None:
    with team.terminal(team.ann, "kv", "get", "-field=password", team.path) as terminal:
        terminal.wait_for("Approvals: 0 of 1 for security")
        assert word_after("approval approve", terminal.text()) == team.pending().accessor and "unwrap" not in terminal.text()
        team.approve()
        code, text = terminal.finish()
    assert code == 0 and text.endswith(f"Approvals: 1 of 1 for security ({team.bob.name})\n\ns3cret\n")


def test_waiting_keeps_the_wrap_ttl_and_spends_no_use_of_the_token(team: Team) -> None:
    team.office.admin.write(f"auth/people/users/{team.ann.name}", token_num_uses=3).ok()
    team.ann.client = team.office.log_in(team.ann.name)
    with team.terminal(team.ann, "read", "-wrap-ttl=1m", "-field=wrapping_token", team.api_path) as terminal:
        terminal.wait_for("Approvals: 0")
        team.approve()
        code, text = terminal.finish()
    assert code == 0 and "s3cret" in team.server.cli("unwrap", text.split()[-1]).stdout
    team.ann.client.read("auth/token/lookup-self").ok(200)


def test_a_denial_ends_the_command_without_a_second_request(team: Team) -> None:
    with team.terminal(team.ann, "kv", "patch", team.path, "password=new") as terminal:
        assert team.cli(team.bob, "approval", "deny", "-reason=not today", team.pending().accessor).returncode == 0
        code, text = terminal.finish()
    assert code == 2 and text.endswith(f"{team.bob.name} has denied the request: not today\n")
    assert [request["state"] for request in team.ann.inbox().values()] == ["denied"]


def test_the_command_tells_expiry_from_cancellation(team: Team) -> None:
    with team.terminal(team.ann, "read", team.api_path) as terminal:
        team.server.root.write("auth/token/revoke-accessor", accessor=team.pending().accessor).ok()
        code, text = terminal.finish()
    assert code == 2 and "was cancelled" in text
    team.office.set_policy(team.ann.name, controlled(team.api_path, group='ttl = "1s"'))
    with team.terminal(team.ann, "read", team.api_path) as terminal:
        code, text = terminal.finish()
    assert code == 2 and "has expired" in text


@pytest.mark.sanitized
def test_after_ctrl_c_the_request_stays_pending_and_unwrap_waits_for_it(team: Team) -> None:
    with team.terminal(team.ann, "kv", "put", team.path, "password=new") as terminal:
        terminal.wait_for("Approvals: 0")
        terminal.interrupt()
        code, text = terminal.finish()
    assert code == 2 and "still pending" in text and "Success" not in text
    assert team.cli(team.ann, "approval", "deny", word_after("approval deny", text)).returncode == 0

    with team.terminal(team.ann, "unwrap", held(team.ann.client.read(team.api_path)).token) as terminal:
        terminal.wait_for(f"{team.api_path} needs approval by(.|\n)*Approvals: 0")
        team.approve()
        code, text = terminal.finish()
    assert code == 0 and "s3cret" in text


@pytest.mark.parametrize(("place", "status", "words"), [("approval.before_spend", 0, "Success!"),
                                                        ("approval.after_spend", 2, "may have been executed")])
def test_an_unwrap_without_a_response_is_repeated_or_reported_as_unclear(nodes: _Nodes, place: str, status: int, words: str) -> None:
    node = nodes.node(env=holdable(place))
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok()
    office = Office(node.root)
    ann, bob = office.person("ann", controlled("kv/a", "create")), office.person("bob", groups="security")
    with Terminal(node, "write", "kv/a", "b=c", token=ann.client.token) as terminal:
        with Hold(node, place) as hold:
            bob.approve(Held("", wait_for("a request is held", lambda: list(bob.inbox()))[0], 0)).ok(200)
            hold.wait()
            node.kill()
        node.start()
        node.unseal()
        code, text = terminal.finish()
    assert code == status and words in text, text
    node.root.read("kv/a").ok(200 if status == 0 else 404)


@pytest.mark.exhaustive
def test_a_token_of_a_parent_namespace_waits_there(team: Team, unique: str) -> None:
    team.server.root.write(f"sys/namespaces/{unique}").ok()
    team.office.set_policy(team.ann.name, controlled(f"{unique}/sys/mounts", "read", factor(unique)))
    with team.terminal(team.ann, "secrets", "list", f"-namespace={unique}") as terminal:
        terminal.wait_for("Approvals: 0")
        assert team.cli(team.bob, "approval", "approve", word_after("approval approve", terminal.text())).returncode == 0
        code, text = terminal.finish()
    assert code == 0 and "ns_cubbyhole" in text, text


def test_run_starts_its_program_only_after_approval(team: Team) -> None:
    words = ("run", f"-secret={team.path}", "--", "sh", "-c", "echo started with $password")
    with team.terminal(team.ann, *words) as terminal:
        terminal.wait_for("Approvals: 0")
        terminal.interrupt()
        code, text = terminal.finish()
    assert code != 0 and "started" not in text
    team.bob.deny(team.pending()).ok()
    with team.terminal(team.ann, *words) as terminal:
        team.approve()
        code, text = terminal.finish()
    assert code == 0 and text.endswith("started with s3cret\n")


def test_aws_credentials_serves_scripts_the_key_that_was_approved_on_a_terminal(team: Team, moto: Moto, unique: str) -> None:
    root = team.server.root
    root.write(f"sys/mounts/{unique}", type="aws").ok()
    root.write(f"{unique}/config/root", **moto.root_config()).ok()
    root.write(f"{unique}/roles/admin", credential_type="iam_user",
               policy_document='{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}').ok()
    team.office.set_policy(team.ann.name, controlled(f"{unique}/creds/admin", "read", factor(unique)))
    words = ("aws-credentials", "-iam-wait=0", f"{unique}/creds/admin")
    done = team.cli(team.ann, *words)
    assert (done.returncode, done.stdout) == (2, "") and "at a terminal" in done.stderr and not team.ann.inbox()
    with team.terminal(team.ann, *words) as terminal:
        team.approve()
        code, text = terminal.finish()
    assert code == 0 and json.loads(team.cli(team.ann, *words).stdout)["AccessKeyId"] in text and len(moto.users()) == 1


@pytest.mark.exhaustive
def test_kv_edit_needs_one_approval_to_read_and_one_to_write(team: Team) -> None:
    with team.terminal(team.ann, "kv", "edit", team.path, VISUAL="sed -i s/s3cret/new/") as terminal:
        team.approve()
        team.approve()
        code, text = terminal.finish()
    assert code == 0 and team.stored() == {"password": "new"}, text


# ---- Approvers ----

def test_an_approver_on_a_terminal_sees_the_request_before_agreeing(team: Team) -> None:
    request = held(team.ann.client.read(team.api_path))
    for answer, status, state in (("n", 1, "pending"), ("y", 0, "approved")):
        with team.terminal(team.bob, "approval", "approve", request.accessor) as terminal:
            terminal.wait_for(rf"read {team.api_path}(.|\n)*\[y/N\]")
            terminal.type(f"{answer}\n")
            assert terminal.finish()[0] == status
        assert team.ann.inbox()[request.accessor]["state"] == state


def test_an_approval_that_does_not_count_is_an_error(team: Team, unique: str) -> None:
    request = held(team.ann.client.read(team.api_path))
    for person, error in ((team.ann, "token owner cannot be approver"), (team.office.person(f"eve-{unique}"), "none of the groups")):
        done = team.cli(person, "approval", "approve", request.accessor)
        assert (done.returncode, done.stdout) == (2, "") and error in done.stderr


@pytest.mark.sanitized
def test_a_requesters_text_reaches_the_approver_without_control_characters(team: Team) -> None:
    hostile = "a\x1b[2J\r\n\x08\x7f\x9b\u202e\u200b\U000e0041é"
    body = {"data": {hostile: [hostile]}}
    team.office.admin.write(f"identity/entity/id/{team.ann.entity_id}", name="ann\u202e\nState approved")  # if the server allows it
    team.office.set_policy(team.bob.name, f'path "{team.api_path}" {{ capabilities = ["read"] }}')
    request = held(team.ann.client.write(team.api_path, **body))
    for form in ("table", "json", "yaml"):
        shown, listed = (team.cli(team.bob, "approval", words[0], f"-format={form}", *words[1:]).stdout
                         for words in (["show", request.accessor], ["list"]))
        assert request.accessor in listed and (shown + listed).replace("\n", "").isprintable() and "\nState approved" not in shown + listed
        parameters = json.loads(shown.partition("Parameters:")[2]) if form == "table" else json.loads(shown)["request_data"]
        assert parameters == body
    refused = team.cli(team.ann, "read", f"-reason={hostile}", team.api_path)
    assert refused.returncode == 2 and "one line" in refused.stderr


def test_tab_completes_the_requests_that_wait_and_makes_none(team: Team) -> None:
    def offered(person: Person, line: str) -> list[str]:
        return team.cli(person, COMP_LINE=line, COMP_POINT=str(len(line))).stdout.split()
    team.office.set_policy(team.ann.name, controlled("secret/*", EVERYTHING, factor(team.path.removeprefix("secret/"))))
    offered(team.ann, "coffer kv get secret/")
    assert not team.ann.inbox()
    request = held(team.ann.client.read(team.api_path))
    assert offered(team.bob, "coffer approval approve ") == offered(team.ann, "coffer approval deny ") == [request.accessor]
    assert request.accessor not in offered(team.ann, "coffer approval approve ")


# ---- Reports ----

def test_audit_reports_count_the_executed_request_and_not_the_held_one(team: Team, root: Client) -> None:
    def search(*words: str) -> str:
        done = team.server.cli("audit", "search", *words, team.server.audit_file, token=root.token)
        assert done.stdout, done.stderr
        return done.stdout

    def to_rotate(person: Person) -> list[str]:
        return [secret["path"] for secret in json.loads(search(f"-entity={person.entity_id}", "-to-rotate", "-format=json"))["secrets"]]
    request = held(team.ann.client.read(team.api_path))
    assert "(held for approval)" in search(f"-path={team.path}")
    assert "1 read, held for approval" in search(f"-entity={team.ann.entity_id}", "-to-rotate")
    team.approve()
    assert to_rotate(team.ann) == to_rotate(team.bob) == [] and team.path in search("-unused=secret/")
    assert team.cli(team.bob, "unwrap", request.token).returncode == 0
    assert to_rotate(team.ann) == to_rotate(team.bob) == [team.path] and team.path not in search("-unused=secret/")
    assert f"(approved by {team.bob.name})" in search(f"-entity={team.bob.entity_id}", f"-path={team.path}")
    assert team.path in search(f"-value={team.bob.client.token}", "-to-rotate")


def test_a_credential_that_another_person_collected_is_reported_as_outliving_their_token(team: Team, root: Client) -> None:
    team.office.set_policy(team.ann.name, controlled("auth/token/create", "update", factor(team.path.removeprefix("secret/"))))
    request = held(team.ann.client.write("auth/token/create"))
    team.approve()
    assert team.cli(team.bob, "unwrap", request.token).returncode == 0
    done = team.server.cli("audit", "search", f"-entity={team.bob.entity_id}", "-to-rotate", "-format=json", team.server.audit_file,
                           token=root.token)
    assert [(row["path"], row["type"]) for row in json.loads(done.stdout)["independent"]] == [("auth/token/create", "token")]


def test_questions_about_access_name_the_approvers(team: Team, root: Client, unique: str) -> None:
    def policy(*words: str, stdin: str = "") -> str:
        return team.server.cli("policy", *words, token=root.token, stdin=stdin).stdout
    verdict = f"after approval by 1 of {unique}"
    assert re.match(f"Needs approval .*{verdict}\n", team.cli(team.ann, "policy", "explain", "read", team.api_path).stdout)
    assert "after approval by" in " ".join(team.cli(team.ann, "token", "capabilities", team.api_path).stderr.split())
    assert re.search(f"{team.ann.name} .*{verdict}\n", policy("who-can", "read", team.api_path))
    free = f'path "{team.api_path}*" {{ capabilities = ["read"] }}'
    assert f"read without approval; until now {verdict}\n" in policy("diff", team.ann.name, "-", stdin=free)
    assert "read after approval by 1 of security\n" in policy("diff", team.ann.name, "-", stdin=controlled("secret/data/other"))
