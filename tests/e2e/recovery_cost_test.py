"""What the change journal and the recycle bin cost, in wall time and in CPU time of the bricks and the client.

The tests print their figures. ASHLAR_COST_TIMING=1 makes them check the limits, which needs an idle machine.
"""

import os
import statistics
import time

from lib import network, trees
from lib.case import alone, timeout
from lib.costs import compare_turns
from lib.recycle import ON, listed
from lib.shell import cpu_ns, run
from lib.volume import Volume

ROUNDS = int(os.environ.get("ASHLAR_COST_ROUNDS", "8"))
FILES = int(os.environ.get("ASHLAR_COST_FILES", "200"))
ROUND_TRIP_US = int(os.environ.get("ASHLAR_COST_RTT_US", "1000"))


class Side:
    """A volume with a mount on another host."""

    def __init__(self, node, client, name, **arguments):
        self.volume = Volume.create(node, name, **arguments)
        self.mount = client.mount(node, name)
        self.pids = [self.mount.client_pid(), *map(self.volume.brick_pid, range(len(self.volume.bricks)))]

    def measure(self, work):
        """Returns the wall time and the CPU time in seconds."""
        cpu, began = sum(map(cpu_ns, self.pids)), time.monotonic()
        work()
        return time.monotonic() - began, (sum(map(cpu_ns, self.pids)) - cpu) / 1e9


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
    node, client = box.node(), network.remote_node(box, ROUND_TRIP_US)
    settings = ("off", "on", "on", "off")
    sides = [Side(node, client, f"vol{number}", options=[("changelog.changelog", setting)])
             for number, setting in enumerate(settings)]
    turns = [(setting == "on", side.mount.path, side.pids) for setting, side in zip(settings, sides)]
    wall, cpu = compare_turns(turns, rounds=7)
    assert not os.environ.get("ASHLAR_COST_TIMING") or max(wall, cpu) < 1.03
    assert sum(path.stat().st_size for path in (sides[1].volume.brick / ".glusterfs/journal").iterdir()) > 10_000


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
