# SPDX-License-Identifier: Apache-2.0
"""Follows the page from the top to the failure table, and tests the module's input checks, its permissions, and the loss of machines."""
import base64
import json
import re

from aws.balancer import LAG_S
from aws.desk import Desk
from aws.scene import APPROVAL, LOG_IN, PASSWORD, PUBLISH, SETUP_ANSWERS, START, UPDATE, Scene

from aws import api, mirror, policy
from lib.process import wait_for

IDLE_S = 15  # how long a stopping node keeps idle connections after drain_time


class Story(Scene):
    def _assert_initialize_is_withdrawn(self) -> None:
        for address in self.cloud.machines:
            archive = self.cloud.s3.get_object(Bucket=self.cluster["bucket"], Key=f"nodes/{address}.tar")["Body"].read()
            assert b"node/node.hcl" in archive and b"node/initialize.hcl" not in archive

    def the_module_applies(self) -> None:
        self._create()

    def no_cluster_forms_with_port_8200_closed_between_the_nodes(self) -> None:
        group = self.desk.run("tofu output -raw node_security_group_id")
        rule = {"IpProtocol": "tcp", "ToPort": 8201, "UserIdGroupPairs": [{"GroupId": group}]}
        applied, narrow = ({"GroupId": group, "IpPermissions": [{**rule, "FromPort": port}]} for port in (8200, 8201))
        self.cloud.ec2.revoke_security_group_ingress(**applied)
        self.cloud.ec2.authorize_security_group_ingress(**narrow)
        status, output = self.desk.attempt(f"export COFFER_AWS_TIMEOUT=300\n{START}", SETUP_ANSWERS)
        assert status != 0 and "waiting until all nodes serve" in output, output
        first = self.cloud.machines[min(self.cloud.machines)]
        assert f"{first.address}: Launching a new EC2 instance: {first.id}" in output
        assert "every node in retry_join has answered" in first.run("journalctl -u coffer")
        self._assert_initialize_is_withdrawn()
        self.desk.is_refused(PUBLISH, "add -new-cluster")
        self.cloud.ec2.revoke_security_group_ingress(**narrow)
        self.desk.run("tofu apply", APPROVAL)

    def the_page_leads_to_an_iam_key(self) -> None:
        self.desk.run(START, {} if (self.desk.folder / "coffer-cluster").exists() else SETUP_ANSWERS)
        output = self._log_in()
        (user,) = self.cloud.iam.list_users()["Users"]
        assert user["UserName"].startswith("coffer-lease.coffer.userpass-admin-")
        assert self.cloud.iam.list_access_keys(UserName=user["UserName"])["AccessKeyMetadata"][0]["AccessKeyId"] in output
        self.desk.run("coffer lease revoke -sync -prefix aws/creds")
        assert self.cloud.iam.list_users()["Users"] == []
        self._wait_until_whole()
        self._assert_initialize_is_withdrawn()
        wait_for("a snapshot is in S3", lambda: self._objects("snapshots/"), timeout=120, every=2)

    def a_second_plan_changes_nothing(self) -> None:
        self.desk.run("tofu plan -detailed-exitcode")

    def bad_input_and_destructive_changes_are_refused_when_planning(self) -> None:
        plan, two = "tofu plan -refresh=false", self.cloud.subnets[:2]
        self.desk.is_refused(f"""{plan} -var node_count=4 -var name=A_b -var 'client_cidrs=["0.0.0.0/0"]' -var 'engine_actions=["*"]' \
                                 -var volume_size=1 -var dns_name=https://a -var 'subnet_ids={json.dumps(two)}' -var instance_type=t2.small \
                                 -var audit_volume_size=0 -var extra_user_data=ls""",
                             "3 or 5", "A name has", "IPv4 ranges", "names its service", "from 10 to", "host name", "three different", "Nitro",
                             "from 1 to", "begins with #!")
        self.desk.is_refused(f"{plan} -var 'subnet_ids={json.dumps([*two, self.cloud.add_subnet(4, 'a')])}'", "different zones", "prevent_destroy")
        self.desk.is_refused(f"{plan} -var name=other", "prevent_destroy")
        self.desk.is_refused(f"{plan} -var dns_name=coffer.example.com -var audit_volume_size=9", "dns_name cannot be changed", "cannot shrink")
        self.desk.run(f"{plan} -var dns_name=coffer.example.com -replace=terraform_data.dns_name -var audit_volume_size=11")
        self.desk.is_refused(f"{plan} -var key_name=other", "no matching EC2 Key Pair")
        self.desk.is_refused(f'''{plan} -var "extra_user_data=#!/bin/sh\n# $(openssl rand -hex 6000)"''', "too long for EC2")

    def a_zone_without_the_instance_type_is_refused_when_planning(self) -> None:
        with api.withdraw_instance_type("t3.small", f"{api.REGION}b"):
            self.desk.is_refused("tofu plan -state=empty", f"t3.small is not offered in {api.REGION}b.")

    def the_engine_is_optional_and_image_and_name_can_be_chosen(self) -> None:
        image = api.release_image(0)
        plan = self.desk.run(f"tofu plan -state=empty -var 'engine_actions=[]' -var ami_id={image} -var dns_name=coffer.example.com")
        assert "SSH needs both" not in plan and "SSH needs both" in self.desk.run("tofu plan -state=empty -var 'ssh_cidrs=[]'")
        assert image in plan and "https://coffer.example.com" in plan and "aws_iam_role_policy.engine" not in plan

    def state_and_user_data_hold_no_secret(self) -> None:
        templates = [self.cloud.template_of(group) for group in self.cloud.scaling.describe_auto_scaling_groups()["AutoScalingGroups"]]
        user_data = [base64.b64decode(template["UserData"]).decode() for template in templates]
        assert max(map(len, user_data)) < 16384 and {template["MetadataOptions"]["HttpTokens"] for template in templates} == {"required"}
        for text in (*user_data, (self.desk.folder / "terraform.tfstate").read_text()):
            assert not re.search(rf"PRIVATE KEY|\$2[aby]\$|aws_iam_access_key|{api.ROLE_KEYS[0]}|{PASSWORD}", text)

    def clients_reach_only_the_balancer_and_are_audited_by_their_own_address(self) -> None:
        leader = self._leader()
        assert self.desk.attempt(f"timeout 2 bash -c ': </dev/tcp/{leader.address}/8200'")[0] == 124
        self.desk.run("coffer kv put secret/audited a=b")
        entries = leader.run("grep -rh secret/data/audited /var/log/coffer; test ! -e /etc/logrotate.d/coffer").splitlines()
        assert {json.loads(entry)["request"]["remote_address"] for entry in entries} == {Desk.ADDRESS}

    def a_node_drains_until_the_balancer_has_noticed_and_closes_its_connections_before_the_balancer_does(self) -> None:
        (group,) = self.cloud.elb.describe_target_groups()["TargetGroups"]
        attributes = {one["Key"]: one["Value"] for one in self.cloud.elb.describe_target_group_attributes(TargetGroupArn=group["TargetGroupArn"])["Attributes"]}
        drain_s = json.loads(self.desk.run("coffer read -format=json sys/config/state/sanitized | cat"))["data"]["drain_time"]
        interval_s, failures = group["HealthCheckIntervalSeconds"], group["UnhealthyThresholdCount"]
        assert drain_s >= interval_s * failures + group["HealthCheckTimeoutSeconds"] + LAG_S
        assert interval_s * (failures - 1) + int(attributes["target_health_state.unhealthy.draining_interval_seconds"]) == drain_s + IDLE_S

    def a_node_can_add_audit_files_but_neither_read_nor_destroy_them(self) -> None:
        bucket = self.cluster["bucket"]
        documents = [self.cloud.iam.get_role_policy(RoleName="coffer-node", PolicyName="node")["PolicyDocument"]]
        actions = ("s3:PutObject", "s3:GetObject", "s3:DeleteObject", "s3:DeleteObjectVersion")
        assert [action for action in actions if policy.allows(documents, action, f"arn:aws:s3:::{bucket}/audit/a", {})] == ["s3:PutObject"]
        rules = self.cloud.s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]
        assert {rule["Filter"].get("Prefix") for rule in rules if any("Expiration" in key for key in rule)} == {"nodes/", "snapshots/"}

    def no_user_is_created_without_the_boundary(self) -> None:
        self.desk.run("coffer write aws/roles/free credential_type=iam_user policy_arns=arn:aws:iam::aws:policy/AdministratorAccess")
        self.desk.is_refused("coffer read aws/creds/free", "iam:CreateUser")
        assert set(self.cloud.api.denied) == {"iam:CreateUser"}
        self.cloud.api.denied.clear()

    def users_without_a_lease_are_found_and_deleted(self) -> None:
        name = "coffer-lease.coffer.userpass-ann-deploy-1700000000-abcdefghijkl"
        self.cloud.iam.create_user(UserName=name)
        assert name in self.desk.run("coffer lease orphans aws")
        self.desk.run(f"coffer lease orphans -delete aws {name}")

    def the_boundary_denies_access_to_every_part_of_the_cluster(self) -> None:
        arn, ec2 = self.desk.run("tofu output -raw boundary_arn"), self.cloud.ec2
        boundary = [self.cloud.iam.get_policy_version(PolicyArn=arn, VersionId="v1")["PolicyVersion"]["Document"]]
        assert [policy.allows(boundary, action, "another", {}) for action in ("ec2:DescribeVpcs", "ec2:DeleteVpc", "s3:PutObject")] == [True, False, False]
        boundary.append(policy.ALLOW_ALL)  # as if engine_actions allowed everything
        templates = [one["LaunchTemplateId"] for one in ec2.describe_launch_templates()["LaunchTemplates"]]
        for part in (*self.cloud.by_id(), *self.cloud.volumes, *self.cloud.interfaces, *templates):
            tags = ec2.describe_tags(Filters=[{"Name": "resource-id", "Values": [part]}])["Tags"]
            assert not policy.allows(boundary, "ec2:DeleteTags", part, policy.tag_context(tags)), part
        for action, resource in {"s3:PutObject": f"arn:aws:s3:::{self.cluster['bucket']}/nodes/a", "kms:Decrypt": self.cluster["key"],
                                 "iam:PassRole": "any", "sts:AssumeRole": "any", "ssm:SendCommand": "any"}.items():
            assert not policy.allows(boundary, action, resource, {}), action

    def the_bucket_refuses_the_leased_users_of_other_clusters_too_and_plain_http(self) -> None:
        bucket = self.cluster["bucket"]
        documents = [policy.ALLOW_ALL, json.loads(self.cloud.s3.get_bucket_policy(Bucket=bucket)["Policy"])]
        for caller, is_allowed in {"user/coffer-lease.staging.a": False, "user/operator": True, "role/coffer-node": True}.items():
            context = {"aws:PrincipalArn": f"arn:aws:iam::{api.ACCOUNT}:{caller}"}
            assert policy.allows(documents, "s3:PutObject", f"arn:aws:s3:::{bucket}/nodes/a", context) == is_allowed, caller
        plain = {"aws:SecureTransport": "false", "aws:PrincipalArn": "any"}
        assert not policy.allows(documents, "s3:GetObject", f"arn:aws:s3:::{bucket}/nodes/a", plain)

    def publish_refuses_a_package_whose_dependencies_the_image_cannot_install(self) -> None:
        def repack(edit: str) -> str:
            return f"rm -rf ../deb; dpkg-deb -R coffer_*.deb ../deb; sed -i '{edit}' ../deb/DEBIAN/control; dpkg-deb -Znone -b ../deb\n./publish ../deb.deb"

        def versions() -> int:
            return len(self.cloud.s3.list_object_versions(Bucket=self.cluster["bucket"], Prefix="nodes/")["Versions"])

        before = versions()
        self.desk.is_refused(repack("s/^Depends:/& libh2o-evloop0.13,/"), "cannot install", "libh2o-evloop0.13")  # as when built on Debian 12
        self.desk.is_refused(repack("s/^Depends:/& libc6 (>= 9),/"), "cannot install", "libc6")
        self.desk.is_refused(repack("s/libpq5/libpq4/"), "cannot install", "libpq4")
        assert versions() == before
        mirror.block([Desk.ADDRESS])
        assert "dependencies were not checked" in self.desk.run(PUBLISH)
        mirror.block([])
        assert "Warning" not in self.desk.run(PUBLISH)

    def publish_refuses_what_no_machine_could_start_with(self) -> None:
        self.desk.is_refused("head -c 99999 coffer_*.deb >../cut.deb; ./publish ../cut.deb", "damaged")
        self.desk.run("mv coffer-cluster ..")
        self.desk.run(START.splitlines()[0], SETUP_ANSWERS)
        self.desk.is_refused(PUBLISH, "is not from a CA")
        node = f"coffer-cluster/nodes/{min(self.cloud.machines)}"
        self.desk.is_refused(f": >{node}/tls/ca.pem; {PUBLISH}", "tls/ca.pem")
        self.desk.is_refused(f"cp ../{node}/tls/node.key {node}/tls; {PUBLISH}", "does not belong")
        self.desk.is_refused(f"rm {node}/tls/node.key; {PUBLISH}", "node.key is missing")
        self.desk.is_refused(f"cp coffer-cluster/nodes/{max(self.cloud.machines)}/node.hcl {node}; {PUBLISH}", "is not that of")
        self.desk.is_refused(f"echo '{{' >{node}/broken.hcl; {PUBLISH}", "broken.hcl")
        self.desk.run("rm -r coffer-cluster; mv ../coffer-cluster .")

    def a_terminated_leader_comes_back_without_an_operator(self) -> None:
        self._start_application()
        leader = self._leader()
        self._lose([leader])
        self._wait_until_whole()
        self._serve_from([leader.address])

    def all_machines_are_replaced_in_turn_without_a_failed_request(self) -> None:
        old, leader, errors = set(self.cloud.by_id()), self._leader(), len(self.application.errors)
        image = api.release_image(2)
        self.desk.run(UPDATE, APPROVAL)
        assert set(self.cloud.terminating[-3:]) == old and self.cloud.terminating[-1] == leader.id
        assert self.application.errors[errors:] == [], self.application.errors[errors:]
        assert {self.cloud.template_of(group)["ImageId"] for group in self.cloud.scaling.describe_auto_scaling_groups()["AutoScalingGroups"]} == {image}
        for address, machine in self.cloud.machines.items():
            served = machine.run("openssl s_client -connect 127.0.0.1:8200 </dev/null 2>/dev/null | openssl x509")
            assert served in (self.desk.folder / f"coffer-cluster/nodes/{address}/tls/node.pem").read_text()
        self._serve_from(self.cloud.machines)

    def all_machines_are_stopped_and_started(self) -> None:
        machines = list(self.cloud.machines.values())
        for machine in machines:
            machine.shut_down()
        wait_for("all are off", lambda: not any(machine.is_on() for machine in machines), timeout=240)
        for machine in machines:
            machine.start()
        self._wait_until_whole()
        self.application.wait_until_served()

    def roll_stops_at_the_first_failure_and_corrected_files_mend_it(self) -> None:
        before = len(self.cloud.terminating)
        self.desk.run(f"sed -i s/0.0.0.0:8200/127.0.0.1:8200/ coffer-cluster/nodes/*/coffer.hcl; {PUBLISH}")
        self.desk.is_refused("COFFER_AWS_TIMEOUT=180 ./roll", "gave up", "is back")
        self.desk.is_refused(f"./roll {self._leader().address}", "other nodes are not healthy")
        assert len(self.cloud.terminating) == before + 1
        self.desk.run(f"sed -i s/127.0.0.1:8200/0.0.0.0:8200/ coffer-cluster/nodes/*/coffer.hcl; {PUBLISH}")
        self._wait_until_whole()

    def all_machines_are_lost_at_once_and_one_volume_too(self) -> None:
        del self.cloud.volumes[self._leader().volumes[0].file.name]
        self._lose(self.cloud.machines.values())
        self._wait_until_whole()
        self.application.wait_until_served()

    def no_acknowledged_write_is_lost_and_no_leased_user_is_left(self) -> None:
        self._assert_nothing_is_lost()

    def a_lost_directory_is_replaced_with_a_new_ca(self) -> None:
        self.desk.run(f"rm -r coffer-cluster; {START.splitlines()[0]}", SETUP_ANSWERS)
        self.desk.run("./publish -new-ca coffer_*.deb; ./roll")
        self.desk.run("openssl x509 -in coffer-cluster/ca.pem -out ../new-ca.pem; coffer kv get -ca-cert=../new-ca.pem secret/audited")

    def blank_disks_create_no_second_cluster(self) -> None:
        self.cloud.volumes.clear()
        self._lose(self.cloud.machines.values())
        wait_for("all nodes keep waiting", lambda: all(machine.console().count("not unsealed yet") >= 3 for machine in self.cloud.by_id().values()),
                 timeout=900, every=2)
        assert self.cloud.balancer.last_statuses() == ["501"] * 3

    def the_snapshot_from_s3_restores_the_cluster(self) -> None:
        self.desk.run(f"aws s3 cp s3://{self.cluster['bucket']}/{self._objects('snapshots/')[-1]} backup.snap\n{START}")
        self.desk.run(f"{LOG_IN}coffer secrets enable -path=newer kv", {"Password": PASSWORD})
        self._wait_until_whole()
        self.desk.run("coffer operator raft snapshot restore -force backup.snap", {"y/N": "y"})
        wait_for("the login works", lambda: self.desk.attempt(LOG_IN.splitlines()[1], {"Password": PASSWORD})[0] == 0, timeout=120, every=2)
        self._wait_until_whole()
        assert "newer/" not in self.desk.run("coffer secrets list")

    def the_cluster_grows_to_five_nodes_and_does_not_shrink(self) -> None:
        self.desk.run(f"echo 'node_count = 5' >>terraform.tfvars\ntofu apply\n{START.splitlines()[0]}\n{PUBLISH}", APPROVAL)
        wait_for("five machines run", lambda: len(self.cloud.machines) == 5, timeout=60)
        self._wait_until_whole()
        self.desk.is_refused("tofu plan -refresh=false -var node_count=3", "prevent_destroy")
