# SPDX-License-Identifier: Apache-2.0
"""Chooses the Python tests of the quick run, and gives them the marker `quick`. The other parts of CI select `not quick`.

A test is quick if it is about a guarantee and needs nothing heavy. It is about a guarantee if it is in one of FOLDERS, or is marked
`guard`. It needs whatever its code, its parameters and its fixtures name, directly or through other functions of the tests.
"""
import functools
import inspect
import os
import pathlib
import shutil
import sys
from collections.abc import Iterable, Iterator
from types import CodeType
from typing import Any

import pytest

from . import settings

TESTS = settings.TOP / "tests"
FOLDERS = ("guards", "properties", "server/audit", "server/auth", "server/core", "server/events", "server/namespaces", "server/seal",
           "server/secrets")
HEAVY_MARKERS = {"heavy", "exhaustive", "long", "needs_root", "upgrades"}
# Modules, classes and functions by their full names, and any other name with a dot before it.
HEAVY_NAMES = {
    # Other servers
    "lib.databases", "lib.redis", "lib.slapd.Slapd", "lib.samba", "lib.kerberos", "lib.moto.Moto", "lib.kubernetes_api", "lib.haproxy",
    ".production",
    # OpenBao, and Coffer's releases
    "lib.node.Bao", "lib.settings.bao_bin", ".released",
    # Other programs and libraries
    "plugins.build", "clients.build", "lib.browser", "lib.softhsm", "lib.pgp.Gpg", "lib.acme.run_client", "lib.intruder", "lib.terminal",
    "lib.plugin_programs", "lib.plugin_seal", ".subprocess",
    # Packages that the small venv lacks
    ".boto3", ".botocore", ".zxingcpp", ".openapi_spec_validator",
    # Root
    "lib.own_machine", "lib.addresses", ".geteuid", ".forget_peak", ".find_in_memory", ".open_files",
    # A fixture that is chosen while the test runs
    ".getfixturevalue",
}
PROGRAMS = {"coffer", "openssl"}  # all that a quick test may start


def _names_in(code: CodeType) -> set[str]:
    return set(code.co_names).union(*(_names_in(inner) for inner in code.co_consts if isinstance(inner, CodeType)))


def _is_ours(thing: object) -> bool:
    is_definition = inspect.isclass(thing) or inspect.isfunction(thing)
    return is_definition and str(getattr(inspect.getmodule(thing), "__file__", "")).startswith(str(TESTS))


def _definitions(things: Iterable[Any]) -> Iterator[Any]:
    """The tests' own classes and functions among the things, and in their lists."""
    for thing in things:
        if isinstance(thing, list | tuple):
            yield from _definitions(thing)
        elif callable(thing) and _is_ours(unwrapped := inspect.unwrap(thing)):
            yield unwrapped


def _mentions(definition: Any) -> tuple[set[str], list[Any]]:
    """The names in a class or function, and the global objects that they stand for."""
    own = {definition.__module__, f"{definition.__module__}.{definition.__name__}"}
    if inspect.isclass(definition):
        return own, [*definition.__bases__, definition.__init__]
    names = _names_in(definition.__code__)
    named = [definition.__globals__.get(name) for name in names]
    named += [vars(module).get(name) for module in named if inspect.ismodule(module) for name in names]
    return own | {f".{name}" for name in names}, named


@functools.cache
def _needs(start: Any) -> set[str]:
    """The heavy names that can be reached from a class or function. Of a class's methods, only the constructor counts."""
    names, seen, left = set(), set(), {start}
    while left:
        seen.add(definition := left.pop())
        more, named = _mentions(definition)
        names |= more
        left |= set(_definitions(named)) - seen
    return names & HEAVY_NAMES


def _code_of(item: pytest.Function) -> Iterator[Any]:
    fixtures = [overrides[-1].func for overrides in item._fixtureinfo.name2fixturedefs.values()]
    return _definitions([item.function, *fixtures, *(item.callspec.params.values() if hasattr(item, "callspec") else ())])


@functools.cache
def _has_guards(file: pathlib.Path) -> bool:
    """Also decides which files the quick run collects, so that no test is marked `quick` and then runs nowhere."""
    return _is_in_folders(file) or "pytest.mark.guard" in file.read_text()


def _is_in_folders(file: pathlib.Path) -> bool:
    return any(file.is_relative_to(TESTS / folder) for folder in FOLDERS)


def _is_quick(item: pytest.Function) -> bool:
    markers = {marker.name for marker in item.iter_markers()}
    is_guard = _is_in_folders(item.path) or "guard" in markers and _has_guards(item.path)
    return is_guard and not markers & HEAVY_MARKERS and not any(map(_needs, _code_of(item)))


def _refuse_other_programs(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("subprocess.Popen", "os.system", "ctypes.dlopen") and arguments[0] and os.path.basename(arguments[0]) not in PROGRAMS:
        pytest.fail(f"a quick test uses {arguments[0]}, which not every user has: mark it `heavy`, or add to HEAVY_NAMES in {__file__}")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--quick", action="store_true", help="run only the quick tests, and fail those that need more than they say")


def pytest_ignore_collect(collection_path: pathlib.Path, config: pytest.Config) -> bool | None:
    """Each worker would spend seconds on the other files, and some import what the small venv lacks."""
    return True if config.option.quick and collection_path.match("test_*.py") and not _has_guards(collection_path) else None


@pytest.fixture(scope="session", autouse=True)
def _bare_system(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Hides this machine's other programs from the quick run, so that it fails here if it would on a bare system."""
    if pytestconfig.option.quick:
        folder = tmp_path_factory.mktemp("bin")
        (folder / "openssl").symlink_to(shutil.which("openssl"))
        os.environ["PATH"] = str(folder)  # for the programs that Coffer starts
        sys.addaudithook(_refuse_other_programs)


def pytest_itemcollected(item: pytest.Function) -> None:
    if _is_quick(item):
        item.add_marker("quick")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    if config.option.quick:
        config.hook.pytest_deselected(items=[item for item in items if not item.get_closest_marker("quick")])
        items[:] = [item for item in items if item.get_closest_marker("quick")]
