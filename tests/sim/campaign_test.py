"""Tests of the campaign's rate, its labels and its place for bricks. They need no build."""

import contextlib
import errno
import io
import json
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import campaign
import failures

LOSS, LEAK = "k00a is lost with group 1, which leaves", "in the end .shard/1.2 belongs to no file"
# Its sixth argument is the range of seeds. One history fails, and the next one aborts.
FAILING_SIMULATOR = """#!/bin/sh
seed=${6%-*}
echo '{"volume": "replica3", "seed": '$seed'}'
echo '{"cpu_s": 1, "problem": "recovery does not finish", "marks": {}}'
echo '{"volume": "replica3", "seed": '$((seed + 1))'}'
exit 3
"""


class CampaignTest(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.record = self.directory / "record.jsonl"

    def write(self, *histories):
        self.record.write_text("".join(
            json.dumps(dict(commit=commit, volume="2x3", seed=seed, cpu_s=1, problem=problem, marks={})) + "\n"
            for seed, (commit, problem) in enumerate(histories)))

    def command(self, *words):
        with mock.patch("sys.argv", ["campaign.py", "--record", str(self.record), *words]), \
                contextlib.redirect_stdout(io.StringIO()) as output:
            self.assertEqual(campaign.main(), 0)
        return output.getvalue()

    def test_the_rate_covers_the_last_histories_across_commits(self):
        self.write(("a", ""), ("b", LOSS), ("a", LEAK), ("b", LEAK), ("a", LOSS), ("c", ""))
        with mock.patch("rate.WINDOW", 4):
            report = self.command("--report")
        self.assertIn("The last 4 histories, on 3 commits: 3 failed", report)
        self.assertRegex(report, r"migration, lost data or an unreported loss: 1 failed, 1 in 4\n"
                                 r" +a --volume 2x3 --seeds 4 \(guessed.*\n"
                                 r"  shards, a leak or blemish: 2 failed, 1 in 2\n")

    def test_a_record_without_failures_has_a_report(self):
        self.write(("a", ""))
        self.assertIn("on 1 commit: 0 failed\n", self.command("--report"))

    def test_the_latest_label_replaces_the_guess(self):
        self.write(("a", LEAK), ("a", "a new message"))
        self.command("--label", "0", "times", "error")
        self.command("--label", "0", "recycle-bin", "wrong")
        report = self.command("--report")
        self.assertRegex(report, r"recycle-bin, a wrong answer: 1 failed, 1 in 2\n.*--seeds 0 \(diagnosed\)")
        self.assertIn("undiagnosed, severity not known: 1 failed", report)
        self.assertNotRegex(report, "shards,|times,")

    def test_a_bad_label_is_refused(self):
        self.write(("a", LEAK), ("a", ""))
        for words, message in (("0 clocks leak", "families are"), ("0 times bad", "severities are"),
                               ("1 times leak", "no failure"), ("x times leak", "no failure")):
            with self.assertRaisesRegex(SystemExit, message):
                self.command("--label", *words.split())

    def test_each_symptom_has_known_labels(self):
        for symptom in failures.SYMPTOMS:
            self.assertIn(symptom.family, failures.FAMILIES)
            self.assertIn(symptom.severity, failures.SEVERITIES)

    def test_a_campaign_continues_after_failures_and_aborts(self):
        program = self.directory / "simulator"
        program.write_text(FAILING_SIMULATOR)
        histories = campaign.histories
        with mock.patch("campaign.commit_of", return_value="a"), contextlib.redirect_stdout(io.StringIO()), \
                mock.patch("campaign.histories", lambda command, *_, **__: histories(["sh", *command])):
            campaign.Campaign(None, self.record, 4, lambda: False, "").work(program, ["replica3"], None)
        self.assertEqual([failures.symptom_of(one["problem"]).name for one in campaign.read_record(self.record)],
                         ["unfinished-heal", "abort"] * 2)

    def test_bricks_avoid_a_file_system_without_user_xattrs(self):
        def setxattr(path, *_):
            if path.startswith("/dev/shm"):
                raise OSError(errno.ENOTSUP, "Operation not supported")

        with mock.patch.dict(os.environ, clear=True), mock.patch("os.setxattr", setxattr):
            with campaign.brick_directory() as bricks:
                self.assertEqual(os.path.dirname(bricks), "/tmp")
            os.environ["TMPDIR"] = "/dev/shm"
            with self.assertRaisesRegex(SystemExit, "set TMPDIR"):
                campaign.brick_directory()


if __name__ == "__main__":
    unittest.main()
