# SPDX-License-Identifier: Apache-2.0
"""The versions under test: the working tree, and the release that is upgraded. Their builds are kept between runs."""
import pathlib
import re
import subprocess

from lib import released, settings

FOLDER = settings.TOP / "build/aws-packages"


class Version:
    def __init__(self, name: str, source: pathlib.Path) -> None:
        self.folder, self.source = FOLDER / name, source

    def package(self) -> pathlib.Path:
        (file,) = self.folder.glob("*.deb")
        return file

    def commands(self) -> list[str]:
        """The shell blocks of this version's docs/operating/aws.md."""
        return re.findall(r"^```sh\n(.*?)^```", (self.source / "docs/operating/aws.md").read_text(), re.DOTALL | re.MULTILINE)

    def build(self) -> None:
        """Builds a package with its real dependencies. Without COFFER_PINNED, 2.6.0 would need an h2o that Debian 13 lacks."""
        if not (self.folder / "build.ninja").exists():
            subprocess.run(["cmake", "-S", self.source, "-B", self.folder, "-G", "Ninja", *released.OPTIONS, "-DCOFFER_PINNED=ON"], check=True)
        subprocess.run(["cmake", "--build", self.folder, "--", "--quiet"], check=True)
        for stale in self.folder.glob("*.deb"):
            stale.unlink()
        subprocess.run(["cpack", "--config", self.folder / "CPackConfig.cmake"], check=True, umask=0o022, stdout=subprocess.DEVNULL)


CURRENT = Version("current", settings.TOP)
LAST = Version(released.PREVIOUS, FOLDER / f"{released.PREVIOUS}-source")


def build_all() -> None:
    if not any(LAST.folder.glob("*.deb")):
        LAST.source.mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(["git", "archive", released.PREVIOUS], cwd=settings.TOP, capture_output=True, check=True).stdout
        subprocess.run(["tar", "-x", "-C", LAST.source], input=archive, check=True)
        LAST.build()
    CURRENT.build()
