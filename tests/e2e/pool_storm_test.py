"""Commands from all hosts of a pool at once while hosts die: each is carried out whole, or leaves nothing."""

import os
import random
import threading
import time

from lib.case import only_ashlar, timeout
from lib.pool import connected, kill_host, make_pool
from lib.shell import wait_for

SECONDS = int(os.environ.get("ASHLAR_STORM_SECONDS", "60"))
SEED = int(os.environ.get("ASHLAR_SEED", "1"))
ID_XATTR = "trusted.glusterfs.volume-id"


class Operator:
    """Gives one command after another on one host, each to a volume of its own making; notes what came of them."""

    def __init__(self, box, nodes, index):
        self.nodes, self.node = nodes, nodes[index]
        self.store = box.new_store(kind="dir")
        self.random = random.Random(f"{SEED}.{index}")
        self.made, self.refused, self.cut_off = {}, {}, {}
        self.counts = {"done": 0, "failed": 0}
        self._stop = threading.Event()
        self._worker = threading.Thread(target=self._work, daemon=True)  # a failed test must not wait for it
        self._worker.start()

    def _give(self, *words):
        result = self.node.gluster("volume", *words, check=False)
        self.counts["done" if result.returncode == 0 else "failed"] += 1
        return result

    def _work(self):
        number = 0
        while not self._stop.is_set():
            number += 1
            name = f"n{self.node.index}v{number}"
            bricks = {node: self.store / f"{name}-{node.index}" for node in self.nodes}
            names = [f"{node.address}:{brick}" for node, brick in bricks.items()]
            created = self._give("create", name, "replica", "3", *names, "force")
            if created.returncode != 0:
                was_answered = "failed: " in created.stderr and "may have happened" not in created.stderr
                (self.refused if was_answered else self.cut_off)[name] = list(bricks.values())
                time.sleep(0.2)
                continue
            self.made[name] = True
            self._give("start", name)
            self._give("set", name, "user.note", name)
            if self.random.random() < 0.7:
                self._give("stop", name)
                deleted = self._give("delete", name)
                # One that was not answered may have been carried out.
                self.made[name] = None if deleted.returncode != 0 else False

    def finish(self):
        self._stop.set()
        self._worker.join()


def running_bricks(node):
    """The directories that brick processes of the host serve."""
    found = []
    for pid in node.pids("glusterfsd"):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as line:
                words = line.read().decode().split("\0")
        except OSError:
            continue
        if "--brick-name" in words:  # else it is about to end
            found.append(words[words.index("--brick-name") + 1])
    return sorted(found)


def wanted_bricks(node, info):
    """Those that it should serve, by `volume info`."""
    wanted = []
    for volume in info.split("Volume Name: ")[1:]:
        if "Status: Started" in volume:
            wanted += [line.split(f"{node.address}:")[1] for line in volume.splitlines() if f": {node.address}:" in line]
    return sorted(wanted)


def marked(bricks):
    return [str(brick) for brick in bricks if brick.exists() and ID_XATTR in os.listxattr(brick)]


@timeout(SECONDS * 5 + 600)
def test_commands_are_whole_or_undone_whoever_dies(box):
    nodes = make_pool(box, 3)
    only_ashlar(nodes[0], "loses its way")
    operators = [Operator(box, nodes, index) for index in range(3)]
    chance, end, deaths = random.Random(SEED), time.monotonic() + SECONDS, 0
    # A busy machine needs more time for enough commands.
    while time.monotonic() < end + SECONDS * 3 * (sum(operator.counts["done"] for operator in operators) <= 20):
        time.sleep(chance.uniform(0.5, 5))
        victim = chance.choice(nodes)
        if chance.random() < 0.5:
            victim.kill_glusterd()
        else:
            kill_host(victim)
        deaths += 1
        time.sleep(chance.uniform(0, 3))
        victim.start_glusterd()
    for operator in operators:
        operator.finish()
    counts = [operator.counts for operator in operators]
    print(f"{deaths} deaths, {counts}")
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))

    infos = [node.gluster("volume", "info").stdout for node in nodes]
    assert infos[0] == infos[1] == infos[2]
    volumes = set(nodes[0].gluster("volume", "list").stdout.split())
    for operator in operators:
        for name, is_there in operator.made.items():
            assert is_there is None or is_there == (name in volumes), f"{name}: {is_there}"
        for name, bricks in operator.refused.items():
            assert name not in volumes, f"{name} was refused"
            assert not marked(bricks), f"{name} was refused, and its directories are marked: {marked(bricks)}"
    for node in nodes:
        wanted = wanted_bricks(node, infos[0])
        wait_for(f"the bricks of {node.name}", lambda node=node, wanted=wanted: running_bricks(node) == wanted, timeout_s=90)
    for operator in operators:  # nodes give back after minutes what nobody has asked them to keep
        for name, bricks in operator.cut_off.items():
            expected = len(bricks) if name in volumes else 0
            wait_for(f"{name} whole or undone", lambda b=bricks, e=expected: len(marked(b)) == e, timeout_s=300)
    assert sum(count["done"] for count in counts) > 20, counts
