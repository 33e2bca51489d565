"""The speed that block checksums and network checksums leave."""

import json
import os
import random
import statistics

from lib import network
from lib.bitrot import enable
from lib.case import alone, timeout
from lib.costs import compare_turns
from lib.disks import DiskVolume
from lib.shell import cpu_ns, run

FILE_MIB, WRITES, ROUNDS = 64, 1024, 21
STREAM_MIB, BLOCK = 16, random.randbytes(1 << 20)


def measure(sides, depth):
    """Prints the rate and the CPU time of both sides, and returns the median ratio of their rates.

    The sides take short turns, because the speed of a machine changes within a second.
    """
    turns = [name for number in range(ROUNDS) for name in sorted(sides, reverse=number % 2 == 1)]
    words = ["fio", "--output-format=json", "--thread", "--rw=randwrite", "--bs=4k", "--direct=1", "--randrepeat=0",
             f"--size={FILE_MIB}m", f"--number_ios={WRITES}", f"--iodepth={depth}",
             f"--ioengine={'libaio' if depth > 1 else 'psync'}"]
    for name in turns:
        words += [f"--name={name}", f"--filename={sides[name][0]}", "--stonewall"]
    before = {name: cpu_ns(pid) for name, (_, pid) in sides.items()}
    jobs = json.loads(run(words, timeout_s=200).stdout)["jobs"]
    rates = {name: [job["write"]["iops"] for job in jobs if job["jobname"] == name] for name in sides}
    for name, (_, pid) in sides.items():
        brick_us = (cpu_ns(pid) - before[name]) / (ROUNDS * WRITES) / 1000
        print(f"depth {depth}, {name}: {statistics.median(rates[name]):.0f} writes/s, brick {brick_us:.1f} us for each")
    ratio = statistics.median(checked / plain for checked, plain in zip(rates["checked"], rates["plain"]))
    print(f"depth {depth}: checksums leave {ratio:.0%} of the speed")
    return ratio


@alone
@timeout(400)
def test_direct_random_writes_keep_most_of_their_speed(box):
    node = box.node()
    sides = {}
    for name in ("plain", "checked"):
        volume = DiskVolume.on_disks(node, "single", options=[("client.near-links", "off")], name=name)
        if name == "checked":
            enable(volume)
        path = node.mount(node, name) / "file"
        path.write_bytes(random.randbytes(FILE_MIB << 20))
        volume.sync()
        sides[name] = (path, volume.brick_pid())
    ratios = [measure(sides, depth) for depth in (1, 16)]
    assert min(ratios) >= 0.9, ratios


def stream(folder):
    """Overwrites a file and reads it back, past the client's caches."""
    descriptor = os.open(folder / "stream", os.O_RDWR | os.O_CREAT)
    for number in range(STREAM_MIB):
        os.pwrite(descriptor, BLOCK, number << 20)
    os.fsync(descriptor)
    os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
    assert all(os.pread(descriptor, 1 << 20, number << 20) == BLOCK for number in range(STREAM_MIB))
    os.close(descriptor)


def wall_time_ratios(box, switch):
    """For small files and for streams. `switch` turns the feature of a new volume on or off."""
    node, client = box.node(), network.remote_node(box, 1000)
    sides = []
    for number, is_on in enumerate((False, True, True, False)):
        volume = DiskVolume.on_disks(node, "single", name=f"vol{number}")
        switch(volume, is_on)
        mount = client.mount(node, volume.name)
        stream(mount.path)
        sides.append((is_on, mount.path, (volume.brick_pid(), mount.client_pid())))
    return compare_turns(sides, rounds=5, turns=4)[0], compare_turns(sides, stream, rounds=9, turns=4)[0]


@alone
@timeout(300)
def test_block_checksums_leave_most_of_the_speed(box):
    small, streams = wall_time_ratios(box, lambda volume, is_on: is_on and enable(volume))
    assert 1 / small >= 0.9 and 1 / streams >= 0.85


@alone
@timeout(300)
def test_network_checksums_cost_little(box):
    small, streams = wall_time_ratios(
        box, lambda volume, is_on: volume.set("network.checksums", "on" if is_on else "off"))
    # The simulated link has no bandwidth limit, so a stream pays all the CPU time of the checksums.
    assert small <= 1.05 and streams <= 1.15
