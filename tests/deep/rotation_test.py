"""Tests of tests/rotation.py and its record, with made-up checks in a repository of their own."""

import contextlib
import io
import math
import os
import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from unittest import mock

sys.path[0] = str(Path(__file__).resolve().parent.parent)
sys.dont_write_bytecode = True

import rotation  # noqa: E402
from deep.checks import Check, all_checks  # noqa: E402
from deep.record import RESULTS_PAGE, Record, clean_commit  # noqa: E402
from deep.runner import ROOT, BuildFailed, Runner, summarized, tallied  # noqa: E402

NAMES = ("a", "b", "c", "d")


def check(name, **counts):
    return Check(name, lambda _: Counter(counts), has_own_build=True)


def raising(name, error):
    return Check(name, mock.Mock(side_effect=error), has_own_build=True)


class Rotation(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True))
        (self.root / "tests").mkdir()
        self.record().git("init")
        self.first = self.commit("product.cc")

    def record(self):
        return Record(self.root, NAMES, self.root / ".git/record.tsv")

    def commit(self, path):
        (self.root / path).write_bytes(os.urandom(8))
        self.record().git("add", path)
        author = ("-c", "user.name=test", "-c", "user.email=test@example.org")
        self.record().git(*author, "commit", "-m", path).check_returncode()
        return clean_commit(self.root)

    def run_checks(self, *checks, minutes=math.inf):
        return rotation.run_checks(list(checks), Runner(self.root), self.record(), minutes)

    def outcomes(self):
        return [row.outcome for row in self.record().rows.values()]

    def test_a_check_passes_only_if_all_of_its_tests_do(self):
        self.run_checks(check("a", passed=2), check("b", passed=9, skipped=1), check("c", passed=9, failed=1),
                        check("d"))
        self.assertEqual(self.outcomes(), ["passed", "skipped", "failed", "skipped"])
        self.assertEqual([row.commit for row in self.record().rows.values()], [self.first, "-", "-", "-"])

    def test_a_failed_build_ends_no_other_check_and_an_interruption_loses_no_row(self):
        with self.assertRaises(InterruptedError):
            self.run_checks(raising("a", BuildFailed()), check("b", passed=1), raising("c", InterruptedError()))
        self.assertEqual(self.outcomes(), ["failed", "passed", "not run", "not run"])

    def test_new_checks_come_first_then_failed_ones_then_the_oldest(self):
        self.run_checks(check("b", passed=1), check("c", passed=1))
        self.commit("product.cc")
        self.run_checks(check("a", passed=1), check("c", failed=1))
        self.assertEqual(self.record().by_urgency(NAMES), ["d", "c", "b", "a"])
        self.assertEqual(self.record().rows["c"].commit, self.first)

    def test_no_check_starts_after_the_time_is_up(self):
        with mock.patch("rotation.time") as clock:
            clock.monotonic.return_value = 0

            def take_two_minutes(_):
                clock.monotonic.return_value = 120
                return Counter(passed=1)

            self.run_checks(Check("a", take_two_minutes, has_own_build=True), check("b", passed=1), minutes=1)
        self.assertEqual(self.outcomes()[:2], ["passed", "not run"])

    def test_a_pass_is_current_until_the_product_changes(self):
        self.run_checks(*(check(name, passed=1) for name in NAMES))
        self.commit("README.md")
        self.assertEqual(self.record().without_current_pass(), [])
        self.commit("product.cc")
        self.assertEqual(len(self.record().without_current_pass()), len(NAMES))

    def test_partial_runs_and_uncommitted_code_are_not_recorded(self):
        self.assertEqual(rotation.obstacle_to_recording(self.root, ""), "")
        self.assertIn("-k", rotation.obstacle_to_recording(self.root, "lock"))
        with mock.patch.dict(os.environ, ASHLAR_SOAK_SECONDS="1"):
            self.assertIn("ASHLAR_SOAK_SECONDS", rotation.obstacle_to_recording(self.root, ""))
        self.run_checks(Check("a", lambda _: Counter(passed=(self.root / "new.cc").write_text("x")),
                              has_own_build=True))
        self.assertEqual(self.outcomes()[0], "not run")
        self.assertIn("commit your changes", rotation.obstacle_to_recording(self.root, ""))

    def test_a_report_does_not_prevent_the_next_run(self):
        page = self.root / RESULTS_PAGE
        page.parent.mkdir(parents=True)
        self.commit(RESULTS_PAGE)
        page.write_text("results")
        self.assertEqual(rotation.obstacle_to_recording(self.root, ""), "")

    def test_two_clones_keep_each_others_rows(self):
        for name, record in (("a", self.record()), ("b", self.record())):
            record.update(name, "passed", 1, self.first, "own")
        self.assertEqual(self.outcomes()[:2], ["passed", "passed"])

    def test_a_damaged_row_is_named(self):
        self.record().path.write_text("check\n<<<<<<< HEAD\n")
        self.assertRaisesRegex(ValueError, "line 2 ", self.record)

    def test_the_exit_status_of_a_command_counts(self):
        self.assertEqual(tallied("sh", "-c", "echo PASS one; exit 1"), Counter(passed=1, failed=1))
        self.assertEqual(summarized("false"), Counter(failed=1))

    def test_every_file_of_tests_and_every_mutant_is_a_check(self):
        names = {one.name for one in all_checks()}
        self.assertLessEqual({f"e2e/{path.name}" for path in ROOT.glob("tests/e2e/*_test.py")}, names)
        self.assertLessEqual({f"mutants/{path.stem}" for path in ROOT.glob("tests/sim/mutants/*")}, names)
        self.assertIn("unit/raft-long", names)
        self.assertNotIn("unit/raft", names)


if __name__ == "__main__":
    unittest.main()
