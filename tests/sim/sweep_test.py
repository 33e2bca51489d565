"""Runs one trial for each kind of fault, and tests how the sweep judges its results.

    tests/sim/sweep_test.py CLUSTER_SIM
"""

import subprocess
import sys
import unittest
from pathlib import Path

import sweep
from campaign import FAULT, histories
from sweep_plan import LAYOUTS, Series

HEAL, ERROR = "sweep: the fault leaves something to heal", "sweep: the application gets an error"


class TrialTest(unittest.TestCase):
    def run_trial(self, words, point):
        series = Series(*words.split())
        trial, = histories([PROGRAM, "--volume", series.configuration(), "--sweep", f"{series.text()}:{point}"])
        self.assertIn(FAULT, trial["marks"], trial["problem"])
        return trial["marks"].keys(), {symptom for _, symptom in sweep.failures_in({series: [trial]})}

    def test_each_fault_has_its_effect(self):
        for series, point, effect in (
                ("replica2 client+heal unlink", 2, HEAL), ("replica2 brick unlink", 2, HEAL),
                ("replica3 degraded mknod", 1, HEAL),
                ("replica2 links unlink", 2, HEAL),
                ("distribute2 crash unlink", 2, "request log: the names decide an interrupted request"),
                ("distribute2 full link", 1, ERROR), ("distribute2 full setxattr", 1, ERROR)):
            with self.subTest(series):
                marks, symptoms = self.run_trial(series, point)
                self.assertIn(effect, marks)
                self.assertEqual(symptoms, set())

    def test_a_brick_settles_a_half_made_file_when_it_starts(self):
        marks = set()
        for point in (1, 2, 3):
            reached, symptoms = self.run_trial("distribute2 crash mknod", point)
            marks |= reached
            self.assertEqual(symptoms, set())
        self.assertIn("posix: a start removes an unfinished object", marks)

    def test_a_rename_on_a_full_disk_keeps_the_handle_of_its_directory(self):
        marks, symptoms = self.run_trial("replica3 full rename-dir", 2)
        self.assertIn("a name meets a full disk", marks)
        self.assertEqual(symptoms, set())

    def test_the_plan_has_every_layout(self):
        self.assertEqual(subprocess.check_output([PROGRAM, "--layouts"], text=True).split(), list(LAYOUTS))

    def test_a_malformed_sweep_is_rejected(self):
        for text in ("mkdir d", ":mkdir:client", ":mkdir d:flood", ":mkdir d:client:0"):
            with self.subTest(text), self.assertRaisesRegex(RuntimeError, "is not a (sweep|command); write"):
                list(histories([PROGRAM, "--volume", "replica3", "--sweep", text]))


class VerdictTest(unittest.TestCase):
    SERIES = Series("replica3", "client", "rename")
    LISTED = "[names-in-a-set]\nboth-names replica3 client rename\nboth-names arbiter client rename"
    BOTH = "after heal an object has both names"

    def verdict(self, *problems, is_complete=True):
        """Takes the problems at each point. The last trial of a complete series has no fault."""
        trials = [{"volume": "replica3", "trial": f"a b:{point}", "problem": "", "problems": each,
                   "marks": sweep.RECORDED if is_complete and point == len(problems) else [FAULT]}
                  for point, each in enumerate(problems, 1)]
        return "\n".join(sweep.objections(Path("sim"), {self.SERIES: trials}, sweep.parse_expected(self.LISTED)))

    def test_an_expected_failure_may_occur_at_any_point(self):
        self.assertEqual(self.verdict([self.BOTH], [], []), "")
        self.assertEqual(self.verdict([], [self.BOTH], []), "")

    def test_an_expected_failure_hides_no_other(self):
        self.assertRegex(self.verdict([self.BOTH, "recovery does not finish"], []),
                         r"unexpected: unfinished-heal .*\n.*\n +again: sim --volume replica3 --sweep 'a b:1' --trace")
        self.assertIn("unexpected: both-names-without-fault", self.verdict([self.BOTH], [self.BOTH]))

    def test_an_expected_failure_must_occur(self):
        self.assertIn("no longer occurs: both-names replica3", self.verdict([], []))

    def test_a_series_must_meet_its_fault_and_reach_its_end(self):
        self.assertIn("ineffective", self.verdict([]))
        self.assertIn("incomplete", self.verdict([self.BOTH], is_complete=False))

    def test_the_list_names_only_what_the_sweep_runs(self):
        self.assertNotIn("undiagnosed", sweep.parse_expected(sweep.EXPECTED.read_text()).values())
        for text in ("both-names replica3 client rename", "[weather]", "[shards]\nboth-names replica3 client fly",
                     "[shards]\nabort replica3 client rename"):
            with self.subTest(text), self.assertRaisesRegex(ValueError, "expected.txt, line"):
                sweep.parse_expected(text)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
