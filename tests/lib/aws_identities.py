# SPDX-License-Identifier: Apache-2.0
"""The ways to tell an awskms seal who it is in AWS, with the principal that must then sign its calls."""
import dataclasses
from typing import Any

from .node import Node
from .signed_aws import REGION, WEB_TOKEN, KmsAndSts, keys_of, role_arn


@dataclasses.dataclass
class Identity:
    """In values, `~` is the folder with the files."""

    principal: str
    settings: dict[str, str] = dataclasses.field(default_factory=dict)
    env: dict[str, str] = dataclasses.field(default_factory=dict)
    has_default_profile: bool = False


def profile(name: str, principal: str) -> str:
    return "[{}]\naws_access_key_id = {}\naws_secret_access_key = {}\n".format(name, *keys_of(principal))


STATIC = dict(zip(("access_key", "secret_key"), keys_of("stanza")))
ENV_KEYS = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), keys_of("environment")))
ROLE = {"role_arn": role_arn("sealer")}
TOKEN_FILE = {"web_identity_token_file": "~/token"}
POD = {"AWS_ROLE_ARN": role_arn("pod"), "AWS_WEB_IDENTITY_TOKEN_FILE": "~/token"}
FILE = {"shared_creds_filename": "~/other"}
PROFILE = {"shared_creds_profile": "seal"}

IDENTITIES = {
    "nothing": Identity("machine"),
    "keys": Identity("stanza", STATIC),
    "keys in the environment": Identity("environment", env=ENV_KEYS),
    "default profile": Identity("home.default", has_default_profile=True),
    "file": Identity("other.default", FILE),
    "profile": Identity("home.seal", PROFILE, has_default_profile=True),
    "file and profile": Identity("other.seal", FILE | PROFILE),
    "file and AWS_SHARED_CREDENTIALS_FILE": Identity("other.seal", FILE | PROFILE, {"AWS_SHARED_CREDENTIALS_FILE": "~/.aws/credentials"}),
    "profile and AWS_PROFILE": Identity("home.ops", PROFILE, {"AWS_PROFILE": "ops"}),
    "profile and keys": Identity("stanza", PROFILE | STATIC),
    "profile and keys in the environment": Identity("environment", PROFILE, ENV_KEYS),
    "profile in a pod": Identity("home.seal", PROFILE, POD),
    "pod": Identity("role.pod", env=POD),
    "role": Identity("role.sealer", ROLE | {"role_session_name": "unsealing"}),
    "role and keys": Identity("stanza", ROLE | STATIC),
    "role and keys in the environment": Identity("environment", ROLE, ENV_KEYS),
    "role and profile": Identity("home.seal", ROLE | PROFILE),
    "role and default profile": Identity("home.default", ROLE, has_default_profile=True),
    "role and token file": Identity("role.sealer", ROLE | TOKEN_FILE),
    "role in a pod": Identity("role.sealer", ROLE, POD),
    "token file and AWS_ROLE_ARN": Identity("role.pod", TOKEN_FILE, {"AWS_ROLE_ARN": role_arn("pod")}),
    "AWS_ROLE_ARN": Identity("role.pod", env={"AWS_ROLE_ARN": role_arn("pod")}),
}


def configure(aws: KmsAndSts, identity: Identity) -> dict[str, Any]:
    """Writes the files, and returns the options of a node that has this identity."""
    home = aws.authority.folder
    (home / ".aws").mkdir(exist_ok=True)
    (home / ".aws/credentials").write_text(profile("seal", "home.seal") + profile("ops", "home.ops")
                                           + (profile("default", "home.default") if identity.has_default_profile else ""))
    (home / "other").write_text(profile("default", "other.default") + profile("seal", "other.seal"))
    (home / "token").write_text(WEB_TOKEN)
    settings, env = ({name: value.replace("~", str(home)) for name, value in given.items()} for given in (identity.settings, identity.env))
    return {"config_extra": aws.stanza(**settings), "env": aws.env() | {"AWS_REGION": REGION} | env}


def signers(aws: KmsAndSts, node: Node) -> set[str]:
    """Starts and initialises the node, and returns the principals that it called KMS as."""
    aws.calls.clear()
    node.start()
    node.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).ok(200)
    node.stop()
    return {call.principal for call in aws.kms_calls()}
