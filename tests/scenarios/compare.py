# SPDX-License-Identifier: Apache-2.0
"""Where two servers' answers differ: after masking what cannot be equal, and less what is wanted (differences.yaml)."""
import dataclasses
import fnmatch
import json
import re
import time

import yaml

import pems
from lib import settings
from scenario import FOLDER, Mistake

# What is masked: texts that are random, or tell the time or the place. Each must still look like what it is.
MASKS = [
    ("PEM", r"(?<=-----BEGIN )([A-Z ]+)-----[^-]+-----END \1(?=-----)"),
    ("DER", r"^M[C-I][A-Za-z0-9+/]{60,}={0,2}$"),
    ("picture", r"^iVBORw0KGgo[A-Za-z0-9+/]+={0,2}$"),
    ("signed token", r"\bey[A-Za-z0-9_-]+\.ey[A-Za-z0-9_-]+\.[A-Za-z0-9_-]+"),
    ("secret", r"(?<=[?&]secret=)[A-Z2-7]+"),
    ("serial", r"\b([0-9a-f]{2}:){14,}[0-9a-f]{2}\b|^[0-9a-f]{13,16}$"),
    ("backup", r"^eyJ[A-Za-z0-9+/]{100,}={0,2}$"),
    ("made with a key", r"(?<=\bvault:v\d:)[A-Za-z0-9+/_-]+={0,2}"),
    ("uuid", r"\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b"),
    ("time", r"\b20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)"),
    ("token", r"\b(b|hvb)\.[A-Za-z0-9_-]{40,}"),  # of batches
    ("token", r"\b(s|hvs)\.[A-Za-z0-9]{24}\b"),  # as OpenBao's, and as Vault's
    ("key", r"^[0-9a-f]{64}$|^[A-Za-z0-9+/]{43}=$|^[0-9a-f]{66}$|^[A-Za-z0-9+/]{44}$"),
    ("accessor", r"(?<![A-Za-z0-9])(?=[a-z0-9]*[A-Z])[A-Za-z0-9]{24}(?![A-Za-z0-9])"),
    ("mac", r"\bhmac-sha256:[0-9a-f]{64}\b"),
    ("hash", r"\bh[0-9a-f]{64}\b"),
    ("namespace", r"(?<=>\.)([A-Za-z0-9]{6}){1,2}\b|^([A-Za-z0-9]{6}){1,2}(?=_root$)"),  # at the end of whatever belongs to one
    ("mount", r"(?<=_)[0-9a-f]{8}\b"),
    ("cluster", r"(?<=vault-cluster-)[0-9a-f]{8}\b"),
    ("time left", r'(?<=effective max_ttl of ")[0-9hms]+(?=")'),
    ("address", r"127\.0\.0\.1:\d+"),
]
_MASKS = [(f"<{name}>", re.compile(pattern)) for name, pattern in MASKS]

# Numbers of seconds that run down between the two requests, by the last word of their place.
TICKING = {"ttl", "lease_duration", "creation_ttl", "explicit_max_ttl"}
# Numbers that are a moment: in seconds since 1970.
MOMENTS = {"creation_time", "server_time_utc", "last_renewal_time", "generated"}
# Whatever else may be one: the second request comes later, perhaps in the next second.
ANY_MOMENT = range(1_700_000_000, 4_000_000_000)

# Where the id of a namespace stands alone.
NAMESPACE_IDS = {"id", "namespace_id"}

# Places in each server's own log.
INDEXES = {"raft_committed_index", "raft_applied_index"}

# The headers that clients look at. Others (date, length) are the HTTP library's own.
HEADERS = ["content-type", "cache-control", "strict-transport-security", "location", "x-vault-namespace", "allow", "retry-after",
           "www-authenticate", "x-vault-inline-auth-failed", "vary", "access-control-allow-origin", "access-control-allow-methods",
           "access-control-allow-headers", "access-control-allow-credentials", "access-control-max-age"]


@dataclasses.dataclass
class Difference:
    place: str
    coffer: str
    bao: str

    def __str__(self):
        return f"    {self.place}\n      coffer: {self.coffer}\n      bao:    {self.bao}"


# ---- Masking ----

def mask_variables(text, variables, shortest):
    """The longest first: it may have another one in it."""
    for name, value in sorted(variables.items(), key=lambda item: -len(str(item[1]))):
        if isinstance(value, str) and len(value) >= shortest:
            text = text.replace(value, f"<{name}>")
    return text


def _mask_text(text, variables):
    text = mask_variables(text, variables, 8)
    for name, pattern in _MASKS:
        text = pattern.sub(name, text)
    return text


def _mask_leaf(place, value, variables):
    word = place.rpartition(".")[2]
    if isinstance(value, str):
        is_namespace = word in NAMESPACE_IDS and re.fullmatch("([A-Za-z0-9]{6}){1,2}", value)
        return "<namespace>" if is_namespace else _mask_text(value, variables)
    is_moment = word in MOMENTS or re.fullmatch(r"data\.keys\.\d+", place)  # of transit: when each version was made
    if is_moment and isinstance(value, int) and abs(value - time.time()) < 3600:
        return "<moment>"
    return "<index>" if word in INDEXES and isinstance(value, int) else value


def _parsed(value):
    """JSON in a text is compared as JSON: in whatever order its members stand. So is what a certificate says."""
    if isinstance(value, str) and ("-----BEGIN " in value or " AAAA" in value):
        return pems.parsed(value) or value
    try:
        return json.loads(value) if isinstance(value, str) and value.startswith("{") else value
    except ValueError:
        return value


def _are_random(texts):
    """Whether a list stands in the order of what was masked: then any order is as good."""
    return all(isinstance(text, str) for text in texts) and any("<" in text for text in texts)


def flatten(value, variables, place=""):
    """{place: masked value}; what is empty is a value of its own."""
    value = _parsed(value)
    if isinstance(value, dict) and value:
        parts = [(_mask_text(key, variables), item) for key, item in value.items()]
    elif isinstance(value, list) and value:
        masked = [_mask_text(item, variables) if isinstance(item, str) else item for item in value]
        parts = [(str(at), item) for at, item in enumerate(sorted(masked) if _are_random(masked) else masked)]
    else:
        return {place: _mask_leaf(place, value, variables)}
    flat = {}
    for key, item in parts:
        flat.update(flatten(item, variables, f"{place}.{key}" if place else key))
    return flat


def _everything(answer, variables):
    body, end = answer.body(), answer.raw[-1:]
    if answer.headers.get("content-type") in pems.LABELS and answer.raw:
        body = pems.of_der(answer.headers["content-type"], answer.raw)
        end = body[-1:].encode()  # a signature as bytes ends in any
    flat = {"status": answer.status, "is JSON": isinstance(body, (dict, list)),
            "ends in a newline": end == b"\n"}
    flat.update({f"header {name}": _mask_text(answer.headers[name], variables)
                 for name in HEADERS if name in answer.headers})
    if body is not None:
        flat.update(flatten(body, variables, "" if isinstance(body, (dict, list)) else "text"))
    return flat


# ---- Comparing ----

_NOTHING = object()


def are_equal(place, ours, theirs, delays=(0,)):
    word = place.rpartition(".")[2]
    if type(ours) is type(theirs) is int and (word in TICKING or ours in ANY_MOMENT):
        return any(abs(ours + delay - theirs) <= 5 * settings.PATIENCE for delay in ((0,) if word in TICKING else delays))
    return type(ours) is type(theirs) and ours == theirs


def _show(value):
    return "(nothing)" if value is _NOTHING else json.dumps(value, ensure_ascii=False)


def compare(coffer, bao, coffer_variables, bao_variables, delays):
    """The Differences between two Answers. delays: how many seconds later the second server began and ended each step so far."""
    ours, theirs = _everything(coffer, coffer_variables), _everything(bao, bao_variables)
    places = list(ours) + [place for place in theirs if place not in ours]
    return [Difference(place, _show(ours.get(place, _NOTHING)), _show(theirs.get(place, _NOTHING)))
            for place in places if not are_equal(place, ours.get(place, _NOTHING), theirs.get(place, _NOTHING), delays)]


# ---- What is wanted ----

def _as_list(value):
    return value if isinstance(value, list) else [value]


def _matches(text, patterns):
    return any(fnmatch.fnmatchcase(text, pattern) for pattern in patterns)


class Wanted:
    """One entry of differences.yaml."""

    def __init__(self, entry):
        assert set(entry) <= {"why", "request", "at", "in", "coffer", "bao"} and entry.get("why"), entry
        self.why = entry["why"]
        self.requests, self.places = _as_list(entry.get("request", "*")), _as_list(entry["at"])
        self.scenarios = entry.get("in")
        self.coffer, self.bao = entry.get("coffer", "*"), entry.get("bao", "*")
        self.used_by = set()

    def covers(self, scenario, step, difference):
        fits = (self.scenarios is None or scenario.name in self.scenarios) \
            and _matches(str(step), self.requests) and _matches(difference.place, self.places) \
            and fnmatch.fnmatchcase(difference.coffer, self.coffer) and fnmatch.fnmatchcase(difference.bao, self.bao)
        if fits:
            self.used_by.add(scenario.name)
        return fits


class WantedList:
    def __init__(self, path=FOLDER / "differences.yaml"):
        self.entries = [Wanted(entry) for entry in yaml.load(path.read_text(), yaml.CSafeLoader) or []]

    def unwanted(self, scenario, step, differences):
        return [difference for difference in differences
                if not any([entry.covers(scenario, step, difference) for entry in self.entries])]

    def unused_in(self, scenario):
        """Entries that say they are about this scenario, though nothing differs so any more."""
        return [entry for entry in self.entries
                if entry.scenarios and scenario.name in entry.scenarios and scenario.name not in entry.used_by]


# ---- Playing on two servers ----

def _play_timed(player, step, durations):
    """One server plays after the other: the first one's duration lies between their starts, the second one's between their ends."""
    started = time.monotonic()
    answer = player.play(step)
    durations.append(time.monotonic() - started)
    return answer


def _play_steps(scenario, players, wanted, judged):
    """What went otherwise than it should, as text."""
    delays = [0]  # generating a key takes seconds on a busy machine, and later steps read its times
    for step in scenario.steps:
        if step.word == "wait":
            time.sleep(float(step.argument))
        try:
            coffer, bao = (_play_timed(player, step, delays) for player in players)
        except Mistake as mistake:
            yield f"  {scenario.path.name}:{step.line}: {mistake}"
            return
        if coffer is None:
            continue
        found = wanted.unwanted(scenario, step, compare(coffer, bao, *(player.masks() for player in players), delays))
        if (coffer, bao)[judged].status != step.status or found:
            heading = f"  {scenario.path.name}:{step.line}: {step} => {step.status}, and Coffer answered {coffer.status}"
            yield "\n".join([heading, *map(str, found)])


def play_both(scenario, players, wanted, judged=0):
    """The problems, as texts. judged: the player whose statuses must be those in the file. Closes the players."""
    problems = list(_play_steps(scenario, players, wanted, judged))
    if settings.SERVER == "coffer":
        problems += [f"  no longer so, take it off the list of differences: {entry.why}"
                     for entry in wanted.unused_in(scenario)]
    for player in players:
        player.close()
    return problems
