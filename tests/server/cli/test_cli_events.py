# SPDX-License-Identifier: Apache-2.0
"""`coffer events subscribe`, and `coffer run -on-change`."""
import contextlib
import json
import pathlib
import signal
import subprocess
from collections.abc import Iterator

import pytest

from lib import settings
from lib.client import Client
from lib.cluster import Cluster
from lib.databases import PASSWORD, PostgreSQL
from lib.events import last_event_id, subscribe_rule
from lib.node import Node
from lib.process import BUG, wait_for
from lib.production import Production
from lib.remount import move_mount
from lib.running import Run, client_env

pytestmark = pytest.mark.coffer_only

Env = dict[str, str]
SUBSCRIBE = 'path "sys/events/subscribe/*" { capabilities = ["read"] }\n'
ANNOUNCE = ("sh", "-c", "echo $KEY$DB_PASSWORD; exec sh")


class App:
    """A kv mount with the secret "app", and a policy that allows subscribing to its events."""

    def __init__(self, root: Client, name: str, version: int = 2) -> None:
        self.root, self.name, self.version, self.option = root, name, version, f"-env=KEY=coffer://{name}/app#KEY"
        self.path = f"{name}/data/app" if version == 2 else f"{name}/app"
        root.write(f"sys/mounts/{name}", type="kv", options={"version": str(version)}).ok()
        self.put(KEY="first")
        self.allow(f'{SUBSCRIBE}path "{name}/*" {{\ncapabilities = ["read", "subscribe"]\nsubscribe_event_types = ["*"]\n}}')

    def put(self, **data: str) -> None:
        self.root.write(self.path, **({"data": data} if self.version == 2 else data)).ok()

    def allow(self, policy: str) -> None:
        self.root.write(f"sys/policies/acl/{self.name}", policy=policy).ok()

    def token(self) -> str:
        return self.root.write("auth/token/create", policies=[self.name]).auth["client_token"]


@pytest.fixture
def app(root: Client, unique: str) -> App:
    return App(root, unique)


@pytest.fixture
def env(server: Node, app: App, tmp_path: pathlib.Path) -> Env:
    return client_env(server, tmp_path, app.token())


def coffer(env: Env, *words: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([settings.coffer_bin(), *words], env=env, capture_output=True, text=True, timeout=60, check=False)
    assert not BUG.search(done.stderr), done.stderr
    return done


# ---- coffer events subscribe ----

class Follower:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    def version(self) -> int:
        assert self.process.stdout is not None
        return int(json.loads(self.process.stdout.readline())["data"]["event"]["metadata"]["current_version"])

    def end(self) -> tuple[int, str]:
        output, errors = self.process.communicate(timeout=30 * settings.PATIENCE)
        assert output == "" and not BUG.search(errors), errors
        return self.process.returncode, errors


@contextlib.contextmanager
def following(env: Env, after: str) -> Iterator[Follower]:
    with subprocess.Popen([settings.coffer_bin(), "events", "subscribe", f"-after={after}", "kv-v2/data-write"], env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield Follower(process)
        finally:
            process.kill()


@pytest.mark.sanitized
def test_it_prints_a_line_for_each_event_of_its_namespaces_and_filter_until_the_timeout(
        server: Node, root: Client, unique: str, tmp_path: pathlib.Path) -> None:
    start = last_event_id(server.root)
    for name in "abc":
        root.write(f"sys/namespaces/{unique}{name}").ok()
        App(root.within(f"{unique}{name}"), "kv").root.delete("kv/data/app").ok()
    done = coffer(client_env(server, tmp_path, server.keys.root_token), "events", "subscribe", f"-after={start}", "-timeout=2s",
                  f"-namespaces={unique}a,{unique}c", "-filter=data_path == kv/data/app", "kv*")
    assert (done.returncode, done.stderr) == (0, "")
    assert [json.loads(line)["data"]["namespace"] for line in done.stdout.splitlines()] == [f"{unique}a/", f"{unique}c/"]


@pytest.mark.sanitized
def test_a_refusal_ends_it_with_the_reason(app: App, env: Env) -> None:
    done = coffer(env, "events", "subscribe", "-filter=path == a", "kv*")
    assert done.returncode == 2 and "invalid filter at byte 1" in done.stderr
    app.allow(SUBSCRIBE)
    done = coffer(env, "events", "subscribe", "kv*")
    assert done.returncode == 2 and "no event could reach this token" in done.stderr and 'add "subscribe"' in done.stderr
    app.allow('path "other" { capabilities = ["read"] }')
    done = coffer(env, "events", "subscribe", "kv*")
    assert done.returncode == 2 and "permission denied" in done.stderr
    assert 'path "sys/events/subscribe/kv*"' in coffer(env, "events", "subscribe", "-output-policy", "kv*").stdout


def test_it_warns_of_a_disabled_mount_and_goes_on(server: Node, app: App, env: Env) -> None:
    with following(env, last_event_id(server.root)) as follower:
        app.put(KEY="second")
        assert follower.version() == 2
        app.root.delete(f"sys/mounts/{app.name}").ok()
        App(app.root, app.name)
        assert follower.version() == 1
        follower.process.terminate()
        assert "changed without events" in follower.end()[1]


def test_it_goes_on_past_a_mount_that_was_disabled_before_it_started_or_is_moved(
        shared_production: Production, unique: str, tmp_path: pathlib.Path) -> None:
    admin = shared_production.admin
    app, start = App(admin, unique), last_event_id(admin)
    app.allow(SUBSCRIBE + subscribe_rule(f"{unique}*"))
    for name in "disabled", "moved":
        admin.write(f"sys/mounts/{unique}-{name}", type="kv-v2").ok()
    admin.delete(f"sys/mounts/{unique}-disabled").ok()
    app.put(KEY="replayed")
    env = client_env(shared_production.cluster.standbys()[0], tmp_path, app.token()) | {"VAULT_NAMESPACE": "company/team"}
    with following(env, start) as follower:
        assert follower.version() == 2
        move_mount(admin, f"{unique}-moved", f"away-{unique}")
        app.put(KEY="live")
        assert follower.version() == 3
        follower.process.terminate()
        assert follower.end()[1].count("changed without events") == 2


def test_when_its_token_ends_it_says_where_to_resume(server: Node, app: App, env: Env) -> None:
    with following(env, last_event_id(server.root)) as follower:
        app.put(KEY="second")
        assert follower.version() == 2
        app.root.write("auth/token/revoke", token=env["VAULT_TOKEN"]).ok()
        status, errors = follower.end()
    assert status == 2 and "permission denied" in errors
    app.put(KEY="third")
    with following(env | {"VAULT_TOKEN": app.token()}, errors.split("-after=")[-1].strip()) as follower:
        assert follower.version() == 3


def test_both_commands_miss_nothing_when_their_node_dies_and_a_restore_is_noticed(cluster: Cluster, tmp_path: pathlib.Path) -> None:
    app, leader = App(cluster.root, "kv"), cluster.wait_leader()
    token = app.token()
    snapshot = cluster.root.request("GET", "sys/storage/raft/snapshot")
    with following(client_env(cluster.standbys()[0], tmp_path, token), last_event_id(cluster.root)) as follower, \
            Run(client_env(leader, tmp_path, token), app.option, "-on-change=restart", program=ANNOUNCE) as run:
        assert run.line() == "first"
        app.put(KEY="second")
        assert (follower.version(), run.line()) == (2, "second")
        for process in (follower.process, run.process):  # pause both, so that they miss the next writes
            process.send_signal(signal.SIGSTOP)
        cluster.kill_leader()
        app.root = cluster.root
        for value in ("third", "fourth"):
            app.put(KEY=value)
        for process in (follower.process, run.process):
            process.send_signal(signal.SIGCONT)
        assert (follower.version(), follower.version(), run.line()) == (3, 4, "fourth")
        cluster.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot.raw, headers={"Content-Type": "application/gzip"}).ok()
        status, errors = follower.end()
        assert status == 2 and "were missed. Subscribe without -after" in errors
        assert (run.line(), run.finish()) == ("first", 0)


# ---- coffer run -on-change ----

@pytest.mark.sanitized
def test_a_program_is_restarted_only_when_what_it_gets_has_changed(app: App, env: Env) -> None:
    with Run(env, app.option, "-on-change=restart", program=ANNOUNCE) as run:
        assert run.line() == "first"
        app.put(OTHER="no KEY")
        wait_for("it warns", lambda: "keeps its old secrets" in run.errors())
        app.root.delete(app.path).ok()
        app.put(KEY="first", OTHER="new")
        app.put(KEY="second")
        assert run.line() == "second"
        assert run.ask("ls -l /proc/$$/fd /proc/$PPID/fd | grep -c socket") == "1"  # only the guardian process's own socket
        assert (run.finish(), run.errors().count("restarting")) == (0, 1)


@pytest.mark.parametrize(("method", "path"), [("DELETE", "{}/data/app"), ("POST", "{}/destroy/app"), ("DELETE", "sys/mounts/{}")])
def test_a_secret_that_is_gone_is_warned_of_with_rights_on_its_data_alone(app: App, env: Env, method: str, path: str) -> None:
    app.allow(f'{SUBSCRIBE}path "{app.path}" {{\ncapabilities = ["read", "subscribe"]\nsubscribe_event_types = ["kv*"]\n}}')
    program = ("sh", "-c", "trap 'cat $KEY; echo' USR1; echo ready; while :; do sleep 0.1; done")
    with Run(env, app.option.replace("-env", "-file"), "-on-change=SIGUSR1", program=program) as run:
        assert run.line() == "ready"
        app.put(KEY="second")  # once the program sees this value, the re-read after subscribing has finished
        assert run.line() == "second"
        app.root.request(method, path.format(app.name), body={"versions": [2]}).ok()
        wait_for("it warns", lambda: "keeps the old value" in run.errors())


def test_run_names_a_rule_for_events_that_is_removed_and_catches_up_once_it_is_back(app: App, env: Env) -> None:
    program = ("sh", "-c", "trap 'cat $KEY; echo' USR1; echo ready; while :; do sleep 0.1; done")
    with Run(env, app.option.replace("-env", "-file"), "-on-change=SIGUSR1", program=program) as run:
        assert run.line() == "ready"
        app.allow(f'{SUBSCRIBE}path "{app.path}" {{ capabilities = ["read"] }}')
        wait_for("it warns", lambda: "no event could reach this token" in run.errors(), timeout=60)
        app.put(KEY="second")
        app.allow(f'{SUBSCRIBE}path "{app.path}" {{ capabilities = ["read"] }}\n{subscribe_rule(app.path)}')
        assert run.line() == "second"


def test_a_program_gets_the_secret_of_a_mount_that_is_moved_into_place(app: App, env: Env) -> None:
    App(app.root, f"{app.name}-new").put(KEY="moved")
    program = ("sh", "-c", "trap 'cat $KEY; echo' USR1; echo ready; while :; do sleep 0.1; done")
    with Run(env, app.option.replace("-env", "-file"), "-on-change=SIGUSR1", program=program) as run:
        assert run.line() == "ready"
        app.put(KEY="second")
        assert run.line() == "second"
        move_mount(app.root, app.name, f"{app.name}-old")
        move_mount(app.root, f"{app.name}-new", app.name)
        assert run.line() == "moved"


@pytest.mark.parametrize("version", [1, 2])
def test_a_signal_follows_the_new_file_also_in_a_namespace_below(server: Node, root: Client, unique: str, tmp_path: pathlib.Path,
                                                                 version: int) -> None:
    root.write(f"sys/namespaces/{unique}").ok()
    app = App(root.within(unique), "kv", version)
    program = ("sh", "-c", "trap 'cat $KEY; echo' USR1; echo ready; while :; do sleep 0.1; done")
    with Run(client_env(server, tmp_path, server.keys.root_token), f"-file=KEY=coffer://{unique}/kv/app#KEY", "-on-change=SIGUSR1",
             program=program) as run:
        assert run.line() == "ready"
        for value in ("second", "third"):  # the first change may be found by the re-read after subscribing, without an event
            app.put(KEY=value)
            assert run.line() == value


def test_a_change_between_the_read_and_the_subscription_is_not_missed(app: App, env: Env) -> None:
    """The program itself changes the secret as its first action, because `coffer run` subscribes only after starting
    the program."""
    program = ("sh", "-c", f"echo $KEY; [ $KEY = second ] || {settings.coffer_bin()} kv put {app.name}/app KEY=second >/dev/null; exec sh")
    with Run(env | {"VAULT_TOKEN": app.root.token}, app.option, "-pass-token", "-on-change=stop", program=program) as run:
        assert (run.line(), run.wait()) == ("first", 2)
        assert "a secret has changed; stopping the program" in run.errors()


def test_a_program_gets_the_new_password_of_a_static_role_and_keeps_its_leased_login(app: App, env: Env, root: Client) -> None:
    with contextlib.closing(PostgreSQL()) as database:
        database.do("CREATE ROLE billing LOGIN")
        mount = f"{app.name}/db"
        root.delete(f"sys/mounts/{app.name}").ok()
        root.write(f"sys/mounts/{mount}", type="database").ok()
        root.write(f"{mount}/config/db", plugin_name=database.plugin, connection_url=database.url, username="admin", password=PASSWORD,
                   allowed_roles="*").ok()
        root.write(f"{mount}/static-roles/billing", db_name="db", username="billing", rotation_period="1h").ok()
        root.write(f"{mount}/roles/app", db_name="db", creation_statements=database.creation).ok()
        with Run(env, f"-secret={mount}/static-creds/billing", f"-env=LEASED=coffer://{mount}/creds/app#username", "-on-change=restart",
                 program=ANNOUNCE) as run:
            passwords, user = {run.line()}, run.ask("echo $LEASED")
            for _ in range(2):
                root.write(f"{mount}/rotate-role/billing").ok()
                passwords.add(password := run.line())
                assert password == root.read(f"{mount}/static-creds/billing").data["password"]
            assert (len(passwords), run.ask("echo $LEASED")) == (3, user) and user in database.users()
            assert run.finish() == 0
        wait_for("the leased user is dropped", lambda: user not in database.users(), every=0.2)


def test_a_token_that_only_watches_is_replaced_without_disturbing_the_program(app: App, env: Env, root: Client) -> None:
    role = f"auth/{app.name}/role/app"
    root.write(f"sys/auth/{app.name}", type="approle").ok()
    root.write(role, token_policies=app.name).ok()
    env |= {"VAULT_TOKEN": "", "COFFER_ROLE_ID": root.read(f"{role}/role-id").data["role_id"],
            "COFFER_SECRET_ID": root.write(f"{role}/secret-id").data["secret_id"]}
    with Run(env, app.option, "-method=approle", f"-login=mount={app.name}", "-on-change=restart", program=ANNOUNCE) as run:
        assert run.line() == "first"
        root.write(f"sys/leases/revoke-prefix/auth/{app.name}").ok()
        wait_for("it has logged in again", lambda: root.list(f"sys/leases/lookup/auth/{app.name}/login").status == 200)
        app.put(KEY="second")
        assert (run.line(), run.errors().count("restarting")) == ("second", 1)
        root.delete(f"sys/auth/{app.name}").ok()
        assert run.wait() == 2 and "its token has expired and cannot be replaced" in run.errors()


@pytest.mark.sanitized
def test_the_policy_that_is_missing_is_printed_and_is_enough(app: App, env: Env) -> None:
    words = ("run", app.option, "-on-change=restart", "--", "echo", "started")
    for rule in ('capabilities = ["read"]', 'capabilities = ["read", "subscribe"]',
                 'capabilities = ["read", "subscribe"]\nsubscribe_event_types = ["kv-v2/data-write"]'):
        app.allow(f'{SUBSCRIBE}path "{app.path}" {{\n{rule}\n}}')
        done = coffer(env, *words)
        assert (done.returncode, done.stdout) == (2, "") and f'path "{app.path}"' in done.stderr and "sys/events" not in done.stderr
    app.allow(f'path "{app.path}" {{ capabilities = ["read"] }}')
    for policy in (coffer(env, *words).stderr.partition("\n")[2], coffer(env, "run", "-output-policy", *words[1:]).stdout):
        app.allow(policy)
        assert coffer(env, *words).stdout == "started\n"


def test_what_cannot_be_followed_is_refused_at_the_start(app: App, env: Env) -> None:
    for options, reason in (((app.option, "-on-change=SIGHUP"), "a signal cannot change"),
                            ((f"-secret={app.name}/app?version=1", "-on-change=restart"), "needs a secret that can change"),
                            ((app.option, "-on-change=reload"), 'invalid value "reload" for flag -on-change')):
        done = coffer(env, "run", *options, "--", "echo", "started")
        assert (done.returncode, done.stdout) == (1, "") and reason in done.stderr
