"""The speed that a lazy scrub leaves to applications."""

import os
import random
import statistics
import time

from lib.bitrot import BLOCK, bitrot, enable, read_direct, scrub_status
from lib.case import alone, timeout
from lib.disks import DiskVolume

MIB = 1 << 20
FILES, ROUNDS, WINDOW_S = 300, 11, 0.3


def operations_in_window(fd, draws):
    """Counts pairs of a random read and a random write."""
    count, end = 0, time.monotonic() + WINDOW_S
    while time.monotonic() < end:
        os.pwrite(fd, read_direct(fd, draws.randrange(MIB // BLOCK) * BLOCK), draws.randrange(MIB // BLOCK) * BLOCK)
        count += 1
    return count


def is_scrubbing(volume):
    return scrub_status(volume)[0]["brick"][0]["activity"] != "idle"


@alone
@timeout(180)
def test_a_lazy_scrub_leaves_most_of_the_speed(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "single", size_mib=500)
    mount = node.mount(node, volume.name)
    enable(volume)
    for number in range(FILES):
        (mount / f"f{number}").write_bytes(bytes([number % 255 + 1]) * MIB)
    volume.sync()
    bitrot(volume, "scrub-throttle", "lazy")
    fd, draws, ratios = os.open(mount / "f0", os.O_RDWR | os.O_DIRECT), random.Random(1), []
    while len(ratios) < ROUNDS:
        bitrot(volume, "scrub", "pause")
        undisturbed = operations_in_window(fd, draws)
        bitrot(volume, "scrub", "resume")
        if not is_scrubbing(volume):
            bitrot(volume, "scrub", "ondemand")
        disturbed = operations_in_window(fd, draws)
        if is_scrubbing(volume):
            ratios.append(disturbed / undisturbed)
    os.close(fd)
    print(f"a lazy scrub leaves {statistics.median(ratios):.0%} of the speed")
    assert statistics.median(ratios) >= 0.85, ratios
