"""Renames to a name that hashes to another subvolume, beside deletions and the leftovers of migrations."""

import os
from concurrent.futures import ThreadPoolExecutor

from lib import recycle
from lib.kinds import create, for_kinds
from lib.shell import wait_for
from lib.volume import Volume

LINKTO = "trusted.glusterfs.dht.linkto"


def names_on(mount, brick, count):
    """Free names in the root that hash to the brick."""
    names = [f"name{number}" for number in range(60)]
    for name in names:
        (mount / name).touch()
    found = [name for name in names if (brick / name).exists()]
    for name in names:
        (mount / name).unlink()
    return found[:count]


@for_kinds("distribute", "2x3", "2xdisperse")
def a_deletion_into_the_bin_and_a_rename_do_not_both_succeed(box, kind):
    node = box.node()
    delays = [("debug.delay-gen", "locks"), ("delay-gen.enable", "fsyncdir"), ("delay-gen.delay-percentage", "100"),
              ("delay-gen.delay-duration", "2000000")]
    volume = create(node, kind, [*recycle.ON, ("performance.delegations", "off"), *delays])
    mount, other = (node.mount(node, volume.name) for _ in range(2))
    for client in (mount, other):
        volume.wait_for_bricks(client, len(volume.bricks))
    (old,), (new,) = (names_on(other, brick, 1) for brick in (volume.bricks[0], volume.bricks[-1]))
    (mount / old).write_text("data")

    with ThreadPoolExecutor(1) as threads:
        renamed = threads.submit(os.rename, mount / old, mount / new)
        wait_for("the rename's linkto file", (volume.bricks[-1] / new).exists)
        try:
            (other / old).unlink()
        except FileNotFoundError:
            pass
        else:
            raise AssertionError("the file was deleted under the name that the rename has removed")
        renamed.result()
    fresh = node.mount(node, volume.name)
    assert ((fresh / new).read_text(), (fresh / new).stat().st_nlink) == ("data", 1)


def test_an_open_source_of_a_deleted_file_does_not_block_a_rename(box):
    node = box.node()
    volume = Volume.create(node, bricks=2)
    source, target = volume.bricks
    mount = node.mount(node, volume.name)
    (first, last), (name,) = names_on(mount, source, 2), names_on(mount, target, 1)
    (mount / first).write_text("old")
    os.rename(mount / first, mount / name)
    with open(mount / name, "r+b", buffering=0) as file:
        file.write(b"OLD")
        os.fsync(file.fileno())  # a write that reached the retired source would fail
        # This is what remains if the file migrates, the layout changes, and the file is then deleted.
        os.setxattr(source / name, LINKTO, f"{volume.name}-client-1\0".encode())
        os.truncate(source / name, 0)
        (source / name).chmod(0o1000)
        (target / name).unlink()
        other = node.mount(node, volume.name)
        # A lookup that asks all bricks would remove the source while no other file has the name.
        os.rename(source / name, source / "aside")
        (other / name).write_text("new")
        os.rename(source / "aside", source / name)
        os.rename(other / name, other / last)
        assert (other / last).read_text() == "new"
        assert not (source / name).exists()
