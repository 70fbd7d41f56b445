# SPDX-License-Identifier: Apache-2.0
"""totp/: codes as authenticator apps make them, good once. What each request answers is compared with OpenBao in
scenarios/totp.scenario."""
import base64
import concurrent.futures
import io
import time
import urllib.parse
from typing import Any

import pytest

from lib.authenticator import code_of
from lib.client import Client

KEY = base64.b32encode(b"12345678901234567890").decode()
DAY = 86400  # as a period it hardly ends while a test runs


@pytest.fixture
def totp(root, unique):
    root.write(f"sys/mounts/{unique}", type="totp").ok(204)
    return unique


@pytest.mark.parametrize("algorithm", ["SHA1", "SHA256", "SHA512"])
@pytest.mark.parametrize("digits", [6, 8])
def test_codes_are_those_of_the_rfc(root, totp, algorithm, digits):
    root.write(f"{totp}/keys/k", key=KEY, algorithm=algorithm, digits=digits, period=DAY).ok(204)
    assert root.read(f"{totp}/code/k").ok(200).data["code"] == code_of(KEY, DAY, digits, algorithm)


def test_an_app_that_scans_a_new_key_s_barcode_makes_the_codes_that_are_right(root, totp):
    import zxingcpp
    from PIL import Image
    made = root.write(f"{totp}/keys/ann", generate=True, issuer="Example & Co", account_name="ann@example.com", period=DAY).ok(200).data
    [scanned] = zxingcpp.read_barcodes(Image.open(io.BytesIO(base64.b64decode(made["barcode"]))))
    assert scanned.text == made["url"]
    url = urllib.parse.urlsplit(scanned.text)
    said = dict(urllib.parse.parse_qsl(url.query))
    assert (url.scheme, url.netloc, urllib.parse.unquote(url.path)) == ("otpauth", "totp", "/Example & Co:ann@example.com")
    assert said["issuer"] == "Example & Co" and len(said["secret"]) == 32
    code = code_of(said["secret"], int(said["period"]), int(said["digits"]), said["algorithm"])
    assert root.write(f"{totp}/code/ann", code=code).ok(200).data["valid"] is True


@pytest.mark.parametrize("size", [57, 58, 200, 2048])
def test_a_barcode_is_as_wide_as_it_was_asked_to_be_and_can_be_read(root, totp, size):
    import zxingcpp
    from PIL import Image
    made = root.write(f"{totp}/keys/k", generate=True, issuer="a", account_name="b", qr_size=size).ok(200).data
    image = Image.open(io.BytesIO(base64.b64decode(made["barcode"])))
    assert image.size == (size, size)
    [scanned] = zxingcpp.read_barcodes(image.resize((4 * size, 4 * size), Image.Resampling.NEAREST) if size < 100 else image)
    assert scanned.text == made["url"]


@pytest.mark.parametrize("given", [{"qr_size": 20}, {"qr_size": 5000}, {"key_size": 5000}, {"period": 2**40}, {"account_name": "x" * 4000}])
def test_what_would_not_fit_is_refused_and_no_key_is_made(root, totp, given):
    fields = {"generate": True, "issuer": "a", "account_name": "b"} | given
    assert root.write(f"{totp}/keys/k", **fields).status == 400
    assert root.read(f"{totp}/keys/k").status == 404


def test_a_key_is_shown_when_it_is_made_and_never_again(root, totp):
    url = root.write(f"{totp}/keys/k", generate=True, issuer="a", account_name="b", qr_size=0).ok(200).data["url"]
    shown = root.read(f"{totp}/keys/k").ok(200)
    assert url.rpartition("secret=")[2] not in shown.raw.decode()
    assert shown.data == {"issuer": "a", "account_name": "b", "period": 30, "algorithm": "SHA1", "digits": 6}


def test_a_clock_may_be_one_period_off_but_not_two_and_with_skew_0_not_even_one(root, totp):
    root.write(f"{totp}/keys/k", key=KEY, period=DAY).ok(204)
    root.write(f"{totp}/keys/strict", key=KEY, period=DAY, skew=0).ok(204)
    for away, is_right in {-2: False, -1: True, 0: True, 1: True, 2: False}.items():
        code = code_of(KEY, DAY, away=away)
        assert root.write(f"{totp}/code/k", code=code).ok(200).data["valid"] is is_right, away
        assert root.write(f"{totp}/code/strict", code=code).ok(200).data["valid"] is (away == 0), away


@pytest.mark.cve("N-037")
def test_a_code_is_good_once_however_it_is_written(root, totp):
    root.write(f"{totp}/keys/k", key=KEY, period=DAY).ok(204)
    code = code_of(KEY, DAY)
    typed = [code, f" {code}", f"{code} ", f"{code[:3]} {code[3:]}", f"{code}\t", f"{code}\n", f"\u00a0{code}"]
    with concurrent.futures.ThreadPoolExecutor(len(typed)) as pool:
        answers = list(pool.map(lambda text: root.write(f"{totp}/code/k", code=text), typed))
    assert sum(answer.status == 200 and answer.data["valid"] for answer in answers) == 1, answers
    for text in typed:
        answer = root.write(f"{totp}/code/k", code=text)
        assert answer.status == 400 or answer.data["valid"] is False, answer


def test_no_code_is_good_again_when_others_were_used_since_or_the_key_was_written_anew(root, totp):
    period = 4
    root.write(f"{totp}/keys/k", key=KEY, period=period).ok(204)
    count, used = int(time.time()) // period, []
    while int(time.time()) // period < count + 4:
        for away in (1, 0, -1):
            code = code_of(KEY, period, away=away)
            answer = root.write(f"{totp}/code/k", code=code)
            if answer.status == 200 and answer.data["valid"]:  # the oldest one may expire on its way
                used.append(code)
        root.write(f"{totp}/keys/k", key=KEY, period=period).ok(204)
        time.sleep(0.3)
    assert len(used) == len(set(used)) and 4 <= len(used) <= 8, used


def wrong_code() -> str:
    return min({"000000", "000001", "000002", "000003"} - {code_of(KEY, DAY, away=away) for away in (-1, 0, 1)})


@pytest.mark.coffer_only
@pytest.mark.parametrize("n_wrong", [0, 4, 5, 6, 30])
def test_five_wrong_codes_block_their_key_alone_even_if_they_come_at_once(root: Client, totp: str, n_wrong: int) -> None:
    for name in "k", "other":
        root.write(f"{totp}/keys/{name}", key=KEY, period=DAY).ok(204)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        statuses = list(pool.map(lambda _: root.write(f"{totp}/code/k", code=wrong_code()).status, range(n_wrong)))
    assert sorted(statuses) == [200] * min(n_wrong, 5) + [400] * (n_wrong - 5)
    root.write(f"{totp}/keys/k", key=KEY, period=DAY).ok(204)
    assert root.read(f"{totp}/keys/k").ok(200).data == root.read(f"{totp}/keys/other").data
    answer = root.write(f"{totp}/code/k", code=code_of(KEY, DAY))
    assert answer.ok(200).data["valid"] if n_wrong < 5 else "too many wrong codes" in answer.errors[0]
    assert root.write(f"{totp}/code/other", code=code_of(KEY, DAY)).ok(200).data["valid"]


@pytest.mark.coffer_only
def test_a_right_code_or_a_period_without_attempts_restarts_the_count(nodes: Any) -> None:
    node = nodes.node(faults=True)
    node.start()
    root = node.ready().root
    root.write("sys/mounts/totp", type="totp").ok(204)
    root.write("totp/keys/k", key=KEY, period=DAY).ok(204)
    for code in [wrong_code()] * 4 + [code_of(KEY, DAY)] + [wrong_code()] * 5:
        root.write("totp/code/k", code=code).ok(200)
    node.restart_with_clock(DAY - 600)
    node.root.write("totp/code/k", code=code_of(KEY, DAY, away=1)).refused(400, "too many wrong codes")
    node.restart_with_clock(DAY)
    assert node.root.write("totp/code/k", code=code_of(KEY, DAY, away=1)).ok(200).data["valid"]


@pytest.mark.coffer_only
def test_wrong_codes_are_not_counted_before_format_9(nodes: Any) -> None:
    node = nodes.node(env={"COFFER_TEST_FORMAT": "8"})
    node.start()
    root = node.ready().root
    root.write("sys/mounts/totp", type="totp").ok(204)
    root.write("totp/keys/k", key=KEY, period=DAY).ok(204)
    for _ in range(6):
        assert not root.write("totp/code/k", code=wrong_code()).ok(200).data["valid"]
