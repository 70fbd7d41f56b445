# SPDX-License-Identifier: Apache-2.0
"""A form changes only what was edited, also where values have several lines and odd characters."""
import json
import re
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlencode

import pytest
from server.core.settings_cases import CASES, Case, World, fields_of

from lib import settings
from lib.browser import Browser
from lib.databases import PASSWORD, PostgreSQL
from lib.node import Node
from lib.pages import visit

pytestmark = pytest.mark.coffer_only

ODD = " it's \"é\" 😀 <b>&amp; \\n,\t$x\r\n\n  second line \n"
FREE_TEXT = re.compile(r"description|_statements|metadata$|^bound_(claims|subject|audiences)$|_claim$|display_name|iam_(tags|groups)|^allowed_(users|roles)$|^ou$|policies$")
MEASURED = ("used_bytes", "counter")  # quota fields that change by themselves

# The routes with settings (test_settings.py checks that CASES is complete), plus routes on which a write replaces the record.
KINDS = CASES | {
    "pki/roles/{name}": lambda _: Case({"allowed_domains": ["a.test", "b.test"]}),
    "auth/ldap/users/{name}": lambda _: Case({"groups": "a,b"}),
    "auth/oidc/role/{name}": lambda _: Case({"user_claim": "sub", "allowed_redirect_uris": ["http://localhost:8250/a?b=c,d"]}),
    "sys/policies/acl/{name}": lambda _: Case({"policy": '# "é" <b>\r\n\r\npath "a\\\\b" {\n\tcapabilities = ["read"] }  \n', "ttl": "8h"}),
    "totp/keys/{name}": lambda _: Case({"key": "JBSWY3DPEHPK3PXP", "issuer": ODD}),
}

# Maps the function that creates each guided form to the route of its record and its page.
GUIDED = {
    "pages/people/application:editPage": ("auth/approle/role/{role_name}", "people/application/approle/{role_name}"),
    "pages/people/person:policiesPanel": ("auth/userpass/users/{username}", "people/user/userpass/{username}"),
    "pages/policies:editPage": ("sys/policies/acl/{name}", "policies/{name}"),
}
# Pages that show the generated form of a route.
EMBEDDING = [("sys/mounts/{path}/tune", "mount/{path}/"), ("sys/auth/{path}/tune", "mount/auth/{path}/"), ("identity/group/id/{id}", "people/group/{id}")]

# Changes each input of a page's form in turn, saves, and undoes the change. Writes are recorded and fail, so the record stays.
CHANGE_EACH = """const done = arguments[0], form = document.querySelector("[data-draft=Save], [data-draft=post]"), save = form.querySelector(".main");
const send = fetch, found = [], OTHER = {object: '{"other": "1"}', pairs: "other=1"};
let name;
window.fetch = async (url, options) => {
  if (!options?.body || /capabilities-self|sys.policies.(?!acl)/.test(url)) return send(url, options); // these posts only ask
  found.push({name, path: decodeURIComponent(url.slice("/v1/".length)), body: options.body});
  throw new Error("not sent");
};
function otherText(input) {
  if (name === "policy") return `${input.value}# other`;
  if (input.type === "datetime-local") return "2099-01-01T00:00";
  const help = input.closest("label")?.textContent ?? "";
  if (/JSON\\./.test(help) && input.rows) return OTHER.object;
  return help.includes("name=value") ? OTHER.pairs : input.value.replace(/^\\d+/, "") + "7";
}
function change(input) {
  const key = input.type === "checkbox" ? "checked" : input.options ? "selectedIndex" : "value", before = input[key];
  const set = value => Object.assign(input, {[key]: value}).dispatchEvent(new Event("input", {bubbles: true}));
  set(key === "checked" ? !before : key === "value" ? otherText(input) : (before + 1) % input.options.length);
  return () => set(before);
}
(async () => {
  for (const input of form.querySelectorAll("input, select, textarea")) {
    name = input.name || input.closest("fieldset")?.name || (input.ariaLabel === "Policy" && "policy");
    if (!name || input.type === "file" || input.closest("[hidden]")) continue;
    const undo = change(input);
    save.click();
    while (save.disabled) {
      document.querySelector("dialog[open] [value=yes]")?.click();
      await new Promise(resolve => setTimeout(resolve, 2));
    }
    undo();
  }
})().then(() => found, String).then(result => {
  window.fetch = send;
  done(result);
});"""
INPUT_OF = {"who": "bound_claims", "policies": "token_policies"}  # inputs that may stand for a field of another name
IN_CI = ("ssh/roles/{role}", "identity/group/id/{id}", "sys/auth/{path}/tune")


@pytest.fixture(scope="module")
def world(site: Node, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[World]:
    made = World(site, tmp_path_factory.mktemp("unchanged"), lambda: request.getfixturevalue("_moto"))
    yield made
    made.close()


@pytest.fixture(scope="module")
def described(world: World) -> dict[str, Any]:
    return world.root.read("sys/internal/specs/openapi").ok(200).json["paths"]


def test_every_form_that_edits_is_tried() -> None:
    ui = settings.TOP / "api/ui"
    files = [str(file.relative_to(ui).with_suffix("")) for file in ui.rglob("*.js") for _ in re.findall(r"editForm\(\{", file.read_text())]
    assert sorted(files) == sorted([maker.split(":")[0] for maker in GUIDED] + ["base/form", "engines/kv/edit", "pages/paths/operation"])


def stored(world: World, path: str) -> dict[str, Any]:
    return {name: value for name, value in world.root.read(path).ok(200).data.items() if name not in MEASURED}


def pages_of(route: str, path: str) -> list[str]:
    """Returns the page of the generated form, and the page of the guided form if there is one."""
    (_, at), (mount, rest) = (re.fullmatch(r"((?:auth/)?[^/]+)(/.*)", one).groups() for one in (route, path))
    names = re.fullmatch(re.sub(r"\{(\w+)\}", r"(?P<\1>.+)", at), rest).groupdict()
    return [f"paths/{mount}/?{urlencode({'at': at, **names})}", *(page.format(**names) for of, page in [*GUIDED.values(), *EMBEDDING] if of == route)]


@pytest.mark.parametrize("route", KINDS)
@pytest.mark.exhaustive
def test_a_record_that_is_saved_unchanged_stays_the_same(world: World, described: dict[str, Any], inside: Browser, route: str) -> None:
    case = KINDS[route](world)
    path = case.path or re.sub(r"\{\w+\}", "walk", route)
    world.root.request("POST", path, body=case.create).ok()
    for name, schema in fields_of(described[f"/{route}"]).items():
        if FREE_TEXT.search(name):  # some of these fields refuse the odd text
            world.root.request("POST", path, body={name: {"array": [ODD, "b"], "object": {"a b": ODD}}.get(schema.get("type"), ODD)})
    before = stored(world, case.read_at or path)
    for page in pages_of(route, path):
        visit(inside, f"#/{page}")
        inside.driver.execute_script("document.querySelector('[data-draft=Save] .main, [data-draft=post] .main').click()")
        inside.settles()
        assert inside.errors_of_buttons() == [] and stored(world, case.read_at or path) == before
        assert case.read_at or "Nothing has changed." in inside.driver.page_source
    case.undo()


@pytest.mark.parametrize("route", [route if route in IN_CI else pytest.param(route, marks=pytest.mark.exhaustive) for route in KINDS])
def test_after_changing_one_field_the_request_differs_from_the_record_only_there(world: World, inside: Browser, route: str) -> None:
    case = KINDS[route](world)
    path = case.path or re.sub(r"\{\w+\}", "walk", route)
    world.root.request("POST", path, body=case.create).ok()
    if route == "ssh/roles/{role}":
        world.root.write(path, allowed_users="root,deploy", default_user="deploy").ok()
    before = stored(world, case.read_at or path)
    inside.driver.set_script_timeout(settings.HANG_S)
    for page in pages_of(route, path):
        visit(inside, f"#/{page}")
        writes = inside.driver.execute_async_script(CHANGE_EACH)
        assert isinstance(writes, list) and writes, page
        for write in writes:
            differing = {name for name, value in json.loads(write["body"]).items() if name != "cas" and value != before.get(name)}
            assert write["path"] == path and differing in (set(), {write["name"]}, {INPUT_OF.get(write["name"])}), (page, write)
    case.undo()


@pytest.mark.parametrize("data", [{"text": ODD, " a=b ": "", "__proto__": "\r"}, {ODD: "a", "": "b"}, {"tree": {"list": [ODD, None, 2**70]}}], ids=["rows", "keys", "json"])
def test_a_secret_that_is_saved_unchanged_gets_no_new_version(site: Node, inside: Browser, unique: str, data: dict[str, Any]) -> None:
    site.root.write(f"secret/data/{unique}", data=data).ok()
    visit(inside, f"#/kv/secret/{unique}?edit=1")
    inside.press("Save")
    inside.waits()
    stored = site.root.read(f"secret/data/{unique}").data
    assert (stored["data"], stored["metadata"]["version"], inside.errors_of_buttons()) == (data, 1, [])


def test_a_database_role_works_after_one_digit_of_its_sql_was_edited(site: Node, inside: Browser, site_database: PostgreSQL) -> None:
    sql = ["CREATE ROLE \"{{name}}\" LOGIN\r\n  PASSWORD '{{password}}'\r\n  CONNECTION LIMIT 5", 'GRANT SELECT, INSERT\n\n  ON orders TO "{{name}}"']
    site.root.write("sys/mounts/edited", type="database").ok()
    site.root.write("edited/config/shop", plugin_name=PostgreSQL.plugin, connection_url=site_database.url, username="admin", password=PASSWORD, allowed_roles="*").ok()
    site.root.write("edited/roles/reader", db_name="shop", creation_statements=sql).ok()
    visit(inside, "#/database/edited/")
    inside.press("Settings of reader")
    inside.fill(default_ttl="1h")
    inside.fill(creation_statements=inside.driver.find_element("name", "creation_statements").get_attribute("value").replace("5", "6"))
    inside.driver.find_element("css selector", "form .main").click()
    inside.sees("Saved.")
    user = site.root.read("edited/creds/reader").ok(200).data
    assert site_database.may(user["username"], user["password"], "SELECT * FROM orders")
    assert site.root.read("edited/roles/reader").data["creation_statements"] == [sql[0].replace("5", "6"), sql[1]]
    site.root.delete("sys/mounts/edited").ok()


@pytest.mark.usefixtures("world")
def test_a_generated_form_has_each_setting_under_one_name(inside: Browser) -> None:
    visit(inside, "#/paths/auth/approle/?at=/role/{role_name}")
    assert [len(inside.driver.find_elements("name", name)) for name in ("token_policies", "policies")] == [1, 0]


@pytest.mark.usefixtures("world")
def test_paths_in_a_narrow_table_are_not_broken_within_a_word(inside: Browser) -> None:
    visit(inside, "#/paths/auth/approle/")
    lines = inside.driver.execute_script("""
        const link = [...document.querySelectorAll("td a, th a")].find(a => a.textContent.endsWith("/period"));
        link.closest("table").style.width = "1px";
        const text = [...link.childNodes].findLast(node => node.nodeType === Node.TEXT_NODE), word = new Range();
        word.setStart(text, text.length - "period".length);
        word.setEnd(text, text.length);
        return word.getClientRects().length""")
    assert lines == 1


@pytest.mark.exhaustive
def test_every_path_has_a_page(world: World, described: dict[str, Any], inside: Browser) -> None:
    broken = {}
    for route in [route for route in described if f"{route}/" not in described]:  # a list is shown once, with its slash
        mount, at = re.fullmatch(r"/((?:auth/)?[^/]+)(/.*)", route).groups()
        visit(inside, f"#/paths/{mount}/?{urlencode({'at': at})}")
        if not inside.driver.execute_script("return document.querySelector('main form, main table')"):
            broken[route] = inside.text()[-200:]
    assert broken == {}
