"""Estimates the space that an experiment of `tools/bench --scale` needs, and caps its memory."""

import contextlib
import os
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from lib.disks import is_in_memory
from lib.shell import run, wait_for

_BASE_MIB = 1024  # for the processes and small disks of an experiment of any size
_PAGE_CACHE_MIB = 3072
_USABLE_SHARE = 0.75  # of the memory that is available


@dataclass(frozen=True)
class Needs:
    """What each item of the larger size takes, and the largest size at which the experiment makes sense."""

    largest: int
    memory_kib: float = 0
    image_kib: float = 0

    def image_mib(self, size: int) -> int:
        return round(1.1 * size * self.image_kib / 1024)  # the smaller size runs in the same sandbox

    def memory_mib(self, size: int, scratch: Path) -> int:
        """The memory that the kernel cannot reclaim."""
        images = self.image_mib(size) if is_in_memory(scratch) else 0
        return _BASE_MIB + round(1.1 * size * self.memory_kib / 1024) + images


def files_on(bricks: int, data_kib: int = 0) -> Needs:
    """A file takes an inode and two names on each brick, and the experiment keeps its gfid and some trace lines."""
    return Needs(largest=10_000_000, memory_kib=1, image_kib=bricks * (0.75 + data_kib))


def processes(count: int, largest: int) -> Needs:
    return Needs(largest, memory_kib=count * 8 * 1024)


def usable_mib() -> int:
    fields = dict(line.split(":") for line in Path("/proc/meminfo").read_text().splitlines())
    return int(_USABLE_SHARE * int(fields["MemAvailable"].split()[0]) / 1024)


def refusal(needs: Needs, size: int, scratch: Path) -> str | None:
    """Says why a run of this size does not fit, if it does not."""
    if size > needs.largest:
        return f"its size is at most {needs.largest}; choose other experiments with --rows"
    memory, images = needs.memory_mib(size, scratch), needs.image_mib(size)
    if memory > usable_mib():
        advice = ", or a --scratch on a disk" if images and is_in_memory(scratch) else ""
        return f"it needs {memory} MiB of memory, and may use {usable_mib()}; give a smaller --scale-size{advice}"
    if images > (free := shutil.disk_usage(scratch).free >> 20):
        return f"it needs {images} MiB in {scratch}, which has {free}; give a smaller --scale-size or another --scratch"
    return None


def cap_mib(needs: Needs, size: int, scratch: Path) -> int:
    return min(needs.memory_mib(size, scratch) + _PAGE_CACHE_MIB, usable_mib())


def _parent_cgroup() -> Path:
    """Returns the cgroup that is nearest to this process, and whose children can have a limit on memory."""
    own = {names: path for _, names, path in
           (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())}
    is_v1 = "memory" in own
    kind = ["-t", "cgroup", "-O", "memory"] if is_v1 else ["-t", "cgroup2"]
    for mount in run(["findmnt", "-rno", "TARGET,FSROOT", *kind], check=False).stdout.splitlines():
        top, root = map(Path, mount.split())
        path = Path(own["memory" if is_v1 else ""])
        if not path.is_relative_to(root):
            continue
        below = path.relative_to(root)
        for group in (top / one for one in (below, *below.parents)):
            if is_v1 or "memory" in (group / "cgroup.subtree_control").read_text().split():
                return group
    raise SystemExit("--scale runs under a cap on memory, and this machine has no memory cgroup for it")


@contextlib.contextmanager
def capped(mib: int) -> Iterator[Path]:
    """Yields a new cgroup whose processes can together have this much memory."""
    group = _parent_cgroup() / f"ashlar-bench.{os.getpid()}"
    try:
        group.mkdir()
    except OSError as error:
        raise SystemExit(f"--scale runs under a cap on memory, and cannot make {group}: {error.strerror}") from error
    try:
        is_v2 = (group / "memory.max").exists()
        (group / ("memory.max" if is_v2 else "memory.limit_in_bytes")).write_text(str(mib << 20))
        yield group
    finally:
        wait_for("the end of the experiment's processes", lambda: not (group / "cgroup.procs").read_text())
        group.rmdir()


def has_killed(group: Path) -> bool:
    """Whether the kernel has killed a process of the cgroup for lack of memory."""
    events = next(path for name in ("memory.events", "memory.oom_control") if (path := group / name).exists())
    return dict(line.split() for line in events.read_text().splitlines())["oom_kill"] != "0"
