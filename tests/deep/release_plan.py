"""What a release check runs: the checks of the deep suite, in which order, at which size and on which build."""

from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial

from deep import release_builds as builds
from deep.checks import Check, all_checks, listed_by, run_bench_smoke, run_sanitized
from deep.job import Step
from deep.record import PASSED
from deep.report import BUILD
from deep.runner import ROOT, Counts, Runner, Word, tallied
from lib import sizes

HISTORIES, HISTORIES_PER_CHECK = 5000, 250
# The builds that each part or check needs, beginning with the one that it tests. The checks run in this order, which
# keeps those of one build together, so that a second machine repeats few builds.
NEEDS = {
    "lint": ["develop"],
    "unit/short": ["develop"],
    "models": [],
    "mutants": ["develop"],
    "platforms/rpm": ["develop"],
    "bench-smoke": ["packages", "develop"],
    "unit": ["simulators"],
    "sweep": ["simulators"],
    "simulate": ["simulators"],
    "e2e": ["packages"],
    "interop": ["packages"],
    "csi": ["packages"],
    "rdma": ["packages"],
    "kubernetes": ["packages", "container"],
    "package/install": ["packages"],
    "package": ["packages", "previous"],
    "upgrade": ["packages", "previous"],
    "sanitize": ["sanitize"],
    "fuzz": ["sanitize"],
    "threads": [],
    "platforms": [],
}
DIRECTORIES = {"packages": builds.WORK, "simulators": builds.PACKAGE}


class Prebuilt(Runner):
    def build_once(self, tool: str, *words: Word) -> None:
        """Does nothing, because the builds are steps of their own, which have run before the check."""

    def previous(self, release: str, *flags: str) -> str:
        return builds.previous_packages(release) if "--packages" in flags else str(builds.PREVIOUS_IMAGE)


def environment(commit: str) -> dict[str, str]:
    return {sizes.VARIABLE: commit, "FUZZ_SECONDS": "60"}


def build_steps(commit: str, last_release: str, may_install: bool) -> dict[str, Step]:
    steps: dict[str, Step] = {}

    def add(name: str, build: Callable[[], None], *needs: str) -> None:
        def run() -> Counts:
            build()
            return Counter([PASSED])

        steps[name] = Step(BUILD + name, run, tuple(steps[need] for need in needs))

    for name in ("develop", "sanitize"):
        add(name, partial(builds.call, "tools/build", "--tests", "--no-install", f"--{name}"))
    add("packages", partial(builds.packages, commit, may_install))
    add("simulators", builds.simulators, "packages")
    add("container", partial(builds.call, "tools/image", "--output", builds.WORK / "ashlar-csi.tar"), "packages")
    add("previous", partial(builds.previous, last_release))
    return steps


def run_histories(seeds: str, runner: Runner) -> Counts:
    return tallied(runner.build() / "tests/sim/cluster_sim", "--seeds", seeds)


def release_checks(commit: str) -> Iterator[Check]:
    variants = {"sanitize": partial(run_sanitized, is_quick=True),
                "bench-smoke": partial(run_bench_smoke, programs=builds.DEVELOP)}
    yield Check("lint", lambda _: tallied(ROOT / "tools/lint", "--all"))
    for check in all_checks():
        yield check._replace(run=variants.get(check.name, check.run))
    first = 10**9 + int(commit[:4], 16) * HISTORIES  # far above the seeds of a campaign
    for seed in range(first, first + HISTORIES, HISTORIES_PER_CHECK):
        seeds = f"{seed}-{seed + HISTORIES_PER_CHECK - 1}"
        yield Check(f"simulate/{seeds}", partial(run_histories, seeds), is_parallel=True)


def row_of(check: Check) -> str:
    return check.name if check.name in NEEDS else check.part


def steps_for(commit: str, jobs: int, may_install: bool, seeds_of: str = "") -> Iterator[Step]:
    """`seeds_of` is an earlier commit whose histories are to be repeated."""
    last_release, = listed_by(ROOT / "tools/build-previous")
    built_by = build_steps(commit, last_release, may_install)
    checks = release_checks(seeds_of or commit)
    for check in sorted(checks, key=lambda check: (list(NEEDS).index(row_of(check)), not check.is_parallel)):
        needs = NEEDS[row_of(check)]
        directory = DIRECTORIES.get(needs[0], builds.DEVELOP) if needs else builds.DEVELOP
        runner = Prebuilt(directory, jobs=1 if check.is_parallel else jobs)
        yield Step(check.name, partial(check.run, runner), tuple(built_by[need] for need in needs), check.is_parallel)
