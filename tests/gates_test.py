"""Tests of the checks themselves: tidy.py, links.py, unit.py, run.py and the table of pairs."""

import argparse
import contextlib
import io
import itertools
import os
import threading
import unittest
from unittest import mock

import links
import run
import tidy
import unit
from lib.pairs import table


def problems(text, path="xlators/features/x/x.cc", allowed=None):
    return list(tidy.violations({path: text}, allowed or {}, {}))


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

    def test_counts_the_methods_of_a_class_but_not_its_data_or_nested_classes(self):
        code = """template <class T>
            class A final : public B<T> {
             public:
              A() : a_{1}, b_(f()), c_{g(2)}, d_(3) {}
              bool operator==(const A&) const = default;
              template <class U = int>
              std::pair<int, U> f(int x = g()) const { return h(x); }
              void f(std::function<void(int)> each);
              struct Inner { void g(); };
              enum class E { x };
              std::function<int(int)> callback_;
              int n_ = size(), m_{size()};
            };"""
        self.assertEqual(dict(tidy.classes(code)), {"A": 4, "Inner": 1})

    def test_the_numbers_of_methods_of_large_classes_only_fall(self):
        def check(count, allowed):
            return "".join(tidy.check_classes({"a.h": "class A {" + "void f();" * count + "};"}, allowed))

        self.assertEqual(check(100, {}) + check(110, {"a.h: A": 110}), "")
        self.assertIn("the limit is 100", check(101, {}))
        self.assertIn("the limit is 110", check(111, {"a.h: A": 110}))
        self.assertIn("to 109", check(109, {"a.h: A": 110}))
        self.assertIn("remove a.h: A", check(100, {"a.h: A": 110}))

    def test_finds_thread_locks_and_clocks(self):
        for line in ("std::mutex m;", "std::shared_mutex m;", "pthread_mutex_t m;", "std::thread t(f);",
                     "using Clock = std::chrono::steady_clock;"):
            self.assertEqual(len(problems(line)), 1, line)
        self.assertEqual(problems("Mutex m; std::lock_guard lock(m);  // not a std::mutex"), [])
        self.assertEqual(problems("std::mutex m;", "xlators/storage/posix/io/x.h"), [])
        self.assertEqual(len(problems("std::thread t;", "xlators/storage/posix/io/x.h")), 1)

    def test_finds_system_calls_for_xattrs(self):
        for line in ("::getxattr(p, n, v, 1);", "x = fsetxattr(fd, n, v, 1, 0);", "if (listxattr(p, v, 1)) {}",
                     "auto f = &::lremovexattr;", "syscall(SYS_fgetxattr, fd);", "syscall(getxattrat_number, fd);"):
            self.assertEqual(len(problems(line)), 1, line)
        self.assertEqual(problems("Result<Void> getxattr(int); file.getxattr(n); auto f = &Ops::getxattr;"), [])
        self.assertEqual(problems("::getxattr(p, n, v, 1);", "core/storage/brick_xattrs.cc"), [])

    def test_finds_includes_across_layers(self):
        self.assertEqual(problems('#include "core/x.h"\n#include "xlators/features/x/y/z.h"'), [])
        for header in ("glusterd/x.h", "xlators/features/y/y.h"):
            self.assertEqual(len(problems(f'#include "{header}"')), 1)

    def test_keeps_the_order_of_glusterds_folders(self):
        def found(path, header):
            files = {"glusterd/README.md": "| `low/` | x |\n| `high/` | x |\n", path: f'#include "glusterd/{header}"\n'}
            return len(list(tidy.violations(files, {}, {})))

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
                 "protocol/keys/x.inc": 'ASHLAR_KEY(x, b, "ashlar.inner", flag, process, neutral)\n'
                                        'ASHLAR_KEY(x, c, "ashlar.sent", flag, request, neutral)',
                 tidy.EXTENSIONS_PAGE: "| `ashlar.wire` |"}
        self.assertEqual(list(tidy.check_process_keys(files, 1)), [])
        self.assertIn("the limit is 0", next(tidy.check_process_keys(files, 0)))
        self.assertIn("lower PROCESS_KEYS_MAX to 1", next(tidy.check_process_keys(files, 2)))

    def test_bounds_folders_and_the_overview(self):
        for folder, count, expected in (("cli", 40, 0), ("cli", 41, 1), ("core", 41, 1)):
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

    def test_the_installed_manual_does_not_link_to_the_design_notes(self):
        note = "docs/internals/note.md"
        for path, link, expected in (("NEWS.md", note, 1), ("docs/guide/a.md", "../internals/note.md", 1),
                                     ("ARCHITECTURE.md", note, 0)):
            self.assertEqual(len(list(links.broken_references({note: "", path: f"[a]({link})"}))), expected, path)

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


if __name__ == "__main__":
    unittest.main()
