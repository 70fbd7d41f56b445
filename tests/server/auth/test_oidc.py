# SPDX-License-Identifier: Apache-2.0
"""Logins with a browser: with a real identity provider, and with one that lies."""
import contextlib
import json
import re
import subprocess
import time
from urllib.parse import parse_qs, parse_qsl, urlsplit

import pytest
import requests
from joserfc.jwk import ECKey

from lib import settings
from lib.jwt_auth import signed
from lib.oidc import BACK, CLIENT_ID, SECRET, Liar, Provider, begin, browse, finish, make_role
from lib.process import wait_for
from lib.web import Service

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]

DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    provider = Provider(tmp_path_factory.mktemp("provider"))
    yield provider
    provider.close()


@pytest.fixture
def mount(root, unique):
    root.write(f"sys/auth/{unique}", type="oidc").ok(204)
    return f"auth/{unique}"


def log_in(server, mount, person="ann"):
    return dict(parse_qsl(urlsplit(browse(begin(server, mount), person, BACK)).query))


def map_group(root, mount, name, alias):
    accessor = root.read(f"sys/{mount}").ok(200).data["accessor"]
    group = root.write("identity/group", name=name, type="external", policies="of-the-group").ok(200).data["id"]
    root.write("identity/group-alias", name=alias, mount_accessor=accessor, canonical_id=group).ok(200)


# ---- With a real provider ----

@pytest.mark.parametrize("client", ["coffer", "bao"])
def test_a_person_logs_in_on_the_command_line_with_a_browser(server, root, mount, provider, client):
    root.write(f"{mount}/config", **provider.config(), default_role="staff").ok(204)
    make_role(root, mount, oidc_scopes="email,groups", groups_claim="groups", claim_mappings={"email": "mail"})
    port = settings.free_port()
    home = server.folder / f"home of {client}"
    home.mkdir()
    binary = server.binary if client == "coffer" else settings.bao_bin()
    command = [binary, "login", "-method=oidc", f"-path={mount.removeprefix('auth/')}", "-field=token", f"port={port}", "skip_browser=true"]
    env = {"HOME": str(home), "VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file)}
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as login:
        said = ""
        while "Waiting for OIDC" not in said:
            line = login.stderr.readline()
            assert line, said
            said += line
        back = browse(re.search(r"http://\S+", said).group(), "ann", f"http://localhost:{port}/")
        page = get_soon(back, login)
        token, _ = login.communicate(timeout=30 * settings.PATIENCE)
    assert login.returncode == 0
    assert client == "bao" or page.status_code == 200
    who = server.client(token.strip()).read("auth/token/lookup-self").ok(200).data
    assert (who["display_name"], who["policies"]) == (f"{mount.removeprefix('auth/')}-ann", ["default", "ops"])
    assert who["meta"] == {"role": "staff", "mail": "ann@example.com"}


def get_soon(url, login):
    """What the command line answers, once it listens. None: it ended before its answer was out, as OpenBao's may."""
    answers = []

    def ask():
        try:
            answers.append(requests.get(url, timeout=30))
        except requests.RequestException:
            pass
        return answers or login.poll() is not None
    wait_for("the command line listens", ask)
    return answers[0] if answers else None


@pytest.mark.parametrize("quirk", ["refuses-basic-auth", "does-not-decode-basic-auth"])
def test_a_provider_that_advertises_basic_auth_and_rejects_it_gets_the_secret_in_the_form(server, root, mount, tmp_path, quirk):
    with contextlib.closing(Provider(tmp_path, by="client_secret_post", quirk=quirk, grant_types=["authorization_code", DEVICE_GRANT])) as provider:
        root.write(f"{mount}/config", **provider.config()).ok(204)
        make_role(root, mount)
        finish(server, mount, log_in(server, mount)).ok(200)
        make_role(root, mount, callback_mode="device")
        state = server.client().write(f"{mount}/oidc/auth_url", role="staff").ok(200).data["state"]
        server.client().write(f"{mount}/oidc/poll", state=state).refused(400, "authorization_pending")
        root.write(f"{mount}/config", **provider.config() | {"oidc_client_secret": "wrong"}).ok(204)
        server.client().write(f"{mount}/oidc/auth_url", role="staff").refused(400, "invalid_client")


@pytest.mark.parametrize("options, group", [({"userinfo_signed_response_alg": "RS256"}, "operators"), ({"quirk": "redirects-userinfo"}, "operators"),
                                            ({"quirk": "sends-latin-1"}, "büro")], ids=["signed", "redirected", "latin-1"])
def test_groups_are_read_from_userinfo_in_each_form(server, root, mount, tmp_path, unique, options, group):
    with contextlib.closing(Provider(tmp_path, **options)) as provider:
        root.write(f"{mount}/config", **provider.config()).ok(204)
        make_role(root, mount, oidc_scopes="groups", groups_claim="groups")
        map_group(root, mount, unique, group)
        assert finish(server, mount, log_in(server, mount)).ok(200).auth.get("identity_policies") == ["of-the-group"]


def test_a_groups_claim_whose_scope_is_missing_gives_a_warning_or_a_refusal(server, root, mount, provider):
    root.write(f"{mount}/config", **provider.config()).ok(204)
    make_role(root, mount, groups_claim="groups")
    assert "groups may be missing" in "".join(finish(server, mount, log_in(server, mount)).ok(200).warnings)
    make_role(root, mount, require_groups=True)
    make_role(root, mount, token_ttl="1h")
    assert root.read(f"{mount}/role/staff").ok(200).data["require_groups"] is True
    finish(server, mount, log_in(server, mount)).refused(400, '"groups" claim not found in token')
    make_role(root, mount, oidc_scopes="groups")
    assert not finish(server, mount, log_in(server, mount)).ok(200).warnings


@pytest.mark.cve("N-021")
def test_a_login_is_finished_by_who_began_it_and_once(server, root, mount, provider):
    root.write(f"{mount}/config", **provider.config()).ok(204)
    make_role(root, mount)
    brought = log_in(server, mount)
    for nonce in ("", "other"):
        finish(server, mount, brought, nonce).refused(400, "invalid client_nonce")
    finish(server, mount, brought).ok(200)
    finish(server, mount, brought).refused(400, "Vault login failed. Error exchanging oidc code")


def test_a_state_that_was_changed_or_made_elsewhere_is_refused(server, root, mount, provider, unique):
    root.write(f"sys/auth/{unique}-other", type="oidc").ok(204)
    for place in (mount, f"{mount}-other"):
        root.write(f"{place}/config", **provider.config()).ok(204)
        make_role(root, place)
    brought = log_in(server, mount)
    state = brought["state"]
    changed = state[:40] + ("A" if state[40] != "A" else "B") + state[41:]
    for wrong in ("", "x", state[:-1], changed, state + "A", "ä"):
        finish(server, mount, {**brought, "state": wrong}).refused(400, "Expired or missing OAuth state")
    finish(server, f"{mount}-other", brought).refused(400, "Expired or missing OAuth state")
    finish(server, mount, brought).ok(200)


@pytest.mark.cve("N-019")
def test_who_may_not_come_from_here_is_not_let_in_by_a_browser_either(server, root, mount, provider):
    root.write(f"{mount}/config", **provider.config()).ok(204)
    make_role(root, mount)
    brought = log_in(server, mount)
    make_role(root, mount, token_bound_cidrs="10.1.1.1/32")
    finish(server, mount, brought).refused(403)


def test_the_browser_is_sent_to_where_the_role_allows_and_to_any_port_of_the_user_s_own_machine(server, root, mount, provider):
    root.write(f"{mount}/config", **provider.config()).ok(204)
    make_role(root, mount, allowed_redirect_uris=[BACK, "https://app.example.com/back"])
    for uri in (BACK, BACK.replace("8250", "1234"), BACK.replace(":8250", ""), "https://app.example.com/back"):
        assert parse_qs(urlsplit(begin(server, mount, uri)).query)["redirect_uri"] == [uri]
    for uri in ("https://app.example.com:8443/back", "https://app.example.com/back/", "https://evil.example.com/back",
                BACK.replace("localhost", "localhost.evil.com"), BACK.replace("localhost", "localhost@evil.com"),
                BACK.replace("http:", "https:"), BACK + "/../x", "localhost", "\\\\evil"):
        assert begin(server, mount, uri) == "", uri


# ---- What the command line shows the browser ----

@pytest.mark.cve("N-020")
def test_the_page_that_ends_a_login_repeats_nothing_that_the_browser_was_sent_with(server, root, mount, provider):
    root.write(f"{mount}/config", **provider.config()).ok(204)
    make_role(root, mount)
    port = settings.free_port()
    command = [server.binary, "login", "-method=oidc", f"-path={mount.removeprefix('auth/')}", "role=staff", f"port={port}", "skip_browser=true"]
    env = {"HOME": str(server.folder), "VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file)}
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as login:
        place = f"http://localhost:{port}"
        assert get_soon(f"{place}/favicon.ico", login).status_code == 404
        page = requests.get(f"{place}/oidc/callback?error=access_denied&error_description=<script>x</script>&state=<script>", timeout=30)
        _, errors = login.communicate(timeout=30 * settings.PATIENCE)
    assert "script" not in page.text and "Login failed" in page.text
    assert page.headers["Content-Security-Policy"] == "default-src 'none'" and page.headers["X-Content-Type-Options"] == "nosniff"
    assert login.returncode == 2 and "Expired or missing OAuth state" in errors


# ---- With a provider that lies ----

@pytest.fixture
def liar(root, mount):
    liar = Liar()
    root.write(f"{mount}/config", oidc_discovery_url=liar.url, oidc_client_id=CLIENT_ID, oidc_client_secret=SECRET).ok(204)
    make_role(root, mount)
    yield liar
    liar.service.close()


def answer_of(server, mount, liar):
    """Logs in there with what it says at this moment."""
    url = begin(server, mount)
    said = dict(parse_qsl(urlsplit(url).query))
    assert url.startswith(f"{liar.url}/login?tenant=a&") and said["code_challenge_method"] == "S256"
    liar.nonce = said["nonce"]
    return finish(server, mount, {"state": said["state"], "code": "c"})


@pytest.mark.parametrize("lie", [{"aud": "other"}, {"aud": None}, {"iss": "https://other.example.com"}, {"nonce": "old"}, {"nonce": None},
                                 {"exp": 1, "iat": 1}, {"sub": None}])
def test_a_token_that_is_not_for_this_login_lets_nobody_in(server, mount, liar, lie):
    answer_of(server, mount, liar).ok(200)
    liar.claims = lie
    answer_of(server, mount, liar).refused(400, "nonce" if "nonce" in lie else f"({next(iter(lie))})")


def test_a_token_that_somebody_else_has_signed_lets_nobody_in(server, mount, liar):
    liar.key = ECKey.generate_key("P-256")
    answer_of(server, mount, liar).refused(400, "error validating token")


def test_a_token_is_not_renewed_for_claims_that_the_role_no_longer_admits(server, root, mount, liar):
    make_role(root, mount, bound_claims={"team": "a"})
    liar.info = {"sub": "ann", "team": "a", "aud": "the provider's API"}
    ann = server.client(answer_of(server, mount, liar).ok(200).auth["client_token"])
    ann.write("auth/token/renew-self").ok(200)
    make_role(root, mount, bound_claims={"team": "b"})
    ann.write("auth/token/renew-self").refused(400, "does not match")


def test_what_is_told_of_another_user_is_not_taken(server, root, mount, liar):
    make_role(root, mount, claim_mappings={"team": "team"})
    liar.info = {"sub": "ann", "team": "a"}
    assert answer_of(server, mount, liar).ok(200).json["auth"]["metadata"]["team"] == "a"
    liar.info = {"sub": "bob", "team": "b"}
    assert "team" not in answer_of(server, mount, liar).ok(200).json["auth"]["metadata"]


@pytest.mark.parametrize("claim", ["groups", "/groups"])
def test_who_is_in_too_many_groups_for_his_token_has_them_told_by_azure(server, root, mount, liar, unique, claim):
    asked = []

    def graph(request):
        asked.append((request.headers["Authorization"], json.loads(request.body)))
        return 200, {"value": ["many", "ops"]}
    liar.service.answers["/v1.0/me/getMemberObjects"] = graph
    liar.claims = {"_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {"endpoint": f"{liar.url}/v1.0/me/getMemberObjects"}}}
    make_role(root, mount, groups_claim=claim)
    map_group(root, mount, unique, "ops")
    answer_of(server, mount, liar).refused(400, "told elsewhere")
    root.write(f"{mount}/config", oidc_discovery_url=liar.url, oidc_client_id=CLIENT_ID, oidc_client_secret=SECRET,
               provider_config={"provider": "azure"}).ok(204)
    assert answer_of(server, mount, liar).ok(200).json["auth"]["identity_policies"] == ["of-the-group"]
    assert asked == [("Bearer x", {"securityEnabledOnly": False})]
    liar.service.answers["/v1.0/me/getMemberObjects"] = lambda _: (403, {"error": {"message": "Insufficient privileges"}})
    answer_of(server, mount, liar).refused(502, "Insufficient privileges")


def test_entras_mark_for_too_many_groups_refuses_only_a_role_that_reads_them(server, root, mount, liar):
    liar.claims = {"hasgroups": True}
    for claim, status in (("", 200), ("roles", 200), ("groups", 400), ("/groups", 400)):
        make_role(root, mount, groups_claim=claim)
        assert answer_of(server, mount, liar).status == status


def test_a_failed_userinfo_refuses_only_a_login_that_needs_it_for_groups(server, root, mount, liar):
    liar.service.answers["/info"] = lambda _: (401, {})
    answer_of(server, mount, liar).ok(200)
    make_role(root, mount, groups_claim="groups")
    answer_of(server, mount, liar).refused(400, "userinfo failed: it answered with HTTP status 401")
    liar.claims = {"groups": []}
    assert "userinfo failed" in answer_of(server, mount, liar).ok(200).warnings[0]


@pytest.mark.parametrize("in_token", [[], ["other"]])
def test_with_require_groups_a_failed_userinfo_removes_no_group_that_the_id_token_omits(server, root, mount, liar, unique, in_token):
    make_role(root, mount, groups_claim="groups", require_groups=True)
    map_group(root, mount, unique, "ops")
    liar.claims, liar.info = {"groups": in_token}, {"sub": "ann", "groups": [*in_token, "ops"]}
    ann = server.client(answer_of(server, mount, liar).ok(200).auth["client_token"])
    liar.service.answers["/info"] = lambda _: (500, {})
    answer_of(server, mount, liar).refused(400, "userinfo failed")
    assert ann.read("auth/token/lookup-self").ok(200).data["identity_policies"] == ["of-the-group"]


def test_a_failed_userinfo_is_refused_if_it_could_hide_a_group_that_denies(server, root, mount, liar, unique):
    make_role(root, mount, groups_claim="groups")
    root.write(f"sys/policies/acl/{unique}", policy='path "kv/prod" { capabilities = ["deny"] }').ok()
    group = root.write("identity/group", name=unique, type="external", policies=unique).ok(200).data["id"]
    root.write("identity/group-alias", name="interns", canonical_id=group, mount_accessor=root.read(f"sys/{mount}").data["accessor"]).ok()
    liar.service.answers["/info"] = lambda _: (500, {})
    liar.claims = {"groups": ["other"]}
    answer_of(server, mount, liar).refused(400, f'without the group "{unique}"')
    liar.claims = {"groups": ["interns"]}
    assert answer_of(server, mount, liar).ok(200).auth["identity_policies"] == [unique]


def test_userinfo_that_somebody_else_has_signed_gives_no_groups(server, root, mount, liar):
    make_role(root, mount, groups_claim="groups")
    for key, status in ((liar.key, 200), (ECKey.generate_key("P-256"), 400)):
        token = signed(key, groups=["a"]).encode()
        liar.service.answers["/info"] = lambda _, token=token: (200, token, {"Content-Type": "application/jwt; charset=utf-8"})
        assert answer_of(server, mount, liar).status == status


def test_userinfo_that_is_signed_for_another_client_gives_no_groups(server, root, mount, liar):
    make_role(root, mount, groups_claim="groups")
    for audience, status in ((CLIENT_ID, 200), (["other", CLIENT_ID], 200), (None, 200), ("other", 400), (["other"], 400), (f"{CLIENT_ID}2", 400)):
        token = signed(liar.key, groups=["a"], aud=audience).encode()
        liar.service.answers["/info"] = lambda _, token=token: (200, token, {"Content-Type": "application/jwt"})
        assert answer_of(server, mount, liar).status == status


def test_a_failed_userinfo_warns_only_if_mapped_metadata_is_missing(server, root, mount, liar):
    make_role(root, mount, claim_mappings={"team": "team"})
    assert not answer_of(server, mount, liar).ok(200).warnings
    liar.service.answers["/info"] = lambda _: (500, {})
    assert "metadata may be missing" in answer_of(server, mount, liar).ok(200).warnings[0]
    liar.claims = {"team": "a"}
    assert not answer_of(server, mount, liar).ok(200).warnings


def test_a_redirect_of_userinfo_takes_the_access_token_to_no_other_host(server, root, mount, liar):
    seen = []
    with Service({"/info": lambda request: (seen.append(request.headers["Authorization"]), (401, {}))[1]}, host="127.0.0.2") as other:
        liar.service.answers["/info"] = lambda _: (302, b"", {"Location": f"{other.url}/info"})
        answer_of(server, mount, liar).ok(200)
    assert seen == [None]


def test_a_code_that_the_provider_has_judged_is_not_sent_again_in_the_form(server, mount, liar):
    for status, error, n_calls in ((400, "invalid_grant", 1), (500, "server_error", 1), (400, "invalid_request", 2), (401, "invalid_client", 2)):
        liar.service.asked.clear()
        liar.service.answers["/token"] = lambda _, status=status, error=error: (status, {"error": error})
        answer_of(server, mount, liar).refused(400, error)
        assert liar.service.asked.count("/token") == n_calls


def test_who_logged_in_there_too_long_ago_has_to_do_it_again(server, root, mount, liar):
    make_role(root, mount, max_age="10m")
    liar.claims = {"auth_time": int(time.time()) - 300}
    answer_of(server, mount, liar).ok(200)
    for claims in ({"auth_time": int(time.time()) - 900}, {}):
        liar.claims = claims
        answer_of(server, mount, liar).refused(400, "max_age")


def test_an_answer_that_another_provider_gave_is_refused(server, mount, liar):
    said = dict(parse_qsl(urlsplit(begin(server, mount)).query))
    finish(server, mount, {"state": said["state"], "code": "c", "iss": "https://evil.example.com"}).refused(400, "from another provider")
    liar.nonce = said["nonce"]
    finish(server, mount, {"state": said["state"], "code": "c", "iss": liar.url}).ok(200)


def test_a_code_is_shown_to_the_provider_once_however_often_the_login_has_to_start_over(server, root, mount, liar):
    """Its commit is in conflict with what was written while the provider thought."""
    make_role(root, mount)
    codes = []

    def answer(request):
        codes.append(dict(parse_qsl(request.body.decode()))["code"])
        make_role(root, mount, token_policies=f"p{len(codes)}")
        return liar.tokens(request)
    liar.service.answers["/token"] = answer
    for number in range(1, 4):
        assert answer_of(server, mount, liar).ok(200).auth["policies"] == ["default", f"p{number}"]
    assert len(codes) == 3


def test_a_provider_that_says_nonsense_is_a_refusal_and_not_a_failure(server, mount, liar):
    for answer in ({}, [], "x", {"id_token": 5}, {"id_token": "a.b.c"}):
        liar.service.answers["/token"] = answer
        answer_of(server, mount, liar).refused(400)
    for why in ("the code is old", "ü" * 999):
        liar.service.answers["/token"] = lambda _, why=why: (400, {"error": "invalid_grant", "error_description": why})
        answer_of(server, mount, liar).refused(400, f'Error exchanging oidc code: "{why[:40]}')
