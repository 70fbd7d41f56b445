# SPDX-License-Identifier: Apache-2.0
"""Each route that needs no token (routes.txt) has a seed for the fuzzer, and tests that run under AddressSanitizer."""
import ast
import functools
import pathlib
import re

TESTS = pathlib.Path(__file__).resolve().parents[1]
SEEDS = TESTS / "fuzz/corpus/anonymous"
# For the routes that begin so, the files with their tests. The longest prefix counts.
TESTED_BY = {
    "/auth/approle/": "server/auth/test_approle.py",
    "/auth/aws/": "server/auth/test_aws_auth.py",
    "/auth/cert/": "server/auth/test_cert.py",
    "/auth/github/": "server/auth/test_github.py",
    "/auth/jwt/": "server/auth/test_jwt.py server/auth/test_oidc.py server/auth/test_oidc_device.py",
    "/auth/kubernetes/": "server/auth/test_kubernetes.py",
    "/auth/ldap/": "server/auth/test_ldap.py",
    "/auth/oidc/": "server/auth/test_jwt.py server/auth/test_oidc.py server/auth/test_oidc_device.py",
    "/auth/userpass/": "server/auth/test_userpass.py",
    "/identity/oidc/": "server/secrets/test_identity_provider.py server/secrets/test_identity_tokens.py "
                       "server/secrets/test_aws_web_identity.py",
    "/pki/": "server/secrets/test_pki.py server/secrets/test_pki_status.py server/secrets/test_pki_public.py server/secrets/test_acme.py",
    "/ssh/": "server/secrets/test_ssh.py server/secrets/test_ssh_revocation.py",
    "/sys/": "server/sys/test_health.py server/sys/test_state.py server/sys/test_metrics.py server/seal/test_init_and_unseal.py "
             "server/seal/test_generate_root.py server/seal/test_rekey.py server/core/test_mounts.py server/core/test_help.py",
    "/sys/mfa/": "server/core/test_mfa.py",
    "/sys/replication/": "cluster/site/test_site_link.py cluster/site/test_site_operation_token.py",
    "/sys/storage/raft/": "cluster/membership/test_membership.py cluster/membership/test_replacing.py",
    "/sys/wrapping/": "server/core/test_wrapping.py",
}


def anonymous_routes() -> list[tuple[str, str]]:
    """(path, method), also of the routes that a listener can open."""
    sections = [part for part in (TESTS / "server/routes.txt").read_text().split("\n[") if part.startswith("needs no token")]
    return re.findall(r"^(/\S+) (\w+)$", "\n".join(sections), re.MULTILINE)


def has_seed(path: str, method: str) -> bool:
    """Replaying the corpus checks that the request gets the status that its seed names."""
    pattern = r"[^\s/]+".join(map(re.escape, re.split(r"\{\w+\}", path[1:])))
    request = re.compile(rf"^(?!404|405)\d\d\d {method.upper()} {pattern}([? ]|$)", re.MULTILINE)
    return any(request.search(seed.read_text()) for seed in SEEDS.glob("*.seed"))


@functools.cache
def sanitized_source(name: str) -> str:
    """A test file without the tests that lack the mark; empty if they all do."""
    statements = ast.parse((TESTS / name).read_text()).body
    sources = [(getattr(statement, "name", "").startswith("test_"), ast.unparse(statement)) for statement in statements]
    is_marked = any(text.startswith("pytestmark") and "mark.sanitized" in text for _, text in sources)
    tests = [text for is_test, text in sources if is_test and (is_marked or "mark.sanitized" in text)]
    return "\n".join([*tests, *(text for is_test, text in sources if not is_test)]) if tests else ""


def has_sanitized_test(path: str) -> bool:
    """Tests put paths together in many ways, so it is enough that they name each of the route's words."""
    prefix = max((prefix for prefix in TESTED_BY if path.startswith(prefix)), key=len, default="")
    source = "\n".join(map(sanitized_source, TESTED_BY.get(prefix, "").split()))
    words = [word for word in path.removeprefix(prefix).split("/") if word and not word.startswith("{")]
    return all(re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", source) for word in words)


def test_each_route_without_a_token_has_a_seed_for_the_fuzzer() -> None:
    routes = anonymous_routes()
    assert ("/sys/health", "get") in routes and ("/sys/metrics", "get") in routes
    assert [route for route in routes if not has_seed(*route)] == [], f"add a request to a file in {SEEDS}"


def test_each_route_without_a_token_has_a_test_that_runs_under_address_sanitizer() -> None:
    assert [name for names in TESTED_BY.values() for name in names.split() if not sanitized_source(name)] == []
    assert [path for path, _ in anonymous_routes() if not has_sanitized_test(path)] == [], "mark its test, and list it in TESTED_BY"


def test_a_new_route_has_neither() -> None:
    for path in ("/pki/cert/{serial}/novel", "/auth/novel/login", "/sys/novel"):
        assert not has_seed(path, "post") and not has_sanitized_test(path)
    assert not has_seed("/sys/health", "delete")
