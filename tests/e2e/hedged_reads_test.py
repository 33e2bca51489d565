"""Reads while one brick is slow, and the cost of hedged reads on a healthy volume."""

import collections
import contextlib
import mmap
import os
import signal
import statistics
import threading
import time

from lib.case import alone, timeout
from lib.shell import wait_for
from lib.volume import Volume

READS = int(os.environ.get("ASHLAR_HEDGED_READS", "2000"))
BLOCK, BLOCKS = 4096, 1024
UNCACHED = [("performance.read-ahead-size", "0"), ("performance.delegations", "off"), ("client.near-reads", "off")]
Reader = collections.namedtuple("Reader", "volume mount descriptor")


def make(node, form, bricks, has_checksums=False, name="vol"):
    volume = Volume.create(node, name, form=form, bricks=bricks, options=UNCACHED)
    if has_checksums:
        volume.node.gluster("volume", "bitrot", volume.name, "enable")
    mount = volume.node.mount(volume.node, volume.name, "attribute-timeout=600")
    (mount / "f").write_bytes(b"".join(bytes([number % 256]) * BLOCK for number in range(BLOCKS)))
    return Reader(volume, mount, os.open(mount / "f", os.O_RDONLY | os.O_DIRECT))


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
    volume, _, descriptor = make(box.node(), form, bricks, has_checksums=True)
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


def set_hedging(volume, mount, value):
    volume.set("cluster.hedged-reads", value)
    option = mount / f".meta/graphs/active/{volume.name}-replicate-0/options/ashlar.hedged-reads"
    wait_for("the client to apply the option", lambda: option.exists() and option.read_text().strip() == value)


@alone
@timeout(180)
def test_a_healthy_volume_is_not_slower(box):
    """Two volumes take short turns, because the speed of a machine changes within a second. They swap the option,
    because equal volumes differ by a few percent."""
    node = box.node()
    sides = [make(node, ("replica", "3"), 3, name=name) for name in ("first", "second")]
    medians = []
    for on, off in (sides, sides[::-1]) * 30:
        set_hedging(on.volume, on.mount, "on")
        set_hedging(off.volume, off.mount, "off")
        medians.append(statistics.median(
            statistics.median(latencies(on.descriptor, 30)) / statistics.median(latencies(off.descriptor, 30))
            for _ in range(READS // 40)))
    for side in sides:
        os.close(side.descriptor)
    ratio = statistics.geometric_mean(medians)
    print(f"hedging makes a read {ratio - 1:.1%} slower")
    assert ratio < 1.03
