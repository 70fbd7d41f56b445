# SPDX-License-Identifier: Apache-2.0
"""Finding, showing, writing, comparing and deleting secrets in the web UI, in a real browser."""
import json

import pytest

from lib.browser import Browser
from lib.bulk import write_all
from lib.node import Node
from lib.pages import log_in, rules, token_of, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


def test_a_secret_is_changed_and_its_version_before_is_still_there(site, inside):
    site.root.write("secret/data/changed", data={"key": "old"}).ok()
    inside.press("secret/")
    inside.press("changed")
    inside.press("Edit")
    inside.fill_labelled("Value", "er")
    inside.press("Save")
    inside.sees("Version 2")
    assert site.root.read("secret/data/changed").ok(200).data["data"] == {"key": "older"}
    inside.press("Versions (2)")
    inside.press("Version 1")
    inside.sees("the latest is 2")
    inside.press("Show key")
    inside.sees("old")


def test_who_may_write_a_secret_but_not_read_it_is_warned_before_overwriting_it(site, tab, enters):
    site.root.write("secret/data/unseen", data={"a": "1", "b": "2"}).ok()
    enters("writer", 'path "secret/data/*" { capabilities = ["create", "update"] }')
    visit(tab, "#/kv/secret/unseen")
    tab.sees("Its values are not shown: you may not read")
    assert tab.driver.find_elements("css selector", ".notice.bad") == []
    assert not {"Edit", "Save"} & set(tab.text().split("\n")) and "nothing to read" not in tab.text()
    visit(tab, "#/kv/secret/unseen?edit=1")
    tab.sees("You may not read this secret")


def test_what_is_in_view_is_what_is_edited_and_deleted(site, inside):
    for value in ("one", "two", "three"):
        site.root.write("secret/data/three", data={"key": value}).ok()
    visit(inside, "#/kv/secret/three?version=2")
    inside.sees("Version 2")
    inside.press("Delete")
    inside.press("Delete")
    wait_for("version 2 is deleted", lambda: site.root.read("secret/data/three", version=2).status == 404)
    assert site.root.read("secret/data/three").ok(200).data["data"] == {"key": "three"}
    visit(inside, "#/kv/secret/three?version=1")
    inside.sees("Version 1")
    inside.press("Edit")
    inside.fill_labelled("Value", "!")
    inside.press("Save")
    inside.sees("Version 4")
    assert site.root.read("secret/data/three").ok(200).data["data"] == {"key": "one!"}


def test_line_ends_of_windows_survive_an_edit(site, inside):
    site.root.write("secret/data/windows", data={"ini": "[a]\r\nb=1\r\n", "other": "x"}).ok()
    visit(inside, "#/kv/secret/windows?edit=1")
    inside.fill_labelled("Value", "y", number=1)
    inside.press("Save")
    inside.sees("Version 2")
    assert site.root.read("secret/data/windows").ok(200).data["data"] == {"ini": "[a]\r\nb=1\r\n", "other": "xy"}


def test_a_session_that_ends_takes_nothing_away_that_was_typed(site, tab):
    policy = 'path "secret/*" { capabilities = ["create", "read", "update", "list"] }'
    token = token_of(site, "editor", policy)
    log_in(site, tab, token)
    site.root.write("secret/data/draft", data={"key": "old"}).ok()
    visit(tab, "#/kv/secret/draft?edit=1")
    tab.fill_labelled("Value", "er")
    site.root.write("auth/token/revoke", token=token).ok()
    tab.press("Save")
    tab.sees("Your session has ended")
    tab.fill(method="Tokens", token=token_of(site, "editor", policy))
    tab.press("Log in")
    tab.press("Save")
    tab.sees("Version 2")
    assert site.root.read("secret/data/draft").ok(200).data["data"] == {"key": "older"}


def test_a_secret_that_looks_like_markup_is_shown_as_it_is(site, inside):
    name = "<img src=x onerror=document.title=1>"
    site.root.write("secret/data/markup", data={name: "<b>value</b>"}).ok()
    inside.press("secret/")
    inside.press("markup")
    inside.sees(name)
    inside.press(f"Show {name}")
    inside.sees("<b>value</b>")
    assert inside.driver.title == "markup – Coffer"


def test_a_character_that_turns_the_text_is_shown_by_its_number(site, inside):
    site.root.write("secret/data/turned", data={"invoice\u202efdp.exe": "x"}).ok()
    visit(inside, "#/kv/secret/turned")
    inside.sees("invoiceU+202Efdp.exe")


def test_a_new_secret_is_written_and_the_folders_above_it_with_it(site, inside):
    inside.press("secret/")
    inside.press("New secret")
    inside.fill(path="shop/production/mail")
    inside.fill_labelled("Key", "password")
    inside.fill_labelled("Value", "hunter2")
    inside.press("Save")
    inside.sees("Version 1")
    assert site.root.read("secret/data/shop/production/mail").ok(200).data["data"] == {"password": "hunter2"}


def test_values_that_are_no_texts_are_edited_as_json(site, inside):
    site.root.write("secret/data/nested", data={"limits": {"cpu": 2}}).ok()
    visit(inside, "#/kv/secret/nested?edit=1")
    inside.fill_labelled("JSON", "!", number=1)
    inside.press("Save")
    inside.sees("This is not valid JSON")
    inside.fill_labelled("JSON", "\b" * 7 + "4}}", number=1)
    inside.press("Save")
    inside.sees("Version 2")
    assert site.root.read("secret/data/nested").ok(200).data["data"] == {"limits": {"cpu": 24}}


def test_two_versions_are_compared_line_by_line(site, inside):
    for port in (1, 2):
        site.root.write("secret/data/compared", data={"ini": f"[a]\nport={port}\n", "same": "untouched"}).ok()
    visit(inside, "#/kv/secret/compared?view=versions")
    inside.press("Compare")
    inside.sees("− port=1")
    inside.sees("+ port=2")
    assert "untouched" not in inside.text()


def test_a_secret_is_handed_to_somebody_without_a_login_who_can_open_it_once(site, inside):
    site.root.write("secret/data/handed", data={"pin": "4711"}).ok()
    visit(inside, "#/kv/secret/handed")
    inside.press("Hand over once")
    inside.sees("Send this token")
    token = inside.driver.find_element("css selector", ".notice pre").text
    for says in ("Your secret", "This token has expired or was already used"):
        inside.new_tab()
        inside.open(f"{site.address}/ui/")
        inside.press("Open a secret that somebody handed to you")
        inside.sees("This works only once")  # wait for the new page, because the login page also has a "token" field
        inside.fill(token=token)
        inside.press("Open")
        inside.sees(says)
        if says == "Your secret":
            inside.press("Show pin")
            inside.sees("4711")


def test_one_of_twenty_thousand_secrets_is_found_by_typing(site, inside):
    """Also checks that a long list is shown without creating a row for every secret."""
    site.root.write("sys/mounts/many", type="kv").ok()
    write_all(site, [f"many/team{n % 20}/service-{n:05}" for n in range(20000)])
    visit(inside, "#/kv/many/team7/")
    inside.sees("service-00007")
    assert len(inside.driver.find_elements("css selector", ".long a")) < 1000
    visit(inside, "#/secrets/")
    inside.sees("Secrets engines")
    inside.fill_labelled("Find a secret by its name", "team7 19987")
    inside.sees("1 of 20,0")
    inside.press("many/team7/service-19987")
    inside.press("Show x")


def test_names_are_searched_in_the_folders_that_one_may_list_and_the_others_are_counted(site, tab, enters):
    for folder in ("open", "closed"):
        site.root.write(f"secret/data/found/{folder}/needle", data={"a": "1"}).ok()
    enters("seeker", '''
        path "secret/metadata/found/" { capabilities = ["list"] }
        path "secret/metadata/found/open/" { capabilities = ["list"] }
        path "secret/data/found/open/*" { capabilities = ["read"] }''')
    visit(tab, "#/kv/secret/found/")
    tab.fill_labelled("Find a secret below secret/found/", "needle")
    tab.sees("1 of 1 secrets; skipped 1 folder that you may not list")
    tab.press("secret/found/open/needle")
    tab.sees("you may only read it")


def test_who_may_not_list_a_folder_is_told_what_to_ask_for_and_opens_a_secret_by_its_name(site, tab, enters):
    enters("narrow", 'path "secret/data/app/db" { capabilities = ["read"] }')
    tab.press("secret/")
    tab.sees("you may not list the names in secret/metadata/")
    tab.press("What to ask an administrator for")
    tab.sees('path "secret/metadata/" {')
    tab.fill(name="app/db")
    tab.press("Open")
    tab.press("Show password")
    tab.sees("s3cret")


def test_a_link_to_a_secret_in_vaults_pages_leads_to_it_here(site, inside):
    for link, shows in {"show/app/db": "Copy as JSON", "kv/app%2Fdb/details?version=1": "Copy as JSON", "kv/list/app/": "\ndb"}.items():
        inside.driver.get(f"{site.address}/ui/vault/secrets/secret/{link}")
        inside.sees(shows)


def test_copy_buttons_have_names(inside: Browser) -> None:
    visit(inside, "#/kv/secret/app/db")
    names = [one.accessible_name for one in inside.driver.find_elements("xpath", "//button[starts-with(normalize-space(), 'Copy')]")]
    assert sorted(names) == ["Copy as JSON", "Copy password", "Copy token", "Copy user"]


@pytest.mark.parametrize("sees_metadata", [False, True])
def test_who_may_write_a_secret_but_not_read_it_replaces_it(site: Node, tab: Browser, unique: str, sees_metadata: bool) -> None:
    site.root.write(f"secret/data/{unique}", data={"old": "1"}).ok()
    site.root.write(f"secret/metadata/{unique}", cas_required=sees_metadata).ok()
    policy = rules({f"secret/data/{unique}": "create update", f"secret/metadata/{unique}": "read" if sees_metadata else "deny"})
    log_in(site, tab, token_with(site, unique, policy), f"#/kv/secret/{unique}")
    tab.press("Replace")
    tab.sees("The new version has only the fields that you enter here")
    tab.press("Save")
    tab.sees("Enter at least one field")
    tab.fill_labelled("Key", "new")
    tab.fill_labelled("Value", "2")
    tab.press("Save")
    tab.sees("was saved")
    assert site.root.read(f"secret/data/{unique}").data["data"] == {"new": "2"}


def test_who_may_read_and_patch_a_secret_edits_it(site: Node, tab: Browser, unique: str) -> None:
    site.root.write(f"secret/data/{unique}", data={"gone": "1", "same": None, "tree": {"gone": 1, "list": [1]}}).ok()
    wanted = {"same": None, "tree": {"list": [None], "big": 2**70}, "new": {}}
    log_in(site, tab, token_with(site, unique, rules({f"secret/data/{unique}": "read patch"})), f"#/kv/secret/{unique}")
    tab.press("Edit")
    tab.sees("Show all values")
    tab.driver.execute_script("document.querySelector('textarea').value = arguments[0]", json.dumps(wanted))
    tab.press("Save")
    tab.sees("Version 2")
    assert site.root.read(f"secret/data/{unique}").data["data"] == wanted


def test_the_history_says_who_saved_and_deleted_each_version(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"sys/policies/acl/{unique}", policy=rules({f"secret/data/{unique}": "create delete"})).ok()
    ann, bob = (site.client(site.root.write("auth/token/create", policies=[unique], display_name=name).auth["client_token"]) for name in ("ann", "bob"))
    ann.write(f"secret/data/{unique}", data={"a": "1"}).ok()
    bob.delete(f"secret/data/{unique}").ok()
    visit(inside, f"#/kv/secret/{unique}?view=versions")
    inside.sees("deleted by token-bob")
    assert "by token-ann" in inside.driver.find_element("css selector", "[data-of=Saved]").text


def test_a_value_of_a_megabyte_is_shown_and_edited(site, inside):
    site.root.write("secret/data/large", data={"log": "line of a log\n" * 70000, "note": "a"}).ok()
    visit(inside, "#/kv/secret/large")
    inside.press("Show log")
    inside.sees("line of a log")
    inside.press("Edit")
    inside.fill_labelled("Value", "b", number=1)
    inside.press("Save")
    inside.sees("Version 2")
    saved = site.root.read("secret/data/large").ok(200).data["data"]
    assert (len(saved["log"]), saved["note"]) == (14 * 70000, "ab")


def test_an_engine_is_found_among_five_hundred(site, inside):
    for n in range(500):
        site.root.write(f"sys/mounts/team-{n:03}", type="kv").ok()
    site.root.write("team-321/needle", a="1").ok()
    visit(inside, "#/secrets/")
    inside.sees("team-499/")
    inside.fill_labelled("Find a secret by its name", "321 need")
    inside.press("team-321/needle")
    inside.press("Show a")


def test_stray_blanks_are_stored_as_typed_but_named_and_marked(site: Node, inside: Browser) -> None:
    visit(inside, "#/kv/secret/?new=1")
    inside.fill(path="blanks")
    inside.fill_labelled("Key", "API_KEY ")
    inside.fill_labelled("Value", "hunter2\n")
    inside.sees("The key ends with a space. The value ends with a line break.")
    inside.press("Save")
    inside.sees("Version 1")
    assert site.root.read("secret/data/blanks").data["data"] == {"API_KEY ": "hunter2\n"}
    site.root.write("secret/data/blanks", data={"API_KEY ": "hunter2\n", "file": "a\nb\n"}).ok()
    visit(inside, "#/kv/secret/blanks")
    inside.press("Show all")
    assert [mark.get_attribute("data-sign") for mark in inside.driver.find_elements("css selector", "mark")] == ["␣", "↵"]


def test_pressing_enter_twice_destroys_no_version(site: Node, inside: Browser) -> None:
    site.root.write("secret/data/twice", data={"a": "1"}).ok()
    visit(inside, "#/kv/secret/twice?view=versions")
    inside.driver.find_element("css selector", "[aria-label='Destroy version 1']").send_keys("\n")
    inside.sees("This cannot be undone.")
    inside.type("\n")
    inside.waits()
    assert site.root.read("secret/data/twice").ok(200).data["data"] == {"a": "1"}


def test_a_key_that_is_typed_twice_is_refused(site: Node, inside: Browser, unique: str) -> None:
    visit(inside, "#/kv/secret/?new=1")
    inside.fill(path=unique)
    inside.fill_labelled("Key", "pin")
    for key in ("other", "pin"):
        inside.press("Add a field")
        inside.type(key)
    inside.press("Save")
    inside.sees('The key "pin" appears twice.')
    site.root.read(f"secret/data/{unique}").ok(404)


def test_json_is_refused_only_if_one_object_has_a_key_twice(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"secret/data/{unique}", data={"a": 1}).ok()
    visit(inside, f"#/kv/secret/{unique}")
    inside.press("Edit")

    def save(text: str) -> None:
        inside.waits()
        inside.driver.execute_script("""const area = document.querySelector("textarea[aria-label=JSON]");
            area.value = arguments[0];
            area.dispatchEvent(new Event("input", {bubbles: true}));""", text)
        inside.press("Save")

    for key, text in {"a": '{"a": 1, "a" : 2}', "b": r'{"b": {"x": 1}, "\u0062": 2}', "c": '{"x": [{"c": "}", "c": 2}]}'}.items():
        save(text)
        inside.sees(f'The key "{key}" appears twice.')
    save(r'{"a": "a", "b": {"a": "\"a\": {", "c": "\\"}, "c": [{"a": 1}, {"a": 2}]}')
    inside.sees("Version 2")
    assert site.root.read(f"secret/data/{unique}").ok(200).data["data"] == {"a": "a", "b": {"a": '"a": {', "c": "\\"}, "c": [{"a": 1}, {"a": 2}]}
