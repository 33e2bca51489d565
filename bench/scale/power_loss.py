"""The cost of comparing a brick with its set after it has lost power, with 20 changed files."""

import statistics
import time
from pathlib import Path
from typing import Any

from costs.experiment import Experiment, Values, seconds_of
from lib import prefill, recovery
from lib.shell import wait_for
from rows import Row
from scale import volumes
from scale.frame import Cost, at_one_size, at_two_sizes, file_system_calls, peak_mib
from scale.memory import files_on

# A change is old once two checkpoints and the margin of a minute have passed.
_AGING_S = 170


def _recovery_state(brick: Path) -> dict[str, str]:
    words = (brick / ".glusterfs/indices/recovery").read_text().split()
    return dict(zip(words[::2], words[1::2]))


def _lose_twenty_changes(volume: Any) -> None:
    """Starts the volume, and leaves its first brick unverified and self-heal off."""
    volume.start()
    aged_at = time.time() + _AGING_S
    wait_for("checkpoints", lambda: all(int(_recovery_state(brick)["checkpoint"]) > aged_at for brick in volume.bricks),
             timeout_s=600, poll_s=1)
    volumes.switch_heal(volume, "off")
    mount = volume.node.mount(volume.node, volume.name)
    for number in range(10):
        (mount / prefill.name_of(number)).write_bytes(b"changed")
        (mount / "d0" / f"new{number}").write_bytes(b"new")
    mount.unmount()
    volume.lose_power(0)
    volume.restore_power(0)
    assert _recovery_state(volume.brick)["unverified"] == "1"


def _recover(volume: Any) -> float:
    """Returns the seconds until the first brick is verified and healed."""
    began = time.monotonic()
    volumes.switch_heal(volume, "on")
    wait_for("the recovery", lambda: _recovery_state(volume.brick)["unverified"] == "0"
             and not any(map(volumes.has_pending_heals, volume.bricks)), timeout_s=3600)
    seconds = time.monotonic() - began
    for name in (prefill.name_of(9), "d0/new9"):
        assert (volume.brick / name).stat().st_size == (volume.bricks[1] / name).stat().st_size > 0, name
    return seconds


def _power_loss(kind: str) -> Experiment:
    @at_two_sizes(f"power loss on {kind}", Cost("file system calls", "calls", growth_at_most=2),
                  Cost("requests", "requests", growth_at_most=2), Cost("daemon's memory", "MiB", growth_at_most=1.5),
                  usual=30_000, smoke=200, needs=volumes.needs_of(kind))
    def measure(box: Any, files: int) -> Values:
        volume, _ = volumes.filled_volume(box, kind, files)
        _lose_twenty_changes(volume)
        with file_system_calls(volumes.brick_pids(volume)) as calls:
            _recover(volume)
        yield calls.count
        yield volumes.daemon_requests(volume)
        yield peak_mib(volumes.daemon_pid(volume))
        volume.stop()

    return measure


@at_one_size("a million files", Row("files", "items"), Row("recovery from a power loss", "s", at_most=60),
             Row("daemon's memory while it fills a replaced brick", "MiB", at_most=100),
             Row("files that it fills", "files/s"), usual=1_000_000, smoke=200, needs=volumes.needs_of("replica3"))
def million_files(box: Any, files: int) -> Values:
    """The replaced brick is watched until it has a fiftieth of the files."""
    volume = volumes.cloned_replicas(box, files)
    _lose_twenty_changes(volume)
    yield files
    yield (recovery_s := _recover(volume))
    print(f"recovered in {recovery_s:.1f} s; now filling a replaced brick", flush=True)
    new_brick = volumes.replace_last_brick(volume)
    began = time.monotonic()
    wait_for("a fiftieth of the files", lambda: volumes.count_files(new_brick)[0] >= files // 50,
             timeout_s=3600, poll_s=2)
    seconds = time.monotonic() - began
    yield peak_mib(volumes.daemon_pid(volume))
    yield volumes.count_files(new_brick)[0] / seconds


@at_one_size("first overwrite",
             *(Row(f"{kind} {state} the index", "ms") for kind in ("replica3", "disperse")
               for state in ("with", "without")),
             usual=300, smoke=20, needs=files_on(bricks=12, data_kib=8))  # two files for each item, on two volumes
def first_overwrite(box: Any, files: int) -> Values:
    """The time to open a file that has not changed lately, replace 4 KiB of it, and close it."""
    for kind in ("replica3", "disperse"):
        volume, _ = volumes.filled_volume(box, kind, 2 * files, bytes(8192))
        volume.start()
        recovery.wait_for_indices(volume)
        volumes.switch_heal(volume, "off")
        for first in (0, files):
            mount = volume.node.mount(volume.node, volume.name)
            yield 1000 * statistics.median(seconds_of(recovery.overwrite, mount / prefill.name_of(number), b"x" * 4096)
                                           for number in range(first, first + files))
            mount.unmount()
            volume.stop()
            for brick in volume.bricks:
                (brick / recovery.MARKER).unlink(missing_ok=True)
            volume.start()
        volume.stop()


EXPERIMENTS = [*map(_power_loss, volumes.KINDS), first_overwrite, million_files]
