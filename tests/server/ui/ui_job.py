# SPDX-License-Identifier: Apache-2.0
"""How a job of the web UI is described. The jobs are in ui_jobs.py, and test_ui_every_job.py does them.

In all texts, $name stands for a name that is new in each run. The fields of the responses to `given`, and those of the job's
fixture, are filled in likewise: $id, $serial_number.
"""
import dataclasses
from collections.abc import Sequence
from typing import Any, NamedTuple


class Request(NamedTuple):
    """Sent to the API with the root token."""
    method: str
    path: str
    body: dict[str, Any] | None = None


def get(path: str, /) -> Request:
    return Request("GET", path)


def put(path: str, /, **body: Any) -> Request:
    return Request("POST", path, body)


def delete(path: str, /) -> Request:
    return Request("DELETE", path)


class Step(NamedTuple):
    """A call of a method of Browser."""
    method: str
    arguments: Sequence[Any] = ()
    keywords: dict[str, str] | None = None


def press(name: str) -> Step:
    return Step("press", [name])


def fill(**fields: str) -> Step:
    return Step("fill", keywords=fields)


def write(label: str, text: str, number: int = 0) -> Step:
    return Step("fill_labelled", [label, text, number])


def tick(label: str) -> Step:
    return write(label, " ")


def enter(text: str) -> Step:
    return Step("type_in_dialog", [text])


def confirm(verb: str, question: str) -> Step:
    return Step("confirm", [verb, question])


@dataclasses.dataclass(frozen=True, kw_only=True)
class Job:
    made_in: str  # the file below api/ui, and the function that makes its form or button: "engines/ssh:signing"
    given: Sequence[Request] = ()
    rights: dict[str, str]  # the whole policy of the team member, besides `default`
    page: str
    steps: Sequence[Step]
    meanwhile: Sequence[Request] = ()  # before the last step, in every run: a colleague's change that must survive
    says: str  # the page, afterwards
    record: Request | None = None  # shows what the job changes
    becomes: dict[str, Any] | None = None  # some fields of the record afterwards; None: it is gone
    colleague: Sequence[Request]  # what a colleague does before the last step. The record then stays as they left it
    warns: str  # the page, in that case
    overrule: str | None = None  # the button that does the job all the same
    fixture: str | None = None  # gives further $variables
    cleanup: Sequence[Request] = ()


def creation(path: str, theirs: dict[str, Any], *, rights: dict[str, str] | None = None, **job: Any) -> Job:
    """Of the record at a path, whose name a colleague takes first."""
    usual = {"says": "$name was saved.", "colleague": [put(path, **theirs)], "warns": "$name already exists. Nothing was changed."}
    return Job(**{**usual, **job}, rights={path: "create read update", **(rights or {})}, record=get(path))


def change(path: str, theirs: dict[str, Any], aside: dict[str, Any], becomes: dict[str, Any], **job: Any) -> Job:
    """Of one field. A colleague changes the fields `aside`, which must stay, and in the third run the same field too."""
    usual = {"rights": {path: "read update"}, "says": "Saved.", "warns": "since you started editing", "overrule": "Save mine anyway"}
    return Job(**{**usual, **job}, record=get(path), meanwhile=[put(path, **aside)] if aside else [], becomes={**aside, **becomes}, colleague=[put(path, **theirs)])


def deletion(path: str, what: str, theirs: dict[str, Any], **job: Any) -> Job:
    """Of a record, which a colleague changes first."""
    usual = {"rights": {path: "read delete"}, "steps": [press("Delete"), confirm("Delete", what)], "says": "was deleted."}
    return Job(**{**usual, **job}, record=get(path), colleague=[put(path, **theirs)], warns="Nothing was deleted")
