#!/usr/bin/env python3
"""Runs the linters: all of them on new files, and clang-tidy also on the most changed older sources.

    tools/lint_new.py [--all] BASE CLANG-TIDY-COMMAND... -- COMPILER-FLAG...

A file is new if it was added after the checks were introduced. Python files get flake8, and mypy unless they are
tests. Shell scripts get shellcheck. C++ sources and headers, tests included, get clang-tidy if they changed since the
commit BASE. With --all, clang-tidy reads every new file and every source of the product.
Prints one PASS or FAIL line for each linter.
"""

import difflib
import hashlib
import os
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# The files of this commit predate the checks and are exempt from them, also after a move.
BASELINE = "efa68597a70b0d3ab9f1f667012a433ecd53e900"
PRODUCT = r"^(\./)?(core|protocol|rpc|volfiles|xlators|client|glusterfsd|glusterd|cli)/"
OLD_SOURCES_MAX = 12
STRING_OR_COMMENT = re.compile(r"""("(?:\\.|[^"\\\n])*"|'\\?.'|//.*NOLINT.*)|//.*""")


def output_of(*argv: str) -> str:
    return subprocess.run(argv, check=True, stdout=subprocess.PIPE, text=True).stdout


def origins(commit: str) -> dict[str, str]:
    """Maps each path that descends from a file of `commit` to the path that the file had there.

    Follows moves commit by commit, so a file that was moved and later rewritten keeps its origin.
    """
    first = {path: path for path in output_of("git", "ls-tree", "-r", "--name-only", commit).splitlines()}
    changes = ("--name-status", "--find-renames", "--diff-filter=AR")
    history = output_of("git", "log", "--reverse", "--topo-order", "--format=", *changes, f"{commit}..HEAD")
    known = dict(first)
    for line in filter(None, (history + output_of("git", "diff", *changes, "HEAD")).splitlines()):
        status, *paths = line.split("\t")
        if status == "A" or paths[0] not in known:
            known.pop(paths[-1], None)  # a new file may take the name of an old one
        else:
            known[paths[1]] = known[paths[0]]
    # The log does not show moves that were made in a merge commit.
    for line in output_of("git", "diff", "--name-status", "--find-renames", "--diff-filter=R", commit).splitlines():
        _, old, new = line.split("\t")
        known.setdefault(new, old)
    return known


def code_lines(text: str) -> list[str]:
    """Returns the lines of C++ text without indentation and without the comments that clang-tidy ignores."""
    return [line for line in map(str.strip, STRING_OR_COMMENT.sub(r"\1", text).splitlines()) if line]


def changed_code(base: str, paths: list[str]) -> dict[str, int]:
    """Counts the lines of code that each file has gained or lost since `base`. Leaves out files with none."""
    before = origins(base)
    touched = set(output_of("git", "diff", "--name-only", "--no-renames", base).splitlines())
    counts = {}
    for path in paths:
        if path in touched or path not in before:
            old = code_lines(output_of("git", "show", f"{base}:{before[path]}")) if path in before else []
            counts[path] = sum(1 for _ in difflib.unified_diff(old, code_lines(Path(path).read_text()), n=0))
    return {path: count for path, count in counts.items() if count}


def is_script(path: str, suffix: str, interpreter: str) -> bool:
    with open(path, "rb") as file:
        first_line = file.readline(200).decode(errors="replace")
    return path.endswith(suffix) or re.match(rf"#!.*\b{interpreter}\b", first_line) is not None


def report(what: str, has_passed: bool) -> bool:
    print("PASS" if has_passed else "FAIL", what, flush=True)
    return has_passed


def lint(command: list[str], files: list[str]) -> bool:
    if not files:
        return True
    return report(f"{command[0]} on {len(files)} new files", subprocess.run([*command, *files]).returncode == 0)


def stamp_for(files: list[str], words: list[str]) -> Path:
    """Returns the file that records a pass of clang-tidy on this code, including our headers that it uses."""
    digest = hashlib.sha256((" ".join(words) + Path(".clang-tidy").read_text()).encode())
    inputs = output_of("g++", "-std=c++2b", "-x", "c++", "-w", "-nostdinc", "-MM", "-MG", "-I.", *files).split()
    for name in sorted(set(filter(os.path.isfile, inputs))):
        digest.update("\n".join(code_lines(Path(name).read_text())).encode())
    return Path(output_of("ccache", "--get-config", "cache_dir").strip()) / "ashlar-lint" / digest.hexdigest()


def tidy_together(files: list[str], command: list[str], flags: list[str]) -> bool:
    """Checks the files of one directory as one unit, because their common headers take most of the time."""
    shown = "|".join([PRODUCT, *(re.escape(path) + "$" for path in files)])
    options = ["--config-file=.clang-tidy", "--checks=-bugprone-suspicious-include", f"--header-filter={shown}"]
    includes = [word for path in files for word in ("-include", path)]
    stamp = stamp_for(files, [*command, *options, *flags])
    if stamp.exists():
        return True
    with tempfile.NamedTemporaryFile(suffix=".cc") as empty:
        argv = [*command, *options, empty.name, "--", *flags, *includes]
        result = subprocess.run(argv, capture_output=True, text=True)
    if "[clang-diagnostic-error]" in result.stdout and len(files) > 1:
        # Files of different programs may define the same names.
        if not all([tidy_together([path], command, flags) for path in files]):
            return False
    elif result.returncode != 0:
        print(result.stdout + result.stderr, flush=True)
        return False
    stamp.parent.mkdir(parents=True, exist_ok=True)
    stamp.touch()
    return True


def tidy(what: str, files: list[str], command: list[str], flags: list[str]) -> bool:
    if not files:
        return True
    directories: dict[str, list[str]] = defaultdict(list)
    for path in sorted(files):
        directories[os.path.dirname(path)].append(path)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        outcomes = list(pool.map(lambda group: tidy_together(group, command, flags), directories.values()))
    return report(f"clang-tidy on {len(files)} {what}", all(outcomes))


def main() -> int:
    wants_all = sys.argv[1] == "--all"
    base, *words = sys.argv[2 if wants_all else 1:]
    command, flags = words[:words.index("--")], words[words.index("--") + 1:]
    if subprocess.run(["git", "cat-file", "-e", BASELINE], capture_output=True).returncode != 0:
        report("linters on new files: the clone lacks its history; run git fetch --unshallow", False)
        return 1
    listed = output_of("git", "ls-files", "--cached", "--others", "--exclude-standard").splitlines()
    files, old = list(filter(os.path.isfile, listed)), origins(BASELINE)
    new = [path for path in files if path not in old]
    python = [path for path in new if is_script(path, ".py", "python3")]
    new_cpp = [path for path in new if path.endswith((".cc", ".h"))]
    old_cpp = [path for path in files if path in old and path.endswith(".cc") and re.match(PRODUCT, path)]
    if not wants_all:
        changed = changed_code(base, new_cpp + old_cpp)
        new_cpp = [path for path in new_cpp if path in changed]
        old_cpp = sorted(changed.keys() & old_cpp, key=lambda path: (-changed[path], path))[:OLD_SOURCES_MAX]
    outcomes = [
        lint(["flake8"], python),
        lint(["mypy", "--strict", "--cache-dir=/dev/null"], [path for path in python if not path.startswith("tests/")]),
        lint(["shellcheck"], [path for path in new if is_script(path, ".sh", "(ba)?sh")]),
        tidy("new files", new_cpp, command, flags),
        tidy("older sources", old_cpp, command, flags),
    ]
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
