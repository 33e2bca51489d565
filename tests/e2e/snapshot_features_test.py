"""Snapshots and clones beside other features: .snaps on each volume type, checksums, quota and the bin."""

import errno
import os
import random

from e2e.snapshot_commands_test import refusal
from e2e.snapshot_redundancy_test import USS, sync_tree
from lib.case import expect_errno, timeout
from lib.quota import MIB, quota, used
from lib.shell import run, wait_for
from lib.snapshots import copies, mount_snapshot, snapshot, take
from lib.volume import Volume

SHARDS = (("features.shard", "on"), ("features.shard-block-size", "4MB"))
BIN = (("features.recycle-days", "7"),)


@timeout(400)
def test_large_files_in_snaps_are_whole_on_every_volume_type(box):
    node = box.node()
    content = random.Random(1).randbytes(13 * MIB + 5)
    for name, form, bricks, options in (("disperse", "disperse 3 redundancy 1", 3, ()), ("stripe", "stripe 2", 2, ()),
                                        ("shard", "", 2, SHARDS), ("arbiter", "replica 3 arbiter 1", 3, ())):
        volume = Volume.create(node, name, form=form.split(), bricks=bricks, options=USS + options)
        mount = node.mount(node, name)
        (mount / "file").write_bytes(content)
        for key in ("user.kept", "trusted.kept"):
            os.setxattr(mount / "file", key, b"kept")
        sync_tree(mount.path)
        take(volume, name, activate=True)
        old = mount / ".snaps" / name / "file"
        wait_for(".snaps", old.exists)
        with open(old, "rb", buffering=0) as file:
            assert b"".join(iter(lambda file=file: file.read(65536), b"")) == content, name
        assert {"user.kept", "trusted.kept"} <= set(os.listxattr(old))
        assert all(os.getxattr(old, key) is not None for key in os.listxattr(old))
        for key in ("ashlar.near-file", "glusterfs.gfid2path", "trusted.ec.heal"):
            expect_errno(errno.ENODATA, os.getxattr, old, key)
        mount.unmount()
        snapshot(node, "delete", name)
        volume.stop()


@timeout(400)
def test_a_snapshot_its_clone_and_its_restore_verify_checksums(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    node.gluster("volume", "bitrot", volume.name, "enable")
    node.gluster("volume", "bitrot", volume.name, "scrub-throttle", "aggressive")
    mount = node.mount(node, volume.name)
    content = random.Random(2).randbytes(200_000)
    names = [f"file{number}" for number in range(6)]
    for name in names:
        (mount / name).write_bytes(content)
    sync_tree(mount.path)
    mount.unmount()
    for number, name in enumerate(names):
        with open(volume.bricks[number % 2] / name, "r+b") as replica:
            replica.seek(100_000)
            replica.write(b"damage")

    def damaged(*folders):
        return [folder / name for folder in folders for name in names if (folder / name).read_bytes() != content]

    take(volume, "s")
    node.gluster("volume", "bitrot", volume.name, "disable")
    snapshot(node, "activate", "s")
    assert damaged(mount_snapshot(volume, "s").path) == []
    snapshot(node, "clone", "copy", "s")
    node.gluster("volume", "start", "copy")
    assert damaged(node.mount(node, "copy").path) == []
    node.gluster("volume", "bitrot", volume.name, "enable")
    volume.stop()
    snapshot(node, "restore", "s")
    volume.start()
    assert damaged(node.mount(node, volume.name).path) == []
    node.gluster("volume", "bitrot", volume.name, "scrub", "ondemand", check=False)  # one may be running
    wait_for("the repair", lambda: damaged(*volume.bricks) == [], timeout_s=90, poll_s=1)


@timeout(300)
def test_a_clone_keeps_the_rules_of_its_files_and_only_the_volume_keeps_its_role(box):
    rules = (("storage.create-mask", "0750"), ("storage.max-hardlinks", "2"), ("features.worm-file-level", "on"))
    volume, mount = box.mounted_volume(volume_options=USS + BIN + rules + (("changelog.changelog", "on"),))
    node = volume.node
    (mount / "limited").mkdir()
    quota(volume, "enable")
    quota(volume, "limit-usage", "/limited", "2MB")
    for name in ("limited/file", "deleted"):
        (mount / name).write_bytes(bytes(MIB))
    sync_tree(mount.path)
    (mount / "deleted").unlink()
    take(volume, "s", activate=True)
    volume.reset("storage.max-hardlinks")
    wait_for(".snaps", (mount / ".snaps/s/limited").exists)
    assert os.listdir(mount / ".snaps/s") == os.listdir(mount_snapshot(volume, "s").path) == ["limited"]

    warning = snapshot(node, "clone", "copy", "s").stderr
    assert warning.endswith("options of volume vol: changelog.changelog\n"), warning
    clone = Volume(node, "copy", next((volume.brick / ".glusterfs/clones").iterdir()))
    clone.start()
    copy = node.mount(node, "copy")
    assert os.listdir(copy.path) == ["limited"]
    assert [clone.get(key) for key, _ in rules] == [value for _, value in rules]
    wait_for("the count", lambda: used(clone, "/limited") == MIB)
    expect_errno(errno.EDQUOT, (copy / "limited/more").write_bytes, bytes(3 * MIB))

    mount.unmount()
    volume.stop()
    assert "it had: storage.max-hardlinks 2\n" in snapshot(node, "restore", "s").stderr
    volume.start()
    mount = node.mount(node, volume.name)
    assert os.listdir(mount.path) == ["limited"]
    assert "deleted" in node.run([node.product.program("gluster-recycle"), "list", mount.path]).stdout


@timeout(300)
def test_a_snapshot_leaves_the_space_that_the_bins_on_its_disk_need(box):
    node = box.node()
    disk = box.new_store(size_mib=200, kind="ext4")
    for name in ("plain", "other"):
        (disk / name).mkdir()
    volume = Volume.create(node, store=disk / "plain")
    other = Volume.create(node, "other", store=disk / "other", options=BIN + (("features.recycle-min-free", "40%"),))
    mounts = [node.mount(node, one.name) for one in (volume, other)]
    (mounts[0] / "large").write_bytes(b"x" * 60 * MIB)
    (mounts[1] / "deleted").write_text("deleted")
    for mount in mounts:
        sync_tree(mount.path)
    (mounts[1] / "deleted").unlink()
    assert "features.recycle-min-free" in refusal(node, "snapshot", "create", "s", volume.name)
    wait_for("the removal", lambda: copies(volume.brick) == [])
    assert list(other.brick.glob(".recycle-bin/*/*/*deleted"))
    other.set("features.recycle-min-free", "5%")
    take(volume, "s")


def overfill(path):
    """Gives an object on a brick more xattr names than listxattr can return."""
    names = [f"user.{number:03}" + "x" * 240 for number in range(300)]
    for name in names:
        os.setxattr(path, name, b"value")
    expect_errno(errno.E2BIG, os.listxattr, path)
    return names


def restore_overfilled(box, store):
    """Returns the warning of the snapshot, and whether the restored objects have all their xattrs."""
    node = box.node()
    volume = Volume.create(node, store=store, options=SHARDS)
    mount = node.mount(node, volume.name, "acl")
    content = random.Random(3).randbytes(5 * MIB)
    (mount / "folder").mkdir()
    (mount / "folder/file").write_bytes(content)
    run(["setfacl", "-m", "u:1234:r", mount / "folder/file"])
    sync_tree(mount.path)
    mount.unmount()
    paths = [volume.brick / name for name in (".", "folder", "folder/file")]
    names = [overfill(path) for path in paths][0]
    warning = snapshot(node, "create", "s", volume.name, "no-timestamp").stderr
    volume.stop()
    assert snapshot(node, "restore", "s").stderr == ""
    volume.start()
    mount = node.mount(node, volume.name, "acl")
    assert (mount / "folder/file").read_bytes() == content
    assert os.getxattr(paths[2], "system.posix_acl_access")
    try:
        return warning, all(os.getxattr(path, name) == b"value" for path in paths for name in names)
    except OSError:
        return warning, False


@timeout(300)
def test_unlistable_xattrs_are_copied_on_xfs(box):
    assert restore_overfilled(box, box.new_store(kind="xfs")) == ("", True)


@timeout(300)
def test_unlistable_xattrs_are_reported_on_other_file_systems(box):
    store = box.local("tmpfs")
    run(["mount", "-t", "tmpfs", "-o", "size=1g", "tmpfs", store])
    try:
        warning, has_all = restore_overfilled(box, store)
    finally:
        run(["umount", "-l", store])
    assert "3 file(s) have too many xattrs" in warning and not has_all


@timeout(400)
def test_commands_that_retire_a_brick_name_the_clone_inside_it(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=4)
    take(volume, "s", activate=True)
    snapshot(node, "clone", "copy", "s")
    snapshot(node, "delete", "s")

    def warning(verb, *words):
        return node.gluster("volume", verb, volume.name, *words).stderr

    first, leaving = volume.brick_name(0), [volume.brick_name(2), volume.brick_name(3)]
    assert "the clone copy" in warning("reset-brick", first, "start")
    assert "the clone copy" in warning("reset-brick", first, first, "commit", "force")
    assert "the clone copy" in warning("replace-brick", first, first + "-new", "commit", "force")
    assert f"{first} is no longer a brick" in node.gluster("doctor", check=False).stdout
    assert "the clone copy" in warning("remove-brick", *leaving, "start")
    commit = ("volume", "remove-brick", volume.name, *leaving, "commit")
    wait_for("the refusal", lambda: "the clone copy" in refusal(node, *commit), timeout_s=90, poll_s=1)
    assert "the clone copy" in warning("remove-brick", *leaving, "force")
