"""Tests of tools/lint_new.py."""

import contextlib
import io
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parent.parent / "tools"))
import lint_new  # noqa: E402
from lint_stamps import Linter  # noqa: E402


class NewFiles(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_GLOBAL": os.devnull}
        self.enterContext(mock.patch.dict(os.environ, environment, clear=True))
        subprocess.run(["git", "init", "-q"], check=True)
        self.base = self.commit({"a.cc": "// An old comment.\nint a;\n"})

    def commit(self, files):
        for name, text in files.items():
            Path(name).write_text(text)
        subprocess.run(["git", "add", "-A"], check=True)
        subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.org", "commit", "-qm", "x"], check=True)
        return lint_new.output_of("git", "rev-parse", "HEAD").strip()

    def test_a_file_that_was_moved_and_then_rewritten_is_old(self):
        os.rename("a.cc", "b.cc")
        self.commit({})
        self.commit({"b.cc": "void rewritten();\n", "a.cc": "void takes_the_old_name();\n"})
        self.assertEqual(lint_new.origins(self.base), {"b.cc": "a.cc"})

    def test_rewording_is_no_change_of_code(self):
        self.commit({"a.cc": "// A new comment.\nint a;  // Another one.\n", "b.h": "int b;\n"})
        self.assertEqual(list(lint_new.changed_code(self.base, ["a.cc", "b.h"])), ["b.h"])
        self.commit({"a.cc": "int a;  // NOLINT\n"})
        self.assertEqual(list(lint_new.changed_code(self.base, ["a.cc"])), ["a.cc"])

    def test_the_base_is_where_the_branch_left_main_or_else_the_parent(self):
        def git(*words):
            subprocess.run(["git", *words], check=True, capture_output=True)

        git("branch", "-M", "main")
        self.assertEqual(lint_new.choose_base(), self.base)
        fork = self.commit({"b.h": ""})
        self.assertEqual(lint_new.choose_base(), self.base)
        git("switch", "-c", "topic")
        parent = self.commit({"c.h": ""})
        self.commit({"d.h": ""})
        self.assertEqual(lint_new.choose_base(), fork)
        git("update-ref", "refs/remotes/origin/main", fork)
        git("branch", "-D", "main")
        self.assertEqual(lint_new.choose_base(), fork)
        git("update-ref", "refs/remotes/origin/main", "HEAD")
        self.assertEqual(lint_new.choose_base(), parent)

    def test_a_named_base_must_be_a_commit(self):
        self.commit({"b.h": ""})
        self.commit({"c.h": ""})
        os.environ["ASHLAR_LINT_BASE"] = "HEAD~2"
        self.assertEqual(lint_new.choose_base(), self.base)
        os.environ["ASHLAR_LINT_BASE"] = "none"
        self.assertRaisesRegex(ValueError, "ASHLAR_LINT_BASE=none", lint_new.choose_base)

    def test_clang_tidy_reports_new_files_only_and_notices_a_changed_header(self):
        def passes():
            with contextlib.redirect_stdout(io.StringIO()):
                return lint_new.ClangTidy(["clang-tidy-22"], ["-I."], ["new-a.cc", "new.h"]).check(["new-a.cc"])

        os.environ["CCACHE_DIR"] = os.path.abspath("cache")
        self.commit({".clang-tidy": "Checks: bugprone-reserved-identifier\nWarningsAsErrors: '*'\n",
                     "old.h": "int __old;\n", "new.h": "", "new-a.cc": '#include "new.h"\n#include "old.h"\n'})
        self.assertTrue(passes())
        self.commit({"new.h": "int __in_header;\n"})
        self.assertFalse(passes())
        self.commit({"new-a.cc": "int __in_source;\n"})
        self.assertFalse(passes())

    def files_read(self, method, has_passed=True, version="1"):
        """Checks two files with a linter that dislikes the word "bad", and returns the files that it was given."""
        os.environ["CCACHE_DIR"] = os.path.abspath("cache")
        Path("log").write_text("")
        with mock.patch("lint_stamps.version_of", return_value=version):
            linter = Linter(["sh", "-c", 'echo "$@" >log; ! grep -q bad "$@"', "sh"], ["settings"])
        self.assertEqual(method(linter, ["a.cc", "b.cc"]), has_passed)
        return Path("log").read_text().split()

    def test_a_pass_holds_for_one_content_version_and_configuration(self):
        both = ["a.cc", "b.cc"]
        for method, after_change in ((Linter.check_each, ["b.cc"]), (Linter.check_together, both)):
            self.commit({"b.cc": "", "settings": ""})
            self.assertEqual(self.files_read(method), both)
            self.assertEqual(self.files_read(method), [])
            self.assertEqual(self.files_read(method, version="2"), both)
            self.commit({"settings": "stricter"})
            self.assertEqual(self.files_read(method), both)
            self.commit({"b.cc": "bad"})
            for _ in range(2):
                self.assertEqual(self.files_read(method, has_passed=False), after_change)

    def test_gcc_notices_a_changed_header(self):
        os.environ["CCACHE_DIR"] = os.path.abspath("cache")
        os.mkdir("build")
        command = ["g++", "-fsyntax-only", "-xc++", "-c", os.devnull, "-include", "../a.cc"]
        self.commit({"a.cc": '#include "a.h"\nint a = b;\n', "a.h": "int b;\n"})
        self.assertTrue(lint_new.parses_with_gcc(command))
        self.commit({"a.h": ""})
        self.assertFalse(lint_new.parses_with_gcc(command))


if __name__ == "__main__":
    unittest.main()
