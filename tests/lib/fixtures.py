# SPDX-License-Identifier: Apache-2.0
"""The fixtures. What is expensive is shared by the tests of a module; each test works at paths of its own."""
import itertools
import os
import shutil
import subprocess
from collections.abc import Generator, Iterator

import pytest

from . import leaks, released, settings
from .certs import Authority
from .cluster import Cluster
from .moto import Moto
from .node import Bao, Coffer, Node, node_class
from .production import CONFIG, LISTENER, Production
from .strict_iam import StrictIam

_counter = itertools.count(1)


def pytest_runtest_setup(item):
    if settings.SERVER != "coffer" and item.get_closest_marker("coffer_only"):
        pytest.skip("about Coffer alone")
    if item.get_closest_marker("needs_root") and os.geteuid() != 0:
        pytest.skip("needs root")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """A failure shows the end of the servers' logs: a rare one cannot be repeated, and the next run deletes the files."""
    report = yield
    if report.failed:
        for made in (value for value in (item.funcargs or {}).values() if isinstance(value, _Nodes)):
            for log in sorted(made.folder.rglob("server.log")):
                report.sections.append((str(log), "\n".join(log.read_text(errors="replace").splitlines()[-20:])))
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None, None, None]:
    try:
        yield
    finally:
        found = leaks.in_replies()
    assert not found, leaks.describe(found)


@pytest.fixture(scope="module", autouse=True)
def _collecting_secrets() -> Iterator[None]:
    with leaks.collecting():
        yield


def pytest_collection_modifyitems(config, items):
    """The longest begin, and nobody waits for them in the end: each of xdist's workers gets an equal part of the list, and the
    longest are spread over the heads of these parts."""
    workers = getattr(config, "workerinput", {"workercount": 1})["workercount"]
    longest = [item for item in items if item.get_closest_marker("long")]
    others = [item for item in items if item not in longest]
    left, items[:] = len(items), []
    for number in range(workers):
        part = left // (workers - number)
        left -= part
        mine = longest[number::workers]
        more = max(0, part - len(mine))
        items += mine + others[:more]
        del others[:more]
    items += others


@pytest.fixture(scope="session")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("tls"))


class _Nodes:
    """Makes nodes and clusters, and stops them all; a node that crashed, or has logged a secret, fails the test."""

    def __init__(self, folder, authority, request):
        self.folder, self.authority, self.made = folder, authority, []
        self.is_steady = request.node.get_closest_marker("elections") is None

    def _new_folder(self):
        folder = self.folder / f"s{next(_counter)}"
        folder.mkdir()
        return folder

    def node(self, cls=None, **options):
        made = (cls or node_class())(self._new_folder(), self.authority, start=False, **options)
        self.made.append(made)
        return made

    def released(self, release, **options):
        """An active node that runs an earlier release, until its upgrade()."""
        made = self.node(binary=released.binary(release), **options)
        made.start()
        return made.ready()

    def cluster(self, size=3, **options):
        # Registered before it starts: a start that fails must not leave processes behind.
        made = Cluster(self._new_folder(), self.authority, 0, is_steady=self.is_steady, **options)
        self.made.append(made)
        for number in range(1, size + 1):
            made.add_node(f"node{number}")
        return made

    def production(self, config_extra="", listener_extra="", **options):
        made = Production(self.cluster(3, config_extra=CONFIG + config_extra, listener_extra=LISTENER + listener_extra, **options))
        self.made.insert(0, made)  # the load balancer stops first
        return made.ready()

    def _coffers(self) -> list[Node]:
        return [node for made in self.made for node in (made.nodes if isinstance(made, Cluster) else [made]) if isinstance(node, Coffer)]

    def stop(self):
        problems = []
        for made in self.made:
            try:
                made.stop()
            except AssertionError as problem:
                problems.append(str(problem))
        if found := [text for node in self._coffers() for text in leaks.in_files(node.folder)]:
            problems.append(leaks.describe(found))
        assert not problems, "\n\n".join(problems)


@pytest.fixture
def nodes(tmp_path, authority, request):
    """Servers of this test's own: nodes.node() is not started yet, nodes.cluster(3) is."""
    made = _Nodes(tmp_path, authority, request)
    yield made
    made.stop()


@pytest.fixture
def node(nodes):
    """A server of this test's own, started, not initialised."""
    made = nodes.node()
    made.start()
    return made


@pytest.fixture
def cluster(nodes):
    """Three nodes of this test's own, unsealed, all voters; 1 share."""
    return nodes.cluster(3).ready()


@pytest.fixture(scope="module")
def shared_nodes(tmp_path_factory, authority, request):
    made = _Nodes(tmp_path_factory.mktemp("shared"), authority, request)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def server(shared_nodes):
    """One unsealed server for a whole module. Seal it, and the tests after you fail: use `node` for that."""
    made = shared_nodes.node()
    made.start()
    return made.ready()


@pytest.fixture(scope="module")
def uninitialised(shared_nodes: _Nodes) -> Node:
    """One server for a whole module, for requests that must not initialise it."""
    made = shared_nodes.node()
    made.start()
    return made


@pytest.fixture(scope="module")
def shared_cluster(shared_nodes):
    """Three nodes for a whole module; leave them as you found them."""
    return shared_nodes.cluster(3).ready()


@pytest.fixture
def production(nodes):
    """The set-up of lib/production.py, of this test's own."""
    return nodes.production()


@pytest.fixture(scope="module")
def shared_production(shared_nodes):
    """The same for a whole module; each test works at paths of its own."""
    return shared_nodes.production()


@pytest.fixture(scope="module")
def bao(shared_nodes):
    """The real OpenBao, unsealed, for a whole module."""
    made = shared_nodes.node(cls=Bao)
    made.start()
    return made.ready()


@pytest.fixture
def root(server):
    """A client with the root token of `server`."""
    return server.root


@pytest.fixture
def unique():
    """A name that no other test has."""
    return f"t{next(_counter)}"


@pytest.fixture(scope="session")
def _moto(tmp_path_factory):
    made = Moto(tmp_path_factory.mktemp("moto"))
    yield made
    made.stop()


@pytest.fixture
def moto(_moto):
    """A local AWS that checks signatures and policies, empty but for Coffer's own user."""
    with _moto.fresh():
        yield _moto


@pytest.fixture
def iam() -> Iterator[StrictIam]:
    """An IAM of this test's own, without delays. Coffer may do in it what the manual grants."""
    with StrictIam(latency=0, visible_within=0, least_privileges=True) as made:
        yield made


@pytest.fixture
def faulty_moto(moto: Moto) -> Iterator[StrictIam]:
    """Injects faults in front of `moto`."""
    with StrictIam(latency=0, upstream=moto) as made:
        yield made


@pytest.fixture
def redis(tmp_path):
    """A real Redis of this test's own."""
    from .redis import Redis
    made = Redis(tmp_path)
    yield made
    made.close()


@pytest.fixture
def small_disk(tmp_path):
    """A file system of 16 MiB of its own; needs root."""
    folder = tmp_path / "small"
    folder.mkdir()
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", str(folder)], check=False)
    if mounted.returncode != 0:
        pytest.skip("no file system can be mounted here")
    yield folder
    subprocess.run(["umount", "-l", str(folder)], check=False)


@pytest.fixture
def btrfs(tmp_path):
    """A file system of 256 MiB that copies blocks on write; needs root and btrfs-progs."""
    image, folder = tmp_path / "btrfs.img", tmp_path / "btrfs"
    folder.mkdir()
    with open(image, "wb") as file:
        file.truncate(256 << 20)
    made = f"mkfs.btrfs -q {image} && mount -o loop {image} {folder}"
    if not shutil.which("mkfs.btrfs") or subprocess.run(made, shell=True, capture_output=True, check=False).returncode != 0:
        pytest.skip("no btrfs can be mounted here")
    yield folder
    subprocess.run(["umount", "-l", str(folder)], check=False)


@pytest.fixture
def policy_token(server, unique):
    """policy_token('path "x" {…}') is a client whose token has exactly that policy."""
    made = itertools.count(1)

    def make(policy, **options):
        name = f"{unique}-p{next(made)}"
        server.root.write(f"sys/policies/acl/{name}", policy=policy).ok()
        answer = server.root.write("auth/token/create", policies=[name], no_default_policy=True, **options).ok(200)
        return server.client(answer.auth["client_token"])
    return make



@pytest.fixture
def same_namespace_rules(monkeypatch: pytest.MonkeyPatch) -> None:
    """For sites of two releases, which report it if their rules differ: the previous release cannot be told to lend loopback."""
    monkeypatch.setattr(Coffer, "lends_loopback", False)
