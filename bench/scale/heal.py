"""The memory and the work of self-heal with a long backlog."""

import json
import os
import statistics
import time
from typing import Any

from costs.experiment import Experiment, Values
from lib import prefill
from lib.shell import wait_for
from scale import volumes
from scale.frame import Cost, at_two_sizes, file_system_calls, peak_mib

_SWEEP_INTERVAL_S = 10
# A 2+1 set that lacks a brick cannot heal anything, so its daemon does not sweep.
_BACKLOG_KINDS = ("replica3", "disperse6", "sharded-replica3")


def _wait_for_first_sweeps(volume: Any, files: int) -> None:
    """A dispersed volume has no statistics of its sweeps, so this waits until the daemon's requests subside."""

    def has_subsided() -> bool:
        before = volumes.daemon_requests(volume)
        time.sleep(_SWEEP_INTERVAL_S / 2)
        return before >= files and volumes.daemon_requests(volume) - before < 100

    wait_for("the first sweeps", has_subsided, timeout_s=1800)


def _calls_for_progress(volume: Any, files: int) -> int:
    with file_system_calls(volumes.brick_pids(volume, 1)) as calls:
        report = volume.node.gluster("volume", "heal", volume.name, "progress", "--json").stdout
    assert json.loads(report)["healProgress"]["set"][0]["files"] == files, report
    return calls.count


def _backlog(kind: str) -> Experiment:
    """The last brick is down, and the others blame it for every file."""

    @at_two_sizes(f"heal backlog on {kind}", Cost("daemon's memory", "MiB", growth_at_most=1.5),
                  Cost("calls of a later sweep", "per entry", at_most=0.1),
                  Cost("calls for the progress", "calls", at_most=50, growth_at_most=2), usual=100_000, smoke=200,
                  needs=volumes.needs_of(kind))
    def measure(box: Any, files: int) -> Values:
        volume, gfids = volumes.filled_volume(box, kind, files)
        for brick in volume.bricks[:-1]:
            prefill.blame_last_brick(volume, brick, gfids)
        volumes.switch_heal(volume, "off")
        volume.set("cluster.heal-timeout", str(_SWEEP_INTERVAL_S))
        volume.start()
        volume.kill_brick(index=len(volume.bricks) - 1)
        volumes.switch_heal(volume, "on")
        _wait_for_first_sweeps(volume, files)
        requests = volumes.daemon_requests(volume)
        with file_system_calls(volumes.brick_pids(volume, 1)) as calls:
            time.sleep(2.5 * _SWEEP_INTERVAL_S)  # two sweeps, with their pauses
        assert volumes.daemon_requests(volume) > requests, "the daemon has not swept again"
        yield peak_mib(volumes.daemon_pid(volume))
        yield calls.count / 2 / files
        # A sweep can add its calls to one of the samples. To list 100,000 entries would take about 170 calls.
        yield statistics.median(_calls_for_progress(volume, files) for _ in range(5))
        volume.stop()

    return measure


def _replaced_brick(kind: str) -> Experiment:
    """All files are in one directory."""

    @at_two_sizes(f"replaced brick on {kind}", Cost("files with data at half of the names", "of all", at_least=0.3),
                  Cost("requests", "per file", growth_at_most=1.2), Cost("daemon's memory", "MiB", growth_at_most=1.5),
                  Cost("rate", "files/s"), usual=10_000, smoke=200, needs=volumes.needs_of(kind, data_kib=4))
    def measure(box: Any, files: int) -> Values:
        volume, _ = volumes.filled_volume(box, kind, files, b"x" * 4096, files_per_directory=files)
        volume.start()
        began = time.monotonic()
        brick = volumes.replace_last_brick(volume)
        wait_for("half of the names", lambda: len(os.listdir(brick / "d0")) >= files // 2, timeout_s=1800)
        yield volumes.count_files(brick)[1] / files
        wait_for("the end of the heal", lambda: not volumes.has_pending_heals(volume.brick), timeout_s=1800, poll_s=0.2)
        seconds = time.monotonic() - began
        assert volumes.count_files(brick) == (files, files)
        yield volumes.daemon_requests(volume) / files
        yield peak_mib(volumes.daemon_pid(volume))
        yield files / seconds
        volume.stop()

    return measure


def _files_at_risk() -> Experiment:
    """The third brick is behind on all files, and the second on the last ten of the index."""

    @at_two_sizes("files at risk", Cost("files healed before them", "of all", at_most=0.5), usual=50_000, smoke=200,
                  needs=volumes.needs_of("replica3"))
    def measure(box: Any, files: int) -> Values:
        volume, gfids = volumes.filled_volume(box, "replica3", files)
        for brick in volume.bricks[:2]:
            prefill.blame_last_brick(volume, brick, gfids)
        index = volume.brick / ".glusterfs/indices/xattrop"
        last = [name for name in os.listdir(index) if not name.startswith("xattrop-")][-10:]
        for name in last:
            os.setxattr(prefill.handle_of(volume.brick, name), "trusted.afr.vol-client-1", prefill.ONE_DATA_CHANGE)
        volume.start()
        wait_for("the files at risk", lambda: not any((index / name).exists() for name in last), timeout_s=1800)
        yield 1 - len(os.listdir(index)) / files
        volume.stop()

    return measure


EXPERIMENTS = [*map(_backlog, _BACKLOG_KINDS), *map(_replaced_brick, volumes.KINDS), _files_at_risk()]
