# SPDX-License-Identifier: Apache-2.0
"""Breaks one condition at a time in a scratch copy of Coffer, and reports whether a test notices. Exits with 1 if none does."""
import argparse
import collections
import random
import sys

from . import mutants, targets
from .judges import Judges, confirmed_failure, file_of, measure, quick_tests
from .mutants import Mutant
from .program import Program


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="sh tests/mutation/run.sh", description=__doc__)
    what = parser.add_mutually_exclusive_group(required=True)
    what.add_argument("--planted", action="store_true", help="try the bugs in planted.toml")
    what.add_argument("--draw", type=int, metavar="N", help="try N random mutants")
    what.add_argument("--only", nargs="+", metavar="NAME", help="try these mutants, or all in these files or functions")
    what.add_argument("--unreached", action="store_true", help="list the mutants that no test reaches")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the draw (default: a new one)")
    parser.add_argument("--quick", action="store_true", help="judge only by the tests of the quick run")
    parser.add_argument("--seconds", type=float, default=60, help="of quick tests, and again of others, for each mutant (60)")
    parser.add_argument("--keep-coverage", action="store_true", help="do not measure it again after the source has changed")
    return parser.parse_args()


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
    coverage = [result for file in sorted(files) for result in measure(program, file, options.keep_coverage)]
    for result in coverage:
        if result.outcome == "failed":
            print("left out, since it fails without a mutant:", result.test)
    judges = {"a quick test": Judges(program, [result for result in coverage if result.test in quick])}
    if not options.quick:
        judges["another test"] = Judges(program, [result for result in coverage if result.test not in quick])
    return judges


def is_reached(mutant: Mutant, judges: dict[str, Judges]) -> bool:
    return any(group.reaching[mutant.name] for group in judges.values())


def try_mutant(mutant: Mutant, judges: dict[str, Judges], seconds: float) -> str:
    for kind, group in judges.items():
        if test := group.catch(mutant, seconds):
            print(f"caught {mutant}\n  by {kind}: {test}")
            return f"caught by {kind}"
    print(f"SURVIVED {mutant}" + ("" if is_reached(mutant, judges) else " (unreached)"))
    return "survived"


def try_planted(bug: Mutant, program: Program, quick: list[str]) -> str:
    tests = [test for test in quick if test.split("::")[-1].partition("[")[0] == targets.PLANTED[bug.name]["test"]]
    if test := confirmed_failure(program, tests, bug):
        print(f"caught {bug.name}\n  by {test}")
        return "caught by a quick test"
    print(f"SURVIVED {bug}" + ("" if tests else " (its test is not in the quick run)"))
    return "survived"


def main() -> int:
    options = parse_arguments()
    generated, planted = mutants.generated(), list(mutants.planted())
    program = Program(generated + planted)
    program.build()
    if options.unreached:
        judges = find_judges(program, options)
        print(*(mutant for mutant in generated if not is_reached(mutant, judges)), sep="\n")
        return 0
    if options.planted:
        quick = quick_tests()
        verdicts = [try_planted(bug, program, quick) for bug in planted]
    else:
        chosen, judges = choose(generated, options), find_judges(program, options)
        verdicts = [try_mutant(mutant, judges, options.seconds) for mutant in chosen]
    print(", ".join(f"{count} {verdict}" for verdict, count in sorted(collections.Counter(verdicts).items())))
    return int("survived" in verdicts)


if __name__ == "__main__":
    sys.exit(main())
