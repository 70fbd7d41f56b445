# SPDX-License-Identifier: Apache-2.0
"""retry_join with auto_join: a new node finds the others by their tag in EC2, or as pods of Kubernetes."""
import json
from collections.abc import Iterator
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest

from lib.auto_seal import initialise, says
from lib.aws_metadata import Metadata
from lib.moto import REGION
from lib.pod import PodApi, is_account
from lib.process import wait_for
from lib.static_seal import StaticSeal
from lib.web import Request, Service

pytestmark = pytest.mark.coffer_only

NOBODY = "127.0.0.9"  # where no node listens


class Instances:
    """EC2 instances, and a user who may only describe them."""

    def __init__(self, moto: Any) -> None:
        self.url = moto.url
        self.ec2 = moto.client("ec2", *self.user(moto, "keeper", "ec2:*"))
        self.keys = self.user(moto, "joiner", "ec2:DescribeInstances")

    @staticmethod
    def user(moto: Any, name: str, action: str) -> tuple[str, str]:
        allowed = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"}]}
        moto.iam.create_user(UserName=name)
        moto.iam.put_user_policy(UserName=name, PolicyName="ec2", PolicyDocument=json.dumps(allowed))
        key = moto.iam.create_access_key(UserName=name)["AccessKey"]
        return key["AccessKeyId"], key["SecretAccessKey"]

    def run(self, address: str, cluster: str = "one") -> str:
        tags = [{"Key": "role", "Value": f"secrets = {cluster}"}]
        made = self.ec2.run_instances(ImageId="ami-12c6146b", MinCount=1, MaxCount=1, PrivateIpAddress=address,
                                      TagSpecifications=[{"ResourceType": "instance", "Tags": tags}])
        return made["Instances"][0]["InstanceId"]

    def search(self, cluster: str = "one", **more: str) -> str:
        """Returns the value for auto_join."""
        settings = {"region": REGION, "access_key_id": self.keys[0], "secret_access_key": self.keys[1], "endpoint": self.url} | more
        return f'provider=aws tag_key=role tag_value="secrets = {cluster}" ' + " ".join(f"{name}={value}" for name, value in settings.items() if value)


@pytest.fixture
def instances(moto: Any) -> Instances:
    return Instances(moto)


@pytest.fixture
def cluster(nodes: Any, tmp_path: Any) -> Any:
    """A cluster of one node. Nodes that join unseal themselves."""
    made = nodes.cluster(1, config_extra=StaticSeal(tmp_path / "seal", "k1").stanza())
    initialise(made.nodes[0])
    made.nodes[0].wait_active()
    return made


def stanza(cluster: Any, search: str) -> str:
    first = cluster.nodes[0]
    return f'retry_join {{\n auto_join = {json.dumps(search)}\n auto_join_port = {first.port}\n leader_ca_cert_file = "{first.authority.ca_file}"\n}}'


def has_joined(node: Any) -> None:
    wait_for("it has joined", lambda: node.health() == 429)


def test_a_node_joins_the_running_instances_that_have_the_tag(cluster, instances: Instances) -> None:
    """There are more instances than fit on one page."""
    for _ in range(50):
        instances.run(NOBODY)
    instances.ec2.stop_instances(InstanceIds=[instances.run("127.0.0.8")])
    instances.run("127.0.0.7", cluster="two")
    instances.run("127.0.0.1")
    node = cluster.add_node("node2", storage_extra=stanza(cluster, instances.search()))
    has_joined(node)
    assert "waiting for a node that auto_join finds" in node.process.text()
    assert "127.0.0.7" not in node.process.text() and "127.0.0.8" not in node.process.text()


def test_init_is_refused_if_an_instance_with_the_tag_is_initialized(cluster: Any, instances: Instances) -> None:
    instances.run(NOBODY)
    instances.run("127.0.0.1")
    cluster.nodes[0].root.write("sys/seal").ok(204)
    node = cluster.add_node("node2", storage_extra=stanza(cluster, instances.search()))
    node.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).refused(400, "Vault is already initialized at https://127.0.0.1:")


def test_who_it_is_and_its_region_are_found_out_by_an_instance_itself(cluster, instances: Instances) -> None:
    instances.run("127.0.0.1")
    search = instances.search(region="", access_key_id="", secret_access_key="", endpoint="")
    with Metadata((*instances.keys, "")) as instance:
        env = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": instance.url, "AWS_ENDPOINT_URL_EC2": instances.url, "AWS_REGION": "eu-west-1"}
        has_joined(cluster.add_node("node2", env=env, storage_extra=stanza(cluster, search)))
        assert "/latest/meta-data/placement/region" in instance.asked


@pytest.mark.parametrize("search, why", [
    ({"region": ""}, 'auto_join: provider=aws: the region is not known: set "region"'),
    ({"secret_access_key": "wrong"}, "auto_join: provider=aws: AuthFailure"),
    ({"endpoint": "http://127.0.0.1:9"}, "auto_join: provider=aws: cannot reach the AWS endpoint"),
    ({"cluster": "none"}, "auto_join found no other node"),
    ({"addr_type": "private"}, 'auto_join: "addr_type" can be: private_v4, public_v4, public_v6'),
])
def test_the_join_api_says_why_no_node_is_found(node, instances: Instances, search: dict[str, str], why: str) -> None:
    answer = node.api("POST", "sys/storage/raft/join", auto_join=instances.search(**search))
    assert answer.status in (400, 502) and why in answer.errors[0] and instances.keys[1] not in answer.errors[0]


def test_a_join_request_cannot_choose_where_the_node_sends_its_own_credentials(nodes, instances: Instances) -> None:
    with Service() as listener:
        node = nodes.node(env={"AWS_ACCESS_KEY_ID": instances.keys[0], "AWS_SECRET_ACCESS_KEY": instances.keys[1],
                               "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_EC2": instances.url})
        node.start()

        def join(endpoint: str) -> str:
            search = instances.search("none", access_key_id="", secret_access_key="", endpoint=endpoint)
            return node.api("POST", "sys/storage/raft/join", auto_join=search).errors[0]

        for endpoint in listener.url, f"{listener.url}/https://ec2.{REGION}.amazonaws.com":
            assert "sends its own AWS credentials only to EC2" in join(endpoint)
        assert listener.asked == []
        assert "found no other node" in join("") and "found no other node" in join(instances.url)


def test_nodes_that_look_for_each_other_make_no_cluster_by_themselves(nodes, instances: Instances, tmp_path) -> None:
    """Nodes that start together may not see each other yet, and each would create its own cluster."""
    node = nodes.node(config_extra=StaticSeal(tmp_path / "seal", "k1").stanza() + 'initialize "a" {\n}\n')
    node.storage_extra = f"retry_join {{\n auto_join = {json.dumps(instances.search())}\n}}"
    node.start()
    says(node, "a node without auto_join initializes the cluster. This node joins it")
    assert node.status()["initialized"] is False


# ---- Kubernetes ----

def pod(address: str, phase: str = "Running", ready: str = "True") -> dict[str, Any]:
    return {"status": {"phase": phase, "podIP": address, "hostIP": NOBODY, "conditions": [{"type": "Ready", "status": ready}]}}


@pytest.fixture
def pods(authority: Any) -> Iterator[PodApi]:
    def answer(request: Request) -> tuple[int, dict[str, Any]]:
        asked = parse_qs(urlsplit(request.path).query)
        if not is_account(request) or asked != {"labelSelector": ["app = vault"]}:
            return 403, {"kind": "Status", "message": "pods is forbidden"}
        return 200, {"kind": "PodList", "items": [pod("127.0.0.8", phase="Pending"), pod("127.0.0.7", ready="False"), pod("127.0.0.1")]}
    api = PodApi(authority, {"/api/v1/namespaces/shop/pods": answer})
    yield api
    api.close()


@pytest.mark.needs_root
def test_a_node_joins_the_pods_that_are_ready(cluster, pods: PodApi) -> None:
    search = 'provider=k8s namespace=shop label_selector="app = vault"'
    node = cluster.add_node("node2", **pods.pod(), storage_extra=stanza(cluster, search))
    has_joined(node)
    assert "127.0.0.7" not in node.process.text() and "127.0.0.8" not in node.process.text()


@pytest.mark.needs_root
def test_the_join_api_says_what_kubernetes_refuses(nodes, pods: PodApi) -> None:
    node = nodes.node(**pods.pod())
    node.start()
    answer = node.api("POST", "sys/storage/raft/join", auto_join="provider=k8s namespace=shop")
    assert answer.errors == ["failed to join raft cluster: auto_join: provider=k8s: status 403: pods is forbidden"]
