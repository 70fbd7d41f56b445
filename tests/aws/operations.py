# SPDX-License-Identifier: Apache-2.0
"""The failures of a cluster's first year: a mirror that is down, a growing audit log, and full and lost volumes."""
import datetime
import json
import re
import time
from collections.abc import Iterable

import requests
from aws.application import Client
from aws.machine import Machine, Volume
from aws.scene import APPROVAL, ENLARGE, RECOVER, SETUP_ANSWERS, START, SUBSCRIBE, Scene

from aws import api, mirror
from lib.process import wait_for

VOLUME_GIB = 10  # the size of both the data volume and the audit volume
AUDIT_BYTES_PER_S = 3 << 20
# This script fails on its first run. Its quotes, variables and template markers must reach the machine unchanged.
EXTRA_USER_DATA = """#!/bin/sh
echo 'it ran: ${HOME} %{ if } $(date)' >>/root/extra
[ "$(wc -l </root/extra)" -ge 2 ] && ! command -v coffer
"""
ASSUME_ROLE = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Resource": "arn:aws:iam::210987654321:role/a"}]}


class Operations(Scene):
    def _wait_for_alarms(self, expected: Iterable[str], metric: str = "Problems") -> None:
        """Waits until the latest data points breach this metric's alarms for exactly these nodes. moto does not evaluate alarms itself."""
        def is_breached(alarm: dict) -> bool | None:
            points = self.cloud.cloudwatch.get_metric_statistics(
                **{name: alarm[name] for name in ("Namespace", "MetricName", "Dimensions", "Period")}, Statistics=[alarm["Statistic"]],
                StartTime=since, EndTime=since + datetime.timedelta(hours=1))["Datapoints"]
            return max(points, key=lambda point: point["Timestamp"])[alarm["Statistic"]] > alarm["Threshold"] if points else None

        since, expected = datetime.datetime.now(datetime.UTC), set(expected)
        alarms = {re.findall(r"10[.\d]+", alarm["AlarmDescription"])[0]: alarm for alarm in self.cloud.cloudwatch.describe_alarms()["MetricAlarms"]
                  if alarm["MetricName"] == metric}
        wanted = {address: address in expected for address in self.cloud.machines}
        wait_for(f"the alarms are {wanted}", lambda: {address: is_breached(alarm) for address, alarm in alarms.items()} == wanted, timeout=400, every=5)

    def _write_audit_entries(self, size: int) -> None:
        """Logs `size` bytes through a long parameter name, which is written unhashed in both entries of a request. A failed request raises."""
        client, name, start = Client(self.desk), "x" * 100_000, time.monotonic()
        for written in range(0, size, 2 * len(name)):
            client.call("PUT", "sys/tools/hash", input="", padding={name: 1})
            time.sleep(max(0.0, start + written / AUDIT_BYTES_PER_S - time.monotonic()))

    def _outbox(self, machine: Machine) -> set[str]:
        return set(machine.run("ls /var/log/coffer/outbox").split())

    def a_cluster_with_small_volumes_and_both_extras_serves(self) -> None:
        policy = self.cloud.iam.create_policy(PolicyName="other-account", PolicyDocument=json.dumps(ASSUME_ROLE))["Policy"]["Arn"]
        self.desk.env.update(TF_VAR_volume_size=str(VOLUME_GIB), TF_VAR_extra_user_data=EXTRA_USER_DATA, TF_VAR_extra_policies=json.dumps({"b": policy}))
        self._create()
        self.desk.run(START, SETUP_ANSWERS)
        self._log_in()
        self.desk.run("coffer kv put secret/payments/first a=b")
        self._wait_until_whole()
        assert [one["PolicyArn"] for one in self.cloud.iam.list_attached_role_policies(RoleName="coffer-node")["AttachedPolicies"]] == [policy]
        for address in self.cloud.machines:
            assert self.desk.run(f"ssh admin@{address} sudo cat /root/extra").splitlines() == ["it ran: ${HOME} %{ if } $(date)"] * 2

    def another_policy_is_attached_without_detaching_any(self) -> None:
        policies = {"a": f"arn:aws:iam::{api.ACCOUNT}:policy/another", **json.loads(self.desk.env["TF_VAR_extra_policies"])}
        assert "1 to add, 0 to change, 0 to destroy" in self.desk.run(f"tofu plan -var 'extra_policies={json.dumps(policies)}'")

    def the_alarms_notify_the_subscriber_and_are_quiet(self) -> None:
        self.desk.run(SUBSCRIBE)
        (subscription,) = api.client("sns").list_subscriptions()["Subscriptions"]
        alarms = self.cloud.cloudwatch.describe_alarms()["MetricAlarms"]
        assert [(one["AlarmActions"], one["OKActions"], one["ComparisonOperator"], one["TreatMissingData"]) for one in alarms] == [
            ([subscription["TopicArn"]], [subscription["TopicArn"]], "GreaterThanThreshold", "breaching")] * 6
        self._wait_for_alarms([])

    def an_expiring_certificate_and_a_stopped_server_set_off_their_nodes_alarms(self) -> None:
        expiring, stopped = sorted(set(self.cloud.machines) - {self._leader().address})
        install = f"tar -C {{}}/nodes/{expiring} -c tls/node.pem | ssh admin@{expiring} 'sudo tar -xO | sudo tee /etc/coffer/tls/node.pem && sudo systemctl reload coffer'"
        self.desk.run("cp -r coffer-cluster ../short; coffer operator setup -dir=../short -certificate-ttl=20s\n" + install.format("../short"))
        self.desk.run(f"ssh admin@{stopped} sudo systemctl stop coffer")
        self._wait_for_alarms([expiring, stopped])
        self._wait_for_alarms([stopped], "NotServing")
        assert expiring in self.cloud.balancer.healthy() and "certificate_expiring" in self.cloud.machines[expiring].console()
        self.desk.run(install.format("coffer-cluster") + f"\nssh admin@{stopped} sudo systemctl start coffer")
        self._wait_until_whole()
        self._wait_for_alarms([])

    def without_the_mirror_roll_fails_and_the_other_nodes_keep_serving(self) -> None:
        self._start_application()
        old = dict(self.cloud.machines)
        mirror.block(old)
        self.desk.is_refused("COFFER_AWS_TIMEOUT=180 ./roll", "gave up", "is back", "Launching a new EC2 instance")
        (self.waiting,) = set(self.cloud.machines.values()) - set(old.values())
        assert "deb.debian.org" in self.waiting.console() and self.waiting.run("command -v coffer || true") == ""
        assert self.cloud.balancer.healthy() == set(old) - {self.waiting.address}
        self.application.wait_until_served()
        assert self.application.errors == [], self.application.errors

    def the_node_joins_by_itself_once_the_mirror_is_back(self) -> None:
        mirror.block([])
        self._wait_until_whole()
        assert self.waiting.run("dpkg-query --show 'exim*' 2>/dev/null | grep -P '\\t.' || true") == ""
        self._serve_from([self.waiting.address])

    def while_the_bucket_is_unreachable_no_audit_file_is_deleted(self) -> None:
        leader, seen = self._leader(), set()
        self.cloud.api.unavailable.add("s3")
        for _ in range(3):
            self._write_audit_entries(VOLUME_GIB * Volume.BYTES_PER_GIB // 10)
            wait_for("a file is rotated", lambda: self._outbox(leader) - seen, timeout=180, every=1)
            seen.update(self._outbox(leader))
        self._wait_for_alarms(address for address, machine in self.cloud.machines.items() if self._outbox(machine))
        assert seen <= self._outbox(leader) and "Not uploaded" in leader.console()
        self.cloud.api.unavailable.clear()
        wait_for("the files are uploaded", lambda: not seen & self._outbox(leader), timeout=180, every=1)
        assert {f"audit/{name[:7]}/{name}.gz" for name in seen} <= set(self._objects("audit/"))

    def no_request_fails_while_ten_times_both_volumes_are_logged(self) -> None:
        leader, errors = self._leader(), len(self.application.errors)
        self._write_audit_entries(10 * 2 * VOLUME_GIB * Volume.BYTES_PER_GIB)
        self.desk.run("coffer kv put secret/payments/last a=b")
        assert self._leader() is leader and self.application.errors[errors:] == [], self.application.errors

    def the_search_finds_the_first_and_the_last_entry_after_all_machines_are_replaced(self) -> None:
        machines = list(self.cloud.machines.values())
        self.desk.run("./roll -force")  # the other stories replace the machines in turn, which takes minutes longer
        self._wait_until_replaced(machines)
        self._wait_until_whole()
        self._serve_from(self.cloud.machines)
        output = self._search_audit_log("payments/first", "payments/last")
        assert not re.search("missing entries|Skipped lines|Warning", output), output
        assert int(self.desk.run("cat audit/*/* | gunzip | wc -c")) >= 10 * 2 * VOLUME_GIB * Volume.BYTES_PER_GIB
        self._assert_nothing_is_lost()

    def full_volumes_set_off_the_alarms_and_the_pages_recipe_enlarges_them(self) -> None:
        def can_write() -> bool:
            try:
                return bool(client.call("PUT", "secret/data/large", data={"a": "x" * 100_000}))
            except requests.HTTPError:
                return False

        client, machines = Client(self.desk), list(self.cloud.machines.values())
        for machine in machines:
            machine.run("runuser -u coffer -- sh -c 'cat /dev/zero >/var/lib/coffer/filler' 2>/dev/null || true")
        wait_for("writes fail", lambda: not can_write(), timeout=60, every=1)
        self._wait_for_alarms(self.cloud.machines)
        self.desk.run(ENLARGE, APPROVAL)
        self._wait_until_replaced(machines)
        self._wait_until_whole()
        wait_for("writes succeed", can_write, timeout=60, every=2)
        self._wait_for_alarms([])
        self.desk.is_refused("tofu plan -var volume_size=99", "cannot shrink")

    def the_pages_recipe_recovers_from_two_lost_volumes(self) -> None:
        self._wait_until_whole()
        lost = [self._leader(), min(set(self.cloud.machines.values()) - {self._leader()}, key=lambda machine: machine.address)]
        (survivor,) = set(self.cloud.machines) - {machine.address for machine in lost}
        for machine in lost:
            self.cloud.delete_data_volume(machine)
        self._lose(lost)
        self.desk.is_refused("./roll", "needs a leader")
        waiting = [self.cloud.machines[machine.address] for machine in lost]
        self.desk.run(re.sub("^LOST=.*", f'LOST="{lost[0].address} {lost[1].address}" SURVIVOR={survivor}', RECOVER), APPROVAL)
        self._wait_until_replaced(waiting)
        self._wait_until_whole()
        assert self.application.read_back() == self.application.written
        self.desk.run("coffer operator raft quarantine revoke </dev/null")
        self._wait_for_alarms([])
