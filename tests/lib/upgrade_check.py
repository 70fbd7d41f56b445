# SPDX-License-Identifier: Apache-2.0
"""Runs `coffer operator upgrade-check` and reads its report."""
import json
from typing import Any

from lib import settings
from lib.node import Node


def run(node: Node, *options: str, token: str | None = None) -> tuple[int, str]:
    done = node.cli("operator", "upgrade-check", *options, token=token or node.keys.root_token, binary=settings.coffer_bin())
    return done.returncode, done.stdout or done.stderr


def check(node: Node, *options: str, token: str | None = None) -> tuple[int, dict[str, Any]]:
    code, text = run(node, "-format=json", *options, token=token)
    return code, json.loads(text)


def findings(report: dict[str, Any]) -> set[tuple[str, str]]:
    return {(rule["id"], place["namespace"] + place["path"]) for rule in report["actions"] + report["notices"] for place in rule["affected"]}


def named_by(report: dict[str, Any], rule: str) -> set[str]:
    return {path for found, path in findings(report) if found == rule}
