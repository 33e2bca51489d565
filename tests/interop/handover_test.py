"""A brick and its /var/lib/glusterd go from one product to the other and back, in place."""

import os
import stat

from lib import trees
from lib.brick_check import assert_sound
from lib.case import timeout
from lib.shell import wait_for
from lib.volume import Volume


def fill(mount):
    (mount / "filled").mkdir()
    trees.make_rich_tree(mount / "filled", files=80)


def change(mount, mark):
    """Touches every kind of object that `fill` made, as a user would."""
    root = mount / "filled"
    (root / f"new-{mark}").write_text(mark * 1000)
    (root / f"folder-{mark}").mkdir()
    (root / f"folder-{mark}" / "deep").mkdir()
    (root / f"folder-{mark}" / "deep" / "file").write_text(mark)
    plain = sorted(p for p in (root / "d0").rglob("*") if p.is_file())
    with open(plain[0], "ab") as file:
        file.write(mark.encode())
    os.rename(plain[1], root / f"renamed-{mark}")
    os.unlink(plain[2])
    os.link(plain[3], root / f"linked-{mark}")
    os.setxattr(plain[4], "user.changed", mark.encode())
    os.truncate(plain[5], 10)
    os.rename(root / "d0" / "e0", root / f"moved-{mark}")
    os.rename(root / f"moved-{mark}", root / "d0" / "e0")
    (root / f"link-{mark}").symlink_to(mark)
    os.mkfifo(root / f"fifo-{mark}")


def shut_down(volume, mount):
    """Ends everything of the volume's product on its node, as before an upgrade."""
    mount.unmount()
    volume.stop()
    volume.node.kill_glusterd(15)
    for program in ("glusterfsd", "glusterfs"):
        wait_for(f"the end of {program}", lambda: not volume.node.pids(program))


def bring_up(volume, product):
    """Starts the volume under another product, from the same state directory and brick."""
    node = volume.node
    node.become(product)
    node.start_glusterd()
    volume.start()
    return node.mount(node, volume.name, "acl")


def raw(brick):
    """Every object of the brick with its handle, status and all xattrs."""
    found = {}
    for folder, folders, files in os.walk(brick):
        for name in folders + files:
            path = os.path.join(folder, name)
            status = os.lstat(path)
            # Ashlar's bricks write the cache epoch at each start.
            keys = set(os.listxattr(path, follow_symlinks=False)) - {"trusted.ashlar.cache-epoch"}
            found[os.path.relpath(path, brick)] = {
                "mode": oct(status.st_mode),
                "ino": status.st_ino,
                "links": None if stat.S_ISDIR(status.st_mode) else status.st_nlink,
                "xattrs": {k: os.getxattr(path, k, follow_symlinks=False).hex() for k in keys},
            }
    return {key: value for key, value in found.items() if not _is_scratch(key)}


def _is_scratch(key):
    """What each brick process rewrites at its start: health check, lease file, index base files,
    handle folders, folders of a changelog that is off, and the records of changed names."""
    made = (".glusterfs/indices", ".glusterfs/health_check", ".glusterfs/leases", ".glusterfs/changelogs",
            ".glusterfs/unlink/name-records.")
    return key.startswith(made) or (
        key.startswith(".glusterfs/") and len(key.removeprefix(".glusterfs/")) in (2, 5)
    )


def hand_over(box, first, second):
    """first fills, second changes, first changes again: no difference, no damage at any step."""
    volume, mount = box.mounted_volume("acl", server=first)
    fill(mount)
    expected = trees.manifest(mount.path)
    shut_down(volume, mount)
    assert_sound(volume.brick)
    before = raw(volume.brick)
    volume_id = volume_id_of(volume)

    mount = bring_up(volume, second)
    trees.assert_same(expected, trees.manifest(mount.path))
    shut_down(volume, mount)
    trees.assert_same(before, raw(volume.brick))  # looking changes nothing

    for mark, product in (("second", second), ("first", first), ("again", second)):
        mount = bring_up(volume, product)
        change(mount, mark)
        expected = trees.manifest(mount.path)
        shut_down(volume, mount)
        assert_sound(volume.brick)
        other = first if product is second else second
        mount = bring_up(volume, other)
        trees.assert_same(expected, trees.manifest(mount.path))
        shut_down(volume, mount)
    assert volume_id_of(volume) == volume_id


def volume_id_of(volume: Volume):
    return os.getxattr(volume.brick, "trusted.glusterfs.volume-id").hex()


@timeout(300)
def test_their_brick_goes_to_us_and_back(box):
    hand_over(box, box.theirs, box.ours)


@timeout(300)
def test_our_brick_goes_to_them_and_back(box):
    hand_over(box, box.ours, box.theirs)
