"""The cost of the change journal, the recycle bin and snapshots, and the speed of geo-replication."""

import time
from argparse import Namespace
from typing import Any

from costs.experiment import Experiment, Values, client_for, experiment, seconds_of, sized
from costs.turns import SETTINGS, compare_turns, side_of
from lib import recycle, snapshots, trees
from lib.disks import FILE_SYSTEMS, DiskVolume
from lib.georep import distant_backlog
from lib.shell import run
from lib.volume import Volume
from rows import Row


@experiment("journal", Row("small files, time", "x", at_most=1.03), Row("small files, CPU time", "x", at_most=1.03))
def journal(box: Any, options: Namespace) -> Values:
    node = box.node()
    client = client_for(node, options)
    volumes = [Volume.create(node, f"vol{number}", options=[("changelog.changelog", "on" if is_on else "off")])
               for number, is_on in enumerate(SETTINGS)]
    sides = [side_of(is_on, volume, client.mount(node, volume.name)) for is_on, volume in zip(SETTINGS, volumes)]
    yield from compare_turns(sides, sized(options, 7, smoke=1), sized(options, 7, smoke=3))
    assert sum(path.stat().st_size for path in (volumes[1].brick / ".glusterfs/journal").iterdir()) > 10_000


def _deletion(bricks: int, limit: float) -> Experiment:
    @experiment(f"recycle bin, {bricks} brick{'s' if bricks > 1 else ''}",
                Row("rm -rf, time", "x", at_most=limit), Row("rm -rf, CPU time", "x"))
    def deletion(box: Any, options: Namespace) -> Values:
        node = box.node()
        client = client_for(node, options)
        plain = Volume.create(node, "plain", bricks=bricks)
        kept = Volume.create(node, "kept", bricks=bricks, options=recycle.ON)
        mount = client.mount(node, kept.name)
        off, on = side_of(False, plain, client.mount(node, plain.name), "tree"), side_of(True, kept, mount, "tree")
        files = sized(options, 200, smoke=10)
        yield from compare_turns([off, on, on, off], sized(options, 5, smoke=1), 1,
                                 work=lambda top: run(["rm", "-rf", top]),
                                 prepare=lambda top: trees.make_tree(top, files, bytes_max=4096))
        assert "/tree/" in recycle.listed(mount)

    return deletion


def _snapshot(file_system: str) -> Experiment:
    @experiment(f"snapshot on {file_system}", Row("longest write or rename", "ms"))
    def snapshot(box: Any, options: Namespace) -> Values:
        files = options.small_files or sized(options, 1000, smoke=20)
        image_mib = options.large_mib or sized(options, 64, smoke=4)
        node = box.node()
        volume = DiskVolume.on_disks(node, "single", file_system, size_mib=400 + 3 * image_mib + files // 16)
        changes = snapshots.changes_during_a_snapshot(volume, node.mount(node, volume.name, "acl"), files, image_mib)
        yield 1000 * max(map(seconds_of, changes))

    return snapshot


@experiment("geo-replication at 50 ms",
            Row("small files", "files/s", at_least=100), Row("lag when idle", "s", at_most=4))
def geo_replication(box: Any, options: Namespace) -> Values:
    files = sized(options, 3000, smoke=20)
    session = distant_backlog(box, files)
    session.command("resume")
    yield files / seconds_of(session.wait_until_synced)
    time.sleep(3)
    yield session.status()["lag_seconds"]


EXPERIMENTS = [journal, _deletion(1, 1.2), _deletion(3, 1.6), *map(_snapshot, FILE_SYSTEMS), geo_replication]
