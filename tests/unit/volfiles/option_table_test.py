"""The build refuses a row of volume_options.tsv that lacks one of its rules."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

VOLFILES = Path(__file__).resolve().parents[3] / "volfiles"


def generate(header, row):
    with tempfile.TemporaryDirectory() as folder:
        table = Path(folder) / "table.tsv"
        table.write_text("\t".join(header) + "\n" + "\t".join(row) + "\n", encoding="utf-8")
        words = [sys.executable, VOLFILES / "make_volume_options.py", table, Path(folder) / "table.inc"]
        return subprocess.run(words, capture_output=True, text=True, check=False)


class OptionTable(unittest.TestCase):
    def test_a_row_with_an_empty_rule_is_refused(self):
        lines = (VOLFILES / "volume_options.tsv").read_text(encoding="utf-8").splitlines()
        header, row = [line.split("\t") for line in lines if not line.startswith("#")][:2]
        self.assertEqual(generate(header, row).returncode, 0)
        for column in ("pool version", "clone", "deletes", "switches off"):
            without = ["" if title == column else field for title, field in zip(header, row)]
            self.assertIn("table.tsv:2: a row needs", generate(header, without).stderr, column)


if __name__ == "__main__":
    unittest.main()
