# SPDX-License-Identifier: Apache-2.0
"""Readers find their way through the manual, from the README and from the program's messages."""
import pathlib
import re

import pytest

from lib import administrator
from lib.manual import PAGES, TOP, headings_of, is_named, links_of

pytestmark = pytest.mark.coffer_only

README = TOP / "README.md"

# A new user's question: (text of the link that they would follow, what the page behind it must say).
QUESTIONS = {
    "How do I install it on a server?": ("install", "systemctl enable --now coffer"),
    "How do I make it highly available?": ("cluster", "retry_join {"),
    "How do I avoid unsealing after each restart?": ("unseal", 'seal "awskms"'),
    "How does my program get its secrets?": ("run a program", "coffer run -secret="),
    "How do I load my .env file?": (".env", "@.env"),
    "How do people log in with our single sign-on?": ("single sign-on", "coffer login -method=oidc"),
    "Why do I get permission denied?": ("refused", "coffer policy explain"),
    "What do I do when a key has leaked?": ("leaked key", "coffer lease find"),
    "How do I back up and restore?": ("back up", "snapshot restore"),
    "How does a GitHub workflow get AWS keys?": ("github actions", "id-token: write"),
    "How does my own code renew a database login?": ("own code", "renew_lease"),
    "How do I export all secrets of a folder?": ("export", "## Exporting a folder"),
    "How do I store a password that begins with @?": ("`@`", "\\@"),
    "Can I set rules for passwords?": ("password policies", "sys/policies/password"),
    "Can I serve it below a path of my proxy?": ("path prefix", "replace-path"),
    "How do I move from Vault or OpenBao?": ("migrate", "coffer operator import"),
}


def labelled_links(page: pathlib.Path) -> list[tuple[str, pathlib.Path]]:
    return [(" ".join(label.lower().split()), (page.parent / target).resolve())
            for label, target in re.findall(r"\[([^\]]+)\]\(([\w./-]+\.md)", page.read_text())]


@pytest.mark.parametrize("question", QUESTIONS)
def test_a_new_users_question_is_answered_within_two_links_from_the_readme(question: str) -> None:
    keyword, answer = QUESTIONS[question]
    first = labelled_links(README)
    second = [link for _, page in first if page.name == "README.md" for link in labelled_links(page)]
    assert any(keyword in label and answer in page.read_text() for label, page in first + second)


def test_the_readme_has_fewer_than_140_lines() -> None:
    assert len(README.read_text().splitlines()) < 140


def test_the_user_pages_have_fewer_than_46500_words() -> None:
    pages = [TOP / "docs/README.md", *TOP.glob("docs/using/**/*.md"), *TOP.glob("docs/operating/**/*.md")]
    assert sum(len(page.read_text().split()) for page in pages) < 46_500


def test_no_page_hides_set_up_in_a_comment() -> None:
    """A comment says why a block is not run, or marks generated text."""
    comments = [(is_named(page), comment) for page in PAGES for comment in re.findall(r"<!--(.*?)-->", page.read_text(), re.DOTALL)]
    assert [(name, text) for name, text in comments if not re.fullmatch(r" (not run: .+|[\w -]+: (begin|end)) ", text)] == []


def test_upgrade_steps_for_particular_releases_are_only_in_the_changelog() -> None:
    commands_removed = re.sub(r"^```.*?^```", "", (TOP / "docs/operating/how-to/upgrading.md").read_text(), flags=re.DOTALL | re.MULTILINE)
    assert re.findall(r"\b\d\.\d\b", commands_removed) == []


def test_the_only_administrators_policy_in_the_manual_is_the_one_that_setup_writes() -> None:
    (text,) = [page.read_text() for page in PAGES if re.search(r'path \\?"\*\\?" \{[^}]*sudo', page.read_text())]
    assert administrator.POLICY in text


def test_each_page_is_in_the_index_or_in_a_list_that_it_links_to() -> None:
    index = TOP / "docs/README.md"
    found = {page for page, _ in links_of(index)}
    found |= {page for listing in found if listing.name == "README.md" for page, _ in links_of(listing)}
    assert [is_named(page) for page in PAGES if page not in (README, index) and page.resolve() not in found] == []


def without_c_comments(source: pathlib.Path) -> str:
    return re.sub(r"^ *(/\*|\* ).*", "", source.read_text(errors="replace"), flags=re.MULTILINE)


def test_pages_that_messages_and_scripts_name_exist() -> None:
    sources = [path for folder in ("api", "cmake", "deploy", "raft", "src", "storage") for path in (TOP / folder).rglob("*")
               if path.is_file() and path.suffix != ".pyc"]
    broken = [f"{is_named(source)}: {page}#{heading}" for source in (TOP / "SECURITY.md", *sources)
              for page, heading in re.findall(r"(?<![\w/-])(docs/[\w/-]+\.md)#?([\w-]*)", without_c_comments(source))
              if not (TOP / page).exists() or (heading and heading not in headings_of(TOP / page))]
    assert broken == []
