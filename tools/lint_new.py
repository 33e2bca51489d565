#!/usr/bin/env python3
"""Runs the linters on the new files, which are those that were added after the checks were introduced.

    tools/lint_new.py [--all] [--except=FOLDER/] CLANG-TIDY-COMMAND... -- COMPILER-FLAG...

Python files get flake8, and mypy unless they are tests. Shell scripts get shellcheck. C++ sources and headers, tests
included, get clang-tidy if their code changed since the base (see tools/lint), or with --all in any case. The C++
files in the folder that --except names are left out. If build/ was compiled with clang, GCC also checks the product's
sources that have changed since the base, because the packages are built with it. Prints one PASS or FAIL line for each
linter. clang-format checks the older C++ files too. No linter reads again what has passed (tools/lint_stamps.py).
"""

import functools
import hashlib
import itertools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lint_stamps
from lint_stamps import Linter

# The files of this commit predate the checks and are exempt from them, also after a move.
BASELINE = "efa68597a70b0d3ab9f1f667012a433ecd53e900"
# Precompiling these headers costs as much as it saves on about four runs of clang-tidy.
LIBRARY_HEADERS = ("bits/stdc++.h", "fmt/format.h", "fmt/ranges.h", "nlohmann/json.hpp", "gmock/gmock.h")
PRECOMPILE_RUNS_MIN = 6
GCC_WARNINGS = ("-Werror", "-Wall", "-Wextra", "-Wconversion", "-Wshadow", "-Wno-missing-field-initializers",
                "-Wno-subobject-linkage")
OWN_HEADER = re.compile(r'#include ".+\.h"')
STRING_OR_COMMENT = re.compile(r"""("(?:\\.|[^"\\\n])*"|'\\?.'|//.*NOLINT.*)|//.*""")


def output_of(*argv: str) -> str:
    return subprocess.run(argv, check=True, stdout=subprocess.PIPE, text=True).stdout


def git_answer(*words: str) -> str:
    """Returns the output of a git command, or an empty string if it fails."""
    result = subprocess.run(["git", *words], capture_output=True, text=True)
    return result.stdout.strip() if result.returncode == 0 else ""


def choose_base() -> str:
    """Returns the commit against which changes are found. It depends only on the history and on ASHLAR_LINT_BASE.

    Raises ValueError if that variable names no commit.
    """
    if named := os.environ.get("ASHLAR_LINT_BASE"):
        if base := git_answer("rev-parse", "--verify", f"{named}^{{commit}}"):
            return base
        raise ValueError(f"ASHLAR_LINT_BASE={named} is not a commit of this clone; fetch it, or unset the variable")
    head = git_answer("rev-parse", "HEAD")
    for main_branch in ("main", "origin/main"):
        if (base := git_answer("merge-base", "HEAD", main_branch)) not in ("", head):
            return base
    return git_answer("rev-parse", "--verify", "HEAD^") or head


def origins(commit: str) -> dict[str, str]:
    """Maps each path that descends from a file of `commit` to the path that the file had there.

    Follows moves commit by commit, so a file that was moved and later rewritten keeps its origin.
    """
    first = {path: path for path in output_of("git", "ls-tree", "-r", "--name-only", commit).splitlines()}
    moves = ("--name-status", "--find-renames", "-l0")  # by default, git gives up on a large difference
    changes = (*moves, "--diff-filter=AR")
    history = output_of("git", "log", "--reverse", "--topo-order", "--format=", *changes, f"{commit}..HEAD")
    known = dict(first)
    for line in filter(None, (history + output_of("git", "diff", *changes, "HEAD")).splitlines()):
        status, *paths = line.split("\t")
        if status == "A" or paths[0] not in known:
            known.pop(paths[-1], None)  # a new file may take the name of an old one
        else:
            known[paths[1]] = known[paths[0]]
    # The log does not show moves that were made in a merge commit.
    for line in output_of("git", "diff", *moves, "--diff-filter=R", commit).splitlines():
        _, old, new = line.split("\t")
        known.setdefault(new, old)
    return known


def code_lines(text: str) -> list[str]:
    """Returns the lines of C++ text without indentation and without the comments that clang-tidy ignores.

    The names of the included headers come first, without their folders, because moving a header changes no code.
    """
    lines = [line for line in map(str.strip, STRING_OR_COMMENT.sub(r"\1", text).splitlines()) if line]
    headers = sorted(os.path.basename(line) for line in lines if OWN_HEADER.fullmatch(line))
    return headers + [line for line in lines if not OWN_HEADER.fullmatch(line)]


def changed_code(base: str, paths: list[str]) -> list[str]:
    """Returns those of `paths` whose code differs from that at `base`."""
    before = origins(base)
    touched = set(output_of("git", "diff", "--name-only", "--no-renames", base).splitlines())

    def has_changed(path: str) -> bool:
        return code_lines(output_of("git", "show", f"{base}:{before[path]}")) != code_lines(Path(path).read_text())

    return [path for path in paths if path not in before or (path in touched and has_changed(path))]


def is_script(path: str, suffix: str, interpreter: str) -> bool:
    with open(path, "rb") as file:
        first_line = file.readline(200).decode(errors="replace")
    return path.endswith(suffix) or re.match(rf"#!.*\b{interpreter}\b", first_line) is not None


def report(what: str, has_passed: bool) -> bool:
    print("PASS" if has_passed else "FAIL", what, flush=True)
    return has_passed


def check_format_and_scripts(files: list[str], new: set[str]) -> list[bool]:
    def named(*endings: str) -> list[str]:
        return [path for path in files if path.endswith(endings)]

    all_python = [path for path in files if is_script(path, ".py", "python3")]
    python = [path for path in all_python if path in new]
    typed = [path for path in python if not path.startswith("tests/")]
    shell = [path for path in files if path in new and is_script(path, ".sh", "(ba)?sh")]
    clang_format = Linter(["clang-format-22", "--dry-run", "--Werror"], named("clang-format", ".clang-format-ignore"))
    flake8 = Linter(["flake8", "--config=.flake8"], [".flake8"])
    mypy = Linter(["mypy", "--strict", "--cache-dir=/dev/null"], ["mypy.ini", *all_python])
    shellcheck = Linter(["shellcheck"], named("shellcheckrc"))
    return [
        report("format (tools/lint --fix repairs it)", clang_format.check_each(named(".cc", ".h", ".inc"))),
        report(f"flake8 on {len(python)} new files", flake8.check_each(python)),
        report(f"mypy on {len(typed)} new files", mypy.check_together(typed)),
        report(f"shellcheck on {len(shell)} new files", shellcheck.check_together(shell)),
    ]


def code_digest(path: str) -> bytes:
    return hashlib.sha256("\n".join(code_lines(Path(path).read_text())).encode()).digest()


class ClangTidy:
    """Runs clang-tidy, and records in ccache's directory which files have passed, so that it reads them only once."""

    def __init__(self, command: list[str], flags: list[str], new_files: list[str]) -> None:
        self.command = [*command, "--config-file=.clang-tidy", "--checks=-bugprone-suspicious-include"]
        self.flags = flags
        # New files include older headers, whose findings do not count.
        self.header_filter = r"^(\./)?(" + "|".join(map(re.escape, new_files)) + ")$"
        version = lint_stamps.version_of(command[0])
        self.settings = " ".join([version, *self.command, *flags, Path(".clang-tidy").read_text()]).encode()
        self.code_digest = functools.cache(code_digest)
        self.stamps = lint_stamps.directory()

    def stamp_for(self, path: str) -> Path:
        """Returns the file that records a pass on this code, including our headers that it uses."""
        folders = [flag for flag in self.flags if flag.startswith("-I") and not flag.startswith("-I/")]
        if not path.startswith("csi/"):  # the code that protoc generates checks the version of the library's headers
            folders.append("-nostdinc")
        inputs = output_of("g++", "-std=c++23", "-x", "c++", "-w", "-MM", "-MG", *folders, path).split()
        code = b"".join(map(self.code_digest, sorted(set(filter(os.path.isfile, inputs)))))
        return self.stamps / hashlib.sha256(self.settings + path.encode() + code).hexdigest()

    def precompile(self, directory: str) -> None:
        """Precompiles the headers of the libraries into `directory`, and uses them from now on."""
        header, compiled = Path(directory, "libraries.h"), f"{directory}/libraries.pch"
        header.write_text("".join(f"#include <{name}>\n" for name in LIBRARY_HEADERS))
        compiler = self.command[0].replace("clang-tidy", "clang++")
        options = ("-w", "-fpch-instantiate-templates", "-xc++-header")
        output_of(compiler, *self.flags, *options, str(header), "-o", compiled)
        self.flags = [*self.flags, "-include-pch", compiled]

    def check_together(self, stamps: dict[str, Path]) -> bool:
        """Checks several files as one unit, because their common headers take most of the time."""
        includes = [word for path in stamps for word in ("-include", path)]
        with tempfile.NamedTemporaryFile(suffix=".cc") as empty:
            argv = [*self.command, f"--header-filter={self.header_filter}", empty.name, "--", *self.flags, *includes]
            result = subprocess.run(argv, capture_output=True, text=True)
        if "[clang-diagnostic-error]" in result.stdout and len(stamps) > 1:
            # Files of different programs may define the same names.
            files = list(stamps.items())
            return all([self.check_together(dict(half)) for half in (files[:len(files) // 2], files[len(files) // 2:])])
        if result.returncode != 0:
            print(result.stdout + result.stderr, flush=True)
            return False
        self.stamps.mkdir(parents=True, exist_ok=True)
        for stamp in stamps.values():
            stamp.touch()
        return True

    def check(self, files: list[str]) -> bool:
        if not files:
            return True
        directories: dict[str, dict[str, Path]] = defaultdict(dict)
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool, tempfile.TemporaryDirectory() as temporary:
            for path, stamp in zip(files, pool.map(self.stamp_for, files)):
                if not stamp.exists():
                    directories[os.path.dirname(path)][path] = stamp
            if len(directories) >= PRECOMPILE_RUNS_MIN:
                self.precompile(temporary)
            outcomes = list(pool.map(self.check_together, sorted(directories.values(), key=len, reverse=True)))
        return report(f"clang-tidy on {len(files)} new files", all(outcomes))


def parses_with_gcc(command: list[str]) -> bool:
    """Runs GCC in build/, unless the command has passed with the same sources and headers."""
    rule = subprocess.run([*command, "-M"], cwd="build", stdout=subprocess.PIPE, text=True)
    if rule.returncode != 0:
        return False
    inputs = [os.path.join("build", word) for word in shlex.split(rule.stdout.replace("\\\n", " "))[1:]]
    gcc = Linter(command, [])
    return gcc.run([], [gcc.stamp_for(inputs)], "build")


def check_with_gcc(base: str) -> bool:
    """Parses the changed sources with GCC and the flags of their units. A header stands for the source of its name."""
    listed = Path("build/compile_commands.json")
    entries = json.loads(listed.read_text()) if listed.exists() else []
    touched = output_of("git", "diff", "--name-only", "--diff-filter=d", base, "--", "*.cc", "*.h").splitlines()
    changed = {re.sub(r"\.h$", ".cc", path) for path in changed_code(base, touched)}
    commands = []
    for entry in entries:
        words = shlex.split(entry["command"])
        if "-include-pch" not in words or entry["output"].startswith("tests/"):
            continue
        unit = Path("build", entry["file"])
        # The paths are absolute, or else tools/build has made them relative to the checkout.
        names = re.findall(r"#include\s*<(.+)>", unit.read_text()) if "-unity" in unit.name else [str(unit)]
        sources = [os.path.relpath(name, "build") for name in names if os.path.relpath(name) in changed]
        flags = [word for word in words if word.startswith(("-I", "-isystem", "-D", "-std="))]
        if sources:
            commands.append([*flags, *GCC_WARNINGS, "-fsyntax-only", "-xc++", "-c", os.devnull,
                             *(word for source in sources for word in ("-include", source))])
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        outcomes = list(pool.map(parses_with_gcc, [["g++", *words] for words in commands]))
    return not commands or report(f"GCC on {len(commands)} changed units", all(outcomes))


def main() -> int:
    options = list(itertools.takewhile(lambda word: word.startswith("--"), sys.argv[1:]))
    words = sys.argv[1 + len(options):]
    wants_all = "--all" in options
    left_out = tuple(word.removeprefix("--except=") for word in options if word.startswith("--except="))
    command, flags = words[:words.index("--")], words[words.index("--") + 1:]
    if not git_answer("rev-parse", "--verify", f"{BASELINE}^{{commit}}"):
        report("linters on new files: the clone lacks its history; run git fetch --unshallow", False)
        return 1
    try:
        base = choose_base()
    except ValueError as error:
        report(f"linters on new files: {error}", False)
        return 1
    listed = output_of("git", "ls-files", "--cached", "--others", "--exclude-standard").splitlines()
    old = origins(BASELINE)
    new = sorted(path for path in listed if path not in old and os.path.isfile(path))
    cpp = [path for path in new if path.endswith((".cc", ".h")) and not path.startswith(left_out)]
    outcomes = [
        *check_format_and_scripts(sorted(filter(os.path.isfile, listed)), set(new)),
        ClangTidy(command, flags, cpp).check(cpp if wants_all else changed_code(base, cpp)),
        check_with_gcc(base),
    ]
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
