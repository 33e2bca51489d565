"""Reads while one brick is slow, and the cost of hedged reads on a healthy volume."""

import contextlib
import mmap
import os
import signal
import statistics
import threading
import time

from lib.case import alone
from lib.volume import Volume

READS = int(os.environ.get("ASHLAR_HEDGED_READS", "2000"))
BLOCK, BLOCKS = 4096, 1024
UNCACHED = [("performance.read-ahead-size", "0"), ("performance.delegations", "off"), ("client.near-reads", "off")]


def make(box, form, bricks, has_checksums=False):
    volume = Volume.create(box.node(), form=form, bricks=bricks, options=UNCACHED)
    if has_checksums:
        volume.node.gluster("volume", "bitrot", volume.name, "enable")
    mount = volume.node.mount(volume.node, volume.name, "attribute-timeout=600")
    (mount / "f").write_bytes(b"".join(bytes([number % 256]) * BLOCK for number in range(BLOCKS)))
    return volume, os.open(mount / "f", os.O_RDONLY | os.O_DIRECT)


def latencies(descriptor, count=READS):
    """Of scattered reads, in seconds and in ascending order."""
    buffer, times = mmap.mmap(-1, BLOCK), []
    for turn in range(count):
        number = turn * 37 % BLOCKS
        began = time.monotonic()
        os.preadv(descriptor, [buffer], number * BLOCK)
        times.append(time.monotonic() - began)
        assert buffer[:] == bytes([number % 256]) * BLOCK
    return sorted(times)


@contextlib.contextmanager
def delayed(pid):
    """Lets the process run for a moment every 300 ms."""
    done = threading.Event()

    def stutter():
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


def check_each_brick(box, form, bricks):
    volume, descriptor = make(box, form, bricks, has_checksums=True)
    for index in range(bricks):
        latencies(descriptor, 10)
        with delayed(volume.brick_pid(index)):
            times = latencies(descriptor)
        # Without hedging, one read in a few dozen waits.
        assert times[len(times) * 99 // 100] < 0.03 and sum(t > 0.1 for t in times) <= 2, (index, times[-30:])
    os.close(descriptor)


@alone
def test_a_slow_replica_does_not_delay_reads(box):
    check_each_brick(box, ("replica", "3"), 3)


@alone
def test_a_slow_fragment_does_not_delay_reads(box):
    check_each_brick(box, ("disperse", "6", "redundancy", "2"), 6)


@alone
def test_a_healthy_volume_is_not_slower(box):
    """Mounts of both kinds take short turns, because the speed of a machine changes within a second."""
    volume, first = make(box, ("replica", "3"), 3)
    os.close(first)
    descriptors = {"on": [], "off": []}
    for value in ("on", "off", "off", "on") * 2:
        options = f"attribute-timeout=600,xlator-option=*replicate*.ashlar.hedged-reads={value}"
        mount = volume.node.mount(volume.node, volume.name, options)
        descriptors[value].append(os.open(mount / "f", os.O_RDONLY | os.O_DIRECT))
    ratios = []
    for _ in range(READS // 10):
        for on, off in zip(descriptors["on"], descriptors["off"]):
            ratios.append(statistics.median(latencies(on, 30)) / statistics.median(latencies(off, 30)))
    for descriptor in descriptors["on"] + descriptors["off"]:
        os.close(descriptor)
    print(f"hedging makes a read {statistics.median(ratios) - 1:.1%} slower")
    assert statistics.median(ratios) < 1.03
