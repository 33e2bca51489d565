"""What the change journal and the recycle bin cost, in wall time and in CPU time of the bricks and the client.

The tests print their figures. ASHLAR_COST_TIMING=1 makes them check the limits, which needs an idle machine.
"""

import os
import statistics
import time

from e2e.quota_cost_test import cpu_ns
from lib import network, trees
from lib.case import alone, timeout
from lib.recycle import ON, listed
from lib.shell import run
from lib.volume import Volume

ROUNDS = int(os.environ.get("ASHLAR_COST_ROUNDS", "20"))
FILES = int(os.environ.get("ASHLAR_COST_FILES", "400"))
ROUND_TRIP_US = int(os.environ.get("ASHLAR_COST_RTT_US", "0"))


class Side:
    """A volume with a mount on another host."""

    def __init__(self, node, client, name, **arguments):
        self.volume = Volume.create(node, name, **arguments)
        self.mount = client.mount(node, name)
        self.pids = [self.mount.client_pid(), *map(self.volume.brick_pid, range(len(self.volume.bricks)))]

    def measure(self, work, settle_s=0):
        """Returns the wall time and the CPU time in seconds. The latter includes `settle_s` after the work."""
        cpu, began = sum(map(cpu_ns, self.pids)), time.monotonic()
        work()
        wall = time.monotonic() - began
        time.sleep(settle_s)
        return wall, (sum(map(cpu_ns, self.pids)) - cpu) / 1e9


def compare(what, measure, limit):
    """`measure` takes whether the feature is on. Each round measures both, and the order alternates."""
    rounds = [{is_on: measure(is_on) for is_on in (number % 2 == 0, number % 2 != 0)} for number in range(ROUNDS)]
    medians = []
    for index, kind in enumerate(("wall", "CPU")):
        low, median, high = statistics.quantiles(one[True][index] / one[False][index] for one in rounds)
        plain_us = statistics.median(one[False][index] for one in rounds) / FILES * 1e6
        print(f"{what}: {kind} time {median:.3f} times {plain_us:.0f} us a file (quartiles {low:.3f} and {high:.3f})")
        medians.append(median)
    assert not os.environ.get("ASHLAR_COST_TIMING") or medians[0] <= limit, f"{what}: the limit is {limit}"


@alone
@timeout(600)
def test_the_journal(box):
    """One volume serves both measurements, because two differ by more than the journal costs."""
    side = Side(box.node(), network.remote_node(box, ROUND_TRIP_US), "vol")
    folder = side.mount.path

    def work():
        for number in range(FILES):
            (folder / f"new{number}").write_bytes(b"x" * 4096)
        for number in range(FILES):
            os.rename(folder / f"new{number}", folder / f"old{number}")
        for number in range(FILES):
            os.unlink(folder / f"old{number}")

    def measure(is_on):
        side.volume.set("changelog.changelog", "on" if is_on else "off")
        return side.measure(work, settle_s=1)  # the brick writes the journal once a second

    compare("create, rename and delete", measure, 1.03)
    assert sum(path.stat().st_size for path in (side.volume.brick / ".glusterfs/journal").iterdir()) > ROUNDS * FILES


def check_deletion(box, bricks, limit):
    node, client = box.node(), network.remote_node(box, ROUND_TRIP_US)
    sides = {False: Side(node, client, "plain", bricks=bricks),
             True: Side(node, client, "kept", bricks=bricks, options=ON)}

    def measure(is_on):
        top = sides[is_on].mount / "tree"
        trees.make_tree(top, FILES, bytes_max=4096)
        return sides[is_on].measure(lambda: run(["rm", "-rf", top]))

    compare("rm -rf", measure, limit)
    assert "/tree/" in listed(sides[True].mount)


@alone
@timeout(600)
def test_deleting_with_one_subvolume(box):
    check_deletion(box, 1, 1.2)


@alone
@timeout(600)
def test_deleting_with_three_subvolumes(box):
    check_deletion(box, 3, 1.6)
