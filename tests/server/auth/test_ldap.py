# SPDX-License-Identifier: Apache-2.0
"""The ldap login, with a real directory. What OpenBao says of it is in ldap_openbao.json: 2.6 is the last that has this login."""
import concurrent.futures
import contextlib
import errno
import json
import os
import pathlib
import socket
from collections.abc import Iterator
from urllib.parse import quote

import hvac
import pytest

from lib import active_directory
from lib.active_directory import ActiveDirectory
from lib.certs import Authority
from lib.client import Client
from lib.node import Node
from lib.relay import LdapRelay
from lib.slapd import BASE, PASSWORD, Slapd, entry, settings_for
from lib.wire import has_hung_up

pytestmark = pytest.mark.sanitized

PEOPLE = ["ann", "bob", "carl"]
RECORDED = pathlib.Path(__file__).with_name("ldap_openbao.json")
BAD = "ldap operation failed: failed to bind as user"


@pytest.fixture(scope="module")
def directory(authority):
    made = Slapd(authority, PEOPLE, {"Admins": ["ann"], "dev": ["ann", "bob"]})
    yield made
    made.close()


@pytest.fixture
def mount(root, directory, unique):
    root.write(f"sys/auth/{unique}", type="ldap").ok(204)
    root.write(f"auth/{unique}/config", **settings_for(directory)).ok(200, 204)
    return f"auth/{unique}"


def login(server, mount, name, password=PASSWORD):
    return server.client().write(f"{mount}/login/{name}", password=password)


# ---- As OpenBao does it ----

def what_is_said(node, directory, unique, **options):
    """Everything that two servers should agree upon."""
    root = node.root
    root.write(f"sys/auth/{unique}", type="ldap").ok(204)
    said = {"before": root.read(f"auth/{unique}/config").ok(200).data}
    root.write(f"auth/{unique}/config", **settings_for(directory, **options)).ok(200, 204)
    said["config"] = root.read(f"auth/{unique}/config").ok(200).data
    root.write(f"auth/{unique}/groups/admins", policies="a,b").ok(204)
    root.write(f"auth/{unique}/groups/Local", policies="c").ok(204)
    root.write(f"auth/{unique}/users/Ann", policies="d", groups="local").ok(204)
    for path in ("groups/admins", "groups/local", "groups/missing", "users/ann", "users/missing"):
        answer = root.read(f"auth/{unique}/{path}")
        said[path] = answer.status, answer.data
    said["lists"] = [root.list(f"auth/{unique}/{kind}").ok(200).data for kind in ("groups", "users")]
    for name, password in (("ann", PASSWORD), ("ANN", PASSWORD), (" ann ", PASSWORD), ("bob", PASSWORD), ("carl", PASSWORD),
                           ("ann", "wrong"), ("nobody", PASSWORD), ("ann", ""), ("*", PASSWORD), ("a*", PASSWORD)):
        answer = login(node, f"auth/{unique}", name.replace(" ", "%20"), password)
        auth = answer.auth or {}
        said[f"login {name!r} {password}"] = answer.status, answer.errors, sorted(auth.get("policies", [])), auth.get("metadata")
        if auth:
            entity = root.read(f"identity/entity/id/{auth['entity_id']}").ok(200).data
            said[f"alias of {name!r}"] = entity["aliases"][0]["name"], entity["aliases"][0]["metadata"]
    root.delete(f"sys/auth/{unique}").ok(204)
    return said


OPTIONS = {
    "usual": {},
    "by what was typed": {"username_as_alias": True},
    "by everybody himself": {"binddn": "", "bindpass": ""},
    "as written": {"case_sensitive_names": True},
    "without groups": {"groupdn": ""},
    "by filters": {"groupfilter": "(member={{.UserDN}})", "userfilter": "(&(objectClass=inetOrgPerson)({{.UserAttr}}={{.Username}}))"},
    "with terms": {"token_policies": "x", "token_ttl": "1h"},
    "in pages": {"max_page_size": 1},
}


def masked(said, directory):
    return json.loads(json.dumps(said).replace(directory.url, "<url>"))


def test_it_lets_in_whom_openbao_lets_in_with_the_same_policies(server, directory, unique):
    theirs = json.loads(RECORDED.read_text())
    for name, options in OPTIONS.items():
        ours = masked(what_is_said(server, directory, unique, **options), directory)
        for what, said in theirs[name].items():
            assert ours[what] == said, (name, what)


@pytest.mark.skipif("COFFER_PIN_LDAP" not in os.environ, reason="to record it again, with BAO_BIN of OpenBao 2.6")
def test_what_openbao_says_is_recorded(bao, directory, unique):
    said = {name: masked(what_is_said(bao, directory, unique, **options), directory) for name, options in OPTIONS.items()}
    RECORDED.write_text(json.dumps(said, indent=1, sort_keys=True) + "\n")


# ---- What it is good for ----

def test_an_employee_logs_in_with_hvac_and_has_what_his_groups_have(server, root, mount, unique):
    root.write(f"sys/policies/acl/{unique}", policy='path "sys/mounts" { capabilities = ["read"] }').ok(204)
    root.write(f"{mount}/groups/dev", policies=unique).ok(204)
    client = hvac.Client(server.address, verify=str(server.authority.ca_file))
    client.auth.ldap.login("bob", PASSWORD, mount_point=unique)
    assert client.is_authenticated() and client.sys.list_mounted_secrets_engines()


def test_who_leaves_a_group_or_changes_his_password_cannot_renew(server, root, mount, directory):
    root.write(f"{mount}/groups/dev", policies="dev").ok(204)
    clients = {name: server.client(login(server, mount, name).ok(200).auth["client_token"]) for name in ("ann", "bob")}
    for client in clients.values():
        client.write("auth/token/renew-self").ok(200)
    directory.modify(f"dn: cn=dev,ou=Groups,{BASE}\nchangetype: modify\ndelete: member\nmember: {directory.dn('ann')}\n")
    directory.modify(f"dn: {directory.dn('bob')}\nchangetype: modify\nreplace: userPassword\nuserPassword: other\n")
    try:
        clients["ann"].write("auth/token/renew-self").refused(500, "policies have changed")
        clients["bob"].write("auth/token/renew-self").refused(400, BAD)
    finally:
        directory.modify(f"dn: cn=dev,ou=Groups,{BASE}\nchangetype: modify\nadd: member\nmember: {directory.dn('ann')}\n")
        directory.modify(f"dn: {directory.dn('bob')}\nchangetype: modify\nreplace: userPassword\nuserPassword: {PASSWORD}\n")


@pytest.mark.cve("N-052")
def test_an_external_group_is_left_with_the_group_in_the_directory(server, root, mount, directory, unique):
    accessor = root.read(f"sys/{mount}").ok(200).data["accessor"]
    group = root.write("identity/group", name=unique, type="external", policies="external").ok(200).data["id"]
    root.write("identity/group-alias", name="dev", mount_accessor=accessor, canonical_id=group).ok(200)
    assert login(server, mount, "ann").ok(200).auth["identity_policies"] == ["external"]
    directory.modify(f"dn: cn=dev,ou=Groups,{BASE}\nchangetype: modify\ndelete: member\nmember: {directory.dn('ann')}\n")
    try:
        assert not login(server, mount, "ann").ok(200).auth.get("identity_policies")
    finally:
        directory.modify(f"dn: cn=dev,ou=Groups,{BASE}\nchangetype: modify\nadd: member\nmember: {directory.dn('ann')}\n")


@pytest.mark.parametrize("name", ["userfilter", "groupfilter"])
def test_a_filter_that_no_directory_understands_is_refused_before_somebody_logs_in(root, mount, name):
    for filter in ("(&(objectClass=person)({{.Username}}=x)", "(a=b))(", "(a={{.Nothing}})"):
        root.write(f"{mount}/config", **{name: filter}).refused(400, f"invalid {name}")
    root.write(f"{mount}/config", **{name: r"(&(cn=a\28b)(|(uid={{.Username}})(cn=x)))"}).ok(204)


# ---- Active Directory ----

@pytest.fixture
def domain(root, mount):
    """An Active Directory, which the mount asks."""
    domain = active_directory.DOMAIN
    made = ActiveDirectory({"ann": [f"{domain}-512", "S-1-5-32-544", "S-1-5-21-7-7-7-7"], "bob": []},
                           {f"{domain}-512": "Ops", "S-1-5-32-544": "Administrators", f"{domain}-513": "Others"})
    root.write(f"{mount}/config", bindpass=PASSWORD, url=made.url, userdn=active_directory.BASE, userattr="sAMAccountName", groupdn="").ok(204)
    yield made
    made.close()


def test_somebody_has_the_policies_of_the_groups_that_active_directory_worked_out(server, root, mount, domain):
    root.write(f"{mount}/config", use_token_groups=True).ok(204)
    for group in ("ops", "administrators", "others"):
        root.write(f"{mount}/groups/{group}", policies=f"of-{group}").ok(204)
    assert root.read(f"{mount}/config").ok(200).data["use_token_groups"] is True
    ann = login(server, mount, "ann").ok(200).auth
    assert ann["policies"] == ["default", "of-administrators", "of-ops"]
    server.client(ann["client_token"]).write("auth/token/renew-self").ok(200)
    assert login(server, mount, "bob").ok(200).auth["policies"] == ["default"]


def test_whom_the_directory_itself_has_locked_out_is_refused_like_a_wrong_password(server, mount, domain):
    domain.said["ann"] = active_directory.CONSTRAINT_VIOLATION
    login(server, mount, "ann").refused(400, BAD)


def test_that_a_directory_wants_tls_is_said(server, mount, domain):
    """As Active Directory does unless it is told otherwise."""
    domain.said["ann"] = active_directory.STRONGER_AUTH_REQUIRED
    login(server, mount, "ann").refused(502, "use ldaps:// or starttls")


def test_somebody_logs_in_with_the_name_of_his_account_where_the_domain_has_another_one_for_him(server, root, mount, domain):
    domain.entries[domain.dn("ann")]["userPrincipalName"] = [b"ann.smith@example.org"]
    root.write(f"{mount}/config", upndomain="example.org", binddn=domain.dn("bob"), bindpass=domain.PASSWORD).ok(204)
    login(server, mount, "ann.smith").ok(200)
    login(server, mount, "ann").refused(400, BAD)
    root.write(f"{mount}/config", enable_samaccountname_login=True).ok(204)
    assert root.read(f"{mount}/config").ok(200).data["enable_samaccountname_login"] is True
    login(server, mount, "ann.smith").ok(200)
    login(server, mount, "ann").ok(200)


@pytest.mark.parametrize("way", ["by himself", "by his account's name"])
def test_userfilter_keeps_out_whom_it_does_not_find_in_a_domain(server, root, mount, domain, way):
    for name, kind in (("ann", b"staff"), ("bob", b"contractor")):
        upn = f"{name}@example.org" if way == "by himself" else f"{name}.smith@example.org"
        domain.entries[domain.dn(name)] |= {"employeeType": [kind], "userPrincipalName": [upn.encode()]}
    options = {"binddn": "", "bindpass": ""} if way == "by himself" else {"binddn": domain.dn("bob"), "bindpass": domain.PASSWORD, "enable_samaccountname_login": True}
    root.write(f"{mount}/config", upndomain="example.org", userfilter="(&({{.UserAttr}}={{.Username}})(employeeType=staff))", **options).ok(204)
    login(server, mount, "ann").ok(200)
    login(server, mount, "bob").refused(400, BAD)


@pytest.mark.parametrize("userfilter", ["(&({{.UserAttr}}={{.Username}})(sn=ann))", "sn=ann"])
def test_userfilter_holds_without_binddn(server, root, mount, userfilter):
    root.write(f"{mount}/config", binddn="", bindpass="").ok(200, 204)
    bob = server.client(login(server, mount, "bob").ok(200).auth["client_token"])
    root.write(f"{mount}/config", userfilter=userfilter).ok(200, 204)
    login(server, mount, "ann").ok(200)
    login(server, mount, "bob").refused(400, BAD)
    bob.write("auth/token/renew-self").refused(400, BAD)


# ---- TLS ----

def test_a_certificate_that_cannot_be_handed_to_the_library_is_not_as_good_as_none(nodes, directory):
    """Else the system's authorities would hold, and the password would go to whomever they have signed."""
    node = nodes.node(faults=True)
    node.start()
    root = node.ready().root
    root.write("sys/auth/ldap", type="ldap").ok(204)
    root.write("auth/ldap/config", **settings_for(directory, url=directory.tls_url), certificate=node.authority.ca_file.read_text()).ok(204)
    login(node, "auth/ldap", "ann").ok(200)
    node.faults.fail("write", errno.ENOSPC, "memfd:text")
    login(node, "auth/ldap", "ann").refused(503, "No space left on device")
    node.faults.clear()
    login(node, "auth/ldap", "ann").ok(200)


def test_it_believes_the_directory_by_its_certificate_alone(server, root, mount, directory, tmp_path):
    ca = server.authority.ca_file.read_text()
    for options in ({"url": directory.tls_url}, {"starttls": True}):
        options = {**settings_for(directory), "starttls": False, **options}
        root.write(f"{mount}/config", **options, certificate=ca).ok(204)
        login(server, mount, "ann").ok(200)
        root.write(f"{mount}/config", **options, certificate="").ok(204)
        assert "certificate" in str(login(server, mount, "ann").refused(502).errors).lower()
        root.write(f"{mount}/config", **options, insecure_tls=True).ok(204)
        login(server, mount, "ann").ok(200)
        root.write(f"{mount}/config", insecure_tls=False).ok(204)


def test_starttls_holds_for_each_directory_however_they_are_set_apart(server, root, mount, directory):
    ca = server.authority.ca_file.read_text()
    for between in (", ", " ", ","):
        url = f"ldap://127.0.0.1:1{between}{directory.url}"
        root.write(f"{mount}/config", bindpass=PASSWORD, url=url, starttls=True, certificate="").ok(204)
        assert "certificate" in str(login(server, mount, "ann").refused(502).errors).lower()
        root.write(f"{mount}/config", bindpass=PASSWORD, url=url, starttls=True, certificate=ca).ok(204)
        login(server, mount, "ann").ok(200)


@pytest.mark.parametrize("url", ["", " , ", "127.0.0.1", "ldapi://%2ftmp%2fx", "ldap://a, b", "http://a"])
def test_only_urls_of_directories_are_taken(root, mount, url):
    root.write(f"{mount}/config", bindpass=PASSWORD, url=url).refused(400, "url")


def test_certificates_that_are_none_are_refused_before_somebody_logs_in(authority, root, mount):
    certificate, key = (path.read_text() for path in authority.issue("client"))
    ca = authority.ca_file.read_text()
    for options, why in (({"certificate": "ca.pem"}, "server tls cert: it has no certificate in PEM"),
                         ({"certificate": ca + ca[:100]}, "server tls cert: error when parsing block 2"),
                         ({"client_tls_cert": certificate, "client_tls_key": certificate}, "client_tls_key is not a private key"),
                         ({"client_tls_cert": ca, "client_tls_key": key}, "the private key is of another certificate")):
        root.write(f"{mount}/config", **options).refused(400, why)
    root.write(f"{mount}/config", certificate=ca, client_tls_cert=certificate, client_tls_key=key).ok(204)


@pytest.mark.parametrize("version", ["tls12", "tls13"])
def test_a_directory_that_demands_a_client_certificate_gets_the_configured_one(authority, server, root, mount, version):
    """Under LeakSanitizer, this also shows that no connection leaks the key."""
    directory = Slapd(authority, ["ann"], {}, verify_client="demand")
    certificate, key = (path.read_text() for path in authority.issue("client"))
    try:
        for way in ({"url": directory.tls_url}, {"url": directory.url, "starttls": True}):
            config = {**settings_for(directory), **way, "certificate": authority.ca_file.read_text(), "tls_max_version": version}
            root.write(f"{mount}/config", **config, client_tls_cert=certificate, client_tls_key=key).ok(204)
            login(server, mount, "ann").ok(200)
            root.write(f"{mount}/config", client_tls_cert="", client_tls_key="").ok(200, 204)
            assert login(server, mount, "ann").status >= 400
    finally:
        directory.close()


def test_the_directory_s_certificate_may_be_of_any_of_several_authorities(server, root, mount, directory, tmp_path):
    several = Authority(tmp_path).ca_file.read_text() + server.authority.ca_file.read_text()
    root.write(f"{mount}/config", bindpass=PASSWORD, url=directory.tls_url, certificate=several).ok(204)
    login(server, mount, "ann").ok(200)


def test_no_older_version_of_tls_is_spoken_than_the_config_says(authority, server, root, mount):
    directory = Slapd(authority, ["ann"], {}, only_tls="1.2")
    ca = authority.ca_file.read_text()
    try:
        root.write(f"{mount}/config", **{**settings_for(directory), "url": directory.tls_url}, certificate=ca).ok(204)
        login(server, mount, "ann").ok(200)
        root.write(f"{mount}/config", tls_min_version="tls13", tls_max_version="tls13").ok(204)
        login(server, mount, "ann").refused(502)
    finally:
        directory.close()


@pytest.mark.sanitized
@pytest.mark.coffer_only
@pytest.mark.parametrize("starttls", [False, True])
def test_no_newer_version_of_tls_is_spoken_than_a_client_has_written(server, root, mount, directory, starttls):
    def version_after(**config):
        root.write(f"{mount}/config", bindpass=PASSWORD, **config).ok(204)
        before = len(directory.tls_versions())
        login(server, mount, "ann").ok(200)
        return set(directory.tls_versions()[before:])

    assert version_after(url=directory.url if starttls else directory.tls_url, starttls=starttls, insecure_tls=True) == {"1.3"}
    assert version_after(tls_max_version="tls12") == {"1.2"}
    assert version_after(groupattr="cn") == {"1.2"}
    assert version_after(tls_max_version="tls13") == {"1.3"}


@pytest.mark.coffer_only
def test_a_directory_that_needs_a_newer_version_of_tls_gets_no_password(authority, server, root, mount):
    directory = Slapd(authority, ["ann"], {}, only_tls="1.3")
    try:
        root.write(f"{mount}/config", bindpass=PASSWORD, url=directory.tls_url, insecure_tls=True).ok(204)
        login(server, mount, "ann").ok(200)
        binds = directory.binds()
        root.write(f"{mount}/config", tls_max_version="tls12").ok(204)
        login(server, mount, "ann").refused(502, "tls_max_version allows at most TLS 1.2")
        assert directory.binds() == binds
    finally:
        directory.close()


def test_a_directory_that_is_silent_is_given_up(server, root, mount):
    """A login that began earlier, with a longer timeout, still waits then."""
    with concurrent.futures.ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as silent:
        root.write(f"{mount}/config", bindpass=PASSWORD, url=f"ldaps://127.0.0.1:{silent.getsockname()[1]}", connection_timeout=25).ok(204)
        pool.submit(login, server, mount, "bob")
        with silent.accept()[0] as earlier:
            root.write(f"{mount}/config", connection_timeout=1).ok(204)
            login(server, mount, "ann").refused(502, "error connecting to host")
            assert not has_hung_up(earlier)


def test_a_time_of_0_is_no_limit(server, root, mount, directory):
    for url in (directory.url, directory.tls_url):
        root.write(f"{mount}/config", bindpass=PASSWORD, url=url, insecure_tls=True, request_timeout=0, connection_timeout=0).ok(204)
        login(server, mount, "ann").ok(200)


def test_the_first_directory_that_answers_is_asked(server, root, mount, directory):
    root.write(f"{mount}/config", bindpass=PASSWORD, url=f"ldap://127.0.0.1:1,{directory.url}").ok(204)
    login(server, mount, "ann").ok(200)
    root.write(f"{mount}/config", bindpass=PASSWORD, url="ldap://127.0.0.1:1").ok(204)
    login(server, mount, "ann").refused(502, "error connecting to host")


# ---- Names ----

def test_the_name_of_a_group_may_contain_a_slash(server, root, mount):
    root.write(f"{mount}/groups/Shop/Web", policies="web").ok(204)
    root.write(f"{mount}/users/ann", groups="shop/web").ok(204)
    assert root.read(f"{mount}/groups/shop/web").ok(200).data == {"policies": ["web"]}
    assert "web" in login(server, mount, "ann").ok(200).auth["policies"]


@pytest.fixture
def smith(authority, server, root, mount):
    """A directory with "ann smith" alone."""
    directory = Slapd(authority, ["ann smith"], {})
    root.write(f"{mount}/config", **settings_for(directory)).ok(204)
    yield directory
    directory.close()


def test_however_a_name_is_written_it_is_one_to_lockout_and_has_its_policies(server, root, mount, smith):
    spellings = ["ann smith", "ann  smith", "ANN   smith", " ann smith", "\uff41nn smith", "an\uff4e smith"]
    root.write(f"{mount}/users/ann%20smith", policies="own").ok(204)
    root.write(f"{mount}/config", username_as_alias=True).ok(204)
    granted = [login(server, mount, quote(name)).ok(200).auth for name in spellings]
    assert {(auth["entity_id"], str(auth["policies"])) for auth in granted} == {(granted[0]["entity_id"], "['default', 'own']")}
    for name in spellings[1:]:
        login(server, mount, quote(name), "wrong").refused(400, BAD)
    login(server, mount, "ann%20smith").refused(403, "permission denied")


def test_tokens_are_found_by_his_name_however_he_wrote_it(server, root, mount, smith):
    clients = [server.client(login(server, mount, quote(name)).ok(200).auth["client_token"])
               for name in ("ann smith", "ANN  smith ", "\uff41nn smith")]
    assert {client.read("auth/token/lookup-self").ok(200).data["path"] for client in clients} == {f"{mount}/login/ann smith"}
    root.write(f"sys/leases/revoke-prefix/{mount}/login/ann%20smith").ok(204)
    for client in clients:
        client.read("auth/token/lookup-self").refused(403)


def test_an_empty_userfilter_is_the_usual_one(server, root, mount):
    root.write(f"{mount}/config", userfilter="").ok(204)
    login(server, mount, "ann").ok(200)
    login(server, mount, "nobody").refused(400, BAD)


@pytest.mark.cve("N-007")
def test_whatever_way_somebody_writes_his_name_he_is_asked_for_his_second_factor(server, root, mount, unique):
    root.write(f"{mount}/config", username_as_alias=True).ok(204)
    entity = login(server, mount, "bob").ok(200).auth["entity_id"]
    method = root.write("identity/mfa/method/totp", issuer="Example").ok(200).data["method_id"]
    root.write(f"identity/mfa/login-enforcement/{unique}", mfa_method_ids=method, identity_entity_ids=entity).ok(204)
    known = len(root.list("identity/entity/id").data["keys"])
    for name in ("bob", "BOB", " bob", "bob ", "Bob  "):
        answer = login(server, mount, quote(name))
        assert answer.ok(200).auth["mfa_requirement"] and not answer.auth["client_token"], name
    assert login(server, mount, "bob").ok(200).auth["mfa_requirement"]
    assert len(root.list("identity/entity/id").data["keys"]) == known
    root.delete(f"identity/mfa/login-enforcement/{unique}").ok(204)


def test_without_a_service_account_a_name_has_one_spelling_as_well(server, root, mount, smith):
    root.write(f"{mount}/config", binddn="", bindpass="").ok(204)
    login(server, mount, quote("\uff41nn smith")).refused(400, BAD)
    for blanks in range(1, 6):
        login(server, mount, f"ann{blanks * '%20'}smith", "wrong").refused(400, BAD)
    login(server, mount, "ann%20smith").refused(403, "permission denied")


@pytest.mark.parametrize("service", [True, False])
def test_only_names_that_somebody_has_are_listed_as_locked_out(server, root, mount, service):
    if not service:
        root.write(f"{mount}/config", binddn="", bindpass="").ok(204)
    login(server, mount, "ann").ok(200)
    for name in ("ann", "nobody"):
        for _ in range(5):
            login(server, mount, name, "wrong").refused(400, BAD)
        login(server, mount, name, "wrong").refused(403, "permission denied")
    accessor = root.read(f"sys/{mount}").ok(200).data["accessor"]
    listed = root.read("sys/locked-users", mount_accessor=accessor).ok(200).data["by_namespace"][0]["mount_accessors"]
    assert [one["alias_identifiers"] for one in listed if one["mount_accessor"] == accessor] == [["ann"]]


# ---- What went wrong elsewhere ----

@pytest.mark.cve("N-005", "N-006")
def test_a_name_that_nobody_has_is_refused_like_a_wrong_password(server, mount):
    answers = [login(server, mount, name, "wrong") for name in ("ann", "nobody", "*")]
    assert {(answer.status, str(answer.errors)) for answer in answers} == {(400, str([BAD]))}


def test_the_directory_is_asked_about_a_name_that_nobody_has_as_often_as_about_another(server, mount, directory):
    asked = []
    for name in ("ann", "nobody"):
        before = directory.binds()
        login(server, mount, name, "wrong").refused(400, BAD)
        asked.append(directory.binds() - before)
    assert asked == [2, 2]


@pytest.mark.cve("N-008")
@pytest.mark.parametrize("name", ["*)(uid=*", "a,b", "a\\b", "#a", "ä", "a+b=c", " a", 'a"b', "a;b<c>"])
@pytest.mark.parametrize("service", [True, False])
def test_a_name_with_signs_in_it_gets_its_own_groups_and_no_others(authority, server, root, unique, name, service):
    escaped = "".join(f"\\{byte:02x}" for byte in name.encode())
    directory = Slapd(authority, ["ann"], {"all": ["ann"]})
    try:
        directory.modify(f"dn: uid={escaped},ou=People,{BASE}\nchangetype: add\nobjectClass: inetOrgPerson\nsn: x\ncn: x\n"
                         f"userPassword: {PASSWORD}\n\n"
                         f"dn: cn=own,ou=Groups,{BASE}\nchangetype: add\nobjectClass: groupOfNames\nmember: uid={escaped},ou=People,{BASE}\n")
        root.write(f"sys/auth/{unique}", type="ldap").ok(204)
        options = settings_for(directory) if service else settings_for(directory, binddn="", bindpass="")
        root.write(f"auth/{unique}/config", **options, username_as_alias=True).ok(204)
        for group in ("all", "own"):
            root.write(f"auth/{unique}/groups/{group}", policies=group).ok(204)
        assert login(server, f"auth/{unique}", quote(name, safe="")).ok(200).auth["policies"] == ["default", "own"]
    finally:
        directory.close()


def test_a_rule_about_a_name_with_capitals_holds_where_they_tell_people_apart(root, mount, policy_token):
    root.write(f"{mount}/config", case_sensitive_names=True).ok(204)
    client = policy_token(f"""path "{mount}/groups/*" {{ capabilities = ["create", "update"] }}
        path "{mount}/groups/Ops" {{ capabilities = ["deny"] }}""")
    client.write(f"{mount}/groups/ops", policies="a").ok(204)
    client.write(f"{mount}/groups/Ops", policies="admin").refused(403)


@pytest.mark.coffer_only
def test_who_has_two_addresses_logs_in_with_either_and_is_locked_out_of_both(server: Node, root: Client, mount: str,
                                                                             directory: Slapd) -> None:
    directory.modify(f"dn: {directory.dn('carl')}\nchangetype: modify\nreplace: mail\nmail: carl@a.test\nmail: Carl@b.test\n")
    root.write(f"{mount}/config", userattr="mail").ok(200, 204)
    root.write(f"{mount}/users/carl@b.test", policies="of-b").ok(204)
    assert login(server, mount, "carl@a.test").ok(200).auth["policies"] == ["default"]
    second = login(server, mount, "CARL@b.test").ok(200).auth
    assert "of-b" in second["policies"] and second["entity_id"] == login(server, mount, "carl@b.test").ok(200).auth["entity_id"]
    root.write(f"{mount}/config", userfilter="(uid={{.Username}})").ok(200, 204)
    login(server, mount, "carl").refused(400, "several and none is the name that was typed")
    root.write(f"{mount}/config", userfilter="").ok(200, 204)
    for _ in range(5):
        login(server, mount, "carl@a.test", "wrong").refused(400, "failed to bind as user")
    login(server, mount, "carl@b.test").refused(403)


# ---- What a directory leaves open ----

def test_an_empty_password_is_refused_whatever_deny_null_bind_says(server: Node, root: Client, mount: str, directory: Slapd) -> None:
    assert directory.may(directory.dn("ann"), "")
    root.write(f"{mount}/config", deny_null_bind=False).ok(204)
    assert root.read(f"{mount}/config").ok(200).data["deny_null_bind"] is False
    for body in ({}, {"password": ""}, {"password": None}):
        server.client().write(f"{mount}/login/ann", **body).refused(400, "zero length")


@pytest.mark.upgrades
def test_a_token_that_an_earlier_release_gave_for_an_empty_password_is_not_renewed(nodes, directory: Slapd) -> None:
    node = nodes.released("30cebe31")
    node.root.write("sys/auth/ldap", type="ldap").ok(204)
    node.root.write("auth/ldap/config", **settings_for(directory), deny_null_bind=False).ok(204)
    tokens = [login(node, "auth/ldap", "ann", password).ok(200).auth["client_token"] for password in ("", PASSWORD)]
    node.upgrade()
    assert [node.client(token).write("auth/token/renew-self").status for token in tokens] == [400, 200]


@pytest.fixture(scope="module")
def posix(authority: Authority) -> Iterator[Slapd]:
    """memberUid is case-sensitive. Its groups have a name as the entry spells it, and in lower case."""
    with contextlib.closing(Slapd(authority, ["JSmith", "bob", "eve"], {})) as made:
        for number, (group, members) in enumerate({"exact": ["JSmith", "bob"], "lower": ["jsmith"]}.items()):
            made.modify(entry(f"cn={group},ou=Groups,{BASE}", "posixGroup", cn=group, gidNumber=str(number), memberUid=members)
                        .replace("\n", "\nchangetype: add\n", 1))
        made.modify(f"dn: {made.dn('eve')}\nchangetype: modify\nreplace: cn\ncn: bob\n")
        yield made


@pytest.mark.parametrize("options", [{}, {"binddn": "", "bindpass": ""}, {"userattr": "cn", "userfilter": "(|(cn={{.Username}})(uid={{ .Username }}))"}],
                         ids=["binddn", "no binddn", "another attribute"])
def test_groups_are_found_by_the_entrys_spelling_of_the_name(server: Node, root: Client, mount: str, posix: Slapd, options: dict[str, str]) -> None:
    root.write(f"{mount}/config", **settings_for(posix, **options)).ok(204)
    for group in ("exact", "lower"):
        root.write(f"{mount}/groups/{group}", policies=group).ok(204)
    for typed in ("JSmith", "jsmith", "JSMITH"):
        auth = login(server, mount, typed).ok(200).auth
        assert auth["policies"] == ["default", "exact", "lower"]
        server.client(auth["client_token"]).write("auth/token/renew-self").ok(200)
    full_width = login(server, mount, quote("\uff2aSmith"))
    assert full_width.status == 400 if "binddn" in options else "exact" in full_width.ok(200).auth["policies"]
    assert login(server, mount, "eve").ok(200).auth["policies"] == ["default"]


@pytest.mark.parametrize("userattr", ["uid", "cn"])
def test_a_login_by_mail_address_has_the_groups_of_the_account_name(server: Node, root: Client, mount: str, posix: Slapd, userattr: str) -> None:
    for name, mail in (("bob", "bob@example.com"), ("eve", "JSmith")):
        posix.modify(f"dn: {posix.dn(name)}\nchangetype: modify\nreplace: mail\nmail: {mail}\n")
    root.write(f"{mount}/config", **settings_for(posix, userattr=userattr, userfilter="(|(uid={{.Username}})(mail={{.Username}}))")).ok(204)
    root.write(f"{mount}/groups/exact", policies="exact").ok(204)
    for typed in ("bob", "bob@example.com"):
        assert login(server, mount, typed).ok(200).auth["policies"] == ["default", "exact"]
    assert login(server, mount, "eve").ok(200).auth["policies"] == ["default"]


def test_a_referral_for_a_group_of_another_domain_leaves_only_that_group_out(server: Node, root: Client, mount: str, domain: ActiveDirectory) -> None:
    with LdapRelay(domain.url) as relay:
        root.write(f"{mount}/config", bindpass=PASSWORD, url=relay.url, use_token_groups=True, require_groups=True).ok(200, 204)
        root.write(f"{mount}/groups/ops", policies="ops").ok(204)
        login(server, mount, "ann").ok(200)
        relay.recorder.spoiled[next(call for call in relay.recorder.calls if "S-1-5-21-7-7-7-7" in call)] = "referral"
        answer = login(server, mount, "ann").ok(200)
    assert (answer.auth["policies"], answer.warnings) == (["default", "ops"], [])


def test_a_directory_that_cannot_page_sends_all_groups_at_once(server: Node, root: Client, mount: str, domain: ActiveDirectory) -> None:
    domain.entries[f"CN=dev,{active_directory.BASE}"] = {"member": [domain.dn("ann").encode()]}
    root.write(f"{mount}/config", groupdn=active_directory.BASE, max_page_size=1).ok(204)
    root.write(f"{mount}/groups/dev", policies="dev").ok(204)
    assert login(server, mount, "ann").ok(200).auth["policies"] == ["default", "dev"]


def test_the_first_part_of_a_long_list_of_groups_is_not_taken_for_none(server: Node, root: Client, mount: str, domain: ActiveDirectory) -> None:
    root.write(f"{mount}/config", groupdn=active_directory.BASE, groupfilter="(sAMAccountName={{.Username}})", groupattr="memberOf").ok(204)
    domain.entries[domain.dn("ann")]["memberOf;range=0-1499"] = [b"CN=dev"]
    login(server, mount, "ann").refused(502, "Partial results")


@pytest.mark.parametrize("name, everybody, somebody", [("userfilter", "(objectClass=person)", "(uid={{ .Username }})"),
                                                        ("groupfilter", "(objectClass=groupOfNames)", "(member={{.UserDN}})")])
def test_a_filter_that_names_no_user_is_stored_with_a_warning(root: Client, mount: str, name: str, everybody: str, somebody: str) -> None:
    assert f"{name} lacks" in root.write(f"{mount}/config", **{name: everybody}).ok(204).headers["X-Coffer-Warning"]
    assert "X-Coffer-Warning" not in root.write(f"{mount}/config", **{name: somebody}).ok(204).headers


@pytest.mark.coffer_only
def test_the_stored_bindpass_is_not_sent_to_a_new_server(root, mount: str) -> None:
    one, two = "ldap://127.0.0.1:1", "ldap://127.0.0.1:2"
    root.write(f"{mount}/config", url=f"{one},{two}", bindpass="the-bind-password").ok(204)
    for url in f"{one}0", one[:-2], f"{one},ldap://127.0.0.1:3", f"{one} ldaps://127.0.0.1:2":
        root.write(f"{mount}/config", url=url).refused(400, "'bindpass' must be given")
    for url in f"{two}, {one.upper()}", one:
        root.write(f"{mount}/config", url=url).ok(204)
    root.write(f"{mount}/config", url=two, bindpass="the-bind-password").ok(204)
