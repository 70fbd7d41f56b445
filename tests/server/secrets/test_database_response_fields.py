# SPDX-License-Identifier: Apache-2.0
"""response_fields: credentials include the database's address, and real clients can log in with it."""
import contextlib
import json
import pathlib
import subprocess
import urllib.parse
from collections.abc import Iterator
from typing import Any

import pytest

from lib.client import Client
from lib.databases import KINDS, Database
from lib.node import Node
from lib.production import Production
from lib.rotation import Mount
from lib.running import Run, client_env

pytestmark = pytest.mark.coffer_only
AWKWARD = "@/:%#?& +é"
POLICY = "length = 24\n" + "".join(f'rule "charset" {{ charset = "{character}" min-chars = 1 }}\n' for character in AWKWARD)
STATIC = {"db_name": "db", "username": "u", "rotation_period": "1h", "skip_import_rotation": True, "verify_password": False, "password": "a/b"}


@pytest.fixture(scope="module", params=KINDS, ids=lambda kind: kind.__name__)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with contextlib.closing(request.param()) as made:
        yield made


def fields_for(database: Database) -> dict[str, str]:
    scheme, name = ("postgresql", "postgres") if database.kind == "postgresql" else ("mysql", "")
    return {"host": "127.0.0.1", "port": str(database.port), "option": "--password={{ password }}",
            "url": f"{scheme}://{{{{username}}}}:{{{{password}}}}@127.0.0.1:{database.port}/{name}"}


def awkward_mount(client: Client, path: str, database: Database) -> Mount:
    client.write(f"sys/policies/password/{path}", policy=POLICY).ok(204)
    mount = Mount(client, path, database, password_policy=path)
    mount.write("roles/db", response_fields=fields_for(database)).ok(204)
    return mount


def logs_in_as(database: Database, data: dict[str, str]) -> str:
    """Logs in with only the response's data, and returns the user name. The mariadb client takes no URL, so the URL is parsed to
    check that it contains the same password."""
    assert set(AWKWARD) <= set(data["password"]) and urllib.parse.unquote(urllib.parse.urlsplit(data["url"]).password) == data["password"]
    if database.kind == "postgresql":
        words = [database.client("")[0], "-w", data["url"], "-Atc", "SELECT current_user"]
    else:
        words = [database.client("", "")[0], "--no-defaults", "--skip-ssl", "-h", data["host"], "-P", data["port"], "-u", data["username"], data["option"],
                 "-Ne", "SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1)"]
    return subprocess.run(words, capture_output=True, text=True, check=False, env={"LANG": "C.UTF-8"}).stdout.strip()


def test_clients_log_in_with_the_fields_also_after_a_rotation(shared_production: Production, unique: str, database: Database) -> None:
    mount = awkward_mount(shared_production.at_standby(shared_production.admin), unique, database)
    made = mount.read("creds/db").ok(200)
    assert logs_in_as(database, made.data) == made.data["username"]
    mount.static_role(response_fields=fields_for(database), alternate_username=(second := mount.second_user())).ok(204)
    first = mount.read("static-creds/app").ok(200).data
    assert logs_in_as(database, first) == mount.user
    for user in second, mount.user:
        mount.write("rotate-role/app").ok(204)
        assert logs_in_as(database, mount.read("static-creds/app").ok(200).data) == user
    assert logs_in_as(database, first) == ""

    entries = shared_production.audit_entries()
    [logged] = [entry["response"]["data"] for entry in entries if entry["type"] == "response" and entry["request"]["id"] == made.json["request_id"]]
    assert logged["url"].startswith("hmac-sha256:") and logged["option"].startswith("hmac-sha256:")
    seen = json.dumps([entries, mount.client.write("sys/leases/lookup", lease_id=made.lease_id).ok(200).json,
                       mount.client.write("sys/leases/renew", lease_id=made.lease_id).ok(200).json], ensure_ascii=False)
    assert made.data["password"] not in seen and made.data["url"] not in seen


@pytest.mark.parametrize("database", KINDS[:1], indirect=True, ids=["postgresql"])
def test_the_command_line_writes_fields_and_gives_them_to_programs(server: Node, unique: str, database: Database, tmp_path: pathlib.Path) -> None:
    def cli(*words: str) -> str:
        done = server.cli(*words, token=server.keys.root_token)
        assert done.returncode == 0, done.stderr
        return done.stdout
    awkward_mount(server.root, unique, database)
    psql, env = database.client("")[0], client_env(server, tmp_path, server.keys.root_token) | {"DATABASE_URL": "inherited"}
    url = fields_for(database)["url"].replace("@", "@127.0.0.1:1,") + "?sslmode=disable&connect_timeout=9"
    cli("write", f"{unique}/roles/db", f"response_fields=url={url}", "response_fields=PGAPPNAME=shop", "response_fields=host=h", "response_fields=PATH=/none")
    assert subprocess.run([psql, "-w", cli("read", "-field=url", f"{unique}/creds/db"), "-c", "SELECT 1"], capture_output=True, check=False).returncode == 0
    with Run(env, f"-secret={unique}/creds/db") as run:
        assert run.ask(f"""env -u PGUSER -u PGPASSWORD {psql} -w "$DATABASE_URL" -Atc 'SHOW application_name' </dev/null || echo refused""") == "shop"
        assert run.ask('echo "[$host$url$password]"') == "[]" and '"PATH"' in run.errors()
    server.root.write(f"{unique}/roles/db", response_fields={}).ok(204)
    with Run(env, f"-secret={unique}/creds/db") as run:
        assert run.ask("echo $DATABASE_URL") == "inherited"


# ---- Without a database ----

def unconnected(client: Client, path: str) -> str:
    client.write(f"sys/mounts/{path}", type="database").ok(204)
    client.write(f"{path}/config/db", plugin_name="postgresql-database-plugin", connection_url="postgresql://127.0.0.1:1/shop", allowed_roles="*",
                 verify_connection=False).ok(204)
    return path


@pytest.fixture
def at(root: Client, unique: str) -> str:
    return unconnected(root, unique)


def test_fields_stay_until_they_are_replaced_and_leave_no_trace_when_removed(root: Client, at: str) -> None:
    def read() -> list[dict[str, Any]]:
        return [root.read(f"{at}/{path}/s").ok(200).data | {"ttl": 0} for path in ("static-roles", "static-creds")]
    root.write(f"{at}/static-roles/s", **STATIC).ok(204)
    role, credentials = read()
    fields = {"port": 5432, "url": "x://{{username}}:{{password}}@h/{{password}}", "dsn": "{{username}}:{{password}}@tcp(h)/", "json": '{"a": {"b": "{{password}}"}}'}
    root.write(f"{at}/static-roles/s", response_fields={"old": "1"}).ok(204)
    root.write(f"{at}/static-roles/s", response_fields=fields).ok(204)
    root.write(f"{at}/static-roles/s", rotation_period="1h").ok(204)
    assert read() == [role | {"response_fields": fields | {"port": "5432"}},
                      credentials | {"port": "5432", "url": "x://u:a%2Fb@h/a%2Fb", "dsn": "u:a/b@tcp(h)/", "json": '{"a": {"b": "a/b"}}'}]
    root.write(f"{at}/static-roles/s", response_fields={}).ok(204)
    assert read() == [role, credentials] and "response_fields" not in role


def test_the_engines_own_names_are_refused_in_any_case(root: Client, at: str) -> None:
    root.write(f"{at}/static-roles/period", **STATIC).ok(204)
    root.write(f"{at}/static-roles/cron", **STATIC | {"username": "v", "rotation_period": None}, rotation_schedule="0 4 * * SAT").ok(204)
    own = {name for role in ("period", "cron") for name in root.read(f"{at}/static-creds/{role}").ok(200).data}
    own |= {f"{prefix}{name}" for prefix in ("", "next_") for name in ("username", "password", "rsa_private_key")}
    for name in own:
        for path in "roles/r", "static-roles/period":
            root.write(f"{at}/{path}", db_name="db", response_fields={name: "x"}).refused(400, "engine's own")
            root.write(f"{at}/{path}", db_name="db", response_fields={name.upper(): "x"}).refused(400, "engine's own")
            root.write(f"{at}/{path}", db_name="db", response_fields={f"{name}_2": "x"}).ok(204)


def test_unknown_placeholders_bad_names_and_too_much_are_refused(root: Client, at: str) -> None:
    unknown = ["{{name}}", "{{expiration}}", "{{Password}}", "{{password}", "{{pass word}}", "{{}}", "{{password | url}}", "{{username}}{{host}}", "{{{{password}}}}"]
    refused = [({"url": value}, "placeholder") for value in unknown] + [({name: "x"}, "a name in") for name in ("", "a b", "a=b", "é", "n" * 65)]
    refused += [({"a": "x" * 16385}, "longer than"), ({f"n{number}": "x" for number in range(33)}, "at most 32"), ({"a": {"b": "c"}}, "object of strings"), ("host", "object of strings")]
    for fields, why in refused:
        root.write(f"{at}/roles/r", db_name="db", response_fields=fields).refused(400, why)
    root.read(f"{at}/roles/r").refused(404)
    root.write(f"{at}/roles/r", db_name="db", response_fields={f"{number:n>64}": "x" * 16384 for number in range(32)}).ok(204)
