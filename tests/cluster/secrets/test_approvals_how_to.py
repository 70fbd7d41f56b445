# SPDX-License-Identifier: Apache-2.0
"""The how-to on approvals, word for word, on three audited nodes: in a namespace, through a standby, and across a change of leader."""
import json
import pathlib
import re
from dataclasses import dataclass

import pytest

from lib.manual import (  # noqa: F401 (fixture)
    HOW_TO,
    Example,
    blocks_of,
    ends_as,
    examples_of,
    place,
    prerequisites_of,
    run,
    session_env,
    with_moto,
)
from lib.moto import Moto
from lib.node import Node
from lib.production import NAMESPACE, Production
from lib.terminal import ProgramTerminal

pytestmark = pytest.mark.coffer_only

PAGE = HOW_TO / "approvals.md"


@dataclass
class Reader:
    """Types the page's blocks. Shell variables are kept from one block to the next."""
    production: Production
    place: pathlib.Path
    request: pytest.FixtureRequest

    def env(self, node: Node) -> dict[str, str]:
        return session_env(self.place, None) | {"VAULT_ADDR": node.address, "VAULT_CACERT": str(node.authority.ca_file),
                                                "VAULT_NAMESPACE": NAMESPACE, "VAULT_TOKEN": self.production.admin.token}

    def script(self, text: str) -> str:
        variables = self.place / "variables"
        variables.touch()
        return f"set -aeu\n. {variables}\n{text}\nexport -p | grep -v ' VAULT_' >{variables}"

    def follow(self, *examples: Example) -> str:
        """Runs each at a standby, and returns the output of the last."""
        for example in examples:
            script = self.script(with_moto(example.text, PAGE, self.request))
            output, errors, code = run(script, self.place, self.env(self.production.cluster.standbys()[0]))
            assert code == 0 and (not example.shown or ends_as(example.shown, output)), f"line {example.line}:\n{output}{errors}"
        return output


@pytest.fixture
def reader(production: Production, place: pathlib.Path, request: pytest.FixtureRequest) -> Reader:  # noqa: F811
    reader = Reader(production, place, request)
    reader.follow(*prerequisites_of(PAGE))
    return reader


def key_ids(moto: Moto) -> list[str]:
    return [key["AccessKeyId"] for user in moto.users() for key in moto.iam.list_access_keys(UserName=user)["AccessKeyMetadata"]]


def test_an_approval_outlives_the_leader_and_creates_exactly_one_iam_user(reader: Reader, production: Production, moto: Moto) -> None:
    *until_approved, collect, review = examples_of(PAGE)
    reader.follow(*until_approved)
    assert not moto.users()
    production.cluster.wait_leader(other_than=production.cluster.kill_leader())

    key_id = reader.follow(collect)
    _, errors, code = run(reader.script(collect.text), reader.place, reader.env(production.cluster.standbys()[0]))
    assert code == 2 and "wrapping token is not valid" in errors
    assert len(moto.users()) == 1 and key_ids(moto) == [key_id]
    assert re.search(r"ann .*aws/creds/admin, after approval by 2 of on-call", reader.follow(review))

    [executed] = [entry for entry in production.audit_entries() if entry.get("response", {}).get("secret")]
    approval = executed["auth"]["approval"]
    assert (executed["request"]["namespace"]["path"], executed["request"]["path"]) == (f"{NAMESPACE}/", "aws/creds/admin")
    assert (approval["requester"]["entity_name"], approval["reason"]) == ("ann", "restore the database")
    assert [approver["entity_name"] for approver in approval["approvers"]] == ["bob", "carol"]
    assert approval["unwrapped_by"]["entity_id"] == approval["requester"]["entity_id"]


def test_a_waiting_command_prints_the_key_although_its_node_was_killed(reader: Reader, production: Production, moto: Moto) -> None:
    role, people, _, inbox, approve, *_ = examples_of(PAGE)
    ask, shown = next((block["text"], after["text"]) for (_, block), (_, after) in zip(blocks_of(PAGE), blocks_of(PAGE)[1:]) if block["why"])
    reader.follow(role, people)
    typed = f". {reader.place}/variables; exec env {ask}"
    with ProgramTerminal(["sh", "-c", typed], reader.env(production.cluster.wait_leader())) as terminal:
        terminal.wait_for("0 of 2 .*\n")
        assert ends_as(shown.replace("approve …", f"approve -namespace={NAMESPACE} …"), terminal.text())
        accessor = re.search(r"approval approve \S+ (\S+)", terminal.text())[1]
        (reader.place / "home/request.json").write_text(json.dumps({"wrap_info": {"accessor": accessor}}))
        production.cluster.wait_leader(other_than=production.cluster.kill_leader())
        reader.follow(inbox, approve)
        code, text = terminal.finish()
    assert code == 0 and key_ids(moto) == re.findall(r"^access_key +(\S+)", text, re.MULTILINE) != [], text
