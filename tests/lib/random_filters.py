# SPDX-License-Identifier: Apache-2.0
"""Random event filters in the language of go-bexpr, made of the values that some events have, so that many of them match."""
import random
import re

FIELDS = ("event_type", "operation", "data_path", "source_plugin_mount", "namespace")
ATOMS = (".", r"\d", r"\D", r"\w", r"\W", r"\s", r"\S", "[a-f]", "[^a-f/]", "[]/-]", r"[\d_-]", "[[:upper:]]", "[[:^alpha:]]", "[[:punct:]]",
         r"[^\W\d]", r"\x2f", r"\x{61}", r"\.", "/", "a", "A", "{", "a{,2}", "^", "$", r"\b", r"\B", r"\A", r"\z", "()")
QUANTIFIERS = ("*", "+", "?", "*?", "+?", "{2}", "{0}", "{1,}", "{0,2}", "{1,3}?")
GROUPS = ("(", "(?:", "(?i:", "(?s-i:", "(?m:", "((?i)", "(?P<name>")
NOISE = (*'()[]{}"`\\/.-|*?^:~0a= \t\n', " not ", " in ", " and ", " or ", "ä")


class Filters:
    def __init__(self, seed: int, values: dict[str, list[str]]) -> None:
        self.choose, self.values = random.Random(seed), values

    def blank(self, least: int = 1) -> str:
        return self.choose.choice([" " * least] * 6 + ["  ", "\t", "\r\n"])

    def part_of(self, field: str) -> str:
        value = self.choose.choice(self.values[field])
        start, end = sorted(self.choose.randint(0, len(value)) for _ in range(2))
        return value[start:end]

    def literal(self, text: str) -> str:
        forms = [] if "`" in text else [f"`{text}`"]
        escaped = (self.choose.choice(["\\x%02x", "\\%03o", "\\u%04x"]) % ord(c)
                   if c in '"\\' or (c.isascii() and self.choose.random() < 0.05) else c for c in text)
        forms.append(f'"{"".join(escaped)}"')
        if re.fullmatch(r"[a-z][\w/]*(\.([a-z][\w/]*|\d+))*|-?(0|[1-9]\d*)", text, re.ASCII | re.IGNORECASE) and text != "not":
            forms.append(text)
        return self.choose.choice(forms)

    def regex(self, field: str, depth: int = 0) -> str:
        def item() -> str:
            what = self.choose.random()
            if what < 0.2 and depth < 2:
                atom = f"{self.choose.choice(GROUPS)}{self.regex(field, depth + 1)})"
            else:
                text = "".join(c if c.isascii() else "." for c in re.sub(r"[^\w/ -]", lambda c: "\\" + c[0], self.part_of(field)[:4]))
                atom = self.choose.choice(ATOMS) if what < 0.6 or not text else self.choose.choice([text, text, text.swapcase()])
            return atom + (self.choose.choice(QUANTIFIERS) if self.choose.random() < 0.3 else "")
        return "|".join("".join(item() for _ in range(self.choose.randint(1, 3))) for _ in range(self.choose.choice([1, 1, 1, 2])))

    def comparison(self) -> str:
        field = self.choose.choice((*FIELDS, "data_path", "data_path"))
        name, negation = self.choose.choice([field] * 9 + [f'"/{field}"']), self.choose.choice(["", f"not{self.blank()}"])
        whole, part = self.literal(self.choose.choice(self.values[field])), self.literal(self.part_of(field))
        return self.choose.choice([
            f"{name}{self.blank(0)}{'!=' if negation else '=='}{self.blank(0)}{self.choose.choice([whole, whole, part])}",
            f"{name}{self.blank()}is{self.blank()}{negation}empty",
            f"{name}{self.blank()}{negation}contains{self.blank()}{part}",
            f"{part}{self.blank()}{negation}in{self.blank()}{name}",
            *[f"{name}{self.blank()}{negation}matches{self.blank()}{self.literal(self.regex(field))}"] * 2])

    def valid(self, depth: int = 0) -> str:
        def term() -> str:
            negations = f"not{self.blank()}" * self.choose.choice([0, 0, 0, 1, 1, 2])
            is_nested = depth < 2 and self.choose.random() < 0.2
            return negations + (f"({self.blank(0)}{self.valid(depth + 1)}{self.blank(0)})" if is_nested else self.comparison())
        more = (f"{self.blank()}{self.choose.choice(['and', 'or'])}{self.blank()}{term()}" for _ in range(self.choose.choice([0, 0, 1, 2])))
        return term() + "".join(more)

    def damaged(self) -> str:
        text = self.valid()
        at = self.choose.randrange(len(text))
        return text[:at] + self.choose.choice(("", "", "", *NOISE)) + text[at + self.choose.randint(0, 1):]
