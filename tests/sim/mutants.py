#!/usr/bin/env python3
"""Proves that the simulators find faults: breaks translators, the core library and glusterd's pools on purpose, one
fault at a time (tests/sim/mutants/*.patch), and demands that a simulator finds it.

    tests/sim/mutants.py BUILD-DIRECTORY [NAME...]      # all, or those named

The changed code is compiled with the commands of the build directory. It is linked into modules of its own, which the
simulator loads in place of the sound ones; for core and rpc, into a library that is preloaded; for glusterd, checksums
and the volume check, into a test program of its own. Sources and build directory stay as they are.

The first attempt compiles only the patched sources, links them ahead of their units, and searches briefly. A call that
the compiler has inlined escapes such a mutant. The second attempt therefore compiles the whole units, and only that
attempt can report a survivor. A patch of a header begins with the second attempt.

By default, 2,000 drawn histories of the cluster simulator must find the fault. Lines ahead of the change can narrow the
search: "volume: NAME" names a configuration or one of the PROGRAMS, and "seeds: N" gives another number of histories.
The search begins with the seed that last caught the mutant on this machine, and with that of a line "seed: N".
"""

import functools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from campaign import PROGRAM as CLUSTER_SIM, histories

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
POOL_SIM = "tests/sim/pool/pool_sim"
POSIX_TEST = "tests/unit/posix_test"
REDUNDANT_SETS_TEST = "tests/unit/xlators/cluster/replicate/redundant_sets_test"
VOLUMES_TEST = "tests/unit/volumes_test"
PRELOADED = ("core/libashlar-core.so", "rpc/libashlar-rpc.so")
# The simulator's own program contains this code.
IN_CLUSTER_SIM = ("client/check/", "protocol/recovery/dead_brick.h", "protocol/recovery/unknown_brick.h",
                  "xlators/mount/front/")
STORED_SEEDS = Path("/var/tmp/ashlar-checks/mutant-seeds")
FIRST_ATTEMPT_SEEDS = 100  # these take about as long as the compilation of a large unit
# The other programs that find faults, with their arguments for one seed.
PROGRAMS = {
    "pool": (POOL_SIM, "--commands 300 --seeds {0}-{0}"),
    "capture": ("tests/sim/capture/capture_sim", "--gtest_fail_fast --seeds {0}-{0}"),
    "georep": ("tests/sim/georep/georep_sim", "{0} {0}"),
    "bin-sweep": (CLUSTER_SIM, "--volume distribute2,bin,caches,read,defaults "
                  "--sweep 'mkdir d,create d/c,unlink d/c,create d/a,link d/a d/b:unlink d/b:client'"),
    "crash-sweep": (CLUSTER_SIM, "--volume distribute2,caches,read,defaults --sweep 'mkdir d:mknod d/a:crash'"),
    "names-sweep": (CLUSTER_SIM, "--volume disperse3,caches,read,defaults "
                    "--sweep 'mkdir d,create d/a,create d/b:rename d/a d/b:client'"),
    "trash-sweep": (CLUSTER_SIM, "--volume replica3,trash,caches,read,defaults "
                    "--sweep 'mkdir d,create d/a:unlink d/a:client'"),
    # For a fault that random histories do not show.
    "own-damage-tests": (REDUNDANT_SETS_TEST, "--gtest_filter=*.ABrickLists*"),
    "unnoticed-error-tests": (REDUNDANT_SETS_TEST, "--gtest_filter=*.AReadDoesNotReturn*"),
    "intact-fragment-tests": ("tests/unit/layouts_test", "--gtest_filter=WholeFragmentsTest.*"),
    "write-delegation-tests": (VOLUMES_TEST, "--gtest_filter=WriteDelegationTest.*"),
    "rename-tests": (VOLUMES_TEST, "--gtest_fail_fast logged_rename_test.cc name_locks_test.cc outdated_graph_test.cc "
                                   "full_disks_test.cc atomic_names_test.cc name_doubt_test.cc"),
    "shared-sync-tests": (VOLUMES_TEST, "--gtest_filter=*SharedSyncsTest.*"),
    "commit-tests": (VOLUMES_TEST, "--gtest_filter=*ACommitStays*"),
    "known-answer-tests": (VOLUMES_TEST, "--gtest_filter=KnownAnswersTest.*"),
    "write-behind-tests": ("tests/unit/xlators_test", "--gtest_filter=WriteBehindTest.*"),
    "lead-tests": ("tests/unit/layouts_test", "--gtest_filter=LeadTest.*"),
    "truncation-tests": ("tests/unit/layouts_test", "--gtest_filter=InterruptedTruncation.*"),
    "volume-lock-tests": (VOLUMES_TEST, "--gtest_fail_fast shared_reads_test.cc first_lock_test.cc delegation_test.cc "
                                        "set_locks_test.cc"),
    "outcome-tests": ("tests/unit/replicate_test", "--gtest_filter=InterruptedChange.*"),
    "migration-tests": ("tests/unit/distribute_test", "--gtest_filter=ReplicatedSource.*"),
    "stray-write-tests": ("tests/unit/distribute_test", "--gtest_filter=StrayWrites.*"),
    "write-group-tests": ("tests/unit/replicate_test", "--gtest_filter=WriteGroupsTest.*"),
    "append-tests": ("tests/unit/distribute_test", "--gtest_filter=ApplyOnce.*"),
    "heal-cost-tests": ("tests/unit/replicate_test", "--gtest_fail_fast sparse_heal_test.cc small_heal_test.cc"),
    "lost-lock-tests": ("tests/unit/distribute_test", "--gtest_filter=LostLocks.AHealer*"),
    # The simulators do not corrupt data silently.
    "checksum-tests": (POSIX_TEST, "--gtest_filter=ChecksumsTest.*"),
}


def hunt_of(patch):
    """(volume or None, seeds) in which it must be caught."""
    named = re.search(r"^volume: (\S+)$", patch.read_text(), re.M)
    counted = re.search(r"^seeds: (\d+)$", patch.read_text(), re.M)
    volume = named.group(1) if named else None
    if volume in PROGRAMS and "{0}" not in PROGRAMS[volume][1]:
        return volume, 1  # the program takes no seed
    return volume, (int(counted.group(1)) if counted else 2000)


def known_seeds(patch):
    """The seeds that have caught the mutant before."""
    texts = [path.read_text() for path in (STORED_SEEDS / patch.stem, patch) if path.exists()]
    return list(dict.fromkeys(int(seed) for text in texts for seed in re.findall(r"^seed: (\d+)$", text, re.M)))


def patched_files(patch):
    return re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.M)


def ninja(build, *words):
    return subprocess.run(["ninja", "-C", build, "-t", *words], check=True, capture_output=True, text=True).stdout


@functools.cache
def compile_commands(build):
    return {entry["output"]: entry for entry in json.loads((build / "compile_commands.json").read_text())}


@functools.cache
def inputs_of_objects(build):
    """The sources and headers of each object that has been built."""
    blocks = (block.splitlines() for block in ninja(build, "deps").split("\n\n") if block.strip())
    return {lines[0].split(":")[0]: {os.path.normpath(build / line.strip()) for line in lines[1:]} for lines in blocks}


@functools.cache
def link_command(build, target):
    return shlex.split(ninja(build, "commands", "-s", target).strip().splitlines()[-1])


def objects_of(build, word):
    """The objects that a word of a link command stands for."""
    if word.endswith(".a"):
        return [output for output in compile_commands(build) if output.startswith(f"{word}.p/")]
    return [word] if word.endswith(".o") else []


def compile_mutant(build, output, scratch, names, is_partial):
    """Compiles one object from the copies in `scratch`, and returns its path. A partial object has only these copies."""
    entry = compile_commands(build)[output]
    file = Path(os.path.normpath(build / entry["file"]))
    is_unity = re.search(r"-unity\d+\.cpp$", file.name)
    included = re.findall(r"#include\s*<(.+)>", file.read_text()) if is_unity else [file]
    sources = [os.path.normpath(ROOT / name) for name in included]
    copies = {str(ROOT / name): scratch / name for name in names}
    sources = [source for source in sources if source in copies or not is_partial]
    unit = scratch / (output.replace("/", "-") + ".cpp")
    unit.write_text("".join(f'#include "{copies.get(source, source)}"\n' for source in sources))
    command = shlex.split(entry["command"])
    command[command.index("-c") + 1] = str(unit)
    command[command.index("-o") + 1] = f"{unit}.o"
    # The flags that write dependencies would overwrite the build directory's.
    command[command.index("-MF") + 1] = f"{unit}.d"
    # A mutant may leave something unused.
    subprocess.run([*command, "-iquote", scratch, "-w"], cwd=build, check=True, capture_output=is_partial,
                   env=dict(os.environ, CCACHE_DISABLE="1"))
    return f"{unit}.o"


def build_mutant(build, patch, scratch, is_partial=False, is_patched=True):
    """Builds what the patch changes below `scratch`, and returns the environment in which programs use it."""
    names = patched_files(patch)
    for name in names:
        (scratch / name).parent.mkdir(parents=True, exist_ok=True)
        (scratch / name).write_bytes((ROOT / name).read_bytes())
    if is_patched:
        subprocess.run(["patch", "-s", "-p1", "-d", scratch, "-i", patch], check=True)
    changed = {str(ROOT / name) for name in names}
    affected = {output for output, inputs in inputs_of_objects(build).items() if inputs & changed}
    volume = hunt_of(patch)[0]
    targets = ([PROGRAMS[volume][0]] if volume in ("pool", "checksum-tests")
               else [CLUSTER_SIM] if names[0].startswith(IN_CLUSTER_SIM)
               else [*PRELOADED, *re.findall(r"^(xlators/[\w/-]+\.so):", ninja(build, "targets", "all"), re.M)])
    mutated = functools.cache(lambda output: compile_mutant(build, output, scratch, names, is_partial))
    linked = []
    for target in filter(lambda one: (build / one).exists(), targets):
        words = link_command(build, target)
        if not affected.intersection(output for word in words for output in objects_of(build, word)):
            continue
        # xlators/CATEGORY/FOLDER/NAME.so is loaded as CATEGORY/NAME.so.
        copy = scratch / "built" / re.sub(r"^(xlators/[\w-]+)/[\w-]+/", r"\1/", target)
        copy.parent.mkdir(parents=True, exist_ok=True)
        link = []
        for word in words:
            objects = objects_of(build, word)
            parts = [word]
            if affected.intersection(objects):
                parts = [mutated(one) if one in affected else one for one in objects]
                parts += objects if is_partial else []  # the linker takes the first definition of a symbol
            link += [part for part in dict.fromkeys(parts) if not (part.endswith(".o") and part in link)]
        link[link.index("-o") + 1] = str(copy)
        link += ["-Wl,--allow-multiple-definition"] if is_partial else []
        subprocess.run(link, cwd=build, check=True, capture_output=is_partial)
        linked.append(target)
    if not linked:
        sys.exit(f"{patch.name} changes nothing that {build} has built")
    return dict(os.environ, ASHLAR_XLATOR_PATH=str(scratch / "built/xlators"),
                LD_PRELOAD=":".join(str(scratch / "built" / one) for one in PRELOADED if one in linked),
                LD_LIBRARY_PATH=":".join(str(build / part) for part in ("core", "rpc", "volfiles")))


def hunt_with_program(build, scratch, environment, volume, seeds):
    program, arguments = PROGRAMS[volume]
    mutant = scratch / "built" / program
    for seed in seeds:
        words = shlex.split(arguments.format(seed))
        command = [mutant if mutant.exists() else build / program, *words]
        if subprocess.run(command, env=environment, capture_output=True, timeout=3600).returncode == 0:
            continue
        if subprocess.run([build / program, *words], capture_output=True, timeout=3600).returncode != 0:
            sys.exit(f"{program} fails at seed {seed} without any mutant: that comes first")
        return seed, f"{volume}, seed {seed}"
    return None


def hunt_with_histories(build, scratch, environment, volume, seeds):
    """A history counts only if it passes without the mutant."""
    chosen = ["--volume", volume] if volume else []
    program = [build / CLUSTER_SIM, *chosen]
    relinked = scratch / "built" / CLUSTER_SIM
    mutant = [relinked, *chosen] if relinked.exists() else program
    first = seeds.start
    while first in seeds:
        *_, last = histories([*mutant, "--until-failure", "--seeds", f"{first}-{seeds[-1]}"], environment)
        if last["problem"]:
            sound, = histories([*program, "--seeds", str(last["seed"])])
            if not sound["problem"]:
                return last["seed"], f"{last['volume']}, seed {last['seed']}: {last['problem'].splitlines()[0][:100]}"
        first = last["seed"] + 1
    return None


def attempt(build, patch, searches, **how):
    """Builds the mutant and tries each range of seeds. Returns the seed that catches it and a description, or None."""
    volume = hunt_of(patch)[0]
    hunt = hunt_with_program if volume in PROGRAMS else hunt_with_histories
    with tempfile.TemporaryDirectory(prefix="ashlar-mutant-") as scratch:
        environment = build_mutant(build, patch, Path(scratch), **how)
        return next(filter(None, (hunt(build, Path(scratch), environment, volume, seeds) for seeds in searches)), None)


def catch(build, patch):
    """Makes both attempts if necessary, and returns the result of the last."""
    seeds = range(1, hunt_of(patch)[1] + 1)
    known = [range(seed, seed + 1) for seed in known_seeds(patch) if len(seeds) > 1]
    if all(name.endswith(".cc") for name in patched_files(patch)):
        try:
            caught = attempt(build, patch, [*known, seeds[:FIRST_ATTEMPT_SEEDS]], is_partial=True)
            # A source that is linked twice has its static variables twice, which alone could cause a failure.
            if caught and not attempt(build, patch, [range(caught[0], caught[0] + 1)], is_partial=True, is_patched=False):
                return caught
            reason = "fail even without the patch" if caught else "show no fault"
        except subprocess.CalledProcessError:
            reason = "do not build"
        print(f"{patch.stem}: its sources alone {reason}; compiling their whole units", flush=True)
    return attempt(build, patch, [*known, seeds])


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    build = Path(sys.argv[1]).resolve()
    patches = [HERE / "mutants" / f"{name}.patch" for name in sys.argv[2:]] or sorted((HERE / "mutants").glob("*.patch"))
    escaped = []
    for patch in patches:
        began = time.monotonic()
        if caught := catch(build, patch):
            STORED_SEEDS.mkdir(parents=True, exist_ok=True)
            (STORED_SEEDS / patch.stem).write_text(f"seed: {caught[0]}\n")
        verdict = f"caught by {caught[1]}" if caught else f"NOT caught in {hunt_of(patch)[1]} seeds"
        print(f"{patch.stem}: {verdict} ({time.monotonic() - began:.0f} s)", flush=True)
        if not caught:
            escaped.append(patch.stem)
    print(f"{len(patches) - len(escaped)} mutants caught, {len(escaped)} not")
    sys.exit(1 if escaped or not patches else 0)


if __name__ == "__main__":
    main()
