# SPDX-License-Identifier: Apache-2.0
"""The files of `coffer operator setup`. cluster/operations/test_production_page.py runs a cluster with them."""
import pathlib
import shutil
import subprocess

import pytest

from lib import released, settings
from lib.certs import Authority
from lib.terminal import ProgramTerminal

pytestmark = pytest.mark.coffer_only

COFFER = pathlib.Path(settings.coffer_bin()).resolve()
DIR = pathlib.Path("coffer-cluster")
ARN = "arn:aws:kms:eu-north-1:123456789012:alias/coffer"
INPUTS = {"password": "\ufeffcorrect-horse\r\n", "short": "abc\n", "long": "x" * 73, "lines": "correct-horse\nbattery\n",
          "shamir.hcl": 'seal "shamir" {}', "broken.hcl": 'seal "awskms" {\n=', "kms.hcl": 'seal "awskms" { kms_key_id = "mine" }'}


@pytest.fixture(autouse=True)
def inputs(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in INPUTS.items():
        pathlib.Path(name).write_text(text)


def run(*words: object, code: int = 0) -> str:
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def set_up(*words: str, code: int = 0) -> str:
    return run(COFFER, "operator", "setup", "-admin-password-file=password", *words, code=code)


def files(pattern: str = "*") -> dict[str, str]:
    return {str(path.relative_to(DIR)): path.read_text() for path in DIR.rglob(pattern) if path.is_file()}


def refusal(*words: str) -> str:
    before = DIR.exists(), files()
    text = set_up(*words, code=1)
    assert (DIR.exists(), files()) == before
    return text


def test_names_and_addresses_get_valid_configurations_and_strictly_valid_certificates() -> None:
    set_up("-balancer=lb.example.com", "A.example.com", "10.0.0.2", "fd00:0::3")
    for host, check in {"a.example.com": "-verify_hostname", "10.0.0.2": "-verify_ip", "fd00::3": "-verify_ip"}.items():
        run(COFFER, "operator", "validate-config", f"-config={DIR}/nodes/{host}")
        for name in ((check, host), ("-verify_hostname", "lb.example.com")):
            run("openssl", "verify", "-x509_strict", "-purpose", "sslserver", *name, "-CAfile", DIR / "ca.pem", DIR / f"nodes/{host}/tls/node.pem")


def test_keys_are_private_and_no_file_has_the_password() -> None:
    assert "someone who gets a node's disk" in set_up("a", "b", "c")
    assert {path.stat().st_mode & 0o077 for path in (DIR, *DIR.rglob("*.key"), *DIR.rglob("*.hcl"))} == {0}
    assert [len(set(files(name).values())) for name in ("seal.key", "node.key")] == [1, 3]
    assert "correct-horse" not in "".join(files().values())


@pytest.mark.parametrize("words, reason", [
    ([], "name the hosts"), (["a", "A"], "twice"), (["a", "-admin=ann"], "before positional"),
    *[([host], "not a host's name") for host in ("", "../a", "a:8200", "https://a", 'a"', "a,DNS:b", "10.0.0.256", "0.0.0.0", "a..b")],
    (["a." + "b" * 62], "too long"), ([f"n{n}" for n in range(16)], "at most 15"),
    (["-balancer=*", "a"], "not a host's name"), (["-balancer-ip=lb", "a"], "CIDR"), (["-balancer-type=elb", "a"], "nlb or alb"),
    (["-admin=a/b", "a"], "user name"), (["-aws-bucket=mine", "a"], "needs the ARN"),
    *[([f"-seal={ARN}", f"-aws-bucket={name}", "a"], "S3 bucket") for name in ("", "ab", 'a"bc', "s3://abc", "Abc", "a" * 64)],
    *[([f"-admin-password-file={name}", "a"], "one line of 8 to 72") for name in ("short", "long", "lines")],
    (["-seal=kms", "a"], "an ARN or a file"), ([f'-seal={ARN}"', "a"], "has the form"), (["-seal=arn:aws:kms:x", "a"], "has the form"),
    (["-seal=shamir.hcl", "a"], "automatic seal"), (["-seal=broken.hcl", "a"], "broken.hcl: line 2"),
    (["-certificate-ttl=0", "a"], "positive"), (["-certificates=none", "a"], "none/ca.pem"), (["-dir=.", "a"], "not empty"),
])
def test_bad_input_is_refused_before_anything_is_written(words: list[str], reason: str) -> None:
    assert reason in refusal(*words)


@pytest.mark.parametrize("seal, setting", [(ARN, '"eu-north-1"'), ("kms.hcl", '"mine"')])
def test_with_a_kms_no_node_gets_a_seal_key(seal: str, setting: str) -> None:
    assert "static key" not in set_up(f"-seal={seal}", "a")
    set_up("b")
    assert setting in files()["nodes/b/seal.hcl"] and not files("seal.key")
    run(COFFER, "operator", "validate-config", f"-config={DIR}/nodes/b")


def test_a_second_run_changes_only_the_certificates() -> None:
    set_up("-admin=ann", "-balancer=lb", "a", "b")
    before = files()
    set_up("-admin=ann", "a", "b")
    assert {name for name, text in files().items() if text != before[name]} == {"nodes/a/tls/node.pem", "nodes/b/tls/node.pem"}
    assert "only to a new cluster" in refusal(f"-seal={ARN}")
    (DIR / "ca.key").unlink()
    assert "ca.key is missing" in refusal()


def test_an_added_node_and_the_others_list_each_other_and_edits_stay() -> None:
    set_up("b", "c")
    run("sed", "-i", "s|/var/l..|/srv|", DIR / "nodes/b/node.hcl", DIR / "nodes/b/coffer.hcl")
    set_up("a")
    written = files()
    assert {written[f"nodes/{node}/node.hcl"].count(f"https://{peer}:8200") for node in "abc" for peer in "abc"} == {1}
    assert "/srv" in written["nodes/b/node.hcl"] and "/srv" in written["nodes/a/coffer.hcl"]
    assert "server a ipv4@a:8200" in written["haproxy/haproxy.cfg"] and written["nodes/a/seal.key"] == written["nodes/b/seal.key"]
    shutil.rmtree(DIR / "nodes/c")
    assert "nodes/c/node.hcl" in refusal("d")


def test_a_ca_that_expires_soon_is_renewed_for_the_same_key() -> None:
    set_up("a")
    run("openssl", "x509", "-in", DIR / "ca.pem", "-key", DIR / "ca.key", "-days", "30", "-out", "old.pem")
    shutil.copy("old.pem", DIR / "ca.pem")
    assert "Delete coffer-cluster/ca.pem" in refusal()
    (DIR / "ca.pem").unlink()
    set_up()
    run("openssl", "verify", "-x509_strict", "-CAfile", "old.pem", DIR / "nodes/a/tls/node.pem")


def test_supplied_certificates_are_checked_and_a_replaced_key_is_kept(tmp_path: pathlib.Path) -> None:
    authority = Authority(tmp_path, names=["a", "lb"])
    first_key = authority.issue("a")[1].read_text()
    authority.issue("b")
    assert "not valid for b" in refusal("-certificates=.", "a", "b")
    assert "not valid for other" in refusal("-certificates=.", "-balancer=other", "a")
    set_up("-certificates=.", "-balancer=lb", "a")
    second_key = authority.issue("a")[1].read_text()
    set_up("-certificates=.")
    assert (files()["former-keys/a-1.key"], files()["nodes/a/tls/node.key"]) == (first_key, second_key)
    Authority(tmp_path)
    assert "issuer" in refusal("-certificates=.")
    shutil.copy("b.key", "a.key")
    assert "does not belong" in refusal("-certificates=.")


@pytest.mark.parametrize("repeated, code, result", [("correct-horse", 0, "username=ann"), ("correct-house", 1, "differ")])
def test_a_terminal_is_asked_for_all_that_is_missing(repeated: str, code: int, result: str) -> None:
    answers = {"Host names": "a, b c", "load balancer": "lb", "IP address": "10.0.0.0/24", "Seal": "", "User name": "Ann",
               "Password of": "correct-horse", "Repeat": repeated}
    with ProgramTerminal([str(COFFER), "operator", "setup"], None) as terminal:
        for question, answer in answers.items():
            terminal.wait_for(question)
            terminal.type(answer + "\n")
        assert terminal.finish()[0] == code and result in terminal.text()
    assert len(files("node.hcl")) == (0 if code else 3)


def test_certificates_that_todays_clients_would_refuse_are_refused(tmp_path: pathlib.Path) -> None:
    set_up("-balancer=lb", "a")
    assert "clients that use lb" in refusal("-balancer=other")
    Authority(tmp_path, names=["a", "lb"]).issue("a")
    assert "from another CA" in refusal("-certificates=.")
    (DIR / "ca.pem").write_text(files()["ca.pem"] + pathlib.Path("ca.pem").read_text())
    set_up("-certificates=.")
    assert files()["nodes/a/tls/node.pem"] == pathlib.Path("a.pem").read_text()
    assert "give -certificates" in refusal()


def test_a_node_that_is_added_after_a_rotation_gets_the_new_seal_key() -> None:
    set_up("a")
    (DIR / "nodes/a/second.key").write_text("raw\0key")
    (DIR / "nodes/a/seal.hcl").write_text(files()["nodes/a/seal.hcl"].replace("seal.key", "second.key"))
    set_up("b")
    assert files()["nodes/b/second.key"] == "raw\0key"


@pytest.mark.parametrize("kind, setting, drain_time", [("nlb", "proxy_protocol", '"55s"'), ("alb", "x_forwarded_for", '"15s"')])
def test_an_elb_is_trusted_from_all_its_subnets_in_its_own_way_and_gets_time_to_drain(kind: str, setting: str, drain_time: str) -> None:
    options = "-balancer=lb", f"-balancer-type={kind}", "-balancer-ip=10.0.1.0/24, 10.0.2.0/24", "-balancer-ip=10.0.3.7"
    assert "haproxy" not in set_up(*options, "a") + set_up(*options, "b") + set_up("c") + "".join(files())
    text = files()["nodes/c/coffer.hcl"]
    assert f'{setting}_authorized_addrs = "10.0.1.0/24,10.0.2.0/24,10.0.3.7"' in text and text.count("_authorized_addrs") == 1 and drain_time in text
    run(COFFER, "operator", "validate-config", f"-config={DIR}/nodes/c")


@pytest.mark.parametrize("name", ["a.pem", "ca.pem"])
@pytest.mark.parametrize("is_empty", [True, False])
def test_a_certificate_file_that_is_empty_or_cut_off_is_named(tmp_path: pathlib.Path, name: str, is_empty: bool) -> None:
    Authority(tmp_path, names=["a"]).issue("a")
    text = pathlib.Path(name).read_text()
    pathlib.Path(name).write_text("" if is_empty else text + text[:200])
    assert f"./{name}: not usable" in refusal("-certificates=.", "a")


def test_indented_certificates_are_written_so_that_a_listener_loads_them(tmp_path: pathlib.Path) -> None:
    texts = [path.read_text() for path in Authority(tmp_path, names=["a"]).issue("a")]
    run("sed", "-i", "s/^/  /;G", "a.pem", "a.key")
    set_up("-certificates=.", "a")
    assert [files()[f"nodes/a/tls/node.{suffix}"] for suffix in ("pem", "key")] == texts


def test_a_static_key_with_which_no_server_starts_is_refused() -> None:
    pathlib.Path("static.hcl").write_text('seal "static" {\ncurrent_key_id = "1"\ncurrent_key = "short"\n}')
    assert "not an AES-256 key" in refusal("-seal=static.hcl", "a")
    set_up("a")
    shutil.copy("static.hcl", DIR / "nodes/a/seal.hcl")
    assert "not an AES-256 key" in run(COFFER, "operator", "validate-config", f"-config={DIR}/nodes/a", code=1)


def test_blank_lines_after_the_password_are_ignored() -> None:
    pathlib.Path("password").write_text("correct-horse\n \t\n")
    assert "new cluster" in set_up("a")


@pytest.mark.upgrades
def test_a_directory_of_2_3_is_renewed_and_extended() -> None:
    words = "-balancer=lb", "-balancer-ip=10.0.0.1", "-balancer-ip=10.0.0.2", "a"
    run(released.binary("0533ff59"), "operator", "setup", "-admin-password-file=password", *words)
    before = files()
    set_up("b")
    after = files()
    assert {name for name in before if before[name] != after[name]} == {"setup.json", "haproxy/haproxy.cfg", "nodes/a/node.hcl", "nodes/a/tls/node.pem"}
    assert "server b ipv4@b:8200" in after["haproxy/haproxy.cfg"] and "resolvers" not in after["haproxy/haproxy.cfg"]


@pytest.mark.upgrades
def test_the_defaults_may_be_named_for_a_directory_of_2_3() -> None:
    run(released.binary("0533ff59"), "operator", "setup", "-admin-password-file=password", "a")
    set_up("-balancer-type=haproxy", "-admin=admin", "-seal=static")
    assert "only to a new cluster" in refusal("-balancer-type=nlb")


@pytest.mark.parametrize("is_from_2_4", [False, pytest.param(True, marks=pytest.mark.upgrades)])
def test_with_the_modules_bucket_snapshots_go_to_s3_and_the_steps_are_the_modules(is_from_2_4: bool) -> None:
    words = "-balancer=lb", "-balancer-type=nlb", f"-seal={ARN}"
    if is_from_2_4:
        run(released.binary("30cebe31"), "operator", "setup", "-admin-password-file=password", *words, "a")
    for text in (set_up(*words, "-aws-bucket=mine", "a"), set_up("b")):
        assert "./publish" in text and "ssh" not in text and "/var/backups" not in text
    (text,) = set(files("initialize.hcl").values())
    assert '"aws-s3", aws_s3_bucket = "mine", aws_s3_region = "eu-north-1"' in text and "local" not in text
    run(COFFER, "operator", "validate-config", f"-config={DIR}/nodes/b")
    assert "only to a new cluster" in refusal("-aws-bucket=other")


def test_a_nodes_certificate_is_checked_for_its_key_its_ca_and_each_host() -> None:
    set_up("-balancer=lb", "10.0.0.1", "b")
    set_up("-dir=other", "10.0.0.1")
    check = COFFER, "-check-certificate", DIR / "nodes/10.0.0.1"
    run(*check, DIR / "ca.pem", "10.0.0.1", "lb")
    assert "not valid for b" in run(*check, DIR / "ca.pem", "10.0.0.1", "b", code=1)
    for roots in ("other/ca.pem", "password", "none"):
        assert roots in run(*check, roots, "10.0.0.1", code=1)
    shutil.copy(DIR / "nodes/b/tls/node.key", DIR / "nodes/10.0.0.1/tls")
    assert "does not belong" in run(*check, DIR / "ca.pem", "10.0.0.1", code=1)
