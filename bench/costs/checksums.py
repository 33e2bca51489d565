"""The cost of block checksums, of scrubbing, and of checksums on the network."""

import json
import os
import random
import statistics
import time
from argparse import Namespace
from collections.abc import Callable
from pathlib import Path
from typing import Any

from costs.experiment import MIB, Values, client_for, experiment, sized
from costs.turns import SETTINGS, Side, compare_turns, side_of
from lib.bitrot import BLOCK, bitrot, enable, read_direct, scrub_status
from lib.disks import DiskVolume
from lib.shell import run
from rows import Row

_STREAM_MIB = 16
_STREAM_BLOCK = random.Random(1).randbytes(MIB)
_SCRUB_WINDOW_S = 0.3


def _stream(folder: Path) -> None:
    """Overwrites a file and reads it back, past the client's caches."""
    descriptor = os.open(folder / "stream", os.O_RDWR | os.O_CREAT)
    for number in range(_STREAM_MIB):
        os.pwrite(descriptor, _STREAM_BLOCK, number * MIB)
    os.fsync(descriptor)
    os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
    assert all(os.pread(descriptor, MIB, number * MIB) == _STREAM_BLOCK for number in range(_STREAM_MIB))
    os.close(descriptor)


def _files_and_streams(box: Any, options: Namespace, switch: Callable[[Any, bool], object]) -> Values:
    """`switch` turns the feature of a new volume on or off."""
    node = box.node()
    client, sides = client_for(node, options), []
    for number, is_on in enumerate(SETTINGS):
        volume = DiskVolume.on_disks(node, "single", name=f"vol{number}")
        switch(volume, is_on)
        sides.append(side_of(is_on, volume, client.mount(node, volume.name)))
    return compare_files_and_streams(sides, options)


def compare_files_and_streams(sides: list[Side], options: Namespace) -> Values:
    for side in sides:
        _stream(side.folder)
    turns = sized(options, 4, smoke=1)
    yield from compare_turns(sides, sized(options, 5, smoke=1), turns)
    yield from compare_turns(sides, sized(options, 9, smoke=1), turns, _stream)


@experiment("bitrot", Row("small files, time", "x", at_most=1 / 0.9), Row("small files, CPU time", "x"),
            Row("stream, time", "x", at_most=1 / 0.85), Row("stream, CPU time", "x"))
def block_checksums(box: Any, options: Namespace) -> Values:
    return _files_and_streams(box, options,
                              lambda volume, is_on: enable(volume) if is_on else bitrot(volume, "disable"))


# The simulated link has no bandwidth limit, so a stream pays all the CPU time of the checksums.
@experiment("network checksums", Row("small files, time", "x", at_most=1.05), Row("small files, CPU time", "x"),
            Row("stream, time", "x", at_most=1.15), Row("stream, CPU time", "x"))
def network_checksums(box: Any, options: Namespace) -> Values:
    return _files_and_streams(box, options,
                              lambda volume, is_on: volume.set("network.checksums", "on" if is_on else "off"))


def _ratio_of_write_rates(files: dict[str, Path], depth: int, rounds: int) -> float:
    """The files take short turns within one run of fio."""
    words = ["fio", "--output-format=json", "--thread", "--rw=randwrite", "--bs=4k", "--direct=1", "--randrepeat=0",
             f"--size={files['plain'].stat().st_size}", "--number_ios=1024", f"--iodepth={depth}",
             f"--ioengine={'libaio' if depth > 1 else 'psync'}"]
    for number in range(rounds):
        for name in sorted(files, reverse=number % 2 == 1):
            words += [f"--name={name}", f"--filename={files[name]}", "--stonewall"]
    jobs = json.loads(run(words, timeout_s=200).stdout)["jobs"]
    rates = {name: [float(job["write"]["iops"]) for job in jobs if job["jobname"] == name] for name in files}
    return statistics.median(checked / plain for checked, plain in zip(rates["checked"], rates["plain"]))


@experiment("bitrot, direct random writes",
            Row("rate at depth 1", "x", at_least=0.9), Row("rate at depth 16", "x", at_least=0.9))
def direct_writes(box: Any, options: Namespace) -> Values:
    node, files = box.node(), {}
    for name in ("plain", "checked"):
        volume = DiskVolume.on_disks(node, "single", options=[("client.near-links", "off")], name=name)
        if name == "checked":
            enable(volume)
        else:
            bitrot(volume, "disable")
        files[name] = node.mount(node, name) / "file"
        files[name].write_bytes(random.randbytes(sized(options, 64, smoke=4) * MIB))
        volume.sync()
    for depth in (1, 16):
        yield _ratio_of_write_rates(files, depth, sized(options, 21, smoke=1))


def _operations_in_window(descriptor: int, draws: random.Random) -> int:
    """Counts pairs of a random read and a random write."""
    count, end = 0, time.monotonic() + _SCRUB_WINDOW_S
    while time.monotonic() < end:
        block = read_direct(descriptor, draws.randrange(MIB // BLOCK) * BLOCK)
        os.pwrite(descriptor, block, draws.randrange(MIB // BLOCK) * BLOCK)
        count += 1
    return count


def _is_scrubbing(volume: Any) -> bool:
    return bool(scrub_status(volume)[0]["brick"][0]["activity"] != "idle")


@experiment("lazy scrub", Row("rate of random reads and writes", "x", at_least=0.85))
def lazy_scrub(box: Any, options: Namespace) -> Values:
    node = box.node()
    volume = DiskVolume.on_disks(node, "single", size_mib=500)
    mount = node.mount(node, volume.name)
    enable(volume)
    for number in range(sized(options, 300, smoke=100)):
        (mount / f"f{number}").write_bytes(bytes([number % 255 + 1]) * MIB)
    volume.sync()
    bitrot(volume, "scrub-throttle", "lazy")
    descriptor, draws = os.open(mount / "f0", os.O_RDWR | os.O_DIRECT), random.Random(1)
    ratios: list[float] = []
    end = time.monotonic() + 180
    while len(ratios) < sized(options, 11, smoke=1):
        assert time.monotonic() < end, "each scrub ends before a measurement does"
        bitrot(volume, "scrub", "pause")
        undisturbed = _operations_in_window(descriptor, draws)
        bitrot(volume, "scrub", "resume")
        if not _is_scrubbing(volume):
            bitrot(volume, "scrub", "ondemand")
        disturbed = _operations_in_window(descriptor, draws)
        if _is_scrubbing(volume):
            ratios.append(disturbed / undisturbed)
    os.close(descriptor)
    yield statistics.median(ratios)


EXPERIMENTS = [block_checksums, direct_writes, lazy_scrub, network_checksums]
