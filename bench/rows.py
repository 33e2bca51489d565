"""The rows of the comparison: groups of steps, each of which yields rows."""

import json
import os
from dataclasses import dataclass
from pathlib import Path

from contenders import cpu_s, resident_mib
from lib.shell import run


@dataclass(frozen=True)
class Sizes:
    """How much work one round is.

    small_1, small_8   small files for one thread, for eight threads
    large_mib          size of the large file
    fio_s              time limit of each random read or write
    memory_files       files that the client has seen when its memory is looked at
    heal_files         small files that are healed
    heal_mib           size of the large file that is healed
    moved_files        files of the volume that grows and shrinks
    growth_files       files of /usr/share whose names are on the volumes of the growth rows
    tree_entries       files, directories and links of the source tree
    application_scale  factor for the sizes in applications.py; the targets for round trips hold for 1
    shard_mib          size of a shard of the disk images
    """

    rounds: int
    small_1: int
    small_8: int
    large_mib: int
    fio_s: int
    memory_files: int
    heal_files: int
    heal_mib: int
    moved_files: int
    growth_files: int
    tree_entries: int
    application_scale: float = 1
    shard_mib: int = 64


SIZES = {
    "full": Sizes(rounds=5, small_1=4000, small_8=8000, large_mib=1024, fio_s=4, memory_files=100_000,
                  heal_files=10_000, heal_mib=4096, moved_files=50_000, growth_files=100_000, tree_entries=1400),
    "quick": Sizes(rounds=3, small_1=800, small_8=1600, large_mib=256, fio_s=1, memory_files=5_000,
                   heal_files=1_000, heal_mib=256, moved_files=3_000, growth_files=20_000, tree_entries=700),
    "smoke": Sizes(rounds=1, small_1=40, small_8=80, large_mib=8, fio_s=1, memory_files=200,
                   heal_files=20, heal_mib=4, moved_files=60, growth_files=100, tree_entries=20,
                   application_scale=0.08, shard_mib=4),
}

FILE_BYTES = 4096


@dataclass(frozen=True)
class Row:
    """One line of the table. `unit` ends in /s or /RT where more is better; for others less is better.

    at_least, at_most  the limits that `tools/bench --costs` checks
    """

    name: str
    unit: str
    at_least: float | None = None
    at_most: float | None = None

    def permits(self, value):
        return (self.at_least is None or value >= self.at_least) and (self.at_most is None or value <= self.at_most)

    @property
    def more_is_better(self):
        return self.unit.endswith(("/s", "/RT"))


@dataclass
class Sample:
    """One measurement of one contender.

    value      in the row's unit
    cpu_us     CPU time of the contender's processes of a role for one operation (a MiB, in MiB/s rows)
    """

    value: float
    cpu_us: dict
    detail: dict


def watched(contender, work):
    """Runs `work`, which returns (value, operations, detail), and makes it a Sample."""
    roles = contender.pids()

    def used_s():
        return {role: sum(map(cpu_s, pids)) for role, pids in roles.items()}

    before = used_s()
    value, operations, detail = work()
    used = {role: 1e6 * (after - before[role]) / operations for role, after in used_s().items()}
    return Sample(value, used, detail)


def forget_file_data(contender, options):
    """The contender's client starts anew, and the file system below all bricks drops its data.

    What the loop device's image has in the page cache stays: for all contenders alike.
    """
    contender.remount()
    os.sync()
    for path in Path(options.store).rglob("large"):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


# -- small files ----------------------------------------------------------------------------------


class SmallFiles:
    """Small files, one folder for each thread; or empty folders."""

    # (row, phase of smallfile, with a cold client, the others build on it)
    _FILE_STEPS = [
        ("create+write 4K", "create", False, True),
        ("ls -l cold", "list", True, False),
        ("ls -l warm", "list", False, False),
        ("read 4K cold", "read", True, False),
        ("read 4K warm", "read", False, False),
        ("append 4K", "append", False, False),
        ("rename", "rename", False, True),
        ("delete", "delete", False, True),
        ("mkdir", "mkdir", False, True),
        ("rmdir", "rmdir", False, True),
    ]

    def __init__(self, threads):
        self.threads = threads
        self.name = f"small-{threads}"
        self.steps = [
            (Row(f"{name}, {threads} thread{'s' if threads > 1 else ''}", "ops/s"), *rest)
            for name, *rest in self._FILE_STEPS
        ]
        self.rows = [step[0] for step in self.steps]

    def run(self, contender, options, wanted):
        files = options.sizes.small_1 if self.threads == 1 else options.sizes.small_8
        for row, phase, is_cold, is_needed in self.steps:
            # A warm row needs the cold one before it.
            warms_up = is_cold and any(other in wanted for other, same, *_ in self.steps if same == phase)
            if row not in wanted and not is_needed and not warms_up:
                continue
            if is_cold:
                contender.remount()
            # `ls -l` a second time is served from caches, when there are any.
            yield row, watched(contender, lambda: self._phase(contender, options, phase, files))

    def _phase(self, contender, options, phase, files):
        folder = contender.path / self.name
        folder.mkdir(exist_ok=True)
        argv = [options.programs / "smallfile", phase, folder, files, self.threads, FILE_BYTES]
        found = json.loads(run(argv, timeout_s=900).stdout)
        return found["rate"], found["files"], found


# -- one large file -------------------------------------------------------------------------------


class LargeFile:
    """One file that is written, read and changed at random by fio."""

    name = "large"
    # (row, fio's rw, direct, jobs, depth of each job)
    _STEPS = [
        (Row("sequential write 1M + fsync", "MiB/s"), "write", False, 1, 1),
        (Row("sequential read 1M, cold", "MiB/s"), "read", False, 1, 1),
        (Row("random read 4K, depth 1, direct", "ops/s"), "randread", True, 1, 1),
        (Row("random read 4K, depth 16, direct", "ops/s"), "randread", True, 1, 16),
        (Row("random read 4K, 1 job, buffered cold", "ops/s"), "randread", False, 1, 1),
        (Row("random read 4K, 16 jobs, buffered cold", "ops/s"), "randread", False, 16, 1),
        (Row("random write 4K, depth 1, direct", "ops/s"), "randwrite", True, 1, 1),
        (Row("random write 4K, depth 16, direct", "ops/s"), "randwrite", True, 1, 16),
        (Row("random write 4K + fsync, 1 job, buffered", "ops/s"), "randwrite", False, 1, 1),
        (Row("random write 4K + fsync, 16 jobs, buffered", "ops/s"), "randwrite", False, 16, 1),
    ]
    rows = [step[0] for step in _STEPS]

    def run(self, contender, options, wanted):
        for row, mode, is_direct, jobs, depth in self._STEPS:
            is_needed = mode == "write"
            if row not in wanted and not is_needed:
                continue
            if mode.endswith("read"):
                forget_file_data(contender, options)
            argv = self._fio(contender.path / "large", options.sizes, mode, is_direct, jobs, depth)
            if mode == "write":
                # A virtual machine gets memory from its host when it first touches it, which takes longer than any write
                # and hits the one or the other contender: what is measured writes over pages that are there.
                run(argv, timeout_s=900)
            yield row, watched(contender, lambda: self._measure(argv, mode))
        (contender.path / "large").unlink()

    @staticmethod
    def _fio(path, sizes, mode, is_direct, jobs, depth):
        """The command line. Each job has its own part of the file, so that none warms it for others.
        No block is read twice: a run ends when its time is up or each block had its turn."""
        part_mib = sizes.large_mib // jobs
        argv = ["fio", "--name=bench", f"--filename={path}", f"--rw={mode}", "--output-format=json",
                f"--bs={'4k' if mode.startswith('rand') else '1m'}", f"--direct={int(is_direct)}",
                f"--size={part_mib}m", f"--offset_increment={part_mib}m", f"--numjobs={jobs}",
                "--thread", "--group_reporting", "--create_serialize=0", "--fallocate=none"]  # fmt: skip
        argv += ["--ioengine=libaio", f"--iodepth={depth}"] if depth > 1 else ["--ioengine=psync"]
        if mode.startswith("rand"):
            argv.append(f"--runtime={sizes.fio_s}")
        if mode.endswith("write") and not is_direct:
            argv.append("--end_fsync=1")
        return argv

    @staticmethod
    def _measure(argv, mode):
        text = run(argv, timeout_s=900).stdout
        job = json.loads(text[text.index("{") :])["jobs"][0]
        side = job["read" if mode.endswith("read") else "write"]
        if job["error"] or not side["total_ios"]:
            raise AssertionError(f"fio failed: {text}")
        detail = {"p50_us": side["clat_ns"]["percentile"]["50.000000"] / 1000,
                  "p99_us": side["clat_ns"]["percentile"]["99.000000"] / 1000}  # fmt: skip
        if mode.startswith("rand"):
            return side["iops"], side["total_ios"], detail
        return side["bw_bytes"] / 2**20, side["total_ios"], detail


# -- memory ---------------------------------------------------------------------------------------


class Memory:
    """Memory of processes after many files. The files stay: deleting them would be work for nothing.

    Once per contender, on a fresh mount: the kernel's references decide, and these do not vary. The
    pass-through has a descriptor for each file instead of an inode, and is left out.
    """

    name = "memory"
    rows = [Row("client memory after N files", "MiB"), Row("brick memory after N files", "MiB"),
            Row("client memory after listing N files", "MiB")]

    def run(self, contender, options, wanted):
        if "brick" not in contender.pids():
            return
        contender.remount()
        folder = contender.path / self.name
        folder.mkdir()
        argv = [options.programs / "smallfile", "create", folder, options.sizes.memory_files, 8, 0]
        run(argv, timeout_s=1800)
        for row, role in zip(self.rows, ("client", "brick")):
            yield row, Sample(max(map(resident_mib, contender.pids()[role])), {}, {})
        contender.remount()
        folder = contender.path / self.name
        run([options.programs / "smallfile", "list", folder, options.sizes.memory_files, 8, 0], timeout_s=1800)
        yield self.rows[2], Sample(resident_mib(contender.pids()["client"][0]), {}, {})
