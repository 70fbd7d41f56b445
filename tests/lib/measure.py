# SPDX-License-Identifier: Apache-2.0
"""Upper bounds on time, memory and CPU depend on the machine and its load, so only `sh tests/bench/run.sh bounds` checks them.

A test that is nothing but such a bound has the marker `measure`. One that also checks behaviour puts it under `if measuring:`.
"""
import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--measure", action="store_true", help="run only the tests that bound time, memory or CPU, with their bounds")


@pytest.fixture
def measuring(request: pytest.FixtureRequest) -> bool:
    return request.config.option.measure


def _is_selected(item: pytest.Function) -> bool:
    return "measuring" in item.fixturenames or bool(item.get_closest_marker("measure")) == item.config.option.measure


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    config.hook.pytest_deselected(items=[item for item in items if not _is_selected(item)])
    items[:] = filter(_is_selected, items)
