"""The speed that block checksums leave to direct random writes, which pay the most for them."""

import json
import random
import statistics

from lib.bitrot import enable
from lib.case import alone, timeout
from lib.disks import DiskVolume
from lib.shell import cpu_ns, run

FILE_MIB, WRITES, ROUNDS = 64, 1024, 21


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
