# SPDX-License-Identifier: Apache-2.0
"""Sets up the cluster, the engines and the applications by the manual, with lifetimes of seconds."""
import contextlib
import re

from lib import databases
from lib.browser import Browser
from lib.hosts import pack
from lib.pages import visit
from lib.sections import commands

from .service import Copy
from .world import ADDRESSES, BALANCER, PASSWORD, PRODUCTION, World

PACKAGE = re.search(r"coffer_\S+\.deb", commands(PRODUCTION, "1."))[0]
SECRETS = {"shop": "secret/shop\ndatabase/creds/shop-reader\naws/creds/my-ec2-role", "billing": "database/static-creds/billing"}
PLACES = [("shop", "app1"), ("shop", "app2"), ("billing", "app1")]


def start_cluster(world: World, election_ms: int | None) -> None:
    (world.desk.root / "root" / PACKAGE).write_bytes(pack(world.folder / "package"))
    world.run_setup(PRODUCTION, "1.", f"-admin-password-file=<(echo {PASSWORD})")
    if election_ms:
        world.run(f"sed -i '/node_id/a election_ms = {election_ms}' coffer-cluster/nodes/*/node.hcl")
    world.run(commands(PRODUCTION, "2."))
    world.log_in()
    world.leader()
    world.run(commands(PRODUCTION, "4."))
    world.run(commands("operating/how-to/backup-and-restore", "1.", {"interval=1h": "interval=5s"}, block=1))
    world.run(f"coffer auth tune -default-lease-ttl={min(world.certificate_ttl, 3600)}s userpass")


def enable_engines(world: World) -> None:
    page = "using/how-to/database-credentials"
    world.run(commands(page, "2.", {"…": f"{databases.PASSWORD} rotation_period=1m", "shop-*": "shop-*,billing"}))
    world.run(commands(page, "3.", {"default_ttl=1h max_ttl=24h": "default_ttl=12s max_ttl=20s"}))
    world.run(commands("using/secrets/database", "Static roles", {"24h": "20s"}))
    account = " ".join(f"{name}={value}" for name, value in world.iam.root_config().items())
    world.run(commands("using/secrets/aws", "Setting it up", {"access_key=AKIA… secret_key=… region=eu-north-1": account,
                                                              "lease=30m lease_max=12h": "lease=12s lease_max=20s"}))
    world.run(f"coffer kv put secret/shop API_KEY={world.api_key}")


def create_application(browser: Browser, name: str) -> str:
    """Returns the command that the page shows."""
    visit(browser, "#/people/applications")
    browser.press("New application")
    browser.fill(name=name, secrets=SECRETS[name])
    browser.press("Create")
    browser.sees("./your-program")
    return browser.driver.find_element("css selector", "pre").text


def create_applications(world: World) -> dict[str, str]:
    with contextlib.closing(Browser(f"--host-resolver-rules=MAP {BALANCER} {ADDRESSES[BALANCER]}")) as browser:
        browser.open(f"https://{BALANCER}/ui/")
        browser.fill(method="User name", username="admin", password=PASSWORD)
        browser.press("Log in")
        browser.sees("Log out")
        lines = {name: create_application(browser, name) for name in SECRETS}
    for name in SECRETS:
        world.run(f"coffer write auth/approle/role/{name} token_period=20s token_explicit_max_ttl=1m")
    return lines


def start_service(world: World) -> None:
    """app1 reaches only the load balancer, and app2 the nodes as well."""
    lines = create_applications(world)
    world.run(f"for app in app1 app2; do scp {PACKAGE} coffer-cluster/ca.pem $app:; ssh $app apt install -y ./{PACKAGE}; done")
    world.firewall("app1", reaches_nodes=False)
    env = {"COFFER_CACERT": "/root/ca.pem", "COFFER_IAM_WAIT": "1s", "AWS_ENDPOINT_URL": world.iam.url,
           "PSQL": world.database.primary.client("")[0]}
    for name, host in PLACES:
        world.copies.append(Copy(name, world.hosts[host], world.folder / f"{name}-{host}", lines[name], env))
        world.copies[-1].start(world.new_secret_id(name))
    world.wait_for_service()
