"""A directory that some subvolumes lack stays in the listings (docs/internals/distribution.md)."""

import errno
import json
import os
import shutil
import uuid

from lib import classes, rebalance
from lib.classes import add_class, command
from lib.kinds import for_kinds
from lib.shell import run, wait_for
from lib.volume import Volume

NAMES = [f"sub{number}" for number in range(12)]
MDS = "trusted.glusterfs.dht.mds"


def mount(volume):
    return volume.node.mount(volume.node, volume.name)


def handle_of(copy, brick):
    gfid = uuid.UUID(bytes=os.getxattr(copy, "trusted.gfid"))
    return brick / ".glusterfs" / gfid.hex[:2] / gfid.hex[2:4] / str(gfid)


def remove_copy(brick, path):
    handle_of(brick / path, brick).unlink()
    (brick / path).rmdir()


def rename_copy(brick, old, new):
    handle = handle_of(brick / old, brick)
    target = os.path.dirname(os.readlink(handle))
    (brick / old).rename(brick / new)
    handle.unlink()
    handle.symlink_to(f"{target}/{os.path.basename(new)}")


def home_of(volume, path):
    """The brick on which the directory was created first."""
    (brick,) = (brick for brick in volume.bricks if MDS in os.listxattr(brick / path))
    return brick


def fails_for_lack_of_space(path):
    try:
        path.mkdir()
    except OSError as error:
        assert error.errno == errno.ENOSPC
        return True
    return False


def fill(store):
    """Fills the file system completely, so that the brick's reserve does not help."""
    (store / "filler").mkdir()
    space = os.statvfs(store)
    run(["fallocate", "-l", str(space.f_bavail * space.f_frsize - (1 << 20)), store / "filler/large"])
    while not fails_for_lack_of_space(store / "filler" / str(uuid.uuid4())):
        pass


def small_volume(box):
    """A volume with one brick, and the small file system of that brick."""
    node, store = box.node(), box.new_store(size_mib=400, kind="xfs")
    volume = Volume(node, "vol", store / "brick")
    node.gluster("volume", "create", "vol", volume.brick_name(0), "force")
    volume.start()
    return volume, store


def remaining(volume, *words):
    document = json.loads(volume.node.gluster("volume", *words, "status", "--json").stdout)
    (status,) = (value for value in document.values() if isinstance(value, dict) and "aggregate" in value)
    return {group["reason"]: sorted(group["path"]) for group in status.get("remaining", {"group": []})["group"]}


@for_kinds("off", "on")
def a_listing_has_the_directories_that_their_hashed_brick_lacks_but_no_leftovers(box, kind):
    volume = Volume.create(box.node(), bricks=3, options=[("cluster.readdir-optimize", kind)])
    top = mount(volume)
    for name in ("p", "p/empty", "p/used", "p/removed", "p/old", "p/new"):
        (top / name).mkdir()
    names = ("empty", "used", "removed", "old", "new")
    empty, used, removed, old, new = (home_of(volume, f"p/{name}") for name in names)
    (top / "p/new").rmdir()
    for name in NAMES:
        (top / "p/old" / name).touch()
        (top / "p/used" / name).touch()
    for name in os.listdir(used / "p/used"):
        (top / "p/used" / name).unlink()
    top.unmount()
    os.setxattr(next(brick for brick in volume.bricks if brick != empty) / "p/empty", MDS, bytes(4))
    for brick, name in ((empty, "empty"), (used, "used"), (removed, "removed")):
        remove_copy(brick, f"p/{name}")
    rename_copy(next(brick for brick in volume.bricks if brick not in (old, new)), "p/old", "p/new")

    top = mount(volume)
    listed = sorted(os.listdir(top / "p"))
    assert listed == ["empty", "old", "removed", "used"], listed
    assert [name for name in sorted(names) if (top / "p" / name).exists()] == listed
    assert not (new / "p/new").exists()


def test_remove_brick_hides_no_directory_that_a_full_brick_lacks(box):
    volume, store = small_volume(box)
    volume.bricks.append(box.new_store(kind="dir") / "brick")
    volume.node.gluster("volume", "add-brick", "vol", volume.brick_name(1), "force")
    wait_for("the new brick", lambda: volume.is_brick_up(1))
    volume.set("cluster.weighted-rebalance", "off")
    top = mount(volume)
    (top / "p").mkdir()
    fill(store)
    made = [name for name in NAMES if not fails_for_lack_of_space(top / "p" / name)]
    assert made and not os.listdir(volume.bricks[0] / "p")
    ranges = [os.getxattr(brick / "p", "trusted.glusterfs.dht")[8:] for brick in volume.bricks]
    words = ("remove-brick", "vol", volume.brick_name(1))

    volume.node.gluster("volume", *words, "start")
    done = rebalance.wait_until_done(volume, *words)
    assert sorted(os.listdir(mount(volume) / "p")) == sorted(made)
    # Older clients rely on the ranges alone.
    assert [os.getxattr(brick / "p", "trusted.glusterfs.dht")[8:] for brick in volume.bricks] == ranges
    assert done["failures"] == str(1 + len(made))
    assert remaining(volume, *words) == {"no-room": ["/p/"] + [f"/p/{name}/" for name in sorted(made)[:9]]}
    assert "no suitable subvolume has room: /p/" in volume.node.gluster("volume", *words, "commit", check=False).stderr

    shutil.rmtree(store / "filler")
    wait_for("room on the brick", lambda: not any(fails_for_lack_of_space(top / str(uuid.uuid4())) for _ in NAMES))
    volume.node.gluster("volume", *words, "start")
    assert rebalance.wait_until_done(volume, *words)["failures"] == "0"
    volume.node.gluster("volume", *words, "commit")
    assert sorted(os.listdir(mount(volume) / "p")) == sorted(made)


def full_default_class(box):
    """A volume whose directory /p has a file and a class with room."""
    volume, store = small_volume(box)
    add_class(volume, "plain", 1, store=box.new_store(kind="dir"))
    top = mount(volume)
    (top / "p").mkdir()
    command(volume, "set", "/p", "plain")
    (top / "p/file").write_text("data")
    fill(store)
    return volume, top


def test_a_directory_keeps_its_class_if_the_other_has_no_room_for_its_subdirectories(box):
    volume, top = full_default_class(box)
    (top / "p/sub").mkdir()
    result = command(volume, "unset", "/p", check=False)
    assert sorted(os.listdir(mount(volume) / "p")) == ["file", "sub"]
    assert "has no room" in result.stderr and "keeps its class" in result.stderr, result


def test_a_class_run_reports_that_a_full_class_has_no_room(box):
    volume, _ = full_default_class(box)
    command(volume, "unset", "/p")
    command(volume, "start")
    rebalance.wait_until_done(volume, "class", volume.name)
    # The file counts as a failure, because the full brick has rejected its linkto file.
    report = classes.status(volume)
    assert (report["statusStr"], report["failures"]) == ("completed", 1), report
    assert remaining(volume, "class", "vol") == {"no-room": ["/p/file"]}
