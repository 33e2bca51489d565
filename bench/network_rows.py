"""The rows in which round trips decide: commands on a source tree, and streams of 128 KiB calls."""

import contextlib
import functools
import mmap
import os
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from contenders import cpu_s
from lib import tree_workloads
from lib.shell import run
from rows import Row, Sample, forget_file_data, watched

Samples = Iterator[tuple[Row, Sample]]

_COUNTED_ROUND_TRIP_US = 10_000
_KERNEL_CACHE_S = 1.1
_LIMITED_MBIT_S = 400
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
def original_tree(scratch: str, entries: int) -> Any:
    parent = Path(scratch) / "original"
    parent.mkdir()
    return tree_workloads.Tree(parent, entries)


def _thread_times_s(pid: int) -> dict[str, float]:
    times = {}
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has just ended
            times[thread.name] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return times


def _with_busiest_thread(contender: Any, measure: Callable[[], Sample]) -> tuple[Sample, Sample]:
    """Returns the measurement, and the busiest thread's share of the client's CPU time during it."""
    pid = contender.pids()["client"][0]
    total_before, before = cpu_s(pid), _thread_times_s(pid)
    sample = measure()
    busiest = max(time_s - before.get(thread, 0) for thread, time_s in _thread_times_s(pid).items())
    return sample, Sample(busiest / (cpu_s(pid) - total_before), {}, {})


def _stream_source(options: Namespace) -> Path:
    source = Path(options.inside) / "stream"
    if not source.exists():
        source.write_bytes(os.urandom(1 << 20) * options.sizes.large_mib)  # MooseFS stores no blocks of zeros
    return source


def _dd(contender: Any, options: Namespace, *words: str) -> Sample:
    return _rate(contender, options.sizes.large_mib, lambda: run(["dd", "bs=128k", *words], timeout_s=900))


class TreeCommands:
    """The steps build on each other, so all of them run whichever are wanted."""

    name = "tree commands"
    rows = [Row(f"tree: {step.name}", "entries/s") for step in tree_workloads.STEPS]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        tree = original_tree(options.inside, options.sizes.tree_entries)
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
    RATES = tuple(rows)
    rows += [Row(f"busiest thread of the client: stream {way}", "share") for way in ("write", "read")]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        source = _stream_source(options)

        def dd(*words: str) -> tuple[Sample, Sample]:
            return _with_busiest_thread(contender, lambda: _dd(contender, options, *words))

        _touch_memory(_MEMORY_PER_STREAM * options.sizes.large_mib)
        yield from zip(self.rows[0::2], dd(f"if={source}", f"of={contender.path}/large", "conv=fsync"))
        forget_file_data(contender, options)
        yield from zip(self.rows[1::2], dd(f"if={contender.path}/large", "of=/dev/null"))
        (contender.path / "large").unlink()


class LimitedLink:
    """The same write, while the client's link has less bandwidth than the servers have between them."""

    name = "limited link"
    rows = [Row(f"limited link: stream write at {_LIMITED_MBIT_S} Mbit/s", "Mbit/s")]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        if not hasattr(contender, "client") or options.round_trip_us is None:
            return
        source = _stream_source(options)
        _touch_memory(_MEMORY_PER_STREAM * options.sizes.large_mib)
        contender.client.run(["tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", f"{_LIMITED_MBIT_S}mbit",
                              "burst", "256kb", "latency", "50ms"])
        sample = _dd(contender, options, f"if={source}", f"of={contender.path}/large", "conv=fsync")
        contender.client.run(["tc", "qdisc", "del", "dev", "eth0", "root"])
        (contender.path / "large").unlink()
        yield self.rows[0], Sample(sample.value * 8 * 2**20 / 1e6, sample.cpu_us, {})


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
            rates = [sample for row, sample in Streams().run(contender, options, wanted) if row in Streams.RATES]
            for row, sample in zip(self._STREAMS, rates, strict=True):
                yield row, Sample(1024 * sample.value / per_second, sample.cpu_us, {})
        contender.move_client(options.round_trip_us)
