"""Tests of which failures tests/run.py retries."""

import argparse
import contextlib
import io
import tempfile
import unittest
from pathlib import Path

import run


class Retries(unittest.TestCase):
    """Runs a test in a real sandbox. It does something wrong in its first run, and passes in any later one."""

    MODULE = """
import os, pathlib, signal, subprocess
from lib.shell import wait_for, wait_for_daemon

def time_out():
    wait_for_daemon("a daemon", lambda: False, timeout_s=0)

def end_a_daemon(number):
    pid = int(subprocess.check_output("ulimit -c 0; sleep 60 >/dev/null & echo $!", shell=True))
    os.kill(pid, number)
    wait_for("its end", lambda: not os.path.exists(f"/proc/{{pid}}"))

def test_it(box):
    ran = pathlib.Path(__file__).with_suffix(".ran")
    if not ran.exists():
        ran.touch()
        exec({code!r})
"""

    def is_retried(self, code, failure=r"\n +(AssertionError|OSError|lib.shell.DaemonTimeout)"):
        path = Path(self.enterContext(tempfile.TemporaryDirectory())) / "x_test.py"
        path.write_text(self.MODULE.format(code=code))
        options = argparse.Namespace(jobs=1, quick=False, product="gluster10", retry=True, bricks="dir", prefix="/usr",
                                     image=None, logs="", show_output=False)
        with contextlib.redirect_stdout(io.StringIO()) as output:
            (record,) = run.run_all(options, [(path, ["test_it"])])
        self.assertRegex(output.getvalue(), failure)
        self.assertEqual(record["outcome"], "passed" if record.get("is_unsteady") else "failed")
        return record["outcome"] == "passed"

    def test_a_slow_daemon_is_retried_and_counts_as_unsteady(self):
        self.assertTrue(self.is_retried("end_a_daemon(signal.SIGKILL); time_out()"))

    def test_wrong_data_and_errors_are_not_retried(self):
        for code in ("assert b'old' == b'new'", "raise OSError(5, 'EIO')",
                     "wait_for('the new data', lambda: False, timeout_s=0)",
                     "try: assert b'old' == b'new'\nfinally: time_out()"):
            self.assertFalse(self.is_retried(code), code)

    def test_a_crash_fails_a_test_that_has_noticed_nothing(self):
        self.assertFalse(self.is_retried("end_a_daemon(signal.SIGSEGV)", failure="^FAIL"))

    def test_a_wait_does_not_hide_an_io_error(self):
        code = "wait_for('it', lambda: exec('raise OSError(5, \"EIO\")'), timeout_s=0)"
        self.assertFalse(self.is_retried(code, failure="\n +OSError"))

    def test_a_timeout_after_a_crash_is_not_retried(self):
        for code in ("end_a_daemon(signal.SIGSEGV)",
                     "(box.node(glusterd=False).logs / 'm.log').write_text('the client of m has ended unexpectedly')"):
            self.assertFalse(self.is_retried(f"{code}; time_out()"), code)


if __name__ == "__main__":
    unittest.main()
