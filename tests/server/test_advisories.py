# SPDX-License-Identifier: Apache-2.0
"""cves.md is complete and true; and the mistakes that only the sources can show."""
import pathlib
import re

import pytest

from lib import settings

pytestmark = pytest.mark.coffer_only

LIST = pathlib.Path(__file__).with_name("cves.md")
NUMBERS = 131
SOURCES = ("src", "storage", "raft", "api")
# What a row may wait for, and how it is seen that it is there: the type of an engine or an auth method.
TYPES = {"ldap": "ldap", "okta": "okta", "the azure login": "azure", "totp": "totp",
         "pki": "pki", "transit": "transit", "ssh": "ssh", "database": "database"}
OTHERS = {"engines that pass headers on", "namespaces", "an agent"}


def rows():
    """{number: what the column "shown by" says}"""
    return dict(re.findall(r"^\| (N-\d{3}) \|.*\| ([^|]+) \|$", LIST.read_text(), re.M))


def carried():
    found = set()
    for path in (settings.TOP / "tests").rglob("*.py"):
        for marker in re.findall(r"mark\.cve\(([^)]*)\)", path.read_text()):
            found |= set(re.findall(r'"(N-\d{3})"', marker))
    for path in (settings.TOP / "tests").rglob("*.c"):
        found |= set(re.findall(r"\bN-\d{3}\b", path.read_text()))
    return found


def waits_for(text):
    found = re.search(r"waits for: ([\w ,]+)", text)
    return [what.strip() for what in found.group(1).split(",")] if found else []


def test_each_number_is_carried_by_a_test_or_says_what_it_waits_for():
    listed, tested = rows(), carried()
    assert sorted(listed) == [f"N-{number:03}" for number in range(1, NUMBERS + 1)]
    assert tested <= set(listed)
    said = {number for number, text in listed.items() if text.startswith("tests")}
    assert said == tested, f"said to be tested and not, or the other way round: {sorted(said ^ tested)}"
    for number, text in listed.items():
        assert number in tested or waits_for(text), number
        assert set(waits_for(text)) <= set(TYPES) | OTHERS, text


def test_nothing_waits_for_what_is_there_already(root):
    there = {kind: set(root.list(f"sys/plugins/catalog/{kind}").ok(200).data["keys"]) for kind in ("auth", "secret")}
    for number, text in rows().items():
        for what in waits_for(text):
            kinds = ("auth",) if "login" in what else ("auth", "secret")
            assert not any(TYPES.get(what) in there[kind] for kind in kinds), f"{number}: {what} is there: it wants its test"


# ---- Sources ----

def sources():
    for folder in SOURCES:
        for path in sorted((settings.TOP / folder).rglob("*.c")):
            yield path, re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.S)


# Comparisons that look as if they were of secrets, and what they are.
NO_SECRETS = {
    ("api/http/request_log.c", "at"): "a path and a token that one client has sent in the same request",
    ("raft/cluster/cluster_digest.c", "a->digest"): "a checksum of ciphertext that every node has",
    ("src/auth/fetch.c", "kept->digest"): "two calls that the same request makes",
    ("src/core/records/credential/credential.c", "dir"): "the name of a directory",
    ("src/core/records/credential/credential_source.c", "dir"): "the name of a directory",
    ("src/core/records/token/lockout.c", "req->login.path"): "two storage paths of the same login",
    ("src/core/records/token/recent_login.c", "req->token->path"): "the path at which a token was created",
    ("src/core/records/identity/origin.c", "entity_id"): "an entity's ID",
    ("src/core/records/policy/policy_events.c", "((const struct layer *)a)->digest"): "a checksum of a policy's rules",
    ("src/plugin_mount/answer.c", "answer_error_text(reply)"): "the text of an error",
    ("src/secrets/database/key_pair.c", "secret"): "the first line of every PEM key",
    ("src/base/template.c", "parser->at"): "a word of the text",
    ("src/config/hcl.c", "p->token.text"): "a word of the text",
    ("src/core/pipeline/wrapping.c", "req->token->hash"): "both tokens were found, by their keyed hashes",
    ("src/core/node/keys/rekey.c", "nonce"): "told to whoever asks for the state",
    ("src/core/records/token/lockout.c", "json_str(count"): "where a name's count lies; kept here and never sent",
    ("src/core/records/token/token.c", "token->type"): "service or batch",
    ("src/core/engine/tools.c", "digests[i].name"): "an algorithm's name",
    ("src/core/records/token/token_create.c", "token->path"): "the path that made a token",
    ("src/plugin_mount/login.c", "json_str(json_map_at(reply"): "the text of an error",
    ("src/secrets/ssh/otp.c", "otp"): "a word that everybody knows, by which a helper tries out whether it is answered",
    ("src/secrets/transit/import.c", "digests[i].name"): "an algorithm's name",
    ("src/sys/leases.c", "token->path"): "the path that made a token",
    ("src/core/records/token/token.c", "(*ret_token)->path"): "where it was made",
    ("src/core/node/site/activation.c", "token"): "the prefix of all activation tokens",
    ("src/core/records/token/token.c", "client_token"): "how each token of one kind begins",
    ("src/core/records/policy/person_visibility.c", "entity_id"): "the ID of the caller's own entity",
    ("src/sys/approvals.c", "name"): "a field's name",
    ("storage/snapshot/snapshot_read.c", "claimed"): "a checksum; it is TLS that keeps others out",
}


@pytest.mark.cve("N-034")
def test_secrets_are_compared_in_constant_time():
    secret = re.compile(r"secret|password|passw|token|share|\bmac\b|\w_mac\b|hmac|digest|root_key|unseal_key|otp\b", re.I)
    found = set()
    for path, text in sources():
        file = path.relative_to(settings.TOP).as_posix()
        for call in re.findall(r"\b(?:mem|str|strn|strcase)cmp\(([^;{}]*?)\)\s*(?:[=!]=|&&|\|\||\)|;)", text):
            if secret.search(re.sub(r'"[^"]*"', "", call)) and not file.startswith("src/cli/"):
                found.add((file, call.split(",")[0]))
    assert found == set(NO_SECRETS), found ^ set(NO_SECRETS)


@pytest.mark.cve("N-076", "N-126")
def test_chance_comes_from_one_place_that_cannot_fail_unnoticed():
    weak = re.compile(r"\b(?:rand|random|drand48|lrand48|rand_r|srand|srandom|RAND_pseudo_bytes|arc4random\w*)\s*\(")
    strong = re.compile(r"\b(?:RAND_bytes\w*|RAND_priv_bytes\w*|getrandom|getentropy)\s*\(|/dev/u?random")
    users = []
    for path, text in sources():
        if path.name != "arc4random.c":  # it hands on to secret.c what libraries ask for by this name
            assert not weak.search(text), path
        if strong.search(text):
            users.append(path.relative_to(settings.TOP).as_posix())
    assert users == ["src/base/secret.c"]
    text = (settings.TOP / "src/base/secret.c").read_text()
    assert re.search(r"void must_have_random\(bool is_there\)\n\{\n    if \(is_there\)\n        return;[^}]*abort\(\);", text), "a failure must end the process"
    assert re.findall(r"(.*)\b(?:RAND_bytes|getrandom)\(", text) == ["        n = ", "    must_have_random("] and "must_have_random(n == " in text


@pytest.mark.cve("N-125")
def test_shamir_s_arithmetic_has_no_table_and_no_branch_on_secrets():
    text = (settings.TOP / "storage/barrier/shamir.c").read_text()
    for name in ("gf_mul", "gf_invert"):
        body = re.search(rf"static uint8_t {name}\([^)]*\)\n\{{(.*?)\n\}}", text, re.S).group(1)
        loops = re.findall(r"for \(int (\w+) = \d+; \1 < \d+; \1\+\+\)", body)
        assert len(loops) == body.count("for ("), "how often it loops must not depend on a value"
        assert not re.search(r"\bif\b|\?|\bwhile\b|\bswitch\b|&&|\|\||\[", body), name
