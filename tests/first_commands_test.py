"""Tests of what tools/demo and tools/test do before they build, and of how tests are left out."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import run
import unit
from lib import needs

ROOT = Path(__file__).resolve().parent.parent
SUMMARY = """echo '{"passed": 2, "failed": 0, "skipped": 0, "left_out": 3, "unsteady": []}' >"${@: -1}" """
# Runs a command without CAP_SYS_ADMIN. An ordinary user lacks it anyway.
UNPRIVILEGED = ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"] if os.geteuid() == 0 else []
CAUSE = "CAP_SYS_ADMIN; .*--privileged" if os.geteuid() == 0 else "not root; .*sudo"


class Scripts(unittest.TestCase):
    """Runs the real scripts in a tree without .git, in which every expensive step only records its call."""

    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("tools", ".ci"):
            shutil.copytree(ROOT / folder, self.tree / folder)
        for name in ("tools/build", "tools/install-deps", "tools/lint", "tests/rotation.py"):
            self.replace(name)
        self.replace("tests/unit.py", SUMMARY)

    def replace(self, name, code=""):
        path = self.tree / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f'#!/bin/bash\necho "{path.name} $*" >>{self.tree}/calls\n{code}\n')
        path.chmod(0o755)

    def call(self, status, *argv):
        """Returns the output, and the recorded calls."""
        (self.tree / "calls").write_text("")
        result = subprocess.run(argv, cwd=self.tree, env={"PATH": f"{self.tree}/bin:{os.environ['PATH']}"}, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(result.returncode, status, result.stdout)
        return result.stdout, (self.tree / "calls").read_text()

    def assert_refused_at_once(self, message, *argv):
        output, calls = self.call(1, *argv)
        self.assertRegex(output, message)
        self.assertEqual(calls, "")

    def test_the_demo_names_a_missing_privilege_and_chooses_another_form(self):
        self.replace("tools/build", "exit 9")
        self.replace("bin/setfattr")
        self.replace("bin/unshare")
        output, _ = self.call(1, *UNPRIVILEGED, "tools/demo", "--dir", "demo", "--from-source")
        self.assertRegex(output, f"The demo .*(through S3|in a user namespace).* because:\n.*{CAUSE}")
        self.assertFalse((self.tree / "demo").exists())

    def test_the_demo_tells_an_ordinary_user_what_root_must_run(self):
        self.replace("tools/check-machine", '[[ $2 != root ]]')
        self.replace("bin/dpkg-query", "echo installed 0.5.0")
        for program in ("dirname", "realpath", "sed", "sort", "uniq"):
            (self.tree / "bin" / program).symlink_to(shutil.which(program))
        output, calls = self.call(1, "env", f"PATH={self.tree}/bin", "tools/demo", "--dir", "demo")
        self.assertRegex(output, "missing: curl .*; root must run '.*/tools/install-deps --demo'")
        self.assertNotIn("install-deps", calls)

    def test_the_demo_refuses_an_image_without_programs(self):
        self.assert_refused_at_once("tools has no .*glusterd; give", "tools/demo", "--dir", "demo", "--image", "tools")

    def test_the_demo_builds_unless_recent_packages_are_installed(self):
        self.replace("tools/check-machine")
        self.replace("tools/install-deps", "exit 9")
        for state, words, builds in (("installed 0.10.0", [], False), ("installed 0.5.0", [], False),
                                     ("installed 0.4.0", [], True), ("config-files 0.5.0", [], True),
                                     ("installed 0.5.0", ["--from-source"], True)):
            self.replace("bin/dpkg-query", f"echo {state}")
            _, calls = self.call(9, "tools/demo", "--dir", "demo", *words)
            self.assertEqual("install-deps --demo" not in calls, builds, state)

    def test_continuous_integration_leaves_nothing_out(self):
        self.assert_refused_at_once(f"(?s){CAUSE}.*FAIL checking the machine", *UNPRIVILEGED, ".ci/run")

    def test_nothing_is_built_if_no_test_could_run(self):
        self.assert_refused_at_once(CAUSE, *UNPRIVILEGED, "tools/test", "e2e")

    def test_an_older_compiler_is_refused_with_the_remedy(self):
        self.replace("tools/check-machine")
        (self.tree / "bin").mkdir()
        (self.tree / "bin/g++").write_text("#!/bin/sh\necho 12.2.0\n")
        (self.tree / "bin/g++").chmod(0o755)
        for command in (["tools/test"], ["tools/demo", "--dir", "demo", "--from-source"]):
            output, calls = self.call(1, *command)
            self.assertRegex(output, r"(?s)needs GCC 16, but g\+\+ is version 12.2.0.*tools/install-gcc")
            self.assertNotRegex(calls, "install-deps|build ")

    def test_only_lint_needs_the_history(self):
        self.assert_refused_at_once("git fetch --unshallow", "tools/test", "lint")

    def test_the_quick_suite_says_what_it_has_left_out_and_does_not_lint(self):
        self.replace("bin/python3", f'[[ $1 != - ]] || exec {sys.executable} "$@"\n{SUMMARY}')
        output, calls = self.call(0, *UNPRIVILEGED, "tools/test")
        self.assertRegex(output, f"{CAUSE}\n4 passed, 0 failed, 6 left out\n$")
        self.assertRegex(calls, "(?s)install-deps --tests.*unit.py .*--without xattrs.*run.py .*--without xattrs")
        self.assertNotRegex(calls, r"\blint\b")

    def test_a_linter_that_fails_beside_the_tests_fails_the_run(self):
        for name in ("tools/check-machine", "bin/git", "bin/ninja"):
            self.replace(name)
        for code, failed in (("", 0), ("echo FAIL format; exit 1", 1), ("exit 1", 1)):
            self.replace("tools/lint", code)
            self.assertIn(f"5 passed, {failed} failed", self.call(failed, "tools/test", "lint", "unit")[0])

    def test_the_deep_suite_gets_its_arguments(self):
        for words in ("e2e --deep -k lock", "--oldest 5", "--release --minutes 5"):
            self.assertEqual(self.call(0, "tools/test", *words.split())[1], f"rotation.py {words}\n")

    def test_a_package_that_apt_lacks_is_named_without_a_second_attempt(self):
        self.replace("bin/dpkg-query", "[[ $4 == libgtest-dev ]] || echo install ok installed")
        self.replace("bin/apt-get", '[[ $* == *update ]] || { echo "E: Unable to locate package ${*: -1}"; exit 100; }')
        output, calls = self.call(1, ROOT / "tools/install-deps", "--develop")
        self.assertRegex(output, "do not offer libgtest-dev" if os.geteuid() == 0 else "libgtest-dev; run .* as root")
        self.assertLessEqual(calls.count(" install "), 1)


class Needs(unittest.TestCase):
    SKIP = "[ RUN      ] A.B\nx.cc:1: Skipped\nneeds root\n[  SKIPPED ] A.B (0 ms)\n"

    def test_a_skip_is_accepted_only_for_a_need_that_is_lacking(self):
        record = {"result": "OK", "stdout": self.SKIP}
        self.assertEqual(unit.count(record, ["xattrs"]), unit.Counts(left_out=("xattrs",)))
        self.assertEqual(unit.count(record, ["fuse"]).failed, 1)

    def test_a_lacking_need_excuses_no_failure(self):
        self.assertEqual(unit.count({"result": "FAIL", "stdout": self.SKIP}, needs.ALL).failed, 1)

    def test_an_end_to_end_test_is_left_out_only_for_its_own_needs(self):
        clones, heal = ((path, run.tests_of(run.load(path), quick=True)[:1])
                        for path in (run.TESTS / "e2e/clones_test.py", run.TESTS / "e2e/heal_test.py"))
        self.assertEqual(run.leave_out([clones, heal], []), ([clones, heal], []))
        self.assertEqual(run.leave_out([clones, heal], ["loop"]), ([heal], [("loop", "clones_test")]))
        self.assertEqual(run.leave_out([heal], ["fuse"]), ([], [("fuse", "heal_test")]))


if __name__ == "__main__":
    unittest.main()
