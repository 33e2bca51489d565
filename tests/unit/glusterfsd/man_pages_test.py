"""The manual pages name every option that the programs take.

usage: man_pages_test.py SOURCE-ROOT GLUSTERFS
"""

import pathlib
import re
import subprocess
import sys
import unittest

ROOT, GLUSTERFS = pathlib.Path(sys.argv[1]), sys.argv[2]


def page(name):
    """The page's words as a reader sees them, without the marks of troff."""
    text = (ROOT / "docs/man" / name).read_text()
    text = re.sub(r"^\.(S[HS]|T[HPQ]|PP|nf|fi|br|[BI]|[BI][RI]|R[BI]|IR)\b ?", "", text, flags=re.M)
    text = re.sub(r"\\f[BIR]", "", text)
    text = text.replace('"', " ").replace("\\-", "-").replace("\\ ", " ")
    return set(re.split(r"[\s,;:=\[\]{}|/]+", text))


def missing(names, page_name):
    words = {word.rstrip(".") for word in page(page_name)}
    return sorted(name for name in names if name not in words)


class ManPages(unittest.TestCase):
    def test_glusterfs(self):
        table = (ROOT / "glusterfsd/command_line.cc").read_text()
        options = re.findall(r'^      \{"([a-z0-9-]+)", ', table, flags=re.M)
        self.assertGreater(len(options), 50)
        self.assertEqual(missing([f"--{option}" for option in options], "glusterfs.8"), [])

    def test_the_table_is_what_the_program_takes(self):
        done = subprocess.run([GLUSTERFS, "--help"], capture_output=True, text=True, timeout=60)
        options = re.findall(r"--([a-z0-9-]+)", done.stdout)
        self.assertEqual(missing([f"--{option}" for option in options], "glusterfs.8"), [])

    def test_mount_glusterfs(self):
        script = (ROOT / "client/mount/mount.glusterfs.in").read_text()
        rows = script[script.index("case $option in\n    '' |") :].split("esac")[0]
        patterns = re.findall(r"^ {4}(\S[^()\n]*)\)", rows.replace("\\\n", ""), flags=re.M)
        options = {
            word.split("=")[0].strip()
            for pattern in patterns
            for word in pattern.split("|")
            if re.match(r"^[a-z_]", word.strip())
        }
        self.assertGreater(len(options), 80)
        self.assertEqual(missing(options - {"x-*"}, "mount.glusterfs.8"), [])

    def test_gluster(self):
        source = (ROOT / "cli/options.cc").read_text()
        options = re.findall(r'name == "([a-z0-9-]+)"', source)
        self.assertGreater(len(options), 10)
        self.assertEqual(missing([f"--{option}" for option in options], "gluster.8"), [])

    def test_glusterd(self):
        source = (ROOT / "glusterd/settings.cc").read_text()
        options = re.findall(r'"[^"]*--([a-z-]+)', source)
        keys = re.findall(r'key == "([a-z.-]+)"', source)
        self.assertGreater(len(options), 10)
        self.assertGreater(len(keys), 10)
        self.assertEqual(missing([f"--{option}" for option in options] + keys, "glusterd.8"), [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
