# SPDX-License-Identifier: Apache-2.0
"""Upgrades a cluster that was created with the last release of the module, and one that was created with the first."""
import json

from aws.scene import APPROVAL, SETUP_ANSWERS, UPDATE, Scene

from aws import packages
from lib.process import wait_for


class Upgrade(Scene):
    FORMER = packages.LAST
    AUDITED: tuple[str, ...] = ("payments/open",)

    @classmethod
    def steps(cls) -> list[str]:
        return [name for name, member in vars(Upgrade).items() if callable(member) and not name.startswith("_")]

    def the_former_page_leads_to_a_cluster_in_use(self) -> None:
        create, start, *_ = self.FORMER.commands()
        self.desk.install(self.FORMER)
        self._create(create)
        self.desk.run(start, SETUP_ANSWERS)
        self._log_in()
        self._wait_until_whole()
        self._start_application()

    def it_has_audit_files(self) -> None:
        self.desk.run("coffer kv put secret/payments/open a=b")

    def the_new_modules_plan_destroys_nothing(self) -> None:
        self.desk.install(packages.CURRENT)
        self.desk.run("tofu plan -out=../plan; tofu show -json ../plan >../plan.json")
        changes = json.loads((self.desk.home / "plan.json").read_text())["resource_changes"]
        assert {action for change in changes for action in change["change"]["actions"]} - {"read"} == {"no-op", "create", "update"}

    def the_four_commands_upgrade_it(self) -> None:
        self.desk.run(UPDATE, APPROVAL)
        self._wait_until_whole()
        version = packages.CURRENT.package().name.split("_")[1]
        assert [version in machine.run("coffer version") for machine in self.cloud.machines.values()] == [True] * 3
        self._serve_from(self.cloud.machines)
        self.desk.run("tofu plan -detailed-exitcode")

    def no_acknowledged_write_is_lost_and_no_leased_user_is_left(self) -> None:
        self._assert_nothing_is_lost()

    def the_former_audit_files_have_moved_to_the_bucket(self) -> None:
        def has_files_on_data_volume() -> bool:
            return any(machine.run("find /srv/coffer -path '/srv/coffer/var/log/*' -type f") for machine in self.cloud.machines.values())

        wait_for("no file is left", lambda: not has_files_on_data_volume(), timeout=120, every=2)
        self._search_audit_log(*self.AUDITED)


class UpgradeOfFirst(Upgrade):
    """That module kept the logs on the data volume, and rotated them with logrotate."""

    FORMER = packages.FIRST
    AUDITED = ("payments/compressed", "payments/rotated", "payments/open")

    def it_has_audit_files(self) -> None:
        leader = self._leader()
        for name in ("compressed", "rotated"):
            self.desk.run(f"coffer kv put secret/payments/{name} a=b")
            leader.run("logrotate --force /etc/logrotate.d/coffer")
            self.application.wait_until_served()
        super().it_has_audit_files()
        assert leader.run("ls /var/log/coffer").split() == ["audit.log", "audit.log.1", "audit.log.2.gz"]
