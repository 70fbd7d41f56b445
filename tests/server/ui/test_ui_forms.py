# SPDX-License-Identifier: Apache-2.0
"""What all forms of the web UI promise: each is used by root, with a narrow policy, and after somebody else was first."""
from typing import Any, NamedTuple

import pytest

from lib.browser import Browser
from lib.moto import ALLOW_ALL
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

READ = rules({"a": "read"})
READ_ONLY = "arn:aws:iam::aws:policy/ReadOnlyAccess"
REDIRECT = "http://localhost:8250/oidc/callback"


@pytest.fixture(scope="module", autouse=True)
def mounts(site: Node) -> None:
    for path, kind in {"flat": "kv", "db": "database", "transit": "transit", "ssh": "ssh", "aws": "aws", "totp": "totp", "pki": "pki", "tuned": "kv"}.items():
        site.root.write(f"sys/mounts/{path}", type=kind).ok()
    for kind in ("userpass", "oidc", "approle"):
        site.root.write(f"sys/auth/{kind}", type=kind).ok()
    site.root.write("db/config/shop", plugin_name="mysql-database-plugin", connection_url="{{username}}:{{password}}@tcp(127.0.0.1:1)/shop",
                    username="u", password="p", verify_connection=False, allowed_roles="*").ok()


def stored(site: Node, path: str) -> dict[str, Any]:
    return site.root.read(path).ok(200).data


class Creation(NamedTuple):
    page: str
    directory: str  # of the API
    verb: str = "Create"
    name: str = "name"  # the input for it
    others: dict[str, str] | None = None
    needs: dict[str, str] | None = None  # besides the directory


CREATIONS = {
    "secret": Creation("kv/secret/?new=1", "secret/data/", "Save", "path"),
    "secret without versions": Creation("kv/flat/?new=1", "flat/", "Save", "path"),
    "policy": Creation("policies/?new=1", "sys/policies/acl/", "Save"),
    "person": Creation("people/new", "auth/userpass/users/", name="username", others={"password": "p"}),
    "group": Creation("people/group/", "identity/group/name/", "Save", needs={"identity/group": "update"}),
    "database role": Creation("database/db/?new=role", "db/roles/", needs={"db/config/shop": "read"}),
    "transit key": Creation("transit/transit/", "transit/keys/"),
    "ssh role": Creation("ssh/ssh/?new=role", "ssh/roles/", others={"allowed_users": "deploy"}),
    "aws role": Creation("aws/aws/?new=role", "aws/roles/", others={"policy_arns": READ_ONLY}),
    "totp key": Creation("totp/totp/?new=1", "totp/keys/", others={"secret": "jbsw y3dp ehpk 3pxp"}),
    "oidc role": Creation("oidc/auth/oidc/?new=", "auth/oidc/role/"),
    "namespace": Creation("namespaces", "sys/namespaces/"),
    "any record": Creation("paths/auth/approle/?at=/role/{role_name}", "auth/approle/role/", "Create or update a role", "role_name"),
}


def create(tab: Browser, job: Creation, name: str) -> None:
    tab.fill(**{job.name: name, **(job.others or {})})
    if job.page.startswith("kv/"):
        tab.fill_labelled("Key", "key")
    tab.press(job.verb)


@pytest.mark.parametrize("job", CREATIONS.values(), ids=CREATIONS)
def test_a_form_creates_for_root_and_for_a_narrow_policy_and_refuses_a_name_that_exists(site: Node, tab: Browser, job: Creation) -> None:
    narrow = token_with(site, "creator", rules({f"{job.directory}team-*": "create read update", **(job.needs or {})}))
    for token, name in ((narrow, "team-a"), (site.keys.root_token, "roots")):
        log_in(site, tab, token, f"#/{job.page}")
        create(tab, job, name)
        wait_for(f"{name} exists", lambda name=name: site.root.read(job.directory + name).status == 200)
        tab.waits()
    before = stored(site, f"{job.directory}team-a")
    visit(tab, f"#/{job.page}")
    create(tab, job, "Team-A" if job.name == "username" else "team-a")
    tab.sees("team-a already exists. Nothing was changed.")
    assert stored(site, f"{job.directory}team-a") == before


def test_who_may_overwrite_a_name_but_not_see_it_is_asked(site: Node, tab: Browser) -> None:
    site.root.write("flat/unseen", password="old").ok()
    log_in(site, tab, token_with(site, "blind", rules({"flat/*": "create update"})), "#/kv/flat/unseen-folder/?new=1")
    create(tab, CREATIONS["secret without versions"], "unseen")
    tab.confirm("Cancel", "Overwrite the secret flat/unseen, if it exists?")
    assert stored(site, "flat/unseen") == {"password": "old"}


class Edit(NamedTuple):
    page: str
    path: str
    record: dict[str, Any]  # as it is written at first
    field: str
    typed: tuple[str, str]  # by a team member, then by root
    saved: Any  # the second, as the API shows it
    rival: Any  # a colleague's value for the same field
    aside: dict[str, Any]  # a colleague's change of another field
    verb: str = "Save"


EDITS = {
    "group": Edit("people/group/{id}", "identity/group/id/{id}", {}, "name", ("sre", "ops"), "ops", "theirs", {"policies": ["audit"]}),
    "mount": Edit("mount/tuned/", "sys/mounts/tuned/tune", {"description": "x"}, "description", ("a", "b"), "b", "theirs", {"max_lease_ttl": 7200}),
    "aws account": Edit("aws/aws/?account=1", "aws/config/root", {"access_key": "AKIAEXAMPLE", "secret_key": "s", "iam_endpoint": "http://127.0.0.1:1", "sts_endpoint": "http://127.0.0.1:1"},
                        "region", ("eu-west-1", "eu-west-2"), "eu-west-2", "eu-west-3", {"iam_endpoint": "http://127.0.0.1:2"}),
    "aws role": Edit("aws/aws/?role=edited", "aws/roles/edited", {"credential_type": "iam_user", "policy_document": ALLOW_ALL},
                     "iam_groups", ("a", "b"), ["b"], ["theirs"], {"policy_arns": [READ_ONLY]}),
    "oidc role": Edit("oidc/auth/oidc/?role=edited", "auth/oidc/role/edited", {"user_claim": "sub", "allowed_redirect_uris": REDIRECT},
                      "groups_claim", ("a", "b"), "b", "theirs", {"token_policies": ["audit"]}),
    "any record": Edit("paths/auth/approle/?at=/role/{{role_name}}&role_name=edited", "auth/approle/role/edited", {"token_ttl": 60},
                       "token_ttl", ("2m", "3m"), 180, 240, {"token_policies": ["audit"]}, "Create or update a role"),
}


@pytest.mark.parametrize("job", EDITS.values(), ids=EDITS)
def test_a_form_keeps_what_a_colleague_changed_elsewhere_and_asks_before_it_overwrites_the_same_field(site: Node, tab: Browser, job: Edit) -> None:
    group = site.root.write("identity/group").ok(200).data["id"]
    page, path = f"#/{job.page.format(id=group)}", job.path.format(id=group)
    site.root.write(path, **job.record).ok()
    log_in(site, tab, token_with(site, "editor", rules({path: "read update"})), page)
    tab.fill(**{job.field: job.typed[0]})
    site.root.write(path, **job.aside).ok()
    tab.press(job.verb)
    tab.sees("Saved.")
    assert stored(site, path).items() >= job.aside.items()

    log_in(site, tab, site.keys.root_token, page)
    tab.fill(**{job.field: job.typed[1]})
    site.root.write(path, **{job.field: job.rival}).ok()
    tab.press(job.verb)
    tab.sees("since you started editing")
    assert stored(site, path)[job.field] == job.rival
    tab.press("Save mine anyway")
    tab.sees("Saved.")
    assert stored(site, path).items() >= {**job.aside, job.field: job.saved}.items()


def test_a_record_that_a_write_replaces_keeps_the_settings_that_were_not_changed(site: Node, tab: Browser) -> None:
    site.root.write("pki/roles/web", allowed_domains="example.com", allow_subdomains=True, allow_localhost=False).ok()
    log_in(site, tab, site.keys.root_token, "#/paths/pki/?at=/roles/{name}&name=web")
    tab.fill(max_ttl="1h")
    site.root.patch("pki/roles/web", allow_ip_sans=False).ok()
    before = stored(site, "pki/roles/web")
    tab.type("\n")
    tab.sees("Saved.")
    assert stored(site, "pki/roles/web") == {**before, "max_ttl": 3600}


def test_a_policy_keeps_its_expiry_and_a_colleagues_denial_is_shown_before_it_is_overwritten(site: Node, tab: Browser) -> None:
    path, denial = "sys/policies/acl/on-call", rules({"a": "deny"})
    site.root.write(path, policy=READ, ttl="8h", cas_required=True, cas=-1).ok()
    expiration = stored(site, path)["expiration"]
    log_in(site, tab, token_with(site, "author", rules({path: "read update"})), "#/policies/on-call")
    tab.sees("expires in 8 hours")
    tab.fill_labelled("Policy", "\n# one")
    tab.press("Save")
    tab.sees("Version 2")
    assert stored(site, path).items() >= {"policy": f"{READ}\n# one", "expiration": expiration, "cas_required": True}.items()

    log_in(site, tab, site.keys.root_token, "#/policies/on-call")
    tab.fill_labelled("Policy", "\n# two")
    site.root.patch(path, policy=denial, cas=2).ok()
    tab.press("Save")
    tab.sees(f"− {denial}")
    tab.press("Continue with theirs")
    tab.sees("Version 3")
    assert stored(site, path)["policy"] == denial


def test_a_secret_without_versions_is_neither_saved_nor_deleted_over_a_colleagues_change(site: Node, tab: Browser) -> None:
    site.root.write("flat/shared", key="old").ok()
    log_in(site, tab, site.keys.root_token, "#/kv/flat/shared?edit=1")
    tab.fill_labelled("Value", " mine")
    site.root.write("flat/shared", key="theirs").ok()
    tab.press("Save")
    tab.sees("− theirs")
    tab.press("Cancel")
    tab.press("Delete")
    site.root.write("flat/shared", key="newer").ok()
    tab.confirm("Delete", "flat/shared")
    tab.sees("Nothing was deleted")
    assert stored(site, "flat/shared") == {"key": "newer"}


def test_numbers_are_shown_and_saved_as_they_were_written(site: Node, tab: Browser) -> None:
    site.root.request("POST", "secret/data/bot", raw=b'{"data": {"guild_id": 1187654321098765432, "price": 1.50, "token": "old"}}').ok(200)
    log_in(site, tab, site.keys.root_token, "#/kv/secret/bot")
    tab.press("Show guild_id")
    tab.sees("1187654321098765432")
    tab.press("Edit")
    tab.fill_labelled("JSON", '\b\b\ber"}', number=1)
    tab.press("Save")
    tab.sees("Version 2")
    assert b'{"guild_id":1187654321098765432,"price":1.50,"token":"older"}' in site.root.read("secret/data/bot").raw


def test_errors_name_their_cause(site: Node, tab: Browser) -> None:
    log_in(site, tab, site.keys.root_token, "#/kv/secret/app/?new=1")
    for name in ("app//x", "../../sys/x"):
        tab.fill(path=name)
        tab.press("Save")
        tab.sees(f"{name} is not a valid path")
    visit(tab, "#/policies/default")
    tab.fill_labelled("Policy", "path “secret/*” {}")
    tab.press("Save")
    tab.sees("has typographic quotes")


def test_a_generated_form_asks_before_it_destroys(site: Node, tab: Browser) -> None:
    site.root.write("secret/data/kept", data={"a": "1"}).ok()
    log_in(site, tab, site.keys.root_token, "#/paths/secret/?at=/destroy/{path}&path=kept")
    tab.fill(versions="1")
    tab.press("Destroy versions permanently")
    tab.confirm("Cancel", "secret/destroy/kept")
    assert stored(site, "secret/data/kept")["data"] == {"a": "1"}
