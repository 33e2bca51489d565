"""The commits of the journal that a brick saves, and what must survive a power loss without them."""

import os

from e2e.busy_disk_test import traced
from e2e.power_loss_test import content, start, sync_directory, write, write_back
from lib import recovery
from lib.case import timeout
from lib.shell import wait_for


def commits_during(box, volume, work):
    """Counts the first brick's commits of all metadata."""
    with traced(box, volume.brick_pid(), "fsync") as calls:
        work()
    return calls.read_text().count("/.glusterfs>")


@timeout(180)
def test_the_sync_of_a_directory_commits_only_after_a_change_of_metadata(box):
    volume, mount = start(box, "single", "xfs", [("performance.delegations", "off")])
    (mount / "other").mkdir()
    path = mount / "other/file"

    def commits_of_sync():
        return commits_during(box, volume, lambda: sync_directory(mount.path))

    def adopt_a_file():
        (volume.brick / "other/adopted").touch()
        wait_for("the lookup that gives the file a gfid", (mount / "other/adopted").exists)

    for number, change in enumerate((
            path.touch, lambda: path.chmod(0o600), lambda: os.setxattr(path, "user.a", b"1"),
            lambda: os.removexattr(path, "user.a"), lambda: os.truncate(path, 100),
            lambda: os.link(path, mount / "other/a"), lambda: os.rename(mount / "other/a", mount / "other/b"),
            (mount / "other/b").unlink, adopt_a_file)):
        change()
        assert commits_of_sync() == 1, number
        # A checkpoint counts as a change, and can fall before one of these.
        assert min(commits_of_sync(), commits_of_sync()) == 0, number


@timeout(180)
def test_the_sync_of_a_written_file_on_xfs_covers_the_earlier_changes_of_others(box):
    volume, mount = start(box, "single", "xfs")
    (mount / "other").mkdir()
    write(mount / "file", b"old", sync=os.fsync)

    def commits_after_change(name, data):
        os.symlink("target", mount / "other" / name)
        write(mount / "file", data, sync=os.fsync)
        return commits_during(box, volume, lambda: sync_directory(mount.path))

    assert commits_after_change("unwritten", b"") == 1
    # The brick's timer can store the times just before the sync would.
    last = next(name for name in "abcde" if commits_after_change(name, b"new") == 0)
    volume.lose_power(0)
    volume.restore_power(0)
    assert len(os.getxattr(volume.brick / "other" / last, "trusted.gfid", follow_symlinks=False)) == 16


def test_fdatasync_does_not_store_the_times_each_time(box):
    volume, mount = start(box, "single", "xfs")
    write(mount / "file", bytes(8192), sync=os.fsync)
    with open(mount / "file", "r+b", buffering=0) as file, traced(box, volume.brick_pid(), "fsetxattr,fsync") as calls:
        for _ in range(200):
            os.pwrite(file.fileno(), b"x", 0)
            os.fdatasync(file.fileno())
    # In each second, a full sync and the brick's timer store the times, and the next writes announce theirs.
    assert 0 < calls.read_text().count("glusterfs.mdata") <= 6 * (calls.read_text().count("fsync(") + 1)


def check_overwrites_in_a_region(box, file_system):
    """Without `cluster.ensure-durability`, nothing commits the files' own entries before the power fails."""
    volume, mount = start(box, "replica3", file_system, [("cluster.ensure-durability", "off")])
    names = [f"quiet/{number}" for number in range(20)]
    (mount / "quiet").mkdir()
    for name in names:
        write(mount / name, content(name, 8000))
    write(mount / "quiet/large", bytes(2 << 20))
    mount.unmount()
    recovery.age_indices(volume)
    mount = volume.node.mount(volume.node, volume.name)

    def commits_to_overwrite(some):
        return commits_during(box, volume, lambda: [write(mount / name, b"patch", at=5000) for name in some])

    assert commits_to_overwrite(names[:2]) == 2
    assert commits_to_overwrite(["quiet/large"]) == 1
    assert commits_to_overwrite(names[2:]) <= 2  # none, unless a checkpoint begins another period
    mount.unmount()
    for name in names:
        write_back(volume.brick / name)
    volume.lose_power(0, 1, 2)
    volume.restore_power(0, 1, 2)
    volume.wait_until_healed()
    for name in names:
        assert len({(brick / name).read_bytes() for brick in volume.bricks}) == 1, name
    assert recovery.listings(volume)[1] == 0


@timeout(240)
def test_replicas_on_xfs_agree_after_overwrites_in_a_region(box):
    check_overwrites_in_a_region(box, "xfs")


@timeout(240)
def test_replicas_on_ext4_agree_after_overwrites_in_a_region(box):
    check_overwrites_in_a_region(box, "ext4")


@timeout(240)
def test_a_brick_continues_an_index_with_the_marker_of_the_last_release(box):
    volume, _ = start(box, "replica3", "xfs")
    recovery.age_indices(volume)
    old_marker = volume.brick / ".glusterfs/unlink/recent-complete"
    (volume.brick / recovery.MARKER).rename(old_marker)
    volume.sync()
    volume.lose_power(0)
    volume.restore_power(0)
    volume.wait_until_healed()
    from_index, by_scan = recovery.listings(volume)
    assert from_index >= 3 and by_scan == 0 and not old_marker.exists()
