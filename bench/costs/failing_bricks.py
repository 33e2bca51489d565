"""How long programs pause when a server or a client hangs, and that a slow brick stays in use."""

import itertools
import os
import subprocess
import threading
import time
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from costs.experiment import Experiment, Values, experiment, seconds_of, sized
from lib import lagging, network
from lib.shell import wait_for
from rows import Row

_BLOCK = b"x" * 4096
_READS_AND_SYNCS = "pread64,preadv,preadv2,fsync,fdatasync"


def _site(box: Any, options: Namespace, form: str = "replica3") -> Any:
    return lagging.Site(box, form, round_trip_us=options.round_trip_us or 0)


def _small_files(site: Any, count: int) -> list[Any]:
    """Files that the site's mount has not read. Each has a directory of its own, so that none is prefetched."""
    other = site.nodes[0].mount(site.nodes[0], "vol")
    for number in range(count):
        (other / f"small{number}").mkdir()
        (other / f"small{number}/file").write_bytes(_BLOCK)
    other.unmount()
    return [site.mount / f"small{number}/file" for number in range(count)]


def _read_first(path: Any) -> None:
    assert path.read_bytes() == _BLOCK


def _longest_call(call: Callable[[int], object], done: threading.Event) -> float:
    longest = 0.0
    for turn in itertools.count():
        longest = max(longest, seconds_of(call, turn))
        if done.wait(0.1):
            break
    return longest


def _failing_brick(form: str, fault: str) -> Experiment:
    calls = ("read of an open file", "first read of a small file", "write and sync", "create")

    @experiment(f"failing brick of {form}, {fault}", *(Row(call, "s", at_most=8) for call in calls))
    def failing_brick(box: Any, options: Namespace) -> Values:
        """A call that fails ends the experiment, and so does a heal that does not finish."""
        site, done = _site(box, options, form), threading.Event()
        small = _small_files(site, 100)
        lagging.write_synced(site.mount / "large", _BLOCK * 1024)
        with open(site.mount / "large", "rb", buffering=0) as large, open(site.mount / "log", "wb", buffering=0) as log:
            def read(turn: int) -> None:
                os.posix_fadvise(large.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                assert os.pread(large.fileno(), len(_BLOCK), turn * 37 % 1024 * len(_BLOCK)) == _BLOCK

            def write(turn: int) -> None:
                log.write(_BLOCK)
                os.fsync(log.fileno())

            work: list[Callable[[int], object]] = [
                read, lambda turn: _read_first(small[turn % len(small)]), write,
                lambda turn: (site.mount / f"new{turn}").write_bytes(_BLOCK)]
            with ThreadPoolExecutor(len(work)) as threads:
                results = [threads.submit(_longest_call, call, done) for call in work]
                try:
                    time.sleep(1)
                    with site.fault(fault):
                        time.sleep(12)
                    site.wait_for_return()
                finally:
                    done.set()
        assert lagging.LEFT_BEHIND in site.mount.log()
        site.volume.wait_until_healed()
        yield from (result.result() for result in results)

    return failing_brick


@experiment("failing client", Row("write to the file that it was writing", "s", at_least=35, at_most=48))
def vanished_client(box: Any, options: Namespace) -> Values:
    """A shorter time would show that the client had no lock, or was disconnected well before the ping timeout."""
    site = _site(box, options, "2x3")
    holder = network.remote_node(box, 0)
    path = holder.mount(site.nodes[0], "vol") / "file"
    with subprocess.Popen(["dd", "if=/dev/zero", f"of={path}", "bs=512", "oflag=dsync", "status=none"]) as writer:
        try:
            wait_for("the first writes", lambda: path.exists() and path.stat().st_size > 10_000)
            with lagging.cut_off(holder):
                yield seconds_of(lagging.write_synced, site.mount / "file", _BLOCK)
        finally:
            writer.kill()


def _slow_disk(form: str) -> Experiment:
    @experiment(f"failing brick of {form}, 100 ms for each read", Row("first reads that wait", "%", at_most=10))
    def slow_disk(box: Any, options: Namespace) -> Values:
        site = _site(box, options, form)
        small = _small_files(site, sized(options, 300, smoke=100))
        with lagging.delayed_calls(site.last_brick_pid(), _READS_AND_SYNCS, 0.1):
            times = [seconds_of(_read_first, path) for path in small]
        assert lagging.LEFT_BEHIND not in site.mount.log()
        yield 100 * sum(seconds >= 0.1 for seconds in times) / len(times)

    return slow_disk


@experiment("failing bricks that must stay", Row("disconnects after a sync of 20 s", "bricks", at_most=0),
            Row("disconnects after all bricks were frozen", "bricks", at_most=0))
def staying_bricks(box: Any, options: Namespace) -> Values:
    site = _site(box, options)
    with open(site.mount / "file", "wb", buffering=0) as file:
        file.write(_BLOCK)
        with lagging.delayed_calls(site.last_brick_pid(), "fsync,fdatasync", 20):
            assert seconds_of(os.fsync, file.fileno()) >= 20
    yield site.mount.log().count("disconnected from")
    with ThreadPoolExecutor(1) as thread:
        with lagging.frozen(*(disk.path for disk in site.disks)):
            written = thread.submit(lagging.write_synced, site.mount / "other", _BLOCK)
            time.sleep(12)
            assert not written.done()
        written.result()
    yield site.mount.log().count("disconnected from")


EXPERIMENTS = [_failing_brick("replica3", "silent"), _failing_brick("replica3", "frozen"),
               _failing_brick("2x3", "hung"), _failing_brick("disperse6", "silent"),
               _failing_brick("disperse6", "frozen"), vanished_client,
               _slow_disk("replica3"), _slow_disk("disperse"), staying_bricks]
