"""Tests of the order in which mutants.py makes its attempts, and of which results it believes."""

import contextlib
import io
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import mutants

CAUGHT = (7, "seed 7")
PARTIAL, UNPATCHED, WHOLE = {"is_partial": True}, {"is_partial": True, "is_patched": False}, {}


class Attempts(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch("mutants.STORED_SEEDS", self.folder))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.attempt = self.enterContext(mock.patch("mutants.attempt"))

    def catch(self, *results, text="+++ b/a.cc\n"):
        (self.folder / "a.patch").write_text(text)
        self.attempt.side_effect = results
        return mutants.catch(self.folder, self.folder / "a.patch"), [call.kwargs for call in self.attempt.mock_calls]

    def test_a_fault_that_the_source_alone_shows_needs_no_unit(self):
        self.assertEqual(self.catch(CAUGHT, None), (CAUGHT, [PARTIAL, UNPATCHED]))

    def test_only_the_whole_unit_can_survive(self):
        self.assertEqual(self.catch(None, None), (None, [PARTIAL, WHOLE]))
        self.assertEqual(self.attempt.call_args.args[2], [range(1, 2001)])

    def test_a_failure_that_needs_no_patch_is_no_catch(self):
        self.assertEqual(self.catch(CAUGHT, CAUGHT, None), (None, [PARTIAL, UNPATCHED, WHOLE]))

    def test_a_source_that_needs_its_neighbours_is_compiled_with_them(self):
        self.assertEqual(self.catch(subprocess.CalledProcessError(1, "c++"), CAUGHT), (CAUGHT, [PARTIAL, WHOLE]))

    def test_a_header_needs_whole_units_and_known_seeds_come_first(self):
        (self.folder / "a").write_text("seed: 9\n")
        self.assertEqual(self.catch(CAUGHT, text="seeds: 30\nseed: 7\n+++ b/a.h\n"), (CAUGHT, [WHOLE]))
        self.assertEqual(self.attempt.call_args.args[2], [range(9, 10), range(7, 8), range(1, 31)])


if __name__ == "__main__":
    unittest.main()
