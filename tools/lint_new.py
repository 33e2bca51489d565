#!/usr/bin/env python3
"""Runs the linters on the files that were added after the checks were introduced.

    tools/lint_new.py BASE CLANG-TIDY-COMMAND... -- COMPILER-FLAG...

Python files get flake8, and mypy unless they are tests. Shell scripts get shellcheck. C++ sources, tests
included, get clang-tidy if they changed since the commit BASE. Prints one PASS or FAIL line for each linter.
"""

import hashlib
import os
import re
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# The files of this commit predate the checks and are exempt from them, also after a move.
BASELINE = "efa68597a70b0d3ab9f1f667012a433ecd53e900"
PRODUCT_HEADERS = r"^(\./)?(core|protocol|rpc|volfiles|xlators|client|glusterfsd|glusterd|cli)/"


def output_of(*argv: str) -> str:
    return subprocess.run(argv, check=True, stdout=subprocess.PIPE, text=True).stdout


def changed_files(commit: str, kinds: str) -> list[str]:
    return output_of("git", "diff", "--name-only", "--find-renames", f"--diff-filter={kinds}", commit).splitlines()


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


def tidy_together(sources: list[str], command: list[str], flags: list[str]) -> bool:
    """Checks the sources of one directory as one unit, because their common headers take most of the time.

    A pass is remembered beside ccache's objects, by the content of the sources and of our headers.
    """
    includes = [word for source in sources[1:] for word in ("-include", source)]
    argv = [*command, "--checks=-bugprone-suspicious-include", sources[0], "--", *flags, *includes]
    digest = hashlib.sha256(" ".join(argv).encode())
    inputs = output_of("g++", "-std=c++2b", "-MM", "-MG", "-I.", *sources).split()
    for name in sorted({".clang-tidy", *filter(os.path.isfile, inputs)}):
        digest.update(Path(name).read_bytes())
    stamp = Path(output_of("ccache", "--get-config", "cache_dir").strip()) / "ashlar-lint" / digest.hexdigest()
    if stamp.exists():
        return True
    result = subprocess.run(argv, capture_output=True, text=True)
    if result.returncode != 0:
        print(result.stdout + result.stderr, flush=True)
        return False
    stamp.parent.mkdir(parents=True, exist_ok=True)
    stamp.touch()
    return True


def tidy(new: list[str], changed: set[str], command: list[str], flags: list[str]) -> bool:
    directories: dict[str, list[str]] = defaultdict(list)
    for path in new:
        if path.endswith(".cc") and path in changed:
            directories[os.path.dirname(path)].append(path)
    if not directories:
        return True

    def check(sources: list[str]) -> bool:
        headers = [path for path in new if path.startswith("tests/") and path.endswith(".h")]
        shown = "|".join([PRODUCT_HEADERS, *(re.escape(path) + "$" for path in sources + headers)])
        return tidy_together(sources, [*command, f"--header-filter={shown}"], flags)

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        outcomes = list(pool.map(check, directories.values()))
    return report(f"clang-tidy on {sum(map(len, directories.values()))} new sources", all(outcomes))


def main() -> int:
    base, *words = sys.argv[1:]
    if subprocess.run(["git", "cat-file", "-e", BASELINE], capture_output=True).returncode != 0:
        report("linters on new files: the clone lacks its history; run git fetch --unshallow", False)
        return 1
    new = [path for path in changed_files(BASELINE, "A") if os.path.isfile(path)]
    python = [path for path in new if is_script(path, ".py", "python3")]
    split = words.index("--")
    outcomes = [
        lint(["flake8"], python),
        lint(["mypy", "--strict", "--cache-dir=/dev/null"], [path for path in python if not path.startswith("tests/")]),
        lint(["shellcheck"], [path for path in new if is_script(path, ".sh", "(ba)?sh")]),
        tidy(new, set(changed_files(base, "d")), words[:split], words[split + 1:]),
    ]
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
