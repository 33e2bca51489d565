"""The CPU time that quota adds to creating, renaming and deleting files."""

import json
import os
import statistics
import uuid

from lib.case import alone, timeout
from lib.quota import quota, rows
from lib.shell import cpu_ns
from lib.volume import Volume

DEPTH, LIMITS, FILES, TURNS, ROUNDS = 8, 1000, 20, 15, 15


def set_limits(volume, paths):
    """Writes the configuration directly, which is faster than a command for each limit."""
    quota(volume, "enable")
    volume.node.kill_glusterd()
    file = volume.node.state / "vols" / volume.name / "quota.json"
    stored = json.loads(file.read_text())
    stored["fields"]["limits"] = [
        {"account": str(uuid.UUID(bytes=os.getxattr(volume.brick / path, "trusted.gfid"))), "hard": 1 << 40}
        for path in paths]
    file.write_text(json.dumps(stored))
    volume.node.start_glusterd()
    quota(volume, "recount")
    assert len(rows(volume, "list")) == len(paths)


def create_rename_and_delete(folder):
    for number in range(FILES):
        (folder / f"new{number}").write_bytes(b"x" * 4096)
    for number in range(FILES):
        os.rename(folder / f"new{number}", folder / f"old{number}")
    for number in range(FILES):
        os.unlink(folder / f"old{number}")


def measure(sides):
    """The CPU time of each process in one round, in microseconds for each file.

    The sides take short turns, because the speed of a machine changes within a second.
    """
    before = {name: [cpu_ns(pid) for pid in pids] for name, (_, pids) in sides.items()}
    for _ in range(TURNS):
        for folder, _ in sides.values():
            create_rename_and_delete(folder)
    return {name: [(cpu_ns(pid) - start) / (TURNS * FILES) / 1000 for pid, start in zip(pids, before[name])]
            for name, (_, pids) in sides.items()}


@alone
@timeout(300)
def test_a_thousand_limits_cost_little(box):
    node = box.node()
    chain = ["/".join("d" * level) for level in range(1, DEPTH + 1)]
    paths = chain + [str(number) for number in range(LIMITS - DEPTH)]
    # Two equal volumes differ by a few percent, so there are two of each kind.
    sides = {}
    for name in ("plain1", "limited1", "limited2", "plain2"):
        volume = Volume.create(node, name)
        mount = node.mount(node, name)
        for path in paths:
            (mount / path).mkdir()
        sides[name] = (mount / chain[-1], (volume.brick_pid(), mount.client_pid()))
        if name.startswith("limited"):
            set_limits(volume, paths)
    rounds = [measure(sides) for _ in range(ROUNDS)]
    for name in sides:
        brick, client = (statistics.median(one[name][index] for one in rounds) for index in (0, 1))
        print(f"{name}: brick {brick:.0f} us, client {client:.0f} us for each file")
    ratio = statistics.median(
        sum(one["limited1"] + one["limited2"]) / sum(one["plain1"] + one["plain2"]) for one in rounds)
    print(f"quota costs {ratio - 1:.1%} more CPU time")
    assert ratio < 1.05, ratio
