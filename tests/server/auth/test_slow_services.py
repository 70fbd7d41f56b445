# SPDX-License-Identifier: Apache-2.0
"""Logins whose service is slow, or limits their rate."""
import concurrent.futures
import contextlib
import email.utils
import pathlib
import resource
import select
import socket
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from urllib.parse import urlsplit

import pytest
import requests
from joserfc.jwk import KeySet

from lib.aws_auth import Mount as AwsMount
from lib.certs import Authority
from lib.client import Answer, Client
from lib.company import Signer
from lib.fixtures import _Nodes
from lib.github import ACME, GitHub
from lib.jwt_auth import make_role, new_key, signed
from lib.kubernetes import REVIEWS, Cluster, Request
from lib.moto import Moto
from lib.node import Node
from lib.ocsp import Responder
from lib.process import wait_for
from lib.production import Production
from lib.slapd import PASSWORD, Slapd, settings_for
from lib.strict_iam import StrictIam
from lib.web import Service
from lib.wire import Listener

pytestmark = [pytest.mark.coffer_only, pytest.mark.heavy]

ACTIVE_THREADS = 64  # per thread pool; one mount may use half of them
MANY = 40
BUSY = {"message": "Too many requests, please try again later."}
Login = Callable[[], Answer]


@pytest.fixture(scope="module", autouse=True)
def enough_files() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


class Gate(Listener):
    """A proxy in front of a service. While it is closed, new connections wait. When it is open, they pass a few at a time."""

    def __init__(self, url: str) -> None:
        super().__init__()
        self.behind, self.url = urlsplit(url).port, f"{urlsplit(url).scheme}://127.0.0.1:{self.port}"
        self.arrived: list[object] = []
        self.is_open, self.turn = threading.Event(), threading.Semaphore(4)
        self.is_open.set()

    def handle(self, connection: socket.socket) -> None:
        self.arrived.append(connection)
        self.is_open.wait()
        with self.turn, socket.create_connection(("127.0.0.1", self.behind)) as service:
            other = {service: connection, connection: service}
            while data := (source := select.select(other, [], [])[0][0]).recv(65536):
                other[source].sendall(data)

    @contextlib.contextmanager
    def closed_for(self, call: Callable, times: int) -> Iterator[list[concurrent.futures.Future]]:
        self.is_open.clear()
        self.arrived.clear()
        with concurrent.futures.ThreadPoolExecutor(times) as clients:
            try:
                yield [clients.submit(call) for _ in range(times)]
            finally:
                self.is_open.set()

    def all_at_once(self, call: Callable, times: int = MANY) -> list:
        with self.closed_for(call, times) as results:
            wait_for("all wait at the service", lambda: len(self.arrived) >= times and not any(one.done() for one in results))
        return [result.result() for result in results]


@pytest.fixture
def api() -> Iterator[Cluster]:
    with contextlib.closing(Cluster()) as made:
        yield made


def kubernetes(admin: Client, path: str, api: Cluster, url: str = "") -> Login:
    admin.write(f"sys/auth/{path}", type="kubernetes").ok(204)
    admin.write(f"auth/{path}/config", kubernetes_host=url or api.url, token_reviewer_jwt="reviewer").ok(204)
    admin.write(f"auth/{path}/role/r", bound_service_account_names="web", bound_service_account_namespaces="shop").ok(204)
    pod, jwt = Client(admin.address, admin.ca_file, namespace=admin.namespace), api.token("web")
    return lambda: pod.write(f"auth/{path}/login", role="r", jwt=jwt)


def statuses(answers: list[Answer]) -> set[int]:
    return {answer.status for answer in answers}


# ---- Slow services ----

@pytest.mark.sanitized
def test_many_logins_wait_at_once_are_reviewed_once_and_leave_few_threads(server: Node, root: Client, unique: str, api: Cluster) -> None:
    def login_threads() -> int | None:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return sum(name.read_text() == "login\n" for name in pathlib.Path(f"/proc/{server.process.pid}").glob("task/*/comm"))
        return None
    with Gate(api.url) as gate:
        answers = gate.all_at_once(kubernetes(root, unique, api, gate.url), 80)
    assert len({answer.ok(200).auth["entity_id"] for answer in answers}) == 1
    assert len(api.reviews) == 80
    wait_for("the extra threads have ended", lambda: login_threads() == ACTIVE_THREADS)


def test_many_logins_and_renewals_wait_at_once_in_production(shared_production: Production, unique: str, api: Cluster) -> None:
    admin = shared_production.at_standby(shared_production.admin)
    with Gate(api.url) as gate:
        pods = [admin.within(admin.namespace, answer.ok(200).auth["client_token"])
                for answer in gate.all_at_once(kubernetes(admin, unique, api, gate.url))]
        assert statuses(gate.all_at_once(lambda: pods.pop().write("auth/token/renew-self"))) == {200}


def test_many_ldap_logins_wait_at_once(root: Client, unique: str, authority: Authority) -> None:
    with contextlib.closing(Slapd(authority, ["ann"], {"dev": ["ann"]})) as directory, Gate(directory.tls_url) as gate:
        root.write(f"sys/auth/{unique}", type="ldap").ok(204)
        root.write(f"auth/{unique}/config", **settings_for(directory, url=gate.url, certificate=authority.ca_file.read_text())).ok()
        assert statuses(gate.all_at_once(lambda: root.write(f"auth/{unique}/login/ann", password=PASSWORD))) == {200}


def test_many_github_logins_wait_at_once(root: Client, unique: str) -> None:
    with contextlib.closing(GitHub()) as github, Gate(github.url) as gate:
        github.people["ghp_ann"] = {"login": "ann", "orgs": [ACME], "teams": []}
        root.write(f"sys/auth/{unique}", type="github").ok(204)
        root.write(f"auth/{unique}/config", organization="acme", base_url=gate.url).ok()
        assert statuses(gate.all_at_once(lambda: root.write(f"auth/{unique}/login", token="ghp_ann"))) == {200}


def test_many_aws_logins_wait_at_once(server: Node, unique: str, moto: Moto) -> None:
    mount = AwsMount(server, moto, unique)
    arn, keys = mount.user("ann")
    mount.role(arn).ok(204)
    with Gate(moto.url) as gate:
        mount.configure(sts_endpoint=gate.url)
        assert len({auth["client_token"] for auth in gate.all_at_once(lambda: mount.login(keys))}) == MANY


def test_many_certificates_wait_for_ocsp_at_once(server: Node, root: Client, unique: str, tmp_path: pathlib.Path) -> None:
    company = Signer("Company")
    ann = company.issue("ann")
    files = ann.files(tmp_path)
    with contextlib.closing(Responder(company, good=[ann])) as responder, Gate(responder.url) as gate:
        root.write(f"sys/auth/{unique}", type="cert").ok(204)
        root.write(f"auth/{unique}/certs/c", certificate=company.pem, ocsp_enabled=True, ocsp_servers_override=gate.url).ok()
        answers = gate.all_at_once(lambda: requests.post(f"{server.address}/v1/auth/{unique}/login", cert=files, verify=root.ca_file, timeout=60))
    assert {answer.status_code for answer in answers} == {200}


@pytest.fixture(scope="module")
def small(shared_nodes: _Nodes) -> Node:
    """A node whose backlog holds about 60 logins from one address, and whose open file limit is too low for more threads."""
    node = shared_nodes.node(env={"COFFER_FAILPOINTS": "backlog.small=error"}, launcher=["prlimit", "--nofile=1024"])
    node.start()
    return node.ready()


def test_logins_beyond_the_memory_limit_are_refused_and_another_mount_is_served(small: Node, unique: str, api: Cluster) -> None:
    with Gate(api.url) as gate:
        slow, quick = kubernetes(small.root, unique, api, gate.url), kubernetes(small.root, f"{unique}-2", api)
        with gate.closed_for(slow, 80) as results:
            first = wait_for("one is refused", lambda: [one.result() for one in results if one.done()])[0]
            first.refused(503, "too many logins wait")
            assert first.headers["Retry-After"] == "5"
            quick().ok(200)
            assert len(gate.arrived) <= ACTIVE_THREADS // 2
        assert statuses([result.result() for result in results]) == {200, 503}
        slow().ok(200)


@pytest.mark.sanitized
@pytest.mark.parametrize("path", ["auth/pods/login", "auth/token/renew-self"])
def test_requests_stay_queued_while_many_reviewed_ones_await_their_response(nodes: _Nodes, api: Cluster, tmp_path: pathlib.Path, path: str) -> None:
    hold, n_pods = tmp_path / "hold", 2 * ACTIVE_THREADS
    node = nodes.node(env={"COFFER_FAILPOINTS": f"request.before_answer=hold:{hold}"}, launcher=["prlimit", "--nofile=1024"])
    node.start()
    with Gate(api.url) as gate:
        login = kubernetes(node.ready().root, "pods", api, gate.url)
        pods = [node.client(login().ok(200).auth["client_token"]) for _ in range(n_pods)]
        api.reviews.clear()
        with gate.closed_for(login if path.endswith("login") else lambda: pods.pop().write(path), n_pods) as results:
            wait_for("all have arrived", lambda: node.root.read("sys/in-flight-req").raw.count(path.encode()) == n_pods)
            hold.touch()
            gate.is_open.set()
            wait_for("half are reviewed", lambda: len(api.reviews) >= ACTIVE_THREADS)
            time.sleep(1)
            n_reviewed = len(api.reviews)
            hold.unlink()
    assert n_reviewed <= ACTIVE_THREADS + ACTIVE_THREADS // 2
    assert statuses([result.result() for result in results]) == {200}


@pytest.mark.sanitized
def test_a_renewal_that_conflicts_runs_again_without_blocking_other_clients(server: Node, root: Client, unique: str, api: Cluster) -> None:
    with Gate(api.url) as first, Gate(api.url) as second:
        pod = server.client(kubernetes(root, unique, api, first.url)().ok(200).auth["client_token"])
        second.is_open.clear()
        with first.closed_for(lambda: pod.write("auth/token/renew-self"), MANY) as results:
            wait_for("all wait at the first address", lambda: len(first.arrived) >= MANY)
            root.write(f"auth/{unique}/config", kubernetes_host=second.url, token_reviewer_jwt="reviewer").ok(204)
            first.is_open.set()
            wait_for("all wait at the second address", lambda: len(second.arrived) >= MANY)
            root.read("sys/mounts").ok(200)
            second.is_open.set()
    assert statuses([result.result() for result in results]) == {200}


@pytest.mark.sanitized
def test_logins_that_conflict_do_not_queue_again_behind_later_ones(nodes: _Nodes, api: Cluster) -> None:
    node, n_early, n_late = nodes.node(launcher=["prlimit", "--nofile=1024"]), ACTIVE_THREADS // 2, 2 * ACTIVE_THREADS
    node.start()
    root, late_jwt = node.ready().root, api.token("web")
    with Gate(api.url) as first, Gate(api.url) as second, first.closed_for(kubernetes(root, "pods", api, first.url), n_early) as early:
        wait_for("the early ones have all threads", lambda: len(first.arrived) >= n_early)
        root.write("auth/pods/config", kubernetes_host=second.url, token_reviewer_jwt="reviewer").ok(204)
        with second.closed_for(lambda: node.client(None).write("auth/pods/login", role="r", jwt=late_jwt), n_late) as late:
            wait_for("all have arrived", lambda: root.read("sys/in-flight-req").raw.count(b"auth/pods/login") == n_early + n_late)
            first.is_open.set()
            wait_for("the early ones have left their threads", lambda: len(second.arrived) >= n_early)
    assert statuses([result.result() for result in early + late]) == {200}
    places = [place for place, (_, spec) in enumerate(api.reviews[n_early:]) if spec["token"] != late_jwt]
    assert statistics.median(places) < n_late - n_early


def test_renewals_that_hang_do_not_delay_those_of_another_mount(small: Node, unique: str, api: Cluster) -> None:
    with Gate(api.url) as gate:
        slow, quick = (small.client(kubernetes(small.root, f"{unique}-{n}", api, url)().ok(200).auth["client_token"])
                       for n, url in enumerate((gate.url, api.url)))
        with gate.closed_for(lambda: slow.write("auth/token/renew-self"), MANY) as results:
            wait_for("they have all their threads", lambda: len(gate.arrived) >= ACTIVE_THREADS // 2)
            quick.write("auth/token/renew-self").ok(200)
            assert not any(result.done() for result in results)


# ---- Throttling ----

def throttle(service: Service, path: str, times: int, status: int, retry_after: str | None) -> list[float]:
    """Makes the service refuse the next `times` calls. Returns a list to which the time of each call is appended."""
    serve, calls = service.answers[path], []

    def answer(request: Request) -> tuple:
        calls.append(time.time())
        return serve(request) if len(calls) > times else (status, BUSY, {"Retry-After": retry_after} if retry_after else {})
    service.answers[path] = answer
    return calls


@pytest.mark.parametrize(("status", "retry_after", "pause_s"), [(429, "1", 1), (503, "1", 1), (429, None, 0.1), (429, "soon", 0.1)])
def test_a_throttled_review_is_sent_again_after_the_pause(root: Client, unique: str, api: Cluster, status: int, retry_after: str | None,
                                                          pause_s: float) -> None:
    calls = throttle(api, REVIEWS, 1, status, retry_after)
    kubernetes(root, unique, api)().ok(200)
    assert len(calls) == 2 and calls[1] - calls[0] >= pause_s


@pytest.mark.parametrize(("retry_after", "n_calls"), [("3600", 1), ("9" * 18, 1), (email.utils.formatdate(2**32, usegmt=True), 1), (None, 4)])
def test_a_service_that_keeps_throttling_is_not_taken_for_a_wrong_token(root: Client, unique: str, api: Cluster, retry_after: str | None,
                                                                        n_calls: int) -> None:
    calls = throttle(api, REVIEWS, 100, 429, retry_after)
    kubernetes(root, unique, api)().refused(502, "HTTP status 429")
    assert len(calls) == n_calls


@pytest.mark.sanitized
def test_all_logins_are_served_at_the_rate_that_the_service_admits(root: Client, unique: str, api: Cluster) -> None:
    lock, admitted = threading.Lock(), [0.0] * 5

    def review(request: Request) -> tuple:
        with lock:
            if time.monotonic() - admitted[-5] < 0.25:
                return 429, BUSY, {"Retry-After": "1"}
            admitted.append(time.monotonic())
        return api.review(request)
    api.answers[REVIEWS] = review
    login = kubernetes(root, unique, api)
    with concurrent.futures.ThreadPoolExecutor(60) as pods:
        assert statuses(list(pods.map(lambda _: login(), range(60)))) == {200}
    assert len(api.asked) < 3 * 60


def test_githubs_secondary_rate_limit_is_waited_for(root: Client, unique: str) -> None:
    with contextlib.closing(GitHub()) as github:
        github.people["ghp_ann"] = {"login": "ann", "orgs": [ACME], "teams": []}
        root.write(f"sys/auth/{unique}", type="github").ok(204)
        root.write(f"auth/{unique}/config", organization="acme", base_url=github.url).ok()
        calls = throttle(github, "/user/teams", 1, 403, "1")
        root.write(f"auth/{unique}/login", token="ghp_ann").ok(200)
    assert calls[1] - calls[0] >= 1


def test_a_throttled_fetch_of_jwt_keys_is_sent_again_after_the_pause(root: Client, unique: str) -> None:
    key = new_key()
    with contextlib.closing(Service({"/keys": lambda _: (200, KeySet([key]).as_dict(private=False))})) as issuer:
        calls = throttle(issuer, "/keys", 1, 429, "1")
        root.write(f"sys/auth/{unique}", type="jwt").ok(204)
        root.write(f"auth/{unique}/config", jwks_url=f"{issuer.url}/keys").ok(204)
        make_role(root, f"auth/{unique}")
        root.write(f"auth/{unique}/login", role="r", jwt=signed(key)).ok(200)
    assert calls[1] - calls[0] >= 1


def test_a_throttled_ocsp_query_is_sent_again_after_the_pause(server: Node, root: Client, unique: str, tmp_path: pathlib.Path) -> None:
    company = Signer("Company")
    ann = company.issue("ann")

    def relay(request: Request) -> tuple:
        return 200, requests.post(responder.url, data=request.body, timeout=60).content
    with contextlib.closing(Responder(company, good=[ann])) as responder, contextlib.closing(Service({"/": relay})) as front:
        calls = throttle(front, "/", 1, 429, "1")
        root.write(f"sys/auth/{unique}", type="cert").ok(204)
        root.write(f"auth/{unique}/certs/c", certificate=company.pem, ocsp_enabled=True, ocsp_servers_override=front.url).ok()
        answer = requests.post(f"{server.address}/v1/auth/{unique}/login", cert=ann.files(tmp_path), verify=root.ca_file, timeout=60)
    assert answer.status_code == 200 and calls[1] - calls[0] >= 1


def test_a_login_that_sts_throttles_is_sent_again(server: Node, unique: str, moto: Moto, faulty_moto: StrictIam) -> None:
    mount = AwsMount(server, moto, unique)
    arn, keys = mount.user("ann")
    mount.role(arn).ok(204)
    mount.configure(sts_endpoint=faulty_moto.url)
    faulty_moto.on("GetCallerIdentity", "throttle")
    assert mount.login(keys)["client_token"]
