#!/usr/bin/env python3
"""Runs each operation with a fault at each of its points, and compares the failures with the expected ones.

    tests/sim/sweep.py --list                        the layouts
    tests/sim/sweep.py BUILD [LAYOUT...]             runs these layouts, or all
    tests/sim/sweep.py BUILD [LAYOUT...] --recorded  judges the last results again, from BUILD/sweep

The check fails on a failure that tests/sim/sweep/expected.txt does not list, and on a listed one that does not occur.
"""

import argparse
import json
import os
import re
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from campaign import FAULT, PROGRAM, brick_directory, histories
from failures import FAMILIES, UNKNOWN, symptom_of
from sweep_plan import LAYOUTS, SWEEPS, USER_FORM, Series, plan_of, series_of

EXPECTED = Path(__file__).resolve().parent / "sweep/expected.txt"
LOGGED = "sweep: the operation is logged"
IN_USER_FORM = "a gfid is stored in the user form"
RECORDED = {"names: all bricks record a change", "names: a quorum votes for a change"}

Trial = dict[str, Any]
Results = dict[Series, list[Trial]]
Failure = tuple[Series, str]  # The second member names a symptom.


def parse_expected(text: str) -> dict[Failure, str]:
    """Returns the family of each expected failure. Raises ValueError for a line that the sweep cannot check."""
    planned = {series for layout in LAYOUTS for series in series_of(layout)}
    expected: dict[Failure, str] = {}
    family = ""
    for number, line in enumerate(text.splitlines(), 1):
        words = line.partition("#")[0].split()
        where = f"{EXPECTED.name}, line {number}"
        if len(words) == 1 and words[0].strip("[]") in FAMILIES:
            family = words[0].strip("[]")
        elif len(words) >= 4 and family and words[0] not in ("abort", UNKNOWN):
            for operation in words[3:]:
                series = Series(words[1], words[2], operation)
                if series not in planned:
                    raise ValueError(f"{where}: sweep_plan.py has no series \"{' '.join(series)}\"")
                expected[series, words[0]] = family
        elif words:
            raise ValueError(f"{where}: write [FAMILY], and below it SYMPTOM VOLUME FAULT OPERATION...; "
                             "failures.py has the words, and an abort cannot be expected")
    return expected


def run(program: Path, plan: list[Series], form: str = "") -> Iterator[Trial]:
    """Runs the series of each configuration in one process. After an abort, it continues with the next series."""
    with brick_directory() as bricks:
        for configuration in dict.fromkeys(series.configuration() for series in plan):
            left = [series.text() for series in plan if series.configuration() == configuration]
            while left:
                command = [program, "--volume", configuration + form,
                           *(word for one in left for word in ("--sweep", one))]
                begun = 0
                for trial in histories(command, dict(os.environ, TMPDIR=bricks)):
                    begun = left.index(trial["trial"].rpartition(":")[0]) + 1
                    yield trial
                if begun == 0:
                    raise RuntimeError(f"{program} ends before its first trial on {configuration}; build it again")
                del left[:begun]


def by_series(plan: list[Series], trials: list[Trial]) -> Results:
    return {series: [one for one in trials
                     if one["volume"].removesuffix(USER_FORM) == series.configuration()
                     and one["trial"].startswith(series.text() + ":")]
            for series in plan}


def failures_in(results: Results) -> dict[Failure, tuple[Trial, str]]:
    """Returns the first trial and the message of each failure. A failure without a fault has a symptom of its own."""
    found: dict[Failure, tuple[Trial, str]] = {}
    for series, trials in results.items():
        for trial in trials:
            for problem in trial.get("problems", [trial["problem"]]):
                name = symptom_of(problem).name
                suffix = "" if FAULT in trial["marks"] or name == "abort" else "-without-fault"
                found.setdefault((series, name + suffix), (trial, problem))
    return found


def describe(program: Path, failure: Failure, trial: Trial, problem: str) -> str:
    replay = shlex.join([str(program), "--volume", trial["volume"], "--sweep", trial["trial"], "--trace"])
    return f"{failure[1]} {' '.join(failure[0])}\n    {problem}\n    again: {replay}"


def objections(program: Path, results: Results, expected: dict[Failure, str]) -> Iterator[str]:
    found = failures_in(results)
    for failure, example in found.items():
        if failure not in expected:
            yield f"unexpected: {describe(program, failure, *example)}"
    for series, symptom in expected:
        if series in results and (series, symptom) not in found:
            yield f"no longer occurs: {symptom} {' '.join(series)}; remove it from {EXPECTED}"
    for series, trials in results.items():
        if not trials or FAULT in trials[-1]["marks"]:
            yield f"incomplete: {' '.join(series)} has not run to its last point"
        elif len(trials) == 1 and series.fault != "full":  # Some operations need no space.
            yield f"ineffective: {' '.join(series)} has met no fault"
        elif series.volume.endswith(",write") and LOGGED not in trials[-1]["marks"]:
            yield f"ineffective: {' '.join(series)} has used no write delegation"
        elif trials[-1]["volume"].endswith(USER_FORM) and IN_USER_FORM not in trials[-1]["marks"]:
            yield f"ineffective: {' '.join(series)} has not used the user form"
        elif series.has_records() and RECORDED.isdisjoint(trials[-1]["marks"]):
            yield f"ineffective: {' '.join(series)} has left no record of a change"


def check(layout: str, plan: list[Series], options: argparse.Namespace) -> bool:
    expected = parse_expected(EXPECTED.read_text())
    program = options.build / PROGRAM
    record = options.build / "sweep" / f"{layout}{'-part' if options.only else ''}.jsonl"
    if not options.recorded:
        record.parent.mkdir(exist_ok=True)
        with record.open("w") as file:
            for trial in run(program, plan, USER_FORM if layout.endswith(USER_FORM) else ""):
                print(json.dumps(trial), file=file, flush=True)
    trials = [json.loads(line) for line in record.read_text().splitlines()]
    results = by_series(plan, trials)
    known = {failure: example for failure, example in failures_in(results).items() if failure in expected}
    if options.verbose:
        for failure, example in known.items():
            print(f"expected, {expected[failure]}: {describe(program, failure, *example)}")
    lines = list(objections(program, results, expected))
    print(*lines, f"{'FAIL' if lines else 'PASS'} {layout}: {len(trials)} trials, {len(known)} expected failures, "
          f"{sum(one['cpu_s'] for one in trials):.0f} CPU seconds", sep="\n", flush=True)
    return not lines


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", type=Path, help="a build directory with the tests")
    parser.add_argument("layouts", nargs="*", metavar="layout")
    parser.add_argument("--list", action="store_true", help="only print the layouts")
    parser.add_argument("--only", default="", metavar="REGEX", help="select series by \"VOLUME FAULT OPERATION\"")
    parser.add_argument("--recorded", action="store_true", help="run nothing, and judge the last results")
    parser.add_argument("--verbose", action="store_true", help="also print the expected failures and their commands")
    options = parser.parse_intermixed_args()
    if options.list:
        print(*SWEEPS, sep="\n")
        return 0
    if not options.build or not (options.build / PROGRAM).exists():
        parser.error(f"name a build directory that has {PROGRAM}; tools/build --tests makes one")
    if unknown := [name for name in options.layouts if name not in SWEEPS]:
        parser.error(f"there is no layout {unknown[0]!r}; the layouts are {' '.join(SWEEPS)}")
    try:
        plans = {layout: [series for series in plan_of(layout) if re.search(options.only, " ".join(series))]
                 for layout in options.layouts or SWEEPS}
        verdicts = [check(layout, plan, options) for layout, plan in plans.items() if plan]
    except (OSError, RuntimeError, ValueError, re.error) as error:
        sys.exit(f"sweep: {error}")
    if not verdicts:
        parser.error(f"no series matches {options.only!r}; see tests/sim/sweep_plan.py")
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
