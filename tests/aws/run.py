# SPDX-License-Identifier: Apache-2.0
"""Runs docs/operating/aws.md with OpenTofu against moto, boots real nodes from what it applied, and makes them fail.

It needs root, micromamba, debootstrap, systemd-nspawn, nft, HAProxy, PostgreSQL and jq. Once its programs are installed, each story runs
in namespaces of its own, with no route out. The logs are in build/aws-test.
"""
import argparse
import fcntl
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
import traceback
from typing import NoReturn

sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

from aws.cloud import Cloud
from aws.desk import Desk
from aws.machine import CGROUP, IMAGE
from aws.operations import Operations
from aws.scene import Scene
from aws.story import Story
from aws.upgrade import Upgrade

from aws import mirror, network, packages
from lib import conda, databases, settings

FOLDER = settings.TOP / "build/aws-test"
STORIES = {"page": Story, "operations": Operations, "upgrade": Upgrade}
# The shell stays as PID 1: it reaps orphans, and all processes end with it.
ISOLATE = """mount -t tmpfs tmpfs /run; mount -t cgroup2 cgroup2 /sys/fs/cgroup || test -e /sys/fs/cgroup/cgroup.procs
             touch /run/hosts; mount --bind /run/hosts /etc/hosts; "$@"; exit"""


def prepare(builds: bool) -> None:
    if missing := [tool for tool in ("debootstrap", "systemd-nspawn", "nft", "haproxy", "jq", "ssh") if not shutil.which(tool)]:
        sys.exit(f"not installed: {', '.join(missing)}")
    conda.install("aws")
    subprocess.run(["sh", settings.TOP / "tests/aws/image.sh", IMAGE.parent], check=True)
    if builds:
        packages.build_all()
        mirror.fill([version.package() for version in (packages.LAST, packages.CURRENT)])


def run_isolated(name: str) -> int:
    folder = FOLDER / name
    FOLDER.mkdir(exist_ok=True)
    fcntl.flock(os.open(folder.with_suffix(".lock"), os.O_CREAT), fcntl.LOCK_EX | fcntl.LOCK_NB)  # one run of a story at a time
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    env = {key: value for key, value in os.environ.items() if not re.search("^AWS_|_proxy$", key, re.IGNORECASE)}
    world = subprocess.Popen(["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", ISOLATE, "sh",
                              sys.executable, "-u", *sys.argv, f"--inside={name}"], env={**env, "TMPDIR": "/run"})
    (folder / "pid").write_text(str(world.pid))
    for stop in (signal.SIGINT, signal.SIGTERM):
        signal.signal(stop, lambda *_: world.kill())
    status = world.wait()
    remove_cgroups(f"{CGROUP.name}/{name}")
    return status


def remove_cgroups(path: str) -> None:
    subprocess.run(["unshare", "--mount", "sh", "-ec", f"""mount -t cgroup2 cgroup2 /run; cd /run; test -d {path} || exit 0
                    while grep -q 'populated 1' {path}/cgroup.events; do sleep 0.2; done
                    find {path} -depth -type d -delete; rmdir {CGROUP.name} 2>/dev/null || true"""], check=True)


def tell(story: Scene, skip: str | None) -> bool:
    start = time.monotonic()
    try:
        for step in story.steps():
            if not (skip and re.search(skip, step)):
                print(f"{time.monotonic() - start:4.0f}s {step.replace('_', ' ')}")
                getattr(story, step)()
    except Exception:  # noqa: BLE001 - the machines are kept for --keep
        traceback.print_exc()
        print(f"FAILED. The logs are in {story.cloud.folder}")
        return False
    print("Passed.")
    return True


def keep(cloud: Cloud, desk: Desk) -> None:
    enter = shlex.join([*network.at(desk.ADDRESS), "env", "-i", "-C", str(desk.folder), *map("=".join, desk.env.items()), "bash"])
    (cloud.folder / "shell").write_text(f'exec nsenter --mount --pid --target="$(pgrep -P "$(cat {cloud.folder}/pid)")" {enter} "$@"\n')
    print(f"For a shell on the workstation: sh {cloud.folder}/shell\nThe subnets: {' '.join(cloud.subnets)}\n"
          f"PostgreSQL: {cloud.database.url}, as admin with the password {databases.PASSWORD}\nCtrl-C ends it all.")
    while True:
        signal.pause()


def run_inside(name: str, options: argparse.Namespace) -> NoReturn:
    assert os.getppid() == 1 and os.path.samefile("/run/hosts", "/etc/hosts"), "only ever in namespaces of its own"
    network.start_router()
    cloud, desk = Cloud(FOLDER / name), Desk(FOLDER / name / "desk")
    has_passed = tell(STORIES[name](cloud, desk), options.skip)
    if options.keep:
        keep(cloud, desk)
    os._exit(0 if has_passed else 1)  # without waiting for the application's thread


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--story", choices=STORIES, action="append", help="default: all, one after the other")
    parser.add_argument("--keep", action="store_true", help="keep everything running after the first story")
    parser.add_argument("--skip", metavar="REGEX", help="leave out these steps; '--skip . --keep' gives an empty VPC, to try the page by hand")
    parser.add_argument("--no-build", action="store_true", help="use the packages of the last run")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        run_inside(options.inside, options)
    prepare(builds=not options.no_build)
    return int(any(run_isolated(name) != 0 for name in options.story or STORIES))


if __name__ == "__main__":
    sys.exit(main())
