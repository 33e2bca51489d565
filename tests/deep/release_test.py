"""Tests of the release check, with made-up checks and builds."""

import contextlib
import io
import math
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from unittest import mock

sys.path[0] = str(Path(__file__).resolve().parent.parent)
sys.dont_write_bytecode = True

from deep import release, release_builds, release_plan  # noqa: E402
from deep.checks import all_checks  # noqa: E402
from deep.job import Step  # noqa: E402
from deep.record import RESULTS_PAGE  # noqa: E402
from deep.report import Report, Run  # noqa: E402
from deep.runner import ROOT, tallied  # noqa: E402
from lib import product, sizes  # noqa: E402

COMMIT = "0123456789ab"


def step(name, script="true", *needs, is_parallel=False):
    return Step(name, lambda: tallied("sh", "-c", script), needs, is_parallel)


class Release(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch("deep.release.POLL_S", 0.005))
        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, signal.SIG_DFL))
        self.path = Path("report.json")

    def check(self, *steps, names=(), deadline=math.inf):
        """Returns the outcomes that the file has afterwards. A file named "change" stands for a change of the tree."""
        report = release.open_report(self.path, COMMIT, steps)
        scheduler = release.Scheduler(report, lambda: report.save(self.path), Path("logs"), 2, deadline,
                                      lambda: None if Path("change").exists() else COMMIT)
        scheduler.run(release.due_steps(steps, report, names))
        self.report = Report.load(self.path)
        return [self.report.outcome(one.name) for one in steps]

    def repeat(self, commit, *steps, names=()):
        """Returns the names of the checks that run on the later commit."""
        report = Report.load(self.path)
        later, due = release.repeat_on(commit, report, steps, names)
        release.Scheduler(later, lambda: report.save(self.path), Path("logs"), 2, math.inf, lambda: commit).run(due)
        self.report = Report.load(self.path)
        return [one.name for one in due]

    def test_a_later_commit_repeats_the_failures_and_leaves_the_table_as_it_is(self):
        self.check(step("a"), step("b", "false"), step("c", "false"), step("d", "echo SKIP"))
        table = self.report.markdown()
        self.assertEqual(self.repeat("first", step("a"), step("b"), step("c", "echo SKIP"), step("d")), ["b", "c", "d"])
        self.assertEqual((self.report.final_outcome("c"), release.summarize(self.report)), ("failed", 1))
        self.assertEqual(self.repeat("second", *map(step, "abcd")), ["c"])
        self.assertEqual(release.summarize(self.report), 0)
        for text in (table, "Passed on the later commit `first`: b, d.", "Passed on the later commit `second`: c."):
            self.assertIn(text, self.report.markdown())

    def test_a_named_check_is_repeated_although_it_has_passed_or_is_new(self):
        self.check(step("p/a"), step("q"))
        self.assertEqual(self.repeat("later", step("p/a"), step("p/new", "false"), step("q"), names=["p"]),
                         ["p/a", "p/new"])
        self.assertEqual(release.summarize(self.report), 1)

    def test_a_merge_adds_each_run_of_the_same_commit_once(self):
        built, a, b = (Run(name, "passed", 1, 1, "m", []) for name in ("build/x", "a", "b"))
        report = Report(COMMIT, {"a": "x", "b": "x"}, [built, a])
        other = Report(COMMIT, report.checks, [built, b], [Report("later", {"a": "x"}, [a])])
        for _ in range(2):
            report.merge(other)
        self.assertEqual((report.runs, report.later), ([built, a, b], other.later))
        self.assertRaisesRegex(ValueError, "cannot be merged", report.merge, other.later[0])

    def test_it_continues_after_any_failure(self):
        outcomes = self.check(step("a", "exit 1"), Step("b", lambda: 1 / 0), step("c", "kill -KILL $PPID"), step("d"))
        self.assertEqual(outcomes, ["failed", "failed", "failed", "passed"])
        self.assertEqual(self.report.runs[1].problems, ["FAIL division by zero"])

    def test_a_skip_is_no_pass(self):
        self.assertEqual(self.check(step("a", "echo PASS; echo SKIP"), Step("b", Counter)), ["skipped", "skipped"])
        self.assertEqual(release.summarize(self.report), 1)

    def test_a_failed_build_holds_back_only_its_checks_and_is_tried_again(self):
        build = step("build/x", "test -e fixed")
        steps = step("a", "true", build), step("b", "true", step("build/y", "true", build)), step("c")
        self.assertEqual(self.check(*steps), ["not run", "not run", "passed"])
        self.assertEqual(release.summarize(self.report), 1)
        Path("fixed").touch()
        self.assertEqual(self.check(*steps), ["passed"] * 3)
        self.assertEqual([run.name for run in self.report.runs], ["build/x", "c", "build/x", "a", "build/y", "b"])
        self.assertEqual(release.summarize(self.report), 0)

    def test_another_machine_needs_only_the_report(self):
        build = step("build/x", "touch built")
        steps = step("a", "true", build, step("build/y")), step("b", "test -e built", build)
        self.assertEqual(self.check(*steps, names=["a"]), ["passed", "not run"])
        os.mkdir("other")
        self.path.rename("other" / self.path)
        os.chdir("other")
        self.assertEqual(self.check(*steps), ["passed", "passed"])
        self.assertEqual([run.name for run in self.report.runs[3:]], ["build/x", "b"])

    def test_a_failure_is_repeated_only_on_request_and_is_not_forgotten(self):
        self.check(step("p/a", "false"))
        self.assertEqual(self.check(step("p/a")), ["failed"])
        self.assertEqual(self.check(step("p/a", "echo SKIP"), names=["p"]), ["failed"])
        self.assertEqual(self.check(step("p/a"), names=["p"]), ["passed"])
        self.assertIn("Passed only after a failure: p/a.", self.report.markdown())

    def test_the_time_limit_ends_a_running_check(self):
        with mock.patch("deep.release.time") as clock:
            clock.monotonic = lambda: 2 if Path("late").exists() else 0
            outcomes = self.check(step("a"), step("b", "echo $$ >pid; : >late; exec sleep 60"), step("c"), deadline=1)
        self.assertEqual(outcomes, ["passed", "not run", "not run"])
        self.assertRaises(ProcessLookupError, os.kill, int(Path("pid").read_text()), 0)
        self.assertEqual(self.check(step("a", "false"), step("b"), step("c")), ["passed"] * 3)

    def test_an_interruption_hides_no_failure(self):
        script = f"echo FAIL x; until test -s logs/a.1.log; do :; done; kill {os.getpid()}; exec sleep 60"
        self.assertEqual(self.check(step("a", script), step("b")), ["failed", "not run"])

    def test_only_parallel_checks_overlap(self):
        meet = "touch {0}; timeout 60 sh -c 'until test -e {1}; do sleep 0.01; done' && touch {0}.done"
        pair = [step(one, meet.format(one, other), is_parallel=True) for one, other in ("ab", "ba")]
        self.assertEqual(self.check(*pair, step("c", "test -e a.done -a -e b.done")), ["passed"] * 3)

    def test_a_changed_tree_ends_the_run(self):
        self.assertEqual(self.check(step("a", "touch change"), step("b")), ["not run", "not run"])

    def test_wrong_reports_and_names_are_refused(self):
        self.check(step("a"))
        self.assertRaisesRegex(ValueError, f"of commit {COMMIT}", release.open_report, self.path, "f" * 12, [])
        self.assertRaisesRegex(ValueError, "has no 'x'", self.check, step("a"), names=["x"])
        self.path.write_text("{}")
        self.assertRaisesRegex(ValueError, "cannot read the report", self.check, step("a"))

    def test_the_account_has_the_commit_the_builds_and_the_sums(self):
        runs = [Run("build/x", "passed", 100, 0, "m", []), Run("p/a", "not run", 2, 0, "m", []),
                Run("p/a", "skipped", 3, 0, "m", [])]
        account = Report(COMMIT, {"p/a": "x", "p/b": "x"}, runs).markdown()
        for text in (COMMIT, "| p | x | 0 | 0 | 1 | 1 | 5 |", "| 1 | 1 | 105 |", "Skipped: p/a."):
            self.assertEqual(account.count(text), 1, text)

    def test_the_manual_gets_one_table_of_the_final_outcomes(self):
        def runs(*outcomes):
            return [Run(name, outcome, 1, 0, "m", []) for name, outcome in outcomes]

        later = Report("fedcba", {"p/a": "x", "p/b": "x", "new": "x"},
                       runs(("p/a", "passed"), ("p/b", "failed"), ("new", "skipped")))
        report = Report(COMMIT, {"p/a": "x", "p/b": "x", "p/c": "x"},
                        runs(("build/x", "passed"), ("p/a", "failed"), ("p/b", "passed")), [later])
        page = Path("page.md")
        page.write_text((ROOT / RESULTS_PAGE).read_text())
        for _ in range(2):
            report.write_into(page)
        for text in ("| p | 1 | 1 | 0 | 1 |", "| new | 0 | 0 | 1 | 0 |", "| **Total** | 1 | 1 | 1 | 1 |"):
            self.assertEqual(page.read_text().count(text), 1, text)
        for text in (COMMIT, later.commit, "build/x"):
            self.assertNotIn(text, page.read_text())

    def test_no_check_of_the_deep_suite_is_left_out(self):
        builds = release.open_report(self.path, COMMIT, release_plan.steps_for(COMMIT, 1, False)).checks
        checks = list(all_checks())
        for check in checks:
            self.assertIn(check.name, builds)
        self.assertEqual(sum(name.startswith(("upgrade/", "package/upgrade")) for name in builds), 2)
        self.assertEqual({builds[check.name] for check in checks if check.file}, {"packages"})

    def test_a_sample_depends_on_the_commit_and_is_never_empty(self):
        def sample(count, **environment):
            with mock.patch.dict(os.environ, environment, clear=True):
                return sizes.sample(range(count), "name")

        first, again, other = (sample(40, **release_plan.environment(commit)) for commit in "aab")
        self.assertEqual((len(sample(40)), len(first), first), (40, 10, again))
        self.assertNotEqual(first, other)
        self.assertEqual(sample(1, **release_plan.environment("a")), [0])

    def test_unpacked_packages_are_a_product_in_usr(self):
        for path in map(Path, ("p/DEBIAN/control", "p/usr/sbin/glusterd", "p/sbin/mount.glusterfs")):
            path.parent.mkdir(parents=True)
            path.write_text("Package: p\nVersion: 1\nArchitecture: all\n")
        os.chmod("p/DEBIAN", 0o755)
        subprocess.run(["dpkg-deb", "--build", "p"], check=True, capture_output=True)
        release_builds.unpack(Path.cwd(), Path.cwd() / "image")
        self.assertEqual(product.make("ashlar", "image").program("mount.glusterfs"), "/usr/sbin/mount.glusterfs")


if __name__ == "__main__":
    unittest.main()
