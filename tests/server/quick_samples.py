# SPDX-License-Identifier: Apache-2.0
"""The input of test_quick.py. Of these tests, only those with `light` in their IDs belong in the quick run."""
import os
from typing import Any

import pytest

from lib import databases
from lib.certs import Authority
from lib.databases import KINDS, PASSWORD
from lib.process import Process

guard = pytest.mark.guard


def start_database() -> databases.Database:
    return databases.PostgreSQL()


@pytest.fixture
def database() -> databases.Database:
    return start_database()


@pytest.fixture
def users(database: databases.Database) -> list[str]:
    return list(database.users())


@guard
def test_light_with_a_server(server: Any) -> None:
    assert server.root.token != PASSWORD


@guard
def test_light_with_a_bare_path() -> None:
    assert os.listdir(os.environ["PATH"]) == ["openssl"]


@guard
@pytest.mark.parametrize("kind", [pytest.param(Authority, id="light"), *KINDS])
def test_parameter(kind: type) -> None:
    assert kind


@guard
@pytest.mark.parametrize("mark", ["light", *(pytest.param(name, marks=getattr(pytest.mark, name))
                                             for name in ("heavy", "exhaustive", "long", "needs_root", "upgrades"))])
def test_marker(mark: str) -> None:
    assert mark


@guard
def test_fixture_of_a_fixture(users: list[str]) -> None:
    assert users


@guard
def test_list_in_a_nested_function() -> None:
    assert all(KINDS[number]() for number in range(2))


@guard
def test_method(nodes: Any) -> None:
    assert nodes.production()


def test_no_guarantee() -> None:
    assert os.sep


@guard
def test_light_but_for_a_hidden_program(tmp_path: Any) -> None:
    assert Process(["true"], tmp_path / "log").wait() == 0
