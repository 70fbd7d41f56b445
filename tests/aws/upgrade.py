# SPDX-License-Identifier: Apache-2.0
"""Upgrades a cluster that was created with the previous release of the module."""
import json

from aws.scene import APPROVAL, SETUP_ANSWERS, UPDATE, Scene

from aws import packages


class Upgrade(Scene):
    def the_former_page_leads_to_a_cluster_in_use(self) -> None:
        create, start, *_ = packages.LAST.commands()
        self.desk.install(packages.LAST)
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
        assert {action for change in changes for action in change["change"]["actions"]} <= {"read", "no-op", "create", "update"}

    def the_four_commands_upgrade_it(self) -> None:
        self.desk.run(UPDATE, APPROVAL)
        self._wait_until_whole()
        version = packages.CURRENT.package().name.split("_")[1]
        assert [version in machine.run("coffer version") for machine in self.cloud.machines.values()] == [True] * 3
        self._serve_from(self.cloud.machines)
        self.desk.run("tofu plan -detailed-exitcode")

    def no_acknowledged_write_is_lost_and_no_leased_user_is_left(self) -> None:
        self._assert_nothing_is_lost()

    def the_former_audit_files_are_in_the_bucket(self) -> None:
        self._search_audit_log("payments/open")
