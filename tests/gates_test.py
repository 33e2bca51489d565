"""Tests of the checks themselves: tidy.py, links.py, unit.py, run.py, the table of pairs and tools/lint_new.py."""

import argparse
import contextlib
import io
import itertools
import os
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

import links
import run
import tidy
import unit
from lib.pairs import table

sys.path.append(str(Path(__file__).resolve().parent.parent / "tools"))
import lint_new  # noqa: E402


def problems(text, path="xlators/features/x/x.cc", allowed=None):
    return list(tidy.violations({path: text}, allowed or {}))


def function(head, lines):
    return head + " {\n" + "  if (x) {\n  }\n" * ((lines - 2) // 2) + "  y();\n" * (lines % 2) + "}\n"


class Tidy(unittest.TestCase):
    def test_measures_functions_with_nested_blocks_in_any_scope(self):
        for head, name in (("int f()", "f"), ("static const X& A::f(struct stat& s,\n  B b = {}) const", "A::f"),
                           ("template <class T>\nauto f(T t) -> T", "f"), ("A::A() : a_{1}, b_(2), c_{3}", "A::A")):
            for scope in ("namespace a::b {\n", "template <class T>\nclass A final : public B<T> {\n public:\n"):
                self.assertEqual(problems(scope + function(head, 70) + "};"), [])
                self.assertRegex(problems(scope + function(head, 71) + "};")[0], f": {name} has 71 lines")

    def test_ignores_braces_in_literals_and_long_tables(self):
        text = "void f() {\n  g('{', 1'000, \"{\", R\"(\"{)\");  // {\n}\nconst A all[] = {\n" + "  {f(1)},\n" * 80
        self.assertEqual(problems(text + "};"), [])

    def test_the_list_of_long_functions_only_shrinks(self):
        allowed = {"f": [80]}
        self.assertEqual(problems(function("int f()", 80), allowed=allowed), [])
        self.assertIn("limit is 80", problems(function("int f()", 81), allowed=allowed)[0])
        self.assertIn("limit is 70", problems(function("int f()", 80) + function("int f(A)", 72), allowed=allowed)[0])
        self.assertIn("remove it", problems(function("int f()", 70), allowed=allowed)[0])

    def test_finds_thread_locks_and_clocks(self):
        for line in ("std::mutex m;", "std::shared_mutex m;", "pthread_mutex_t m;", "std::thread t(f);",
                     "using Clock = std::chrono::steady_clock;"):
            self.assertEqual(len(problems(line)), 1, line)
        self.assertEqual(problems("Mutex m; std::lock_guard lock(m);  // not a std::mutex"), [])
        self.assertEqual(problems("std::mutex m;", "xlators/storage/posix/io/x.h"), [])
        self.assertEqual(len(problems("std::thread t;", "xlators/storage/posix/io/x.h")), 1)

    def test_finds_includes_across_layers(self):
        self.assertEqual(problems('#include "core/x.h"\n#include "xlators/features/x/y/z.h"'), [])
        for header in ("glusterd/x.h", "xlators/features/y/y.h"):
            self.assertEqual(len(problems(f'#include "{header}"')), 1)

    def test_keeps_the_order_of_glusterds_folders(self):
        def found(path, header):
            files = {"glusterd/README.md": "| `low/` | x |\n| `high/` | x |\n", path: f'#include "glusterd/{header}"\n'}
            return len(list(tidy.violations(files, {})))

        self.assertEqual(found("glusterd/high/x.cc", "low/y.h"), 0)
        self.assertEqual(found("glusterd/low/x.cc", "high/y.h"), 1)
        self.assertEqual(found("glusterd/low/x.cc", "glusterd.h"), 1)
        self.assertEqual(found("glusterd/unlisted/x.cc", "low/y.h"), 1)

    def test_finds_retired_words(self):
        for line in ("TenurePtr t;", "int start_patience_ms;", "// It mends this.", 'log("an errand");',
                     "SecondLook x;", "bool has_whole_writes_;", "RPCHurry h;"):
            self.assertIn("retired word", problems(line)[0])
        self.assertIn("retired word", problems("", "glusterd/file_mover.h")[0])
        self.assertEqual(problems('Remover recommended("ashlar.no-hurry");  // ashlar.census.count'), [])
        self.assertEqual(problems("Tenure t;", "tests/x.cc"), [])

    def test_finds_long_comments_and_dead_citations(self):
        self.assertEqual(problems("// " + "x" * 97 + '\n"//' + "x" * 100 + '"'), [])
        self.assertIn("column 101", problems("// " + "x" * 98)[0])
        self.assertIn("outside the repository", problems(os.path.join("spec", "wire.md"), "tools/x")[0])

    def test_the_number_of_keys_within_one_process_only_falls(self):
        files = {"protocol/x.h": 'a{"ashlar.wire"}, b{"ashlar.inner"};  // "ashlar.comment"',
                 tidy.EXTENSIONS_PAGE: "| `ashlar.wire` |"}
        self.assertEqual(list(tidy.check_process_keys(files, 1)), [])
        self.assertIn("the limit is 0", next(tidy.check_process_keys(files, 0)))
        self.assertIn("lower PROCESS_KEYS_MAX to 1", next(tidy.check_process_keys(files, 2)))

    def test_bounds_folders_and_the_overview(self):
        for folder, count, expected in (("cli", 40, 0), ("cli", 41, 1), ("core", 41, 0)):
            self.assertEqual(len(list(tidy.check_tree({f"{folder}/{n}.h": "" for n in range(count)}))), expected)
        for lines, expected in ((200, 0), (201, 1)):
            self.assertEqual(len(problems("\n" * lines, "ARCHITECTURE.md")), expected)


class Links(unittest.TestCase):
    FILES = {"docs/README.md": "# The `x` option: why?\n# Twice\n# Twice\n```\n# comment\n```\n",
             "rpc/tls/tls.h": "", "xlators/rpc/client/a.cc": ""}

    def broken(self, text, path="xlators/README.md"):
        return list(links.broken_references({**self.FILES, path: text}))

    def test_accepts_what_exists(self):
        self.assertEqual(self.broken(
            "# Top\n[a](../docs/README.md#the-x-option-why) [b](../docs/README.md#twice-1) [c](#top) [d](../rpc/)\n"
            "[e](https://example.org/x) `rpc/tls/*.h` `tls.h` `rpc/client` `/etc/x.h` `a[i](x)`\n```\n[f](g)\n```"), [])
        self.assertEqual(self.broken("// See docs/README.md#twice.", "rpc/x.cc"), [])

    def test_rejects_what_does_not(self):
        for text in ("[a](docs/README.md)", "[a](../docs/README.md#comment)", "[a](#none)", "[a]: none.md",
                     "`rpc/none`", "`./rpc/none --flag`", "`none.cc`", "`rpc/tls/tls.{h,cc}`"):
            self.assertEqual(len(self.broken(text)), 1, text)
        self.assertEqual(len(self.broken("// " + os.path.join("docs", "none.md"), "rpc/x.cc")), 1)


class UnitCounts(unittest.TestCase):
    PASS = "[ RUN      ] A.B\n[       OK ] A.B (1 ms)\n"

    def count(self, output, result="OK"):
        return unit.count({"result": result, "stdout": output})[:3]

    def skip(self, name, reason):
        return f"[ RUN      ] {name}\nx.cc:1: Skipped\n{reason}\n[  SKIPPED ] {name} (0 ms)\n[  SKIPPED ] {name}\n"

    def test_counts_passes_and_failures(self):
        self.assertEqual(self.count(self.PASS * 2), (2, 0, 0))
        self.assertEqual(self.count("done"), (1, 0, 0))
        self.assertEqual(self.count(self.PASS, "TIMEOUT"), (1, 1, 0))

    def test_an_unexpected_skip_fails(self):
        self.assertEqual(self.count(self.PASS + self.skip("A.C", "needs root")), (1, 1, 0))
        self.assertEqual(self.count(self.skip("A.C", "this host has no IPv6")), (0, 1, 0))
        self.assertEqual(self.count("needs root", "SKIP"), (0, 1, 0))
        self.assertEqual(self.count("OK (skipped=2)"), (0, 1, 0))
        self.assertEqual(self.count("[==========] Running 0 tests from 0 test suites."), (0, 1, 0))

    def test_an_expected_skip_is_no_pass(self):
        self.assertEqual(self.count(self.skip("SocketTest.C", "this host has no IPv6")), (0, 0, 1))


class Runner(unittest.TestCase):
    def outcomes(self, names, outcome_of):
        def run_isolated(_options, _path, names):
            return [{"name": names[0], "label": names[0], "outcome": outcome_of(names[0]), "text": "", "seconds": 0}]

        options = argparse.Namespace(jobs=2, quick=True, product="ashlar", retry=False)
        with mock.patch.multiple(run, run_isolated=run_isolated, must_run_alone=lambda _, names: names == ["alone"]):
            with contextlib.redirect_stdout(io.StringIO()):
                return list(run.run_all(options, [("x", [name]) for name in names]))

    def test_runs_two_at_a_time_and_marked_tests_afterwards(self):
        both = threading.Barrier(2, timeout=30)

        def meet(name):
            if name != "alone":
                both.wait()
            return "passed"

        self.assertEqual([record["name"] for record in self.outcomes(["alone", "a", "b"], meet)][2:], ["alone"])

    def test_an_unexpected_skip_fails(self):
        self.assertEqual(self.outcomes(["a"], lambda _: "skipped")[0]["outcome"], "failed")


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


class TableOfPairs(unittest.TestCase):
    def test_has_every_permitted_pair_and_no_row_with_an_inactive_feature(self):
        def pairs(rows):
            return {frozenset(pair) for row in rows for pair in itertools.combinations(
                [*enumerate(row.values()), *row.features], 2)}

        rows = table.table()
        self.assertEqual([row.name() for row in rows if not row.is_permitted()], [])
        plain = [table.Row(*values) for values in itertools.product(*table.DIMENSIONS)]
        possible = [row.adding(name) for row in plain for name in table.FEATURES]
        possible += [table.Row("replica3", "unsharded", "none", "distant-mount").adding(*names)
                     for names in itertools.combinations(table.FEATURES, 2)]
        self.assertEqual(pairs(filter(table.Row.is_permitted, possible)) - pairs(rows), set())

    def test_refuses_a_row_in_which_a_feature_would_do_nothing(self):
        for words in ("stripe,unsharded,none,bin,clones", "replica3,sharded,none,bin,write-delegations",
                      "disperse,unsharded,none,bin,relay", "replica3,unsharded,none,bin,trash",
                      "replica3,unsharded,none,snaps,write-delegations,provisioner"):
            self.assertRaisesRegex(AssertionError, "no effect", table.Row.parse, words)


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


if __name__ == "__main__":
    unittest.main()
