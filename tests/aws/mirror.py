# SPDX-License-Identifier: Apache-2.0
"""A local Debian mirror, with the real, signed package list and the packages that the machines will install."""
import functools
import http.server
import pathlib
import re
import subprocess
import tempfile
import threading
import urllib.parse
import urllib.request
from collections.abc import Iterable

from aws.machine import IMAGE

from aws import network
from lib import settings

FOLDER = IMAGE.with_name("mirror")
INDEX = ("dists/trixie/InRelease", "dists/trixie/main/binary-amd64/Packages.xz")


def download(paths: Iterable[str]) -> None:
    upstream = network.sh(f". {settings.TOP}/tests/lib/roots.sh; mirror").strip()
    for path in paths:
        file = FOLDER / "debian" / urllib.parse.unquote(path)
        if not file.exists():
            file.parent.mkdir(parents=True, exist_ok=True)
            with urllib.request.urlopen(upstream + path, timeout=120) as response:
                file.write_bytes(response.read())


def fill(packages: list[pathlib.Path]) -> None:
    """Downloads everything that apt would install with these packages on the image, including recommendations."""
    download(INDEX)
    with tempfile.TemporaryDirectory() as state:
        config = pathlib.Path(state, "apt.conf")
        config.write_text(f'APT::Architectures "amd64"; Dir "{state}"; Dir::State::status "{IMAGE}/var/lib/dpkg/status";\n')
        network.sh(f"""cd {state}; mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/apt var/cache/apt/archives/partial
                       echo 'deb [trusted=yes target=Packages] copy:{FOLDER}/debian trixie main' >etc/apt/sources.list""")
        apt = functools.partial(subprocess.run, env={"APT_CONFIG": config, "PATH": "/usr/bin"}, check=True, capture_output=True, text=True)
        apt(["apt-get", "update"])
        for package in packages:
            download(re.findall(r"/debian/(pool/[^']+)'", apt(["apt-get", "-y", "--print-uris", "install", package]).stdout))


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: object) -> None:
        pass


def start() -> None:
    server = http.server.ThreadingHTTPServer((network.AWS, 80), functools.partial(QuietHandler, directory=FOLDER))
    threading.Thread(target=server.serve_forever, daemon=True).start()


def block(addresses: Iterable[str]) -> None:
    """Makes the mirror refuse connections from exactly these addresses."""
    rules = "".join(f"ip saddr {address} tcp dport 80 reject with tcp reset\n" for address in addresses)
    network.sh("nft -f -", f"table ip mirror\ndelete table ip mirror\ntable ip mirror {{\nchain input {{\ntype filter hook input priority 0\n{rules}}}\n}}\n")
