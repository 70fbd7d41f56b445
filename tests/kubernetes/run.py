#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows docs/operating/kubernetes.md with the Helm chart of Vault or OpenBao, in the cluster of machines.py. Then it disrupts
the pods. The applications of shop.py must soon be served again, and still be served two minutes later. A chart takes a quarter
of an hour.

Needs root, micromamba, nftables, Busybox and curl. The image has the program under test (lib/container.py).
"""
import argparse
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from machines import HOST, NOT_READY_AFTER_S, Machines
from monitoring import Prometheus, define_resources
from shop import Application

from lib import conda, helm, released, settings
from lib.moto import OWN_USER, Moto
from lib.process import wait_for

STILL_AFTER_S = 120  # a former leader forwards for 90 s, even without request_forwarding
WAIT_S = 180


def from_previous_release(path: str) -> str:
    return subprocess.run(["git", "show", f"{released.PREVIOUS}:{path}"], cwd=settings.TOP, capture_output=True, text=True, check=True).stdout


class Trial:
    def __init__(self, cluster: Machines, chart: pathlib.Path, values: pathlib.Path | None) -> None:
        self.cluster, self.chart, self.work = cluster, chart, cluster.folder / "work"
        self.kind = yaml.safe_load((chart / "Chart.yaml").read_text())["name"]
        self.values = values or helm.VALUES / f"{self.kind}.yaml"
        self.env = cluster.environment() | {"VAULT_ADDR": "https://coffer-active.default.svc:8200", "VAULT_CACERT": "ca.crt"}
        self.applications: list[Application] = []
        self.has_failed = False

    # ---- Doing and judging ----

    def shell(self, script: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=self.work, env=self.env, capture_output=True, text=True, check=False)
        assert done.returncode == 0 or not check, f"{script}\n{done.stdout}{done.stderr}"
        return done

    def check(self, is_true: object, text: str) -> None:
        print(f"  {'ok    ' if is_true else 'FAILED'} {text}", flush=True)
        self.has_failed |= not is_true

    @contextlib.contextmanager
    def event(self, title: str, outage_max_s: float, still_after_s: float = STILL_AFTER_S) -> Iterator[None]:
        print(title, flush=True)
        for application in self.applications:
            application.begin_anew()
        yield
        ended = time.monotonic()
        time.sleep(still_after_s)
        for application in self.applications:
            self.check(*application.judge(ended, outage_max_s))

    def pods(self, selector: str = "component=server") -> list[Any]:
        """Returns the pods that are ready."""
        found = self.cluster.kubelet.call("GET", f"/api/v1/namespaces/default/pods?labelSelector={selector}")["items"]
        return [pod for pod in found if "deletionTimestamp" not in pod["metadata"]
                and any((state["type"], state["status"]) == ("Ready", "True") for state in pod["status"].get("conditions", []))]

    def active(self) -> Any:
        return wait_for("a pod is active", lambda: self.pods(f"{self.kind}-active=true"), WAIT_S, every=0.5)[0]

    def wait_ready(self, count: int = 3) -> None:
        wait_for(f"{count} pods are ready", lambda: len(self.pods()) == count, WAIT_S, every=0.5)

    def wait_healthy(self) -> None:
        self.wait_ready()
        wait_for("a pod may be lost", lambda: '"failure_tolerance": 1' in self.shell(
            "coffer read -format=json sys/storage/raft/autopilot/state", check=False).stdout, WAIT_S, every=1)

    # ---- The page ----

    def install(self, values: pathlib.Path) -> None:
        install, initialise, allow_renewals = helm.commands("Installing")
        install = install.splitlines()[-1]  # the chart is a local folder, so no repository is added
        self.shell(install.replace("hashicorp/vault -f deploy/kubernetes/vault.yaml", shlex.join([str(self.chart), "-f", str(values)])))
        wait_for("coffer-0 runs", lambda: "Initialized" in self.shell("kubectl exec coffer-0 -- coffer status", check=False).stdout, WAIT_S, every=1)
        self.env["VAULT_TOKEN"] = re.findall(r"Root Token: (\S+)", self.shell(initialise).stdout)[0]
        self.shell(allow_renewals)
        self.wait_healthy()

    def start_applications(self, service: str) -> None:
        token = self.shell("coffer write -field=token auth/kubernetes/login role=shop jwt=$(kubectl -n shop create token default)").stdout.strip()
        self.applications += [Application(service, keeps, token, self.work / "ca.crt") for keeps in (True, False)]

    def open_shop(self) -> None:
        self.shell(f"""kubectl create namespace shop
            coffer secrets enable -path=secret kv-v2 && coffer kv put secret/shop password=s3cret
            echo 'path "secret/data/shop" {{ capabilities = ["read"] }}' | coffer policy write shop -
            coffer auth enable kubernetes && coffer write auth/kubernetes/config kubernetes_host={self.cluster.url}
            coffer write auth/kubernetes/role/shop bound_service_account_names=default bound_service_account_namespaces=shop token_policies=shop""")
        self.start_applications("coffer-active")

    def set_up(self) -> None:
        self.shell("\n".join(helm.commands("The keys") + helm.commands("The certificate")))
        self.install(self.values)
        self.open_shop()

    def set_up_previous_release_and_upgrade(self) -> None:
        keys, certificate, *_ = re.findall(r"```sh\n(.*?)```", from_previous_release("docs/operating/kubernetes.md"), re.DOTALL)
        self.shell(keys + certificate)
        (self.work / "old.yaml").write_text(from_previous_release(f"deploy/kubernetes/{self.kind}.yaml"))
        self.install(self.work / "old.yaml")
        self.open_shop()
        self.upgrade()
        for pod in sorted(self.pods(), key=lambda pod: pod["metadata"]["labels"][f"{self.kind}-active"]):
            with self.event(f"After helm upgrade, {pod['metadata']['name']} is deleted", outage_max_s=15, still_after_s=5):
                self.shell(f"kubectl delete pod {pod['metadata']['name']}")
                self.wait_healthy()
        self.renew_certificate()

    def upgrade(self, *options: str) -> None:
        self.shell(shlex.join(["helm", "upgrade", "coffer", str(self.chart), "-f", str(self.values), *options]))

    def renew_certificate(self) -> None:
        self.shell(helm.commands("The certificate")[0])
        time.sleep(45)  # for the kubelet, and then tls_auto_reload_interval
        served = {ssl.get_server_certificate((pod["status"]["podIP"], 8200)) for pod in self.pods()}
        self.check(served == {(self.work / "tls.crt").read_text()}, "each pod has loaded the new certificate")

    def save_snapshot(self) -> None:
        moto = Moto(self.cluster.folder, HOST)
        moto.iam.put_user_policy(UserName=OWN_USER, PolicyName="s3", PolicyDocument=json.dumps(
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}))
        s3 = moto.client("s3", moto.access_key, moto.secret_key)
        s3.create_bucket(Bucket="backups")
        self.shell(f"{helm.commands('Snapshots')[0].strip()} aws_s3_endpoint={moto.url} aws_s3_force_path_style=true "
                   f"aws_access_key_id={moto.access_key} aws_secret_access_key={moto.secret_key}")
        self.check(wait_for("a snapshot", lambda: s3.list_objects_v2(Bucket="backups").get("Contents"), WAIT_S, every=1), "a snapshot is in S3")
        moto.stop()

    def try_other_parts(self) -> Prometheus:
        print("The rest of the page", flush=True)
        define_resources(self.cluster)
        self.shell(helm.commands("Metrics and alerts")[0])
        prometheus = Prometheus(self.cluster)
        self.save_snapshot()
        self.check(self.shell("helm test coffer", check=False).returncode == 0, "helm test passes")
        found = self.shell("for pod in coffer-{0,1,2}; do kubectl logs $pod >$pod.log; done; coffer audit search -path=secret/shop coffer-?.log", check=False)
        self.check("kubernetes-shop-default" in found.stdout, "audit search finds the application's reads in the pods' logs")
        return prometheus

    # ---- What happens ----

    def step_down(self) -> None:
        with self.event("The active pod steps down", outage_max_s=10):
            former = self.active()["metadata"]["name"]
            self.shell("coffer operator step-down")
            wait_for("the label moves", lambda: self.active()["metadata"]["name"] != former, WAIT_S)

    def lose_machine(self, prometheus: Prometheus) -> None:
        alerts = {"CofferNodeDown", "CofferOneNodeFromStandstill"}
        self.check(len(prometheus.labels('up{job="coffer"} == 1', "instance")) == 3 and not prometheus.alerts(),
                   f"Prometheus scrapes three pods, and has {prometheus.alerts() or 'no alerts'}")
        flag = self.cluster.kubelet.lost / self.active()["spec"]["nodeName"]
        with self.event("The active pod's machine is lost", outage_max_s=NOT_READY_AFTER_S + 20):
            flag.touch()
            self.wait_ready(2)
        self.check(alerts <= prometheus.alerts(), f"the alerts are {', '.join(sorted(prometheus.alerts()))}")
        flag.unlink()
        self.wait_healthy()

    def restart_all(self, title: str, still_after_s: float = STILL_AFTER_S) -> None:
        with self.event(title, 60, still_after_s):
            self.shell("kubectl delete pods -l component=server")
            self.wait_healthy()

    def go_through_events(self) -> None:
        self.start_applications("coffer")
        prometheus = self.try_other_parts()
        self.step_down()
        self.lose_machine(prometheus)
        self.restart_all("All pods are deleted")
        with self.event("The certificate is renewed", outage_max_s=0):
            self.renew_certificate()
        self.upgrade(f"--set-literal=server.readinessProbe.path={helm.http_probe()}")
        self.restart_all("All pods are deleted, and come back with the page's HTTP probe", still_after_s=10)


def keep(cluster: Machines, unshare_pid: int) -> None:
    """Keeps the cluster running until this process is interrupted."""
    script = cluster.folder / "enter"
    words = ["nsenter", f"--target={unshare_pid}", "--net", "--mount", f"--pid=/proc/{unshare_pid}/ns/pid_for_children",
             f"--wdns={cluster.folder}/work", "env", "-i", *(f"{name}={value}" for name, value in cluster.environment().items())]
    script.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
    script.chmod(0o755)
    print(f"For a shell with kubectl, helm and coffer: {script} bash\n"
          f"To lose a machine until you remove the file: touch {cluster.kubelet.lost}/machine-0", flush=True)
    signal.pause()


def run_inside(options: argparse.Namespace, folder: pathlib.Path, unshare_pid: int) -> int:
    os.umask(0o022)
    (folder / "work").mkdir()
    (folder / "work/deploy").symlink_to(settings.TOP / "deploy")
    cluster = Machines(folder)
    if options.keep:
        keep(cluster, unshare_pid)
    trial = Trial(cluster, options.charts[0].resolve(), options.values and options.values.resolve())
    trial.set_up_previous_release_and_upgrade() if options.upgrade else trial.set_up()
    trial.go_through_events()
    return int(trial.has_failed)


def run_in_namespaces(arguments: list[str]) -> bool:
    """Runs in new namespaces, so that every process started there ends with them."""
    folder = tempfile.mkdtemp(prefix="coffer-kubernetes-")
    unshare = 'exec setpriv --pdeathsig KILL unshare --net --mount --pid --fork --kill-child --mount-proc "$@" $$'
    passed = subprocess.run(["sh", "-c", unshare, "sh", sys.executable, __file__, *arguments, "--inside", folder], check=False).returncode == 0
    if passed:
        shutil.rmtree(folder)
    print("Passed" if passed else f"Failed; the logs are in {folder}", flush=True)
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("charts", nargs="*", type=pathlib.Path, metavar="CHART", help="a folder, as from helm pull --untar")
    parser.add_argument("--upgrade", action="store_true", help="begin with the program, the values and the certificate of the previous release")
    parser.add_argument("--values", type=pathlib.Path, help="in the place of those in deploy/kubernetes")
    parser.add_argument("--keep", action="store_true", help="only start an empty cluster, to try things by hand")
    parser.add_argument("--inside", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        return run_inside(options, pathlib.Path(options.inside[0]), int(options.inside[1]))
    if bool(options.charts) == options.keep:
        parser.error("give either charts or --keep")
    for name in "kubernetes", "charts":  # while there is a network
        conda.install(name)
    if options.upgrade:
        released.binary(released.PREVIOUS)
    flags = ["--upgrade"] * options.upgrade + [f"--values={options.values}"] * bool(options.values)
    passed = [run_in_namespaces([str(chart), *flags]) for chart in options.charts] or [run_in_namespaces(["--keep"])]
    return int(not all(passed))


if __name__ == "__main__":
    sys.exit(main())
