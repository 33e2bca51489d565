#!/usr/bin/env python3
"""Proves that the simulators bite: breaks translators, the core library and glusterd's pools on purpose, one place
at a time (tests/sim/mutants/*.patch), and demands that the simulator finds out.

    tests/sim/mutants.py BUILD-DIRECTORY [NAME...]      # all, or those named

A patch changes one source file, or several that are compiled as one unit. Only that is compiled,
with the command that the build directory uses for it, and linked with the module's other objects
into a module of its own, which the simulator loads in place of the sound one; for core, into a
library that is preloaded; for glusterd and for checksums, into a test program of its own. Sources
and build directory stay as they are.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
# Where a mutant must be caught, and within how many seeds. The patch may name another volume ahead of its change, as
# "volume: disperse3-disks", and another number of seeds on the next line, as "seeds: 60".
VOLUMES = {"replicate": ("replica3", 150), "distribute": ("distribute", 400), "disperse": ("disperse3", 400),
           "shard": ("shard", 150), "glusterd": ("pool", 60), "index": ("replica3+redundancy", 60),
           "delegations": ("replica3-read", 60), "core": ("distribute+durability", 60),
           "posix": ("capture", 60), "accounting": ("2x3-links-quota", 60), "changelog": ("distribute-journal", 60),
           "recycle": ("bin-replica3", 60), "georep": ("georep", 30)}
CLUSTER_SIM, POOL_SIM = "tests/sim/cluster_sim", "tests/sim/pool/pool_sim"
POSIX_TEST = "tests/unit/xlators/storage/posix/posix_test"
CORE = "core/libashlar-core.so"


def folder_of(patch):
    return re.search(r"^\+\+\+ b/(?:xlators/\w+/)?([^/]+)/", patch.read_text(), re.M).group(1)


def hunt_of(patch):
    """(volume, seeds) where it must be caught."""
    volume, seeds = VOLUMES[folder_of(patch)]
    named = re.match(r"volume: (\S+)", patch.read_text())
    counted = re.search(r"^seeds: (\d+)$", patch.read_text(), re.M)
    return (named.group(1) if named else volume), (int(counted.group(1)) if counted else seeds)


def compile_command(build, source):
    """(command, output, file) of what compiles it: the file may be one that includes several sources."""
    part = source.relative_to(ROOT).parts[0]
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = Path(entry["directory"]) / entry["file"]
        if not entry["output"].startswith(f"{part}/"):
            continue
        if file.resolve() == source or str(source) in included_by(file):
            return shlex.split(entry["command"]), entry["output"], file
    sys.exit(f"{source} is not compiled in {build}")


def included_by(file):
    """Of a file that meson made to compile several sources together."""
    if not re.search(r"-unity\d+\.cpp$", file.name):
        return []
    return [os.path.normpath(name) for name in re.findall(r"#include\s*<(.+)>", file.read_text())]


def link_command(build, module, own=None):
    """With the objects of the libraries in the folder `own` in place of those libraries. The default is the module's."""
    listed = subprocess.run(["ninja", "-C", build, "-t", "commands", module],
                            check=True, capture_output=True, text=True)
    words = shlex.split(listed.stdout.strip().splitlines()[-1])
    own = own or str(Path(module).parent)
    return [part for word in words
            for part in (objects_of(build, word) if word.startswith(own) and word.endswith(".a") else [word])]


def objects_of(build, library):
    entries = json.loads((build / "compile_commands.json").read_text())
    return [entry["output"] for entry in entries if entry["output"].startswith(f"{library}.p/")]


def build_mutant(build, patch, scratch):
    """Returns the directory to load modules from, a core library, or a test program."""
    names = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.M)
    for name in names:
        (scratch / name).parent.mkdir(parents=True, exist_ok=True)
        (scratch / name).write_bytes((ROOT / name).read_bytes())
    name = names[0]
    source, changed = ROOT / name, scratch / name
    subprocess.run(["patch", "-s", "-p1", "-d", scratch, "-i", patch], check=True)

    command, output, compiled = compile_command(build, source)
    others = included_by(compiled)
    copies = {str(ROOT / each): scratch / each for each in names}
    if len(names) > 1 and not copies.keys() <= set(others):
        sys.exit(f"{patch.name} changes sources that {build} does not compile as one unit")
    if others:
        changed = scratch / "mutant.cpp"
        paths = [copies.get(other, other) for other in others]
        changed.write_text("".join(f'#include "{path}"\n' for path in paths))
    built = scratch / "mutant.o"
    command[command.index("-c") + 1] = str(changed)
    command[command.index("-o") + 1] = str(built)
    command += ["-Wno-error", "-O1"]  # a mutant may leave something unused; -O1 compiles faster
    # The flags that write dependencies would overwrite the build directory's.
    command[command.index("-MF") + 1] = str(scratch / "mutant.d")
    subprocess.run(command, cwd=build, check=True)

    if folder_of(patch) == "glusterd":
        link = link_command(build, POOL_SIM)
        place = link.index("-o")
        link[place : place + 2] = ["-o", str(scratch / "pool_sim"), str(built)]  # before the libraries that have it, too
        subprocess.run(link, cwd=build, check=True)
        return scratch / "pool_sim"

    def link_copy(library, copy, own=None):
        copy.parent.mkdir(parents=True, exist_ok=True)
        link = [str(built) if word == output else word for word in link_command(build, library, own)]
        link[link.index("-o") + 1] = str(copy)
        subprocess.run(link, cwd=build, check=True)

    if folder_of(patch) == "core":
        link_copy(CORE, scratch / CORE)
        return scratch / CORE
    if hunt_of(patch)[0] == "checksum-tests":
        link_copy(POSIX_TEST, scratch / "posix_test", own="xlators/storage/posix")
        return scratch / "posix_test"
    category, folder = Path(name).parts[1:3]  # xlators/CATEGORY/FOLDER/..., at any depth
    link_copy(f"xlators/{category}/{folder}/{folder}.so", scratch / f"modules/{category}/{folder}.so")
    return scratch / "modules"


def simulation(build, mutant, volume, first, last):
    """The command that runs these seeds."""
    seeds = ["--seeds", f"{first}-{last}"]
    if volume == "pool":
        return [mutant or build / POOL_SIM, "--commands", "300", *seeds]
    if volume == "capture":
        return [build / "tests/sim/capture/capture_sim", "--gtest_fail_fast", *seeds]
    if volume == "georep":
        return [build / "tests/sim/georep/georep_sim", str(first), str(last)]
    if volume == "write-delegation-tests":  # for a fault that random histories do not show
        return [build / "tests/unit/xlators/performance/delegations/delegations_test",
                "--gtest_filter=WriteDelegationTest.*"]
    if volume == "checksum-tests":  # the simulators do not corrupt data silently
        return [mutant or build / POSIX_TEST, "--gtest_filter=ChecksumsTest.*"]
    return [build / CLUSTER_SIM, "--volume", volume, "--until-failure", *seeds]


def first_failure(build, mutant, volume, seeds):
    """The seed that catches it, or None."""
    is_program = volume in ("pool", "checksum-tests")
    environment = dict(os.environ, ASHLAR_XLATOR_PATH="" if is_program else str(mutant))
    if str(mutant).endswith(CORE):
        environment.update(ASHLAR_XLATOR_PATH="", LD_PRELOAD=str(mutant))
    if is_program:  # a mutant lies elsewhere than the libraries that it was linked with
        environment["LD_LIBRARY_PATH"] = ":".join(str(build / part) for part in ("core", "rpc", "volfiles"))
    step = 10
    for first in range(1, seeds + 1, step):
        command = simulation(build, mutant, volume, first, first + step - 1)
        try:
            run = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=600)
        except subprocess.TimeoutExpired:
            return f"{first} or later: it does not end"
        if run.returncode == 77:
            print(run.stdout.strip())
            sys.exit(77)
        if run.returncode not in (0, 1) and run.returncode >= 0:
            sys.exit(f"the simulator cannot run: {run.stderr.strip()}")
        if run.returncode != 0:
            found = re.search(r"seed (\d+)(?: failed|: )", run.stdout)
            return found.group(1) if found else f"{first} or later: it ended with {run.returncode}"
    return None


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    build = Path(sys.argv[1]).resolve()
    wanted = sys.argv[2:]
    patches = [p for p in sorted((HERE / "mutants").glob("*.patch"))
               if not wanted or p.stem in wanted]
    for volume, seeds in {hunt_of(p) for p in patches}:
        if seed := first_failure(build, "", volume, seeds):
            sys.exit(f"{volume}, seed {seed} fails without any mutant: that comes first")
    escaped = []
    for patch in patches:
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="ashlar-mutant-") as scratch:
            modules = build_mutant(build, patch, Path(scratch))
            volume, seeds = hunt_of(patch)
            seed = first_failure(build, modules, volume, seeds)
        verdict = f"caught by {volume}, seed {seed}" if seed else f"NOT caught in {seeds} seeds"
        print(f"{patch.stem}: {verdict} ({time.monotonic() - began:.0f} s)", flush=True)
        if not seed:
            escaped.append(patch.stem)
    print(f"{len(patches) - len(escaped)} mutants caught, {len(escaped)} not")
    sys.exit(1 if escaped or not patches else 0)


if __name__ == "__main__":
    main()
