# SPDX-License-Identifier: Apache-2.0
"""Does the suite notice? Each row is a mistake planted in the server (built with fault injection) and who must find it."""
import dataclasses
import os
import re
import subprocess
import sys

from lib import settings

from . import copies, damage, disks

SEEDS = 5
SECONDS = 25


@dataclasses.dataclass(frozen=True)
class Planted:
    name: str
    failpoints: str  # the mistake; and sleeps that give it more time to show
    faults: str
    found_by: tuple  # checks, one of which must be violated


PLANTED = (
    Planted("acknowledge before durable", "bug.ack_before_durable=error,raft.before_append=sleep:20", "kill-all",
            ("no acknowledged write is lost", "every key is linearizable", "each node comes back")),
    Planted("read without the leadership check",
            "bug.read_without_leadership=error,core.before_deactivate=sleep:1000,raft.before_apply=sleep:20", "pause-leader",
            ("every key is linearizable",)),
    Planted("dropped intent", "bug.dropped_intent=error", "kill-leader",
            ("users and leases agree",)),
    Planted("a removed node is believed", "bug.hears_removed=error", "removed-speaks",
            ("no acknowledged write is lost", "every key is linearizable", "equal state at equal index", "no node ends by itself",
             "each node comes back")),
    Planted("expiry by wall clock", "bug.time_of_the_wall_clock=error", "clock-leader,clock-all",
            ("no lease is revoked early", "no lease is revoked late")),
    Planted("a second redirect", "bug.second_redirect=error", "step-down,restart-leader", ("no acknowledged write is lost",)),
    Planted("a slow disk goes unnoticed", "bug.RULE_SLOW=error", "disk-hangs-leader", (disks.SERVES,)),
    Planted("lost entries go unnoticed", "bug.RULE_LOST=error", "older-disk", (copies.CATCHES_UP,)),
    Planted("a clone is accepted", "bug.clone_accepted=error", "clone", (copies.REFUSED,)),
    Planted("digests are not compared", "bug.digest_ignored=error", "state-differs", (damage.REPAIRED,)),
    Planted("damage is ignored", "bug.damage_ignored=error", "bit-flip-standby", (damage.REPAIRED,)),
    Planted("damage looks like a missing key", "bug.miss_unchecked=error,bug.no_scrub=error", "bit-flip-leader",
            ("damage is never served",)),
)

# Guards that no fault of the suite reaches: {failpoint: the test that must pass without it, and fail with it}.
TESTED = {
    "bug.RULE_R11": "cluster/test_slow_disk.py::test_a_leader_is_elected_though_a_flush_takes_longer_than_an_election_timeout",
    "bug.RULE_CATCH_UP": "cluster/test_slow_disk.py::test_a_slow_standby_gets_the_state_once_and_then_catches_up_from_the_log",
    "bug.sends_state_at_any_price": "cluster/test_no_room.py::test_a_standby_without_room_is_not_sent_the_state_until_it_has_some",
    "bug.no_scrub": "cluster/test_damaged_state.py::test_damage_that_nobody_reads_is_found_but_not_in_pages_that_are_free",
    "bug.no_quarantine": "cluster/test_recovery.py::test_a_recovery_puts_expired_leases_in_quarantine_once",
    "bug.peers_file_stays": "cluster/test_recovery.py::test_a_node_does_not_start_with_a_list_that_it_cannot_delete",
    "bug.format_falls_back":
        "cluster/test_recovery.py::test_a_cluster_keeps_its_format_while_a_node_is_down_and_the_others_were_restarted",
    "bug.founds_again": "server/node/test_self_init.py::test_a_first_node_that_lost_its_disk_creates_no_second_cluster",
    "bug.starts_without_key":
        "cluster/test_damaged_files.py::test_a_member_without_its_key_or_a_certificate_does_not_start_and_names_the_file",
    "bug.vote_cache_trusted": "cluster/test_damaged_files.py::test_what_a_start_read_from_the_page_cache_is_on_the_disk_after_a_reboot",
    "bug.meta_cache_trusted": "cluster/test_damaged_files.py::test_what_a_start_read_from_the_page_cache_is_on_the_disk_after_a_reboot",
}


def find(planted, first_seed, run):
    """The seed that shows it, or None."""
    for seed in range(first_seed, first_seed + SEEDS):
        command = [sys.executable, str(run), "--seconds", str(SECONDS), "--seed", str(seed), "--faults", planted.faults,
                   "--pairs", "0", "--longest", "3", "--failpoints", planted.failpoints]
        ran = subprocess.run(command, text=True, capture_output=True, check=False, env=os.environ)
        found = [line.strip() for line in ran.stdout.splitlines() if line.strip().startswith(planted.found_by)]
        if ran.returncode == 1 and found:
            print(f"noticed: {planted.name}, seed {seed}: {found[0]}\n  again: {' '.join(command)}", flush=True)
            return seed
        said = re.findall(r"^\d+ violations$", ran.stdout, re.M)
        if not said:
            sys.exit(f"the suite itself failed: {' '.join(command)}\n{ran.stderr[-500:]}")
        print(f"  {planted.name}, seed {seed}: not yet ({said[-1]})", flush=True)
    print(f"NOT noticed: {planted.name}", flush=True)
    return None


def run_test(test: str, failpoint: str) -> subprocess.CompletedProcess:
    command = [sys.executable, "-m", "pytest", "-c", "pytest.ini", "-q", "-x", "--tb=short", test]
    return subprocess.run(command, cwd=settings.TOP / "tests", text=True, capture_output=True, check=False,
                          env={**os.environ, "COFFER_TEST_PLANTED": failpoint})


def fails_its_test(failpoint: str) -> bool:
    sound = run_test(TESTED[failpoint], "")
    if sound.returncode != 0 or " passed" not in sound.stdout:
        sys.exit(f"{TESTED[failpoint]} does not pass even without a planted bug:\n{sound.stdout[-1000:]}")
    why = re.search(r"^E +(.*)", run_test(TESTED[failpoint], failpoint).stdout, re.M)
    print(f"noticed: {failpoint}: {why.group(1)[:150]}" if why else f"NOT noticed: {failpoint}", flush=True)
    return why is not None


def run_all(first_seed, run, only):
    """only: a regular expression for the failpoints."""
    found = [find(planted, first_seed, run) is not None for planted in PLANTED if re.search(only, planted.failpoints)]
    found += [fails_its_test(failpoint) for failpoint in TESTED if re.search(only, failpoint)]
    print(f"{sum(found)} of {len(found)} planted bugs noticed")
    return 0 if found and all(found) else 1
