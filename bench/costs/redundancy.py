"""The speed that clients get while a brick is slow or is being healed, and the cost of hedged reads."""

import contextlib
import os
import signal
import statistics
import threading
import time
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from costs.experiment import Experiment, Values, experiment, seconds_of, sized
from lib import backlog, hedging
from lib.shell import wait_for
from rows import Row


def _latencies(reader: Any, count: int) -> list[float]:
    """Returns the seconds that scattered reads take, in ascending order."""
    return sorted(seconds_of(reader.read, turn) for turn in range(count))


@contextlib.contextmanager
def _delayed(pid: int) -> Iterator[None]:
    """Lets the process run for a moment every 300 ms."""
    done = threading.Event()

    def stutter() -> None:
        while not done.is_set():
            os.kill(pid, signal.SIGSTOP)
            time.sleep(0.3)
            os.kill(pid, signal.SIGCONT)
            time.sleep(0.001)

    thread = threading.Thread(target=stutter)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def _slow_brick(form: str) -> Experiment:
    """Delays each brick in turn, and reports the worst. Without hedging, one read in a few dozen waits."""

    @experiment(f"hedged reads, slow brick of {form}",
                Row("99th percentile", "ms", at_most=30), Row("reads above 100 ms", "reads", at_most=2))
    def slow_brick(box: Any, options: Namespace) -> Values:
        runs = []
        with hedging.Reader(box.node(), form, has_checksums=True) as reader:
            for index in range(len(reader.volume.bricks)):
                _latencies(reader, 10)
                with _delayed(reader.volume.brick_pid(index)):
                    runs.append(_latencies(reader, sized(options, 2000, smoke=100)))
        yield max(1000 * times[len(times) * 99 // 100] for times in runs)
        yield max(sum(seconds > 0.1 for seconds in times) for times in runs)

    return slow_brick


@experiment("hedged reads, healthy replica3", Row("time of a read", "x", at_most=1.03))
def healthy_volume(box: Any, options: Namespace) -> Values:
    """Two volumes take short turns, because the speed of a machine changes within a second. They swap the option,
    because equal volumes differ by a few percent."""
    node, medians = box.node(), []
    with hedging.Reader(node, "replica3", "first") as first, hedging.Reader(node, "replica3", "second") as second:
        for on, off in ((first, second), (second, first)) * sized(options, 30, smoke=1):
            on.set_hedging("on")
            off.set_hedging("off")
            medians.append(statistics.median(
                statistics.median(_latencies(on, 30)) / statistics.median(_latencies(off, 30)) for _ in range(50)))
    yield statistics.geometric_mean(medians)


def _backlog_files(options: Namespace, usual: int, smoke: int) -> int:
    return int(options.small_files or sized(options, usual, smoke))


def _wait_until_healed(volume: Any) -> None:
    wait_for("the end of the heal", lambda: backlog.progress(volume)["state"] == "done", timeout_s=600, poll_s=0.2)


@experiment("heal estimate", Row("error at the halfway point, beyond 1 s", "x", at_most=2))
def estimate(box: Any, options: Namespace) -> Values:
    """The result is the factor by which the estimate is too long or too short, after one second is forgiven."""
    files = _backlog_files(options, 10_000, smoke=100)
    volume, _ = backlog.volume_with_backlog(box, files)
    backlog.start_heal(volume)
    estimated = backlog.wait_until_half_healed(volume, files).get("secondsLeft", 0)
    took = seconds_of(_wait_until_healed, volume)
    yield max(1, (estimated - 1) / took, took / (estimated + 1))


def _count_writes(path: Path, seconds: float) -> int:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DSYNC)
    count, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        os.pwrite(descriptor, b"x" * 4096, count % 256 * 4096)
        count += 1
    os.close(descriptor)
    return count


@experiment("heal beside a client", Row("rate of synchronous writes", "x", at_least=0.7))
def client_during_heal(box: Any, options: Namespace) -> Values:
    files, seconds = _backlog_files(options, 10_000, smoke=100), sized(options, 5, smoke=1)
    volume, mount = backlog.volume_with_backlog(box, files)
    before = _count_writes(mount / "busy", seconds)
    backlog.start_heal(volume)
    samples = [volume.bricks[2] / str(number) for number in range(0, files, max(files // 100, 1))]
    wait_for("the first healed file",
             lambda: _count_writes(mount / "busy", 1) and any(path.stat().st_size for path in samples), timeout_s=600)
    yield _count_writes(mount / "busy", seconds) / before
    is_healing = backlog.progress(volume)["state"] == "healing"
    assert is_healing or options.size == "smoke", "the heal ended too early: give more than 10000 --small-files"


@experiment("heal without clients", Row("rate with a background share of 25%", "x", at_least=0.9))
def heal_without_clients(box: Any, options: Namespace) -> Values:
    files = _backlog_files(options, 3000, smoke=20)
    volume, mount = backlog.volume_with_backlog(box, files)

    def time_of_heal(share: str) -> float:
        volume.set("qos.background-share", share)
        return seconds_of(backlog.start_heal, volume) + seconds_of(_wait_until_healed, volume)

    unlimited = time_of_heal("100")
    volume.set("cluster.self-heal-daemon", "off")
    volume.kill_brick(index=2)
    backlog.write_files(mount, range(files), b"3" * 65536)
    volume.start("force")
    volume.wait_for_bricks(mount, 3)
    yield unlimited / time_of_heal("25")


EXPERIMENTS = [_slow_brick("replica3"), _slow_brick("disperse6"), healthy_volume, estimate, client_during_heal,
               heal_without_clients]
