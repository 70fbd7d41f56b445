# SPDX-License-Identifier: Apache-2.0
"""The github login. GitHub itself is out of reach: a service here answers as its API does (https://docs.github.com/en/rest)."""
import hvac
import pytest

from lib.github import ACME, OTHERS, GitHub

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


@pytest.fixture
def github():
    service = GitHub()
    service.people["ghp_ann"] = {"login": "Ann", "orgs": [*OTHERS, ACME],
                                 "teams": [("Web & Shop", "web-shop", ACME), ("Admins", "admins", OTHERS[0])]}
    service.people["ghp_eve"] = {"login": "eve", "orgs": [*OTHERS], "teams": [("Web & Shop", "web-shop", OTHERS[0])]}
    yield service
    service.close()


@pytest.fixture
def mount(root, unique, github):
    root.write(f"sys/auth/{unique}", type="github").ok(204)
    root.write(f"auth/{unique}/config", organization="acme", base_url=github.url, token_ttl="1h").ok(204)
    return f"auth/{unique}"


def login(server, mount, token):
    return server.client().write(f"{mount}/login", token=token)


def test_the_people_of_an_organisation_get_their_teams_policies_with_hvac(server, root, mount, unique):
    assert root.read(f"{mount}/config").ok(200).data["organization_id"] == ACME
    admin = hvac.Client(server.address, token=root.token, verify=str(server.authority.ca_file)).auth.github
    admin.map_team("Web-Shop", ["shop", "cdn"], mount_point=unique)
    admin.map_team("admins", ["sudo"], mount_point=unique)
    admin.map_user("ann", ["own"], mount_point=unique)
    assert admin.read_team_mapping("web-shop", mount_point=unique)["data"] == {"key": "web-shop", "value": "shop,cdn"}
    auth = hvac.Client(server.address, verify=str(server.authority.ca_file)).auth.github.login("ghp_ann", mount_point=unique)["auth"]
    assert auth["policies"] == ["cdn", "default", "own", "shop"], "those of a team of the same name elsewhere are not hers"
    assert auth["metadata"] == {"username": "Ann", "org": "acme"} and auth["lease_duration"] == 3600
    assert server.client(auth["client_token"]).read("auth/token/lookup-self").ok(200).data["display_name"] == f"{unique}-Ann"


def test_a_token_may_end_in_a_newline_but_brings_no_header_of_its_own(server, mount):
    login(server, mount, "ghp_ann\n").ok(200)
    login(server, mount, "ghp_ann\r\nX-Evil: 1").refused(400, "no spaces")


def test_strangers_are_refused(server, root, mount):
    root.write(f"{mount}/map/teams/default", value="all").ok(204)
    login(server, mount, "ghp_eve").refused(400, "user is not part of required org")
    login(server, mount, "ghp_nobody").refused(400, "Bad credentials")
    login(server, mount, "").refused(400, "missing token")
    assert "all" in login(server, mount, "ghp_ann").ok(200).auth["policies"]


def test_the_first_page_is_asked_for_as_clients_do_and_the_next_ones_as_github_says(server, mount, github):
    login(server, mount, "ghp_ann").ok(200)
    lists = [path for path in github.asked if path.startswith("/user/orgs")]
    assert lists == ["/user/orgs?per_page=100", "/user/orgs?per_page=100&after=x99", "/user/orgs?per_page=100&after=x198"]


@pytest.mark.parametrize("status, headers", [(403, {"X-RateLimit-Remaining": "0"}), (403, {"Retry-After": "60"}), (429, {})])
def test_that_github_limits_the_rate_is_not_the_caller_s_mistake(server, mount, github, status, headers):
    github.answers["/user"] = lambda request: (status, {"message": "API rate limit exceeded"}, headers)
    login(server, mount, "ghp_ann").refused(502, "rate limit")
    github.answers["/user"] = lambda request: (403, {"message": "Resource protected"}, {"X-RateLimit-Remaining": "4999"})
    login(server, mount, "ghp_ann").refused(400, "Resource protected")


def test_who_leaves_the_team_or_the_organisation_is_not_renewed(server, root, mount, github):
    root.write(f"{mount}/map/teams/web-shop", value="shop").ok(204)
    mine = server.client(login(server, mount, "ghp_ann").ok(200).auth["client_token"])
    mine.write("auth/token/renew-self").ok(200)
    teams, github.people["ghp_ann"]["teams"] = github.people["ghp_ann"]["teams"], []
    mine.write("auth/token/renew-self").refused(500, "policies do not match")
    github.people["ghp_ann"]["teams"] = teams
    mine.write("auth/token/renew-self").ok(200)
    github.people["ghp_ann"]["orgs"] = [*OTHERS]
    mine.write("auth/token/renew-self").refused(400, "not part of required org")


def test_a_team_can_be_the_alias_of_a_group(server, root, mount, unique, github):
    group = root.write("identity/group", name=unique, type="external", policies="of-web").ok(200).data["id"]
    accessor = root.read("sys/auth").data[f"{unique}/"]["accessor"]
    root.write("identity/group-alias", name="web-shop", mount_accessor=accessor, canonical_id=group).ok(200)
    auth = login(server, mount, "ghp_ann").ok(200).auth
    assert auth["identity_policies"] == ["of-web"]
    mine = server.client(auth["client_token"])
    github.people["ghp_ann"]["teams"] = []
    mine.write("auth/token/renew-self").ok(200)
    assert not mine.read("auth/token/lookup-self").ok(200).data.get("identity_policies"), "GitHub was asked anew"


def test_github_that_is_not_there_is_named(server, root, mount, github, unique):
    root.write(f"{mount}/config", organization="no/body").refused(400, "organization must be the name of one")
    root.write(f"{mount}/config", base_url="ftp://x").refused(400, "base_url must begin with")
    root.write(f"{mount}/config", organization="nobody").refused(400, "give organization_id")
    github.close()
    login(server, mount, "ghp_ann").refused(502, "cannot reach http://127.0.0.1")
    root.write(f"{mount}/config", organization="nobody", organization_id=5).ok(204)


def test_a_batch_token_does_not_carry_the_token_that_it_was_got_for(server, root, mount, github):
    root.write(f"{mount}/config", token_type="batch").ok(204)
    github.people["ghp_" + 300 * "a"] = github.people["ghp_ann"]
    short, long = (login(server, mount, token).ok(200).auth["client_token"] for token in ("ghp_ann", "ghp_" + 300 * "a"))
    assert len(short) == len(long)


def test_teams_that_single_sign_on_hides_matter_only_for_this_organisation(server, root, mount, github):
    root.write(f"{mount}/config", require_groups=True).ok(200, 204)
    token = next(iter(github.people))
    for organisations, status in ((f"{ACME}0,1{ACME}", 200), (f"{ACME}", 400), (f"1, {ACME}", 400)):
        github.answers["/user/teams"] = lambda _, ids=organisations: (200, [], {"X-GitHub-SSO": f"partial-results; organizations={ids}"})
        assert server.client().write(f"{mount}/login", token=token).status == status


def test_hidden_teams_are_refused_if_a_mapped_team_restricts(server, root, mount, github, unique):
    root.write(f"sys/policies/acl/{unique}", policy='path "kv/prod" { capabilities = ["read"] }').ok()
    root.write(f"{mount}/map/teams/interns", value=f"missing,{unique}").ok(204)
    github.answers["/user/teams"] = lambda _: (200, [], {"X-GitHub-SSO": f"partial-results; organizations={ACME}"})
    ann = server.client(login(server, mount, "ghp_ann").ok(200).auth["client_token"])
    root.write(f"sys/policies/acl/{unique}", policy='path "kv/prod" { capabilities = ["deny"] }').ok()
    login(server, mount, "ghp_ann").refused(400, 'without the group "interns"')
    ann.write("auth/token/renew-self").refused(400, 'without the group "interns"')
    root.write(f"{mount}/map/users/ann", value=unique).ok(204)
    assert unique in login(server, mount, "ghp_ann").ok(200).auth["policies"]
