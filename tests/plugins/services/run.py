#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the plugins that are too expensive for tests/run.sh: those for Google Cloud and Azure at stand-ins, RabbitMQ's at a real
server, and hvac's own tests for Azure and Google Cloud.

    build/venv/bin/python tests/plugins/services/run.py [pytest's arguments]

Needs root, Go, and Debian's rabbitmq-server. It first builds and downloads what is missing. The tests then run in a network
namespace that has only loopback, so that no cloud library can reach a real service.
"""
import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
TESTS = HERE.parents[1]
PROGRAMS = ("vault-auth-gcp", "vault-secrets-gcp", "vault-auth-azure", "vault-secrets-azure", "bao-secrets-rabbitmq")


def main() -> None:
    sys.path.insert(0, str(TESTS))
    from plugins.services import hvac_source
    subprocess.run([sys.executable, TESTS / "plugins/build.py", *PROGRAMS], check=True)
    hvac_source.fetch()
    os.execvp("unshare", ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "run",
                          sys.executable, "-m", "pytest", "-c", str(TESTS / "pytest.ini"), str(HERE), *sys.argv[1:]])


if __name__ == "__main__":
    main()
