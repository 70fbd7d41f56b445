# SPDX-License-Identifier: Apache-2.0
"""Programs that Debian does not have, from conda-forge with micromamba, each set in a folder of build/.

A test installs what it needs. For tests that run without a network, this installs the named sets before:

    PYTHONPATH=tests python3 -m lib.conda kubernetes terraform
"""
import fcntl
import pathlib
import shutil
import subprocess
import sys

BUILD = pathlib.Path(__file__).resolve().parents[2] / "build"
SETS = {
    "actionlint": ("actionlint=1.7.12",),
    "aws": ("opentofu=1.11.5", "terraform-provider-aws=6.46.0", "awscli=2.36.47"),
    "awscli": ("awscli=2.36.47",),
    "charts": ("kubernetes-helm=4.2.0", "coredns=1.8.4", "prometheus=2.34.0"),
    "kubernetes": ("kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16"),
    "mongodb": ("mongodb=8.3.7", "pymongo"),
    "mysql": ("mysql-server=9.6.0",),
    "openssl": ("openssl=3.5.9",),
    "postgresql": ("postgresql=18.6",),
    "terraform": ("opentofu=1.11.5", "terraform-provider-vault=5.9.0"),
    "vault": ("vault=1.21.4",),
}


class Unavailable(Exception):
    """The set cannot be installed here; the text says why."""


def _create(folder: pathlib.Path, packages: tuple[str, ...]) -> None:
    micromamba = shutil.which("micromamba")
    if micromamba is None:
        raise Unavailable("there is no micromamba to install it with")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        subprocess.run([micromamba, "create", "-q", "-y", "-p", str(folder), "-c", "conda-forge", *packages], capture_output=True,
                       timeout=150, check=True)
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as why:
        raise Unavailable(str(why)) from None


def is_installed(name: str) -> bool:
    stamp = BUILD / name / "packages.txt"
    return stamp.exists() and stamp.read_text() == " ".join(SETS[name])


def install(name: str) -> pathlib.Path:
    """Installs a set and returns its folder. If several tests ask at once, only one installs it."""
    folder = BUILD / name
    BUILD.mkdir(exist_ok=True)
    with (BUILD / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not is_installed(name):
            _create(folder, SETS[name])
            (folder / "packages.txt").write_text(" ".join(SETS[name]))
    return folder


if __name__ == "__main__":
    for named in sys.argv[1:]:
        try:
            install(named)
        except Unavailable as reason:
            print(f"{named} is left out: {reason}", file=sys.stderr)
