# SPDX-License-Identifier: Apache-2.0
"""How long `policy who-can`, `holders` and `diff` take with many entities. Run it with `run.sh who-can`. OpenBao has none of them."""
import argparse
import pathlib
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from sections import publish

from lib.certs import Authority
from lib.client import Client
from lib.node import Coffer

TEAMS = 100
STAFF = 'path "kv/shared/*" { capabilities = ["read"] }\npath "kv/home/{{identity.entity.name}}/*" { capabilities = ["read"] }'
QUESTIONS = {
    "`who-can`, a team's secret": ("who-can", {"path": "kv/team0/app0/db"}),
    "`who-can`, everybody's secret": ("who-can", {"path": "kv/shared/db"}),
    "`who-can`, a templated path": ("who-can", {"path": "kv/home/e0/db"}),
    "`holders` of everybody's policy": ("holders", {"name": "staff"}),
    "`diff` of that policy": ("diff", {"name": "staff", "policy": STAFF.replace("shared", "common")}),
}


def populate(root: Client, entities: int) -> None:
    root.write("sys/mounts/kv", type="kv").ok()
    root.write("sys/policies/acl/staff", policy=STAFF).ok()
    with ThreadPoolExecutor(8) as pool:
        ids = list(pool.map(lambda n: root.write("identity/entity", name=f"e{n}").ok().data["id"], range(entities)))
    groups = []
    for team in range(TEAMS):
        policy = "\n".join(f'path "kv/team{team}/app{app}/*" {{ capabilities = ["read"] }}' for app in range(10))
        root.write(f"sys/policies/acl/team{team}", policy=policy).ok()
        groups.append(root.write("identity/group", policies=[f"team{team}"], member_entity_ids=ids[team::TEAMS]).ok().data["id"])
    root.write("identity/group", policies=["staff"], member_group_ids=groups).ok()


def measure(root: Client, route: str, body: dict[str, str]) -> str:
    times = []
    for _ in range(3):
        start = time.monotonic()
        found = root.write(f"sys/policies/{route}", **body).ok().data["counts"]["entity"]
        times.append(time.monotonic() - start)
    return f"{found:,} | {statistics.median(times):.2f} / {max(times):.2f} s"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--entities", type=int, default=10_000)
    entities = parser.parse_args().entities
    with tempfile.TemporaryDirectory() as folder:
        node = Coffer(pathlib.Path(folder) / "node", Authority(pathlib.Path(folder)))
        try:
            node.ready()
            populate(node.root, entities)
            rows = [f"| {name} | {measure(node.root, *question)} |" for name, question in QUESTIONS.items()]
        finally:
            node.stop()
    publish("who-can", [f"{entities:,} entities in {TEAMS} groups with a common parent.", "", "| | entities found | median / slowest |", "|---|--:|--:|", *rows])


if __name__ == "__main__":
    main()
