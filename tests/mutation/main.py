# SPDX-License-Identifier: Apache-2.0
"""Breaks one condition at a time in a scratch copy of Coffer, and reports whether a test notices. Exits with 1 if none does."""
import argparse
import collections
import random
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

from . import mutants, targets
from .judges import Judges, confirmed_failure, file_of, measure, quick_tests
from .mutants import Mutant
from .planted_bugs import BUGS, Bug
from .program import BUILD, FAILURES, PYTEST, Program, Result, is_unit_test, own_network

COMMAND_SEEDS = range(1, 6)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="sh tests/mutation/run.sh", description=__doc__)
    what = parser.add_mutually_exclusive_group(required=True)
    what.add_argument("--planted", nargs="*", metavar="NAME",
                      help="try the bugs in planted/: all, or by their file's or own name")
    what.add_argument("--draw", type=int, metavar="N", help="try N random mutants")
    what.add_argument("--only", nargs="+", metavar="NAME", help="try these mutants, or all in these files or functions")
    what.add_argument("--unreached", action="store_true", help="list the mutants that no test reaches")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the draw (default: a new one)")
    parser.add_argument("--quick", action="store_true", help="judge only by the tests of the quick run")
    parser.add_argument("--seconds", type=float, default=60, help="of quick tests, and again of others, for each mutant (60)")
    parser.add_argument("--keep-coverage", action="store_true", help="do not measure it again after the source has changed")
    parser.add_argument("--jobs", type=int, default=1, help="tests that run at once; more than 1 needs root (1)")
    options = parser.parse_args()
    if options.jobs < 1 or (options.jobs > 1 and not own_network()):
        parser.error("--jobs must be 1, or more where each job can have a network namespace")
    return options


def map_parallel[T, R](function: Callable[[T], R], items: Iterable[T], jobs: int) -> list[R]:
    with ThreadPoolExecutor(jobs, thread_name_prefix="tests") as pool:
        return list(pool.map(function, items))


def choose(generated: list[Mutant], options: argparse.Namespace) -> list[Mutant]:
    if options.draw is not None:
        print(f"drawing {options.draw} of {len(generated)} mutants with --seed {options.seed}")
        return sorted(generated, key=lambda mutant: random.Random(f"{options.seed} {mutant.name}").random())[:options.draw]
    chosen = []
    for name in options.only:
        found = [mutant for mutant in generated if name in (mutant.name, mutant.file.name, mutant.function)]
        if not found:
            raise SystemExit(f"{name} is no mutant, and no file or function that has one")
        chosen += found
    return chosen


def find_judges(program: Program, options: argparse.Namespace) -> dict[str, Judges]:
    quick = set(quick_tests())
    files = {file_of(test) for test in quick}
    if not options.quick:
        files |= {str(file.relative_to(targets.TOP / "tests")) for file in targets.other_tests()}
    measured = map_parallel(lambda file: measure(program, file, options.keep_coverage), sorted(files), options.jobs)
    coverage = [result for results in measured for result in results]
    for result in coverage:
        if result.outcome in FAILURES:
            print("left out, since it fails without a mutant:", result.test)
    judges = {"a quick test": Judges(program, [result for result in coverage if result.test in quick])}
    if not options.quick:
        judges["another test"] = Judges(program, [result for result in coverage if result.test not in quick])
    return judges


def is_reached(mutant: Mutant, judges: dict[str, Judges]) -> bool:
    return any(group.reaching[mutant.name] for group in judges.values())


def report_failure(mutant: Mutant | str, kind: str, failure: Result) -> str:
    """A timeout is counted separately, since a busy machine can also cause one."""
    verdict = "caught by" if failure.outcome == "failed" else "timed out in"
    print(f"{mutant}\n  {verdict} {kind}: {failure.test}")
    return f"{verdict} {kind}"


def try_mutant(mutant: Mutant, judges: dict[str, Judges], seconds: float) -> str:
    for kind, group in judges.items():
        if failure := group.catch(mutant, seconds):
            return report_failure(mutant, kind, failure)
    print(f"SURVIVED {mutant}" + ("" if is_reached(mutant, judges) else " (unreached)"))
    return "survived"


def try_command(bug: Bug, program: Program) -> str | None:
    """Runs the bug's command. Returns the output line that shows the bug, or None."""
    command = bug.entry["command"]
    for seed in COMMAND_SEEDS if "{seed}" in command else [None]:
        output = program.output_of(command.format(seed=seed, build=BUILD, python=PYTEST[0]), bug.parts())
        if found := [line.strip() for line in output.splitlines() if line.strip().startswith(tuple(bug.entry["finds"]))]:
            return found[0]
        last_line = output.strip().rpartition("\n")[2]  # tells a command that broke from one that found nothing
        print(f"{bug.name}\n  missed by a command that ended with: {last_line}")
    return None


def try_planted(bug: Bug, program: Program) -> str:
    if "command" in bug.entry and (line := try_command(bug, program)):
        print(f"{bug.name}\n  caught by a command: {line}")
        return "caught by a command"
    if "test" in bug.entry and (failure := confirmed_failure(program, bug.tests(), bug.parts())):
        return report_failure(bug.name, "its test", failure)
    print(f"SURVIVED {bug.name}")
    return "survived"


def choose_planted(names: list[str]) -> list[Bug]:
    judged = [bug for bug in BUGS.values() if bug.entry.keys() & {"test", "command"}]
    if unknown := set(names).difference(*((bug.name, bug.group) for bug in judged)):
        raise SystemExit(f"no planted bug and no file of them is called {', '.join(unknown)}")
    return [bug for bug in judged if not names or bug.name in names or bug.group in names]


def main() -> int:
    options = parse_arguments()
    bugs = choose_planted(options.planted) if options.planted is not None else []
    generated = mutants.generated()
    program = Program([*generated, *mutants.planted()])
    program.build({*targets.UNIT_TESTS,
                   *(test for bug in bugs if "test" in bug.entry for test in bug.tests() if is_unit_test(test))})
    if options.unreached:
        judges = find_judges(program, options)
        print(*(mutant for mutant in generated if not is_reached(mutant, judges)), sep="\n")
        return 0
    if bugs:
        verdicts = map_parallel(lambda bug: try_planted(bug, program), bugs, options.jobs)
    else:
        chosen, judges = choose(generated, options), find_judges(program, options)
        verdicts = map_parallel(lambda mutant: try_mutant(mutant, judges, options.seconds), chosen, options.jobs)
    print(", ".join(f"{count} {verdict}" for verdict, count in sorted(collections.Counter(verdicts).items())))
    return int("survived" in verdicts)


if __name__ == "__main__":
    sys.exit(main())
