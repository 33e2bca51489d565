"""The CPU time that quota adds to creating, renaming and deleting files."""

import json
import os
import statistics
import uuid
from pathlib import Path

from lib.case import alone, timeout
from lib.quota import quota, rows
from lib.volume import Volume

DEPTH, LIMITS, FILES, ROUNDS = 8, 1000, 300, 15


def cpu_ns(pid):
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))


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


def measure(folder, pids):
    """The CPU time of each process for one round, in microseconds for each file."""
    before = [cpu_ns(pid) for pid in pids]
    for number in range(FILES):
        (folder / f"new{number}").write_bytes(b"x" * 4096)
    for number in range(FILES):
        os.rename(folder / f"new{number}", folder / f"old{number}")
    for number in range(FILES):
        os.unlink(folder / f"old{number}")
    return [(cpu_ns(pid) - start) / FILES / 1000 for pid, start in zip(pids, before)]


@alone
@timeout(300)
def test_a_thousand_limits_cost_little(box):
    node = box.node()
    chain = ["/".join("d" * level) for level in range(1, DEPTH + 1)]
    paths = chain + [str(number) for number in range(LIMITS - DEPTH)]
    sides = {}
    for name in ("plain", "limited"):
        volume = Volume.create(node, name)
        mount = node.mount(node, name)
        for path in paths:
            (mount / path).mkdir()
        sides[name] = (mount / chain[-1], (volume.brick_pid(), mount.client_pid()))
    set_limits(volume, paths)
    rounds = [{name: measure(*side) for name, side in sides.items()} for _ in range(ROUNDS)]
    for name in sides:
        brick, client = (statistics.median(one[name][index] for one in rounds) for index in (0, 1))
        print(f"{name}: brick {brick:.0f} us, client {client:.0f} us for each file")
    ratio = statistics.median(sum(one["limited"]) / sum(one["plain"]) for one in rounds)
    assert ratio < 1.05, f"quota costs {ratio - 1:.1%} more CPU time"
