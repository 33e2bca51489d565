"""The rows in which round trips decide: commands on a source tree, and streams of 128 KiB calls."""

import functools
import mmap
import os
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from lib import tree_workloads
from lib.shell import run
from rows import Row, Sample, forget_file_data, watched

Samples = Iterator[tuple[Row, Sample]]

_COUNTED_ROUND_TRIP_US = 10_000
_KERNEL_CACHE_S = 1.1
_MEMORY_PER_STREAM = 8  # the client's cache, and three copies in the bricks' caches and on a disk in RAM


def _rate(contender: Any, amount: int, work: Callable[[], object]) -> Sample:
    def timed() -> tuple[float, int, dict[str, float]]:
        began = time.monotonic()
        work()
        return amount / (time.monotonic() - began), amount, {}

    return watched(contender, timed)


def _touch_memory(size_mib: int) -> None:
    """A virtual machine gets free memory back from its host page by page, which takes longer than the write."""
    mmap.mmap(-1, size_mib << 20, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE).close()


@functools.cache
def _tree(scratch: str, entries: int) -> Any:
    parent = Path(scratch) / "original"
    parent.mkdir()
    return tree_workloads.Tree(parent, entries)


class TreeCommands:
    """The steps build on each other, so all of them run whichever are wanted."""

    name = "tree commands"
    rows = [Row(f"tree: {step.name}", "entries/s") for step in tree_workloads.STEPS]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        tree = _tree(options.inside, options.sizes.tree_entries)
        (contender.path / "sources").mkdir(exist_ok=True)
        for row, step in zip(self.rows, tree_workloads.STEPS):
            if step.is_cold:
                contender.remount()
            if step in (tree_workloads.READ_AGAIN, tree_workloads.RSYNC):
                time.sleep(_KERNEL_CACHE_S)  # or only fast contenders would still have the kernel's caches
            yield row, _rate(contender, tree.entries, functools.partial(tree.run, step, contender.path / "sources"))


class Streams:
    """dd writes a new file, and reads it through a new mount."""

    name = "streams"
    rows = [Row("stream: write 128K + fsync", "MiB/s"), Row("stream: read 128K, cold", "MiB/s")]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        size_mib = options.sizes.large_mib
        # MooseFS stores no blocks of zeros.
        source = Path(options.inside) / "stream"
        if not source.exists():
            source.write_bytes(os.urandom(1 << 20) * size_mib)

        def dd(*words: str) -> Sample:
            return _rate(contender, size_mib, lambda: run(["dd", "bs=128k", *words], timeout_s=900))

        _touch_memory(_MEMORY_PER_STREAM * size_mib)
        yield self.rows[0], dd(f"if={source}", f"of={contender.path}/large", "conv=fsync")
        forget_file_data(contender, options)
        yield self.rows[1], dd(f"if={contender.path}/large", "of=/dev/null")
        (contender.path / "large").unlink()


class RoundTrips:
    """The same work on a link of 10 ms, with the elapsed time expressed in round trips.

    The time includes all computation, so these are upper bounds. Only Ashlar is measured, because
    the others would take many minutes; `--rtt 10` gives their rates.
    """

    name = "round trips"
    _TREE = [Row(f"round trips at 10 ms: {step.name}", "RT/entry") for step in tree_workloads.STEPS]
    _STREAMS = [Row(f"round trips at 10 ms: stream {way}", "KiB/RT") for way in ("write", "read")]
    rows = _TREE + _STREAMS

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        if not contender.name.startswith("ashlar"):
            return
        per_second = 1e6 / _COUNTED_ROUND_TRIP_US
        contender.move_client(_COUNTED_ROUND_TRIP_US)
        if wanted.intersection(self._TREE):
            for row, (_, sample) in zip(self._TREE, TreeCommands().run(contender, options, wanted), strict=True):
                yield row, Sample(per_second / sample.value, sample.cpu_us, {})
        if wanted.intersection(self._STREAMS):
            for row, (_, sample) in zip(self._STREAMS, Streams().run(contender, options, wanted), strict=True):
                yield row, Sample(1024 * sample.value / per_second, sample.cpu_us, {})
        contender.move_client(options.round_trip_us)
