#!/usr/bin/env python3
"""Precompiles a header with the command that Meson uses for an ordinary source file.

    compile.py PROBE HEADER OUTPUT DEPFILE [FLAG...]

Runs in the build directory, and reads the command for the source file PROBE from compile_commands.json.
GCC rejects a precompiled header whose flags differ, and the flags that Meson adds depend on its version.

GCC never writes the same precompiled header twice. OUTPUT.sum therefore identifies the inputs, and ccache
hashes that file instead (CCACHE_PCH_EXTSUM in tools/ccache-settings).
"""

import hashlib
import json
import shlex
import subprocess
import sys
from pathlib import Path

# Options that name the input or an output of one compilation. Each is followed by a file name.
FILE_OPTIONS = ("-MQ", "-MF", "-o", "-c")


def command_for(source: Path) -> list[str]:
    """Returns the compiler and its flags for `source`, without the names of input and output files."""
    for entry in json.loads(Path("compile_commands.json").read_text()):
        if Path(entry["file"]).resolve() == source.resolve():
            words = shlex.split(entry["command"])
            return [word for before, word in zip(["", *words], words)
                    if word not in FILE_OPTIONS and before not in FILE_OPTIONS]
    sys.exit(f"compile_commands.json has no command for {source}; run meson setup --reconfigure")


def checksum(command: list[str], depfile: Path) -> str:
    """Hashes the compiler's version, the flags and the content of every header that was read."""
    digest = hashlib.sha256(subprocess.run([*command, "--version"], check=True, capture_output=True).stdout)
    # Include paths differ between checkouts, and warnings do not change the result.
    digest.update(" ".join(word for word in command if not word.startswith(("-I", "-W"))).encode())
    for name in shlex.split(depfile.read_text().replace("\\\n", " "))[1:]:
        digest.update(Path(name).read_bytes())
    return digest.hexdigest()


def main() -> int:
    probe, header, output, depfile, *flags = sys.argv[1:]
    command = [*command_for(Path(probe)), *flags]
    # clang's header names its inputs by absolute paths, so that of another checkout is of no use.
    if "-fpch-instantiate-templates" in flags:
        command = [word for word in command if Path(word).name != "ccache"]
    files = ["-MQ", output, "-MF", depfile, "-o", output, "-x", "c++-header", "-c", header]
    status = subprocess.run([*command, *files]).returncode
    if status == 0:
        Path(output + ".sum").write_text(checksum(command, Path(depfile)) + "\n")
    return status


if __name__ == "__main__":
    sys.exit(main())
