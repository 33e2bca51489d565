"""What survives a power loss, on each volume type and brick file system (docs/reference/durability.md)."""

import ctypes
import errno
import os
import random
import signal
import time

from lib import recovery, trees, xattr_form
from lib.case import only_ashlar, timeout
from lib.disks import FILE_SYSTEMS, FORMS, SHARDS, DiskVolume
from lib.shell import run, wait_for

MIB = 1 << 20
REDUNDANT = ("replica2", "replica3", "arbiter", "disperse", "striped-replica", "2x3", "2xdisperse")
UNVERIFIED = "not yet compared with its peers"


def content(name, size):
    return random.Random(name).randbytes(size)


def write(path, data, *, at=0, sync=None, flags=0):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o644)
    try:
        assert os.pwrite(fd, data, at) == len(data)
        if sync:
            sync(fd)
    finally:
        os.close(fd)


def sync_directory(path):
    fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def start(box, form, file_system, options=()):
    node = box.node()
    volume = DiskVolume.on_disks(node, form, file_system, options)
    only_ashlar(volume, "trusts a brick that lost power")
    return volume, node.mount(node, volume.name)


def make_old_files(top):
    (top / "old").mkdir()
    for name in ("overwritten", "appended", "truncated", "removed", "renamed", "replaced", "chmod"):
        write(top / "old" / name, content(name, 30_000))
    write(top / "old" / "large", content("large", 5 * MIB))
    (top / "old" / "directory").mkdir()
    write(top / "old" / "directory" / "inner", b"inner")


def change_without_syncing(top):
    old = top / "old"
    write(old / "overwritten", content("patch", 700), at=5000)
    write(old / "appended", content("tail", 3000), at=30_000)
    write(old / "large", content("middle", 100_000), at=4 * MIB - 50_000)
    os.truncate(old / "truncated", 100)
    os.unlink(old / "removed")
    os.rename(old / "renamed", top / "renamed")
    os.rename(old / "directory", top / "directory")
    write(old / "replacement", b"the replacement")
    os.rename(old / "replacement", old / "replaced")
    os.chmod(old / "chmod", 0o600)
    (top / "new").mkdir()
    for number in range(12):
        write(top / "new" / f"file{number}", content(f"file{number}", 20_000))
    write(top / "new" / "large", content("new", 5 * MIB))
    if not xattr_form.is_user():
        os.symlink("file0", top / "new" / "symlink")
    os.link(top / "new" / "file1", top / "new" / "hard link")


def tree_of(top):
    """The names, modes and contents below `top`; times are not part of any guarantee."""
    return trees.manifest(top, times=False, xattrs=False)


def fresh_tree(volume):
    mount = volume.node.mount(volume.node, volume.name)
    tree = tree_of(mount.path)
    mount.unmount()
    return tree


def daemon_option(form):
    return "cluster.disperse-self-heal-daemon" if "disperse" in form else "cluster.self-heal-daemon"


def one_brick_loses_power(box, form, file_system, options=(), commits_journal=True):
    volume, mount = start(box, form, file_system, (*options, (daemon_option(form), "off")))
    model = box.local("model")
    for top in (model, mount.path):
        make_old_files(top)
    volume.sync()
    for top in (model, mount.path):
        change_without_syncing(top)
    mount.unmount()
    if commits_journal:
        volume.disks[0].commit_journal()
    volume.lose_power(0)
    volume.restore_power(0)
    expected = tree_of(model)
    trees.assert_same(expected, fresh_tree(volume))  # before any heal

    volume.set(daemon_option(form), "on")
    volume.wait_until_healed()
    volume.kill_brick(signal.SIGTERM, 1)
    trees.assert_same(expected, fresh_tree(volume))  # now the repaired brick is needed


def change_quiet_files(top):
    """No name in this directory changes, so each of its files needs an entry of its own."""
    quiet = top / "quiet" / "old"
    write(quiet / "overwritten", content("patch", 700), at=5000)
    write(quiet / "appended", content("tail", 3000), at=30_000)
    write(quiet / "large", content("middle", 100_000), at=4 * MIB - 50_000)
    os.truncate(quiet / "truncated", 100)
    os.chmod(quiet / "chmod", 0o600)
    run(["fallocate", "--punch-hole", "--offset", 100, "--length", 10_000, quiet / "replaced"])


def the_index_finds_the_lost_changes(box, form, file_system, options=()):
    volume, mount = start(box, form, file_system, options)
    model = box.local("model")
    for top in (model, mount.path):
        make_old_files(top)
        (top / "quiet").mkdir()
        make_old_files(top / "quiet")
    mount.unmount()
    recovery.age_indices(volume)
    mount = volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        change_without_syncing(top)
        change_quiet_files(top)
    mount.unmount()
    volume.lose_power(0)
    volume.restore_power(0)
    volume.wait_until_healed()
    from_index, by_scan = recovery.listings(volume)
    assert from_index >= 2 and by_scan == 0
    volume.kill_brick(signal.SIGTERM, 1)
    trees.assert_same(tree_of(model), fresh_tree(volume))


def test_a_finished_change_in_a_removed_directory_causes_no_warning(box):
    volume, mount = start(box, "single", "xfs")
    (mount / "directory").mkdir()
    write(mount / "directory/file", b"x")
    os.unlink(mount / "directory/file")
    volume.sync()
    os.rmdir(mount / "directory")
    sync_directory(mount.path)
    volume.lose_power(0)
    volume.restore_power(0)
    assert os.listdir(volume.node.mount(volume.node, volume.name).path) == []
    assert "interrupted change" not in next(volume.node.logs.glob("bricks/*.log")).read_text()


def write_back(path, offset=0):
    """Writes the file's dirty pages, as the kernel does after a while. This does not commit the journal."""
    wait_write_and_wait, to_the_end = 7, (ctypes.c_int64(offset), ctypes.c_int64(0))
    with open(path, "rb") as file:
        assert ctypes.CDLL(None).sync_file_range(file.fileno(), *to_the_end, wait_write_and_wait) == 0


def test_replicas_agree_after_data_has_overtaken_the_journal(box):
    """The first brick writes its data back, and all bricks lose power before they commit their journals.

    With the default of `cluster.ensure-durability`, this can happen only until the client's transaction ends.
    """
    volume, mount = start(box, "replica3", "xfs", [("cluster.ensure-durability", "off")])
    changes = {
        "quiet/overwritten": lambda path: write(path, b"patch", at=5000),
        "quiet/truncated": lambda path: (os.truncate(path, 5000), write(path, b"tail", at=5000)),
        "quiet/punched": lambda path: run(["xfs_io", "-c", "fpunch 5000 100", path]),
    }
    (mount / "quiet").mkdir()
    for name in changes:
        write(mount / name, content(name, 8000))
    for name, change in changes.items():
        mount.unmount()
        recovery.age_indices(volume)
        mount = volume.node.mount(volume.node, volume.name)
        change(mount / name)
        mount.unmount()
        write_back(volume.brick / name)
        volume.lose_power(0, 1, 2)
        volume.restore_power(0, 1, 2)
        volume.wait_until_healed()
        assert len({(brick / name).read_bytes() for brick in volume.bricks}) == 1, name
        mount = volume.node.mount(volume.node, volume.name)
    assert recovery.listings(volume)[1] == 0


def test_a_brick_without_a_journal_keeps_no_index_and_scans(box):
    volume, mount = start(box, "replica3", "ext4")
    write(mount / "file", content("old", 8000))
    mount.unmount()
    recovery.age_indices(volume)
    volume.kill_brick(signal.SIGTERM, 2)
    volume.disks[2].unmount()
    run(["tune2fs", "-O", "^has_journal", volume.disks[2].image])
    volume.restore_power(2)
    volume.lose_power(0)
    volume.restore_power(0)
    volume.wait_until_healed()
    assert recovery.listings(volume) == (2, 1)

    # The daemon asks all bricks at once to begin an index.
    volume.stop()
    (volume.brick / recovery.MARKER).unlink()
    volume.start()
    wait_for("a new index", (volume.brick / recovery.MARKER).exists)
    volume.stop()
    assert not (volume.bricks[2] / recovery.MARKER).exists()


def write_and_sync(top):
    (top / "synced").mkdir()
    sync_directory(top)
    here = top / "synced"
    write(here / "fsync", content("fsync", 50_000), sync=os.fsync)
    write(here / "large", content("large", 9 * MIB), sync=os.fsync)
    for name in ("fdatasync", "O_SYNC", "O_DSYNC", "removed", "replaced"):
        write(here / name, b"", sync=os.fsync)
    write(here / "temporary", b"the replacement", sync=os.fsync)
    os.rename(here / "temporary", here / "replaced")
    os.unlink(here / "removed")
    if not xattr_form.is_user():
        os.symlink("fsync", here / "symlink")
        os.mkfifo(here / "pipe")
    (here / "directory").mkdir()
    sync_directory(here)
    for record in range(5):
        data = content(f"record{record}", 100)
        write(here / "fdatasync", data, at=100 * record, sync=os.fdatasync)
        write(here / "O_SYNC", data, at=100 * record, flags=os.O_SYNC)
        write(here / "O_DSYNC", data, at=100 * record, flags=os.O_DSYNC)


def all_bricks_lose_power(box, form, file_system, options=()):
    volume, mount = start(box, form, file_system, options)
    volume.sync()
    model = box.local("model")
    for top in (model, mount.path):
        write_and_sync(top)
    for number in range(8):
        write(mount / f"unsynced{number}", content("unsynced", 20_000))
    everything = range(len(volume.bricks))
    volume.lose_power(*everything)
    mount.abandon()
    volume.restore_power(*everything)
    expected = tree_of(model / "synced")
    mount = volume.node.mount(volume.node, volume.name)
    trees.assert_same(expected, tree_of(mount / "synced"))
    if form in REDUNDANT:
        volume.wait_until_healed()
    mount.unmount()
    mount = volume.node.mount(volume.node, volume.name)
    trees.assert_same(expected, tree_of(mount / "synced"))
    for path in mount.path.glob("unsynced*"):
        path.unlink()
    assert os.listdir(mount.path) == ["synced"]


def two_bricks_lose_power_in_turn(box, form, file_system, options=()):
    """The client that wrote before the first loss keeps using the healed brick."""
    volume, mount = start(box, form, file_system, options)
    model = box.local("model")
    for top in (model, mount.path):
        make_old_files(top)
    connections = mount.log().count("connected to")
    volume.disks[0].commit_journal()
    volume.lose_power(0)
    volume.restore_power(0)
    volume.wait_until_healed()
    volume.set(daemon_option(form), "off")
    wait_for("the client to reconnect", lambda: mount.log().count("connected to") > connections)
    for top in (model, mount.path):
        change_without_syncing(top)
        sync_directory(top / "old")
    mount.unmount()
    volume.lose_power(1)
    trees.assert_same(tree_of(model), fresh_tree(volume))


def the_source_of_a_heal_loses_power(box, form, file_system, options=()):
    """If its blame came back, heal would copy the source over the brick that has kept the last write."""
    volume, mount = start(box, form, file_system, options)
    write(mount / "file", b"first")
    time.sleep(3)  # otherwise the directory needs heal too, whose sync hides the fault
    volume.sync()
    volume.kill_brick(signal.SIGTERM, 1)
    write(mount / "file", b" second", at=5)
    volume.start("force")
    volume.wait_for_bricks(mount, len(volume.bricks))
    volume.wait_until_healed()
    write(mount / "file", b" third", at=12)
    mount.unmount()
    volume.lose_power(0)
    volume.restore_power(0)
    volume.wait_until_healed()
    assert [(brick / "file").read_bytes() for brick in volume.bricks[:2]] == [b"first second third"] * 2


def test_fsync_fails_if_only_a_brick_that_missed_the_write_kept_its_power(box):
    volume, mount = start(box, "replica2", "xfs")
    write(mount / "file", content("old", 30_000), sync=os.fsync)
    connections = mount.log().count("connected to")
    volume.kill_brick(signal.SIGTERM, 1)
    write(mount / "file", content("new", 30_000), at=30_000)  # the client itself syncs overwrites
    volume.lose_power(0)
    volume.restore_power(0)  # starts both bricks
    volume.wait_until_healed()
    wait_for("the client to reconnect", lambda: mount.log().count("connected to") >= connections + 2)
    try:
        write(mount / "file", b"", sync=os.fsync)
    except OSError as error:
        assert error.errno == errno.EIO
    else:
        raise AssertionError("fsync succeeded although the only brick with the write lost power")
    write(mount / "file", content("again", 30_000), sync=os.fsync)
    assert (mount / "file").read_bytes() == content("again", 30_000)


def test_fsync_fails_if_a_brick_has_lost_only_the_size_of_a_sharded_file(box):
    volume, mount = start(box, "distribute", "xfs", SHARDS)
    names = [f"file{number}" for number in range(24)]
    for name in names:
        write(mount / name, b"old", at=5 * MIB, sync=os.fsync)
    volume.sync()
    connections = mount.log().count("connected to")
    files = {name: os.open(mount / name, os.O_WRONLY) for name in names}
    for fd in files.values():
        os.pwrite(fd, b"new", 6 * MIB)
        os.close(os.dup(fd))
    volume.lose_power(0)
    volume.restore_power(0)
    wait_for("the client to reconnect", lambda: mount.log().count("connected to") > connections)
    synced = []
    for name, fd in files.items():
        try:
            os.fsync(fd)
            synced.append(name)
        except OSError as error:
            assert error.errno == errno.EIO
        os.close(fd)
    assert 0 < len(synced) < len(names)
    other = volume.node.mount(volume.node, volume.name)
    assert [name for name in synced if (other / name).stat().st_size != 6 * MIB + 3] == []


def test_heal_info_shows_an_unverified_brick_until_it_is_compared(box):
    volume, mount = start(box, "replica3", "xfs")
    write(mount / "file", b"content")
    volume.kill_brick(signal.SIGKILL, 2)

    def heal_info():
        return volume.node.gluster("volume", "heal", volume.name, "info").stdout

    def health():
        return volume.node.gluster("health", check=False).stdout

    # The third brick stays down: its disk is away while the first one is started.
    volume.disks[2].unmount()
    volume.lose_power(0)
    volume.restore_power(0)
    wait_for("the unverified brick in heal info", lambda: heal_info().count(UNVERIFIED) == 1)
    assert volume.entries_to_heal()[0] >= 1
    wait_for("the unverified brick in the health report", lambda: "[brick-unverified]" in health())
    assert "verification of vol: 0% done" in health()
    volume.restore_power(2)
    volume.wait_until_healed()
    assert UNVERIFIED not in heal_info()


def test_a_killed_or_cleanly_stopped_brick_stays_verified(box):
    volume, _ = start(box, "replica2", "ext4", (("cluster.self-heal-daemon", "off"),))
    volume.kill_brick(signal.SIGKILL, 0)
    volume.restart_brick()
    volume.kill_brick(signal.SIGTERM, 1)
    volume.disks[1].unmount()
    volume.restore_power(1)
    for brick in volume.bricks:
        assert "unverified 0" in (brick / ".glusterfs/indices/recovery").read_text()


def the_others_lose_power_after_a_checkpoint(box, form, file_system, options):
    """The first brick has lost a rewrite, so its replicas are the longest."""
    volume, mount = start(box, form, file_system, options)
    names = ("untouched", "renamed", "linked")
    for name in names:
        write(mount / name, content("old", 30000), sync=os.fsync)
    time.sleep(2)
    volume.sync()
    for name in names:
        write(mount / name, content("new", 500), flags=os.O_TRUNC)
    time.sleep(1.5)  # until the client has ended its transactions
    volume.lose_power(0)
    stopped_at = time.time()
    records = [brick / ".glusterfs/indices/recovery" for brick in volume.bricks[1:]]
    wait_for("a checkpoint of the other bricks",
             lambda: all(int(record.read_text().split()[3]) > stopped_at + 1 for record in records), timeout_s=130)
    volume.lose_power(1, 2)
    mount.abandon()
    volume.restore_power(0, 1)  # heal cannot compare the replicas without the third brick
    assert (volume.brick / "renamed").stat().st_size == 30000, "the first brick has lost nothing"
    mount = volume.node.mount(volume.node, volume.name)
    os.rename(mount / "renamed", mount / "new name")
    os.link(mount / "linked", mount / "link")
    volume.restore_power(2)
    volume.wait_until_healed()
    for brick in volume.bricks:
        for name in ("untouched", "new name", "link"):
            assert (brick / name).read_bytes() == content("new", 500), f"{brick / name} is the old file"


def add_test(scenario, form, file_system, is_sharded, has_user_xattrs=False, **more):
    @timeout(240)
    def test(box):
        if has_user_xattrs:
            xattr_form.switch_to_user()
        scenario(box, form, file_system, SHARDS if is_sharded else (), **more)

    words = [scenario.__name__, form, file_system] + ["sharded"] * is_sharded + ["journal_lost"] * bool(more)
    words += ["user_xattrs"] * has_user_xattrs
    test.__name__ = "test_" + "_".join(words).replace("-", "_")
    globals()[test.__name__] = test


def add_tests():
    """Each volume type runs on each file system, and with and without shard."""
    for row, form in enumerate(FORMS):
        for column, file_system in enumerate(FILE_SYSTEMS):
            is_sharded = (row + column) % 2 == 1
            add_test(all_bricks_lose_power, form, file_system, is_sharded)
            if form in REDUNDANT:
                add_test(one_brick_loses_power, form, file_system, is_sharded)
        if form in REDUNDANT:
            add_test(one_brick_loses_power, form, "xfs", row % 2 == 0, commits_journal=False)
    for row, form in enumerate(("replica3", "arbiter", "disperse", "disperse6")):
        for column, file_system in enumerate(("xfs", "ext4")):
            add_test(the_index_finds_the_lost_changes, form, file_system, (row + column) % 2 == 1)
    for form in ("replica3", "arbiter", "disperse"):
        add_test(two_bricks_lose_power_in_turn, form, "xfs", False)
    add_test(the_others_lose_power_after_a_checkpoint, "replica3", "xfs", False)
    for file_system in ("xfs", "btrfs"):
        add_test(the_source_of_a_heal_loses_power, "arbiter", file_system, False)
    for form, file_system in (("replica3", "xfs"), ("disperse", "ext4")):
        for scenario in (all_bricks_lose_power, one_brick_loses_power, the_index_finds_the_lost_changes):
            add_test(scenario, form, file_system, False, has_user_xattrs=True)


add_tests()
