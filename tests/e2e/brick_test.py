"""The brick's on-disk format after real work (docs/internals/on-disk-format.md), and that the checker has teeth."""

import os
import uuid

from lib import trees, workloads
from lib.brick_check import BrickCheck, assert_sound
from lib.shell import run, wait_for
from lib.xxh64 import xxh64


def work_and_stop(box):
    volume, mount = box.mounted_volume("acl")
    (mount / "rich").mkdir()
    trees.make_rich_tree(mount / "rich", files=80)
    workload = workloads.Make(box, [mount])
    (mount / "make").mkdir()
    run(workload.run(mount / "make"))
    os.rename(mount / "rich" / "d0", mount / "make" / "moved")
    os.rename(mount / "rich" / "sparse", mount / "make" / "program")  # replaces a file
    run(["rm", "-r", mount / "rich"])
    mount.unmount()
    volume.stop()
    return volume


def test_a_brick_is_sound_after_work(box):
    volume = work_and_stop(box)
    assert_sound(volume.brick)
    assert len(BrickCheck(volume.brick).names) > 150


def test_a_brick_is_sound_after_kills(box):
    volume, mount = box.mounted_volume()
    ledger = workloads.Ledger(box, [mount])
    for number in range(3):
        folder = mount / f"round{number}"
        folder.mkdir()
        with open(box.scratch / "log", "w") as log:
            application = workloads.start(ledger.run(folder), log)
            while application.poll() is None and ledger.progress(volume.brick / folder.name) < 30:
                pass
            volume.kill_brick()
            volume.restart_brick()
            wait_for("the mount's return", lambda: mount.is_ready(folder.name))
            application.wait(100)
    run(["ls", "-lR", mount.path])  # a look at everything repairs what a kill left half done
    volume.stop()
    problems = [p for p in BrickCheck(volume.brick).problems if not is_left_by_a_kill(p)]
    assert not problems, "\n".join(problems[:15])


def is_left_by_a_kill(problem):
    """A create or unlink cut in half may leave a handle without a name, a rename the back reference
    to a name that is not there; they harm nobody."""
    return "a handle without an object" in problem or "too many gfid2path" in problem


def test_the_checker_sees_damage(box):
    volume = work_and_stop(box)
    root = volume.brick / "make"
    damages = {
        "no handle": lambda: os.unlink(handle_of(volume.brick, root / "m1.c")),
        "trusted.gfid is": lambda: os.removexattr(root / "m2.c", "trusted.gfid"),
        "share the gfid": lambda: os.setxattr(
            root / "m3.c", "trusted.gfid", os.getxattr(root / "m4.c", "trusted.gfid")
        ),
        "gfid2path": lambda: os.rename(root / "m5.c", root / "renamed-behind-the-back"),
        "handle points to": lambda: os.rename(root / "moved", root / "moved-behind-the-back"),
        "link count": lambda: os.link(root / "m6.c", volume.brick.parent / "outside"),
        "malformed mdata": lambda: os.setxattr(root / "m7.c", "trusted.glusterfs.mdata", b"\1" * 57),
        "without an object": lambda: os.unlink(root / "m8.c"),
        "unknown in": lambda: (volume.brick / ".glusterfs" / "stray").touch(),
    }
    for needle, damage in damages.items():
        damage()
        problems = BrickCheck(volume.brick).problems
        assert any(needle in problem for problem in problems), f"did not see: {needle}"


def handle_of(brick, path):
    gfid = str(uuid.UUID(bytes=os.getxattr(path, "trusted.gfid")))
    return brick / ".glusterfs" / gfid[0:2] / gfid[2:4] / gfid


def test_xxh64_vectors(_box):
    root = "00000000-0000-0000-0000-000000000001"
    vectors = {
        f"{root}/a": "5a60200abdac90d9",
        f"{root}/file1.txt": "09f66c25f9227c6a",
        "0d9a8f6e-7b3c-4c1e-9f00-1234567890ab/dir-with-dash": "e8778902655a4f2b",
        "6f1ed002-ab55-91d3-6047-4a0b5b7a3b16/" + "x" * 255: "383d6ae0633a27d1",
    }
    for text, expected in vectors.items():
        assert f"{xxh64(text.encode()):016x}" == expected, text
