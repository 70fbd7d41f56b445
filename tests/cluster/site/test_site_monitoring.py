# SPDX-License-Identifier: Apache-2.0
"""Metrics, alerts, probes, load balancers and the web UI tell the truth about both sites."""
import json
import subprocess

import pytest

from lib import settings
from lib.browser import Browser
from lib.client import Client
from lib.haproxy import HAProxy
from lib.pages import log_in
from lib.process import wait_for
from lib.production import LISTENER
from lib.site_readiness import appears, joined
from lib.sites import Site, site_metrics

pytestmark = pytest.mark.coffer_only

OTHER_RULES = 'namespace "team/" { lend = ["files"] }\n'
UI = "ui = true\n"


@pytest.fixture(scope="module")
def pair(shared_nodes) -> tuple[Site, Site]:
    """The secondary has one problem."""
    east, west = joined(shared_nodes.cluster(1).ready(), shared_nodes.cluster(3, config_extra=OTHER_RULES, listener_extra=LISTENER).ready())
    appears(east, "namespace")
    return east, west


@pytest.mark.sanitized
def test_both_leaders_have_the_metrics_of_the_secondary(pair: tuple[Site, Site]) -> None:
    east, west = pair

    def is_right(site: Site) -> bool:
        found = site_metrics(site.root)
        return (found.pop("lag_seconds", -1) >= 0 and 0 <= found.pop("data_age_seconds", -1) < 30
                and found == {"primary": site is east, "secondary": site is west, "connected": 1, "promotion_problems": 1})
    wait_for("the metrics are right", lambda: is_right(east) and is_right(west))
    wait_for("standbys tell only the mode", lambda: [site_metrics(node.root) for node in west.cluster.nodes].count({"primary": 0, "secondary": 1}) == 2)


def test_a_liveness_probe_accepts_a_secondary_and_a_check_for_service_does_not(pair: tuple[Site, Site]) -> None:
    for node in pair[1].cluster.nodes:
        node.client().read("sys/health", standbyok="true", sealedcode=204, uninitcode=204).ok(200)
        assert node.client().read("sys/health", standbyok="true").status == 472
        assert node.client().read("sys/health", sealedcode=299, drsecondarycode=298).status == 298


@pytest.mark.parametrize(("config", "used"), [("haproxy.cfg", 3), ("haproxy-active.cfg", 1)])
def test_a_secondary_is_reachable_through_its_own_load_balancer(pair: tuple[Site, Site], tmp_path_factory, config: str, used: int) -> None:
    west = pair[1]
    haproxy = HAProxy(tmp_path_factory.mktemp("lb"), config, west.cluster)
    try:
        wait_for("HAProxy has checked all nodes", lambda: haproxy.checks_passed() == used == sum(haproxy.states().values()))
        assert Client(haproxy.address, west.cluster.authority.ca_file).read("sys/health").status == 472
    finally:
        haproxy.stop()


def test_diagnose_names_the_role_and_the_problems(pair: tuple[Site, Site]) -> None:
    east, west = pair
    for node, role in ((east.leader(), "active node"), *((node, "of a secondary site") for node in west.cluster.nodes)):
        report = " ".join(node.cli("operator", "diagnose", f"-config={node.config_file}").stdout.split())
        assert role in report and "namespace blocks differ" in report


def test_the_web_ui_shows_the_problems_at_both_sites_and_follows_a_switch(nodes, browser: Browser) -> None:
    east, west = joined(nodes.cluster(1, config_extra=UI).ready(), nodes.cluster(1, config_extra=UI + OTHER_RULES).ready())
    browser.open(f"{west.leader().address}/ui/")
    for text in ("This is a secondary site", "following", "namespace blocks differ"):
        browser.sees(text)
    log_in(east.leader(), browser, east.cluster.root_token, "#/cluster")
    for text in ("Site west: Namespaces", "following", "1 problem"):
        browser.sees(text)
    east.switch_to(west)
    browser.sees("This is a secondary site")
    browser.open(f"{east.leader().address}/ui/?again#/secrets/")
    browser.sees("This is a secondary site")
    assert "Log out" not in browser.text()
    west.switch_to(east)
    browser.sees("Log out")


def test_a_copy_shows_its_progress_and_starts_again_if_the_log_outgrows_its_limit(nodes, browser: Browser, tmp_path) -> None:
    hold = tmp_path / "hold"
    hold.touch()
    east = Site(nodes.cluster(1, storage_extra="max_secondary_log_size = 1", env={"COFFER_FAILPOINTS": "raft.keep_little=error"}).ready(), "east")
    west = Site(nodes.cluster(1, config_extra=UI, env={"COFFER_FAILPOINTS": f"site.before_call=hold:{hold}@3"}).ready(), "west")
    for number in range(14):
        east.root.write(f"cubbyhole/{number}", x="x" * 900_000).ok()
    east.dr("primary/enable").ok()
    west.use_token(east.token_for(west)).ok(200)
    try:
        wait_for("the primary knows the progress", lambda: east.status()["secondaries"][0].get("copy", {}).get("records"))
        browser.open(f"{west.leader().address}/ui/")
        browser.sees("Copied")
        browser.sees("The first copy is not complete")
        east.cluster.outrun_log()
    finally:
        hold.unlink()
    browser.sees("it needs the primary site's keys")
    west.wait_level(east)
    assert west.copies() == 2


# ---- Alerts ----

def site_series(name: str, mode: str = "", up: int = 3, **of_leader: float) -> dict[str, float]:
    """Returns the series of three nodes. `name` is the label coffer_site; only the first node has the metrics in `of_leader`."""
    series: dict[str, float] = {}
    for number in range(3):
        labels = f'job="coffer",instance="{name}{mode}{number}"' + (f',coffer_site="{name}"' if name else "")
        values = {"up": 1, "vault_raft_peers": 3, "vault_core_active": int(number == 0 and mode != "secondary")}
        values |= {f"vault_core_replication_dr_{one}": int(one == mode) for one in ("primary", "secondary") if mode}
        series |= {f"{metric}{{{labels}}}": value for metric, value in (values if number < up else {"up": 0}).items()}
        series |= {f'coffer_site_{metric}{{{labels},secondary="west"}}': value for metric, value in of_leader.items() if number == 0}
    return series


EAST = site_series("east", "primary")
WEST = site_series("west", "secondary", connected=1, data_age_seconds=1, promotion_problems=0)
SITUATIONS = {
    "one cluster": (site_series(""), ""),
    "one cluster that is down": (site_series("", up=0), "NobodyActive NodeDown"),
    "no targets": ({"other": 1}, "NobodyActive"),
    "two sites": (EAST | WEST, ""),
    "only a secondary is scraped": (site_series("", "secondary", connected=1), ""),
    "the primary has lost a node": (site_series("east", "primary", up=2) | WEST, "NodeDown OneNodeFromStandstill"),
    "the primary is lost": (site_series("east", "primary", up=0) | site_series("west", "secondary", connected=0),
                            "NobodyActive NodeDown NoPrimary SecondaryDisconnected"),
    "the same without labels": (site_series("", "primary", up=0) | site_series("", "secondary", connected=0), "NodeDown NoPrimary SecondaryDisconnected"),
    "slow failures": (EAST | {f'coffer_findings{{kind="{kind}"}}': 1 for kind in ("disk_filling", "clock_skewed", "certificate_expiring", "snapshot_failing")},
                      "DiskFilling ClockSkewed CertificateExpiring SnapshotsFailing"),
    "two primaries": (EAST | site_series("west", "primary"), "TwoPrimaries"),
    "the primary waits after an outage": (site_series("east", "primary", connected=0, awaited=1) | {'coffer_findings{kind="quarantine"}': 1},
                                          "SecondaryDisconnected RevocationOnHold"),
    "a quarantine without sites": (site_series("") | {'coffer_findings{kind="quarantine"}': 1}, "RevocationOnHold"),
    "the secondary has no leader": (EAST | site_series("west", "secondary"), "SecondaryLeaderless"),
    "the secondary lags": (EAST | site_series("west", "secondary", connected=1, data_age_seconds=60, promotion_problems=1), "SecondaryLags PromotionProblems"),
}


def test_exactly_the_right_alerts_fire(tmp_path) -> None:
    tests = [{"name": name, "interval": "1m", "input_series": [{"series": one, "values": f"{value}+0x15"} for one, value in series.items()],
              "promql_expr_test": [{"expr": 'group by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "15m",
                                    "exp_samples": [{"labels": f'{{alertname="Coffer{alert}"}}', "value": 1} for alert in alerts.split()]}]}
             for name, (series, alerts) in SITUATIONS.items()]
    (tmp_path / "tests.yml").write_text(json.dumps({"rule_files": [str(settings.TOP / "deploy/prometheus/rules.yml")], "tests": tests}))
    subprocess.run(["promtool", "test", "rules", tmp_path / "tests.yml"], check=True, timeout=120)
