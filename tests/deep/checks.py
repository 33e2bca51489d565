"""The checks of the deep suite, as the source tree has them. A check's name begins with its part."""

import json
import os
import re
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

from deep.record import FAILED
from deep.runner import ROOT, Counts, Runner, summarized, tallied
from lib.sizes import size

TESTS = ROOT / "tests"


class Check(NamedTuple):
    name: str
    run: Callable[[Runner], Counts]
    file: str = ""  # the file or folder of Python tests, below tests/
    is_parallel: bool = False
    has_own_build: bool = False

    @property
    def part(self) -> str:
        return self.name.partition("/")[0]


def listed_by(program: Path) -> list[str]:
    return subprocess.check_output([program, "--list"], text=True).split()


def long_meson_tests() -> list[str]:
    text = "".join(path.read_text() for path in TESTS.rglob("meson.build"))
    calls = re.split(r"\ntest\('", text)[1:]  # an indented test exists only in some builds
    return sorted(call.partition("'")[0] for call in calls if "suite: 'long'" in call.partition("test(")[0])


def run_short_unit_tests(runner: Runner) -> Counts:
    tests = json.loads(subprocess.check_output(["meson", "introspect", "--tests", runner.build()]))
    names = [test["name"] for test in tests if not any(suite.endswith(":long") for suite in test["suite"])]
    return summarized(TESTS / "unit.py", runner.build(), *names)


def run_long_unit_test(name: str, runner: Runner) -> Counts:
    return summarized(TESTS / "unit.py", runner.build(), name)


def run_on_build(program: str, word: str, runner: Runner) -> Counts:
    return tallied(TESTS / program, runner.build(), word)


def run_model(model: Path, runner: Runner) -> Counts:
    return tallied(model)


def run_file(file: str, runner: Runner) -> Counts:
    seeds = os.environ.get("ASHLAR_SEEDS", f"1-{size(8, release=1)}")
    return runner.python_tests(runner.build(), file, ASHLAR_SEEDS=seeds)


def run_upgrade(release: str, runner: Runner) -> Counts:
    return runner.python_tests(runner.build(), "upgrade", ASHLAR_PREVIOUS_IMAGE=runner.previous(release))


def run_with_kubernetes(file: str, runner: Runner) -> Counts:
    image = runner.build() / "ashlar-csi.tar"
    runner.build_once("image", "--stage", runner.build() / "stage", "--output", image)
    return runner.python_tests(runner.build(), file, ASHLAR_CSI_IMAGE=str(image))


def run_package_installation(runner: Runner) -> Counts:
    runner.build_once("package")
    return tallied(TESTS / "package/run")


def run_package_upgrade(release: str, runner: Runner) -> Counts:
    runner.build_once("package")
    return tallied(TESTS / "package/upgrade", runner.previous(release, "--packages"))


def run_platform(name: str, runner: Runner) -> Counts:
    return tallied(TESTS / "platforms" / name, *([runner.build()] if name == "rpm" else []))


def sanitizer_build(runner: Runner) -> Path:
    build = runner.beside("sanitize")
    runner.build_once("build", "--tests", "--no-install", "--sanitize", "--build", build)
    return build


def run_sanitized(runner: Runner, is_quick: bool = False) -> Counts:
    build = sanitizer_build(runner)
    defaults = {"ASAN_OPTIONS": "abort_on_error=1:detect_stack_use_after_return=0:verify_asan_link_order=0",
                "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
                "LSAN_OPTIONS": f"suppressions={TESTS}/lib/leaks.supp:print_suppressions=0"}
    options = {name: os.environ.get(name, value) for name, value in defaults.items()}
    counts = summarized(TESTS / "unit.py", build, *(["--quick"] if is_quick else []), **options)
    runtime = f"-print-file-name=libclang_rt.asan-{os.uname().machine}.so"
    options["ASHLAR_SANITIZER_RUNTIME"] = subprocess.check_output(["clang-22", runtime], text=True).strip()
    # A daemon has no terminal, so each process writes its report to a file.
    with tempfile.TemporaryDirectory() as reports:
        os.chmod(reports, 0o1777)
        for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS"):
            options[name] += f":log_path={reports}/report"
        counts += runner.python_tests(build, "e2e", "--quick", "--bricks", "dir", ASHLAR_SEEDS="1", **options)
        for report in Path(reports).iterdir():
            print("FAIL a sanitizer has reported an error", report.read_text(errors="replace"), sep="\n", flush=True)
            counts[FAILED] += 1
    return counts


def run_fuzz_target(target: str, runner: Runner) -> Counts:
    return tallied(TESTS / "fuzz/run", sanitizer_build(runner), os.environ.get("FUZZ_SECONDS", "10"), target)


def run_bench_smoke(runner: Runner, programs: Path | None = None) -> Counts:
    """`programs` is the build that has the load generators, if that is not the build under test."""
    build = runner.build()
    smoke = (ROOT / "tools/bench", "--smoke", "--build", programs or build, "--image", build / "stage",
             "--json", build / "bench-smoke.json")
    replicated = (*smoke, "--volume", "replica-3")
    return tallied(*replicated, "--disks", "ssd") + tallied(*replicated, "--cpu") + tallied(*smoke)


def run_campaign(runner: Runner) -> Counts:
    return tallied(TESTS / "sim/campaign.py", runner.build(), "--histories", os.environ.get("HISTORIES", "100000"))


def files_of(folder: str) -> list[str]:
    return sorted(f"{folder}/{path.name}" for path in (TESTS / folder).glob("*_test.py"))


def all_checks() -> Iterator[Check]:
    release, = listed_by(ROOT / "tools/build-previous")
    yield Check("unit/short", run_short_unit_tests)
    for name in long_meson_tests():
        yield Check(f"unit/{name}", partial(run_long_unit_test, name))
    for file in files_of("e2e") + files_of("interop") + files_of("csi"):
        yield Check(file, partial(run_file, file), file, is_parallel="@alone" not in (TESTS / file).read_text())
    for layout in listed_by(TESTS / "sim/sweep.py"):
        yield Check(f"sweep/{layout}", partial(run_on_build, "sim/sweep.py", layout), is_parallel=True)
    for model in sorted((TESTS / "models").glob("*.py")):
        yield Check(f"models/{model.stem}", partial(run_model, model), is_parallel=True, has_own_build=True)
    for patch in sorted((TESTS / "sim/mutants").glob("*.patch")):
        yield Check(f"mutants/{patch.stem}", partial(run_on_build, "sim/mutants.py", patch.stem), is_parallel=True)
    yield Check(f"upgrade/{release}", partial(run_upgrade, release), "upgrade")
    for file in files_of("rdma"):
        yield Check(file, partial(run_file, file), file)
    for file in files_of("kubernetes"):
        yield Check(file, partial(run_with_kubernetes, file), file)
    yield Check("package/install", run_package_installation, has_own_build=True)
    yield Check(f"package/upgrade-{release}", partial(run_package_upgrade, release), has_own_build=True)
    for name in ("arm64", "rhel9", "boost", "openssl", "s3-api", "rpm"):
        yield Check(f"platforms/{name}", partial(run_platform, name), has_own_build=name != "rpm")
    yield Check("sanitize", run_sanitized, has_own_build=True)
    yield Check("threads", lambda runner: tallied(TESTS / "threads", runner.beside("threads")), has_own_build=True)
    for source in sorted((TESTS / "fuzz").glob("*_fuzz.cc")):
        yield Check(f"fuzz/{source.stem}", partial(run_fuzz_target, source.stem), is_parallel=True, has_own_build=True)
    yield Check("bench-smoke", run_bench_smoke)


# The campaign has a record of its own, and runs only if it is named.
CAMPAIGN = Check("simulate", run_campaign)
