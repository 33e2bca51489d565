"""A brick that was down gets the files that the other bricks put into their trash meanwhile."""

import os

from lib.kinds import create, for_kinds
from lib.shell import wait_for

DATA = os.urandom(100_000)


def sizes_in_trash(brick):
    return {path.name: path.stat().st_size for path in brick.glob(".trashcan/*/*")}


@for_kinds("replica3", "arbiter", "disperse")
def the_trash_is_healed_without_a_lookup(box, kind):
    node = box.node()
    volume = create(node, kind, [("features.trash", "on")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, 3)
    for name in ("old/early", "old/deleted", "new/deleted-too", "old/truncated"):
        (mount / name).parent.mkdir(exist_ok=True)
        (mount / name).write_bytes(DATA)
    (mount / "old/early").unlink()

    volume.kill_brick()
    (mount / "old/deleted").unlink()
    (mount / "new/deleted-too").unlink()
    os.truncate(mount / "old/truncated", 0)
    mount.unmount()
    kept = sizes_in_trash(volume.bricks[1])
    assert len(kept) == (3 if kind == "disperse" else 4)
    volume.restart_brick()
    wait_for("the trash on the first brick", lambda: sizes_in_trash(volume.brick) == kept, timeout_s=60, poll_s=0.3)
    wait_for("the end of the heal", poll_s=0.5,
             condition=lambda: node.gluster("volume", "heal", volume.name, "info").stdout.count("entries: 0") == 3)

    volume.kill_brick(index=1)
    trash = node.mount(node, volume.name) / ".trashcan"
    assert {path.name: path.read_bytes() == DATA for path in trash.glob("*/*")} == dict.fromkeys(kept, True)
