# SPDX-License-Identifier: Apache-2.0
"""OpenSSL in FIPS mode. Debian has the module from 13 on (openssl-provider-fips); elsewhere COFFER_FIPS_MODULE names a fips.so."""
import os
import pathlib
import subprocess

import pytest

pytestmark = pytest.mark.coffer_only

CONFIG = """config_diagnostics = 1
openssl_conf = start
.include {folder}/module.cnf
[start]
providers = providers
alg_section = algorithms
[providers]
fips = fips_sect
base = base
[base]
activate = 1
[algorithms]
default_properties = fips=yes
"""


@pytest.fixture
def fips(tmp_path: pathlib.Path) -> dict[str, str]:
    """The environment that turns it on."""
    usual = subprocess.run(["openssl", "version", "-m"], capture_output=True, text=True, check=True).stdout.split('"')[1]
    module = pathlib.Path(os.environ.get("COFFER_FIPS_MODULE", f"{usual}/fips.so"))
    if not module.exists():
        pytest.skip("OpenSSL's FIPS module is not installed")
    subprocess.run(["openssl", "fipsinstall", "-quiet", "-module", module, "-out", tmp_path / "module.cnf"], check=True)
    (tmp_path / "openssl.cnf").write_text(CONFIG.format(folder=tmp_path))
    return {"OPENSSL_CONF": str(tmp_path / "openssl.cnf"), "OPENSSL_MODULES": str(module.parent)}


def test_in_fips_mode_a_server_works_and_refuses_the_keys_that_openssl_does(nodes, fips: dict[str, str]) -> None:
    before = nodes.node()
    before.start()
    before.ready()
    before.root.write("sys/mounts/transit", type="transit").ok(204)
    before.root.write("transit/keys/old", type="chacha20-poly1305").ok(200, 204)
    before.stop()
    before.env.update(fips)
    before.start()
    before.unseal()
    before.wait_active()
    root = before.root
    root.write("transit/encrypt/old", plaintext="aGFsbG8=").refused(400, "not available in FIPS mode")
    root.write("transit/keys/new", type="xchacha20-poly1305").refused(400, "not available in FIPS mode")
    sealed = root.write("transit/encrypt/mine", plaintext="aGFsbG8=").ok(200).data["ciphertext"]
    assert root.write("transit/decrypt/mine", ciphertext=sealed).ok(200).data["plaintext"] == "aGFsbG8="


def test_in_fips_mode_nodes_form_a_cluster(nodes, fips: dict[str, str]) -> None:
    cluster = nodes.cluster(2, env=fips)
    cluster.ready()
    cluster.root.write("sys/mounts/kv", type="kv").ok(204)
    cluster.wait_level()
