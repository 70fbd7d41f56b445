# SPDX-License-Identifier: Apache-2.0
"""Writes the settings of a route one by one."""
import re
from typing import Any

from server.core.settings_cases import CASES, Case, Fields, World

from lib.client import Answer

Values = dict[str, Any]

ADDRESS = re.compile(r"(url|endpoints?|host|issuer|resolver|servers)$")
SECRET_NAME = re.compile(r"(^password|pass|secret|_jwt|_key|session_token)$")
EMPTY = (None, "", "0s", 0, False, [], {})


class Walk:
    """Writes the fields of one route, each alone, and compares what is read before and after."""

    def __init__(self, world: World, route: str, fields: Fields) -> None:
        self.world, self.root, self.fields = world, world.root, fields
        self.case: Case = CASES[route](world)
        self.path = self.case.path or re.sub(r"\{\w+\}", "walk", route)
        self.post(self.case.create).ok()
        self.first = self.read()
        self.faults: set[str] = set()
        self.changed: set[str] = set()

    def post(self, body: Values) -> Answer:
        return self.root.request("POST", self.path, body=body)

    def read(self) -> Values:
        data = self.root.read(self.case.read_at or self.path).ok(200).data
        data = {**data, **data.get("connection_details", {})}
        return {name: data.get(self.case.shown_as.get(name, name)) for name in self.fields}

    def names(self) -> list[str]:
        return [name for name in self.fields if name not in self.case.fixed and name not in self.case.replacing]

    def hidden_secrets(self) -> set[str]:
        return {name for name, schema in self.fields.items()
                if SECRET_NAME.search(name) and schema.get("type") == "string" and name not in self.changed
                and self.first[name] is None}

    def linked(self, name: str) -> set[str]:
        """Returns the field, its aliases, and the fields that it is meant to change."""
        def main(one: str) -> str:
            former = re.match(r"(?:The|A) former name of (\w+)", self.fields[one]["description"])
            return former[1] if former else one
        together = {one for group in self.case.linked if name in group for one in group}
        return together | {one for one in self.fields if main(one) == main(name)}

    def value_for(self, name: str) -> Any:
        """Returns a value other than the default. Addresses point to the test's own service."""
        if name in self.case.values:
            return self.case.values[name]
        kind, first = self.fields[name].get("type"), self.first[name]
        text = self.world.service.url if ADDRESS.search(name) else "10.0.0.0/8" if "cidr" in name else "walk"
        if kind == "integer":
            return 7200 if self.fields[name].get("format") == "seconds" else 3
        return {"boolean": not first, "array": [text], "object": {"walk": "1"}}.get(kind, text)

    def write(self, name: str, value: Any) -> Answer:
        before = self.read()
        answer = self.post({name: value})
        after = self.read()
        may_change = self.linked(name) if answer.status < 300 else set()
        self.faults |= {f"{name}={value!r} changes {other}" for other in self.fields
                        if before[other] != after[other] and other not in may_change}
        if before[name] != after[name]:
            self.changed.add(name)
        return answer

    def set_each(self) -> None:
        """Writes each field alone. A generated value may be refused, but not merely because the other fields are missing."""
        for name in self.names():
            value = self.value_for(name)
            answer = self.write(name, value)
            if answer.status >= 300 and (name in self.case.values or self.is_taken_with_the_rest(name, value)):
                self.faults.add(f"{name}={value!r} alone is refused: {answer.errors}")

    def is_taken_with_the_rest(self, name: str, value: Any) -> bool:
        now = self.read()
        required = {one: given for one, given in self.case.create.items() if now.get(one) in (None, self.first.get(one))}
        rest = {one: shown for one, shown in now.items() if shown not in EMPTY and one in self.changed}
        return self.post({**rest, **required, name: value}).status < 300

    def clear_each(self) -> None:
        """Writes an empty value to each field. That must clear the field or restore its default, or be refused for a required
        field."""
        for name in self.names():
            if self.read()[name] in EMPTY or name in self.case.never_empty:
                continue
            if self.write(name, {} if self.fields[name].get("type") == "object" else "").status < 300:
                default = () if name in self.case.create else (self.first[name],)
                if self.read()[name] not in (*EMPTY, *default):
                    self.faults.add(f"an empty {name} leaves {self.read()[name]!r}")
