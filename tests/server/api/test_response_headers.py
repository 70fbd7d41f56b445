# SPDX-License-Identifier: Apache-2.0
"""Headers that the configuration gives to answers, by their status."""
import pytest

HEADERS = '''
  custom_response_headers {
    "default" = { "X-Mine" = ["a", "b"], "Strict-Transport-Security" = ["max-age=5"] }
    "4xx" = { "X-Mine" = ["class"] }
    "404" = { "X-Mine" = ["one"] }
  }'''
WHO = """
enable_response_header_hostname = true
enable_response_header_raft_node_id = true
"""


@pytest.fixture(scope="module")
def node(shared_nodes):
    node = shared_nodes.node(listener_extra=HEADERS, config_extra=WHO)
    node.start()
    return node.ready()


@pytest.mark.parametrize("method,path,status,mine", [
    ("GET", "sys/seal-status", 200, "a; b"),
    ("GET", "cubbyhole/nothing", 404, "one"),
    ("POST", "auth/token/lookup", 403, "class"),
    ("GET", "cubbyhole/%00", 400, "class"),
])
def test_what_is_said_of_fewer_statuses_holds(node, method, path, status, mine):
    answer = node.client("nobody" if status == 403 else node.keys.root_token).request(method, path)
    assert (answer.status, answer.headers["X-Mine"]) == (status, mine)


def test_an_answer_tells_who_gave_it_and_has_no_header_twice(node):
    headers = node.client().read("sys/health").headers
    assert headers["X-Vault-Raft-Node-ID"] == "node1" and headers["X-Vault-Hostname"]
    assert headers["Strict-Transport-Security"] == "max-age=5"


@pytest.mark.coffer_only
@pytest.mark.parametrize("wrong", ['"600" = { "A" = ["b"] }', '"404" = { "A" = "b" }', '"404" = { "A b" = ["c"] }', '"404" = ["a"]'])
def test_a_header_that_is_none_is_refused_at_the_start(nodes, wrong):
    node = nodes.node(listener_extra="custom_response_headers {\n%s\n}" % wrong)
    node.launch()
    assert node.process.proc.wait(timeout=60) != 0
    assert "custom_response_headers" in node.process.tail()
