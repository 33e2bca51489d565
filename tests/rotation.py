#!/usr/bin/env python3
"""Runs checks of the deep suite, in rotation or for a release.

    tools/test --deep                      every check
    tools/test --deep interop e2e/tls_test.py    parts or single checks
    tools/test --deep e2e -k lock          only the tests whose names contain a word
    tools/test --oldest 60 [PART...]       for an hour: checks that have never run, then failed ones, then the oldest
    tools/test --deep --report             lists the checks that have not passed on the present code

    tools/test --release                   every kind of check on this commit; continues where its report ends
    tools/test --release --minutes 150     the same, but stops after this time
    tools/test --release rdma threads      those of these parts or checks that have not passed
    tools/test --release --after COMMIT    repeats on this commit what has not passed on that one, or the named checks
    tools/test --release --merge FILE      adds the results of another clone or machine to the report
    tools/test --release --report          writes the results into the manual, and copies the report into the tree

A run is recorded only if it covers a whole check, at its normal size, on a committed tree. A check with a skipped test
has not passed.
"""

import argparse
import fcntl
import itertools
import math
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from multiprocessing.pool import ThreadPool
from pathlib import Path

sys.dont_write_bytecode = True

from deep import release, release_plan  # noqa: E402
from deep.checks import CAMPAIGN, Check, all_checks  # noqa: E402
from deep.record import (FAILED, NONE, PASSED, PATH, RESULTS_FILE, RESULTS_PAGE, SKIPPED, Record,  # noqa: E402
                         clean_commit, git)
from deep.release_builds import WORK  # noqa: E402
from deep.report import Report  # noqa: E402
from deep.runner import ROOT, BuildFailed, Counts, Runner, outcome_of  # noqa: E402
from lib import needs  # noqa: E402

# Any other variable with the prefix ASHLAR_ or GTEST_ can make a test smaller, or give it another program.
HARMLESS_VARIABLES = {"ASHLAR_CURRENT_AWS", "ASHLAR_KUBERNETES_PATH", "ASHLAR_LINT_BASE", "ASHLAR_SCREENSHOTS",
                      "ASHLAR_FULL"}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="PART", help="a part, or a check such as e2e/tls_test.py")
    parser.add_argument("--deep", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--strict", action="store_true", help=argparse.SUPPRESS)  # the deep suite always is
    parser.add_argument("--oldest", type=float, metavar="MINUTES", help="start no check after this time")
    parser.add_argument("--report", action="store_true",
                        help="run nothing, and show the results; with --release, also write them into the manual")
    parser.add_argument("--release", action="store_true", help="run the release check")
    parser.add_argument("--minutes", type=float, help="with --release: interrupt the checks after this time")
    parser.add_argument("--after", metavar="COMMIT", help="with --release: add to the report of this earlier commit")
    parser.add_argument("--merge", type=Path, metavar="FILE", help="with --release: run nothing, and add this report")
    parser.add_argument("--file", type=Path, help=f"the record of the rotation (default: {PATH}), "
                        f"or the report of the release check (default: {WORK.name}/COMMIT.json)")
    parser.add_argument("-k", dest="word", default="", help="only the tests whose names contain this word")
    parser.add_argument("--jobs", type=int, help="how many tests run at a time (default: 1, or 3 with --release)")
    parser.add_argument("--build", type=Path, default=ROOT / "build", metavar="DIR", help="the build directory")
    parser.add_argument("--develop", action="store_true", help="use the quick suite's build, not the optimized one")
    parser.add_argument("--no-install", action="store_true", help="do not look for missing packages")
    options = parser.parse_intermixed_args()
    if options.jobs is None:
        options.jobs = 3 if options.release else 1
    if options.release and (options.word or options.oldest or options.develop or options.build != ROOT / "build"):
        parser.error("--release chooses its own tests and builds; give it without -k, --oldest, --develop and --build")
    if options.minutes is not None and not (options.release and options.minutes > 0):
        parser.error("--minutes needs --release and a positive number")
    if (options.after is not None or options.merge) and not options.release:
        parser.error("--after and --merge need --release")
    if options.merge and (options.names or options.report or options.minutes):
        parser.error("--merge runs nothing; give it without parts, --report and --minutes")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    if options.oldest is not None and not options.oldest > 0:
        parser.error("--oldest needs a positive number of minutes")
    if options.report and (options.names or options.word or options.oldest):
        parser.error("--report covers the whole suite and runs nothing; give it without parts, -k and --oldest")
    return options


def named_checks(checks: list[Check], names: list[str]) -> list[Check]:
    chosen: dict[str, Check] = {}
    for name in names:
        found = {check.name: check for check in [*checks, CAMPAIGN] if name in (check.name, check.part)}
        if not found:
            parts = ", ".join(dict.fromkeys(check.part for check in [*checks, CAMPAIGN]))
            raise ValueError(f"the deep suite has no '{name}'; name a check, or one of the parts {parts}")
        chosen |= found
    return list(chosen.values()) if names else checks


def checks_with_word(checks: list[Check], word: str) -> list[Check]:
    files = sorted({check.file for check in checks if check.file})
    tests = subprocess.check_output([ROOT / "tests/run.py", *files, "--list", "-k", word], text=True) if files else ""
    matching = {line.partition(":")[0] + ".py" for line in tests.splitlines()}
    matching |= {file.partition("/")[0] for file in matching}
    chosen = [check for check in checks
              if (check.file in matching if check.file else word in check.name or check.name == "sanitize")]
    if not chosen:
        raise ValueError(f"no test of these parts has '{word}' in its name")
    return chosen


def obstacle_to_recording(root: Path, word: str) -> str:
    if clean_commit(root) is None:
        return "the tree is not that of a git commit; commit your changes first"
    settings = {name for name in os.environ if name.startswith(("ASHLAR_", "GTEST_"))}
    if variables := sorted(settings - HARMLESS_VARIABLES):
        return f"{variables[0]} can change the tests; unset it"
    return "-k selects single tests; name whole checks instead" if word else ""


def run_checks(checks: list[Check], runner: Runner, record: Record | None, minutes: float) -> Counts:
    """Runs the checks, and records each as soon as it ends, so that an interrupted run loses nothing."""
    deadline = time.monotonic() + 60 * minutes
    commit = clean_commit(record.root) if record else None

    def run_one(check: Check) -> tuple[Check, Counts, float] | None:
        if time.monotonic() > deadline:
            return None
        began = time.monotonic()
        try:
            if not check.has_own_build:
                runner.build()
                began = time.monotonic()
            counts = check.run(runner)
        except BuildFailed as command:
            print(f"FAIL {check.name} needs a build that has failed: {command}", flush=True)
            counts = Counter([FAILED])
        return check, counts, time.monotonic() - began

    total: Counts = Counter()
    jobs = runner.jobs
    if jobs > 1 and minutes == math.inf:
        checks = sorted(checks, key=lambda check: not check.is_parallel)
    for is_parallel, adjacent in itertools.groupby(checks, lambda check: check.is_parallel):
        group = list(adjacent)
        at_once = min(jobs, len(group)) if is_parallel else 1
        runner.jobs = jobs // at_once
        with ThreadPool(at_once) as pool:
            for check, counts, seconds in filter(None, pool.imap_unordered(run_one, group)):
                print(f"== {check.name} {outcome_of(counts)} in {seconds:.0f} s", flush=True)
                total += counts
                if not (record and commit and check.name in record.rows):
                    continue
                if clean_commit(record.root) != commit:
                    print(f"test: {check.name} is not recorded, because the tree has changed meanwhile", flush=True)
                    continue
                build = "own" if check.has_own_build else "develop" if runner.is_develop else "release"
                record.update(check.name, outcome_of(counts), seconds, commit, build)
    return total


def report(record: Record) -> int:
    rows = record.without_current_pass()
    for row in rows:
        print(f"{row.check}: {row.outcome}" + (f"; last pass at {row.commit}" if row.commit != NONE else ""))
    print(f"{len(record.rows) - len(rows)} of {len(record.rows)} checks have passed on the present code")
    return 1 if rows else 0


def prepare_machine(options: argparse.Namespace) -> bool:
    if subprocess.run([ROOT / "tools/check-machine", tempfile.gettempdir(), *needs.ALL]).returncode != 0:
        print("FAIL checking the machine\n0 passed, 1 failed")
        return False
    if not options.no_install and subprocess.run([ROOT / "tools/install-deps", "--deep"]).returncode != 0:
        print("FAIL installing packages\n0 passed, 1 failed")
        return False
    return True


def earlier_commit(name: str, head: str) -> str:
    commit = git(ROOT, "rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}").stdout[:12]
    if not commit or commit == head or git(ROOT, "merge-base", "--is-ancestor", commit, "HEAD").returncode != 0:
        raise ValueError(f"'{name}' is no ancestor of this commit; give --after the commit of the release check")
    return commit


def check_release(options: argparse.Namespace) -> int:
    deadline = time.monotonic() + 60 * (options.minutes or math.inf)
    if not (options.report and options.file) and (obstacle := obstacle_to_recording(ROOT, "")):
        raise ValueError(f"cannot check a release: {obstacle}")
    commit = clean_commit(ROOT) or ""
    checked = commit if options.after is None else earlier_commit(options.after, commit)
    path = (options.file or WORK / f"{checked}.json").resolve()
    if checked != commit and not path.exists():
        raise ValueError(f"the report {path} does not exist; copy it there, or name it with --file")
    if options.report:
        results = Report.load(path)
        results.write_into(ROOT / RESULTS_PAGE)
        results.save(ROOT / RESULTS_FILE)
        return release.summarize(results)
    if path.is_relative_to(ROOT) and not path.is_relative_to(WORK):
        raise ValueError(f"{path} would change the tree under test; put it outside the tree, or into {WORK}")
    WORK.mkdir(exist_ok=True)
    with open(WORK / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise ValueError("a release check is running in this clone; wait for it, or interrupt it") from None
        steps = list(release_plan.steps_for(commit, options.jobs, not options.no_install, seeds_of=checked))
        results = release.open_report(path, checked, steps)
        if options.merge:
            results.merge(Report.load(options.merge))
            results.save(path)
            return release.summarize(results)
        current, due = ((results, release.due_steps(steps, results, options.names)) if checked == commit
                        else release.repeat_on(commit, results, steps, options.names))
        if due and not prepare_machine(options):
            return 1
        os.environ.update(release_plan.environment(checked))
        logs = WORK / "logs" / commit
        scheduler = release.Scheduler(current, lambda: results.save(path), logs, options.jobs, deadline,
                                      lambda: clean_commit(ROOT))
        scheduler.run(due)
    if scheduler.stop_reason:
        print(f"The release check has stopped because {scheduler.stop_reason}. The same command continues it.")
    print(f"The report is {path}.")
    return release.summarize(results)


def main(options: argparse.Namespace) -> int:
    if options.release:
        return check_release(options)
    known = list(all_checks())
    record = Record(ROOT, (check.name for check in known), options.file or PATH)
    if options.report:
        return report(record)
    checks = named_checks(known, options.names)
    if options.word:
        checks = checks_with_word(checks, options.word)
    obstacle = obstacle_to_recording(ROOT, options.word)
    if options.oldest:
        if obstacle or CAMPAIGN in checks:
            raise ValueError(f"--oldest cannot record its results: {obstacle or 'simulate needs --deep'}")
        checks = named_checks(known, record.by_urgency(check.name for check in checks))
    elif obstacle:
        print(f"test: this run is not recorded: {obstacle}", flush=True)
    if not prepare_machine(options):
        return 1
    needs_csi = not options.develop or any(check.part in ("csi", "kubernetes") for check in checks)
    runner = Runner(options.build.resolve(), options.develop, needs_csi, options.word, options.jobs)
    total = run_checks(checks, runner, None if obstacle else record, options.oldest or math.inf)
    print(f"{total[PASSED]} passed, {total[FAILED]} failed" + (f", {total[SKIPPED]} skipped" if total[SKIPPED] else ""))
    return 0 if outcome_of(total) == PASSED else 1


if __name__ == "__main__":
    try:
        sys.exit(main(parse_arguments()))
    except ValueError as error:
        print(f"test: {error}", file=sys.stderr)
        sys.exit(2)
