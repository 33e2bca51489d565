"""The recycle bin beside bricks that are down or full, quota, WORM and a read-only volume."""

import errno
import os
import time

from e2e.doctor_test import texts
from e2e.recycle_test import ALICE, BOB, other_mount, remove, with_bin
from lib import trees
from lib.case import expect_errno, timeout
from lib.disks import FORMS, SHARDS, DiskVolume
from lib.pool import PoolVolume, kill_host, make_pool
from lib.quota import MIB, fill, quota, wait_until_counted
from lib.recycle import BIN, ON, listed, recycle
from lib.shell import run, wait_for
from lib.users import User
from lib.volume import Volume

EXPIRING = (("features.recycle-days", "7"),)


def kept_files(brick):
    """The original names of the files in the brick's part of the bin, without records and linkto files."""
    found = []
    for directory, _, names in os.walk(brick / BIN):
        for name in names:
            if name.split(".")[2] == "f" and os.path.exists(path := os.path.join(directory, name)):
                found += [name.split(".", 4)[4]] if os.stat(path).st_mode & 0o1000 == 0 else []
    return sorted(found)


def on_small_disks(box, form, options=(), mount_options="size=100m"):
    """A volume whose bricks each have a tmpfs of their own, and its mount."""
    words, count = FORMS[form]
    node, disks = box.node(), [box.new_store(kind="dir") for _ in range(count)]
    for disk in disks:
        run(["mount", "-t", "tmpfs", "-o", mount_options, "tmpfs", disk])
    volume = Volume(node, "vol", *(disk / "brick" for disk in disks))
    node.gluster("volume", "create", "vol", *words, *map(volume.brick_name, range(count)), "force")
    for key, value in EXPIRING + options:
        volume.set(key, value)
    volume.start()
    return volume, other_mount(volume)


def occupy(brick, percent):
    """Adds other data to the brick's file system until `percent` of it is in use."""
    disk = os.statvfs(brick)
    with open(brick.parent / "other", "ab") as file:
        file.write(bytes((disk.f_bavail - disk.f_blocks * (100 - percent) // 100) * disk.f_frsize))


def free_percent(brick):
    disk = os.statvfs(brick)
    return 100 * disk.f_bavail / disk.f_blocks


def write_and_delete(mount, count, size):
    for number in range(count):
        (mount / f"f{number:02}").write_bytes(os.urandom(size))
        (mount / f"f{number:02}").unlink()


def wait_for_log(volume, text):
    log = volume.node.file(f"/var/log/glusterfs/{volume.name}-recycled.log")
    wait_for(f"'{text}' in the daemon's log", lambda: text in log.read_text(), timeout_s=60)


# --- Deleting ---


def test_a_deletion_is_kept_or_fails_while_a_subvolume_is_down(box):
    volume, mount = box.mounted_volume("acl", ON, bricks=3)
    mount.path.chmod(0o777)
    users = [User(2000 + number) for number in range(30)]
    for user in users:
        with user.acting():
            for number in range(3):
                (mount / f"{user.uid}-{number}").write_text("data")
    reachable = set(os.listdir(volume.bricks[0]) + os.listdir(volume.bricks[1]))
    wait_for("the daemon to create the bin", (volume.bricks[2] / BIN / "0").exists)
    volume.kill_brick(index=2)
    volume.wait_for_bricks(mount, 2)
    deleted, refused = [], []
    for user in users:
        for name in sorted(name for name in reachable if name.startswith(f"{user.uid}-")):
            try:
                with user.acting():
                    (mount / name).unlink()
                deleted.append(name)
            except OSError as error:
                assert error.errno == errno.ENOTCONN, error
                refused.append(name)
    assert deleted and refused, (deleted, refused)
    assert sorted(kept_files(volume.bricks[0]) + kept_files(volume.bricks[1])) == deleted
    assert all((mount / name).read_text() == "data" for name in refused)


def test_a_full_brick_still_deletes(box):
    volume, mount = on_small_disks(box, "distribute", mount_options="size=20m,nr_inodes=2000")
    mount.path.chmod(0o777)
    names = [f"f{number}" for number in range(8)]
    for name in names:
        (mount / name).write_text("data")
    try:
        for number in range(2000):
            (volume.bricks[1].parent / str(number)).touch()
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
    with ALICE.acting():
        for name in names:
            (mount / name).unlink()
    assert os.listdir(mount.path) == []


def test_the_last_possible_link_of_a_file_is_kept(box):
    _, mount = with_bin(box, "distribute", (("storage.max-hardlinks", "2"),))
    (mount / "file").write_text("data")
    for number in range(8):  # a name with a linkto file cannot be renamed into the bin
        link = mount / f"link{number}"
        os.link(mount / "file", link)
        link.unlink()
        recycle(mount, "restore", link)
        assert link.stat().st_nlink == 2
        link.unlink()


def test_a_refused_deletion_changes_nothing_on_a_read_only_volume(box):
    volume, mount = with_bin(box, "distribute")
    with ALICE.acting():
        (mount / "home/file").write_text("data")
        (mount / "home/empty").mkdir()
    volume.set("features.read-only", "on")

    def is_read_only():
        try:
            os.utime(mount / "home/file")
        except OSError as error:
            return error.errno == errno.EROFS
        return False

    wait_for("the option", is_read_only)
    with ALICE.acting():
        expect_errno(errno.EROFS, (mount / "home/file").unlink)
        expect_errno(errno.EROFS, (mount / "home/empty").rmdir)
    assert not any((brick / BIN / str(ALICE.uid)).exists() for brick in volume.bricks)


def test_files_under_retention_enter_and_leave_the_bin(box):
    worm = {"worm-file-level": "on", "auto-commit-period": "4", "default-retention-period": "3600"}
    for form in ("distribute", "replica3"):
        volume, mount = with_bin(box, form, tuple((f"features.{key}", value) for key, value in worm.items()))
        if form == "replica3":
            volume.kill_brick(index=0)
        home = mount / "home"
        with ALICE.acting():
            for name in ("young", "purged"):
                (home / name).write_text(name)
                (home / name).unlink()
            for name in ("ended", "retained"):
                (home / name).write_text(name)
                (home / name).chmod(0o444)
            mtime_ns = (home / "ended").stat().st_mtime_ns
            os.utime(home / "ended", ns=(mtime_ns, mtime_ns))  # the atime is the end of the retention
            (home / "ended").unlink()
            expect_errno(errno.EROFS, (home / "retained").unlink)
        assert sorted(listed(mount, uid=ALICE.uid)) == ["/home/ended", "/home/purged", "/home/young"]
        time.sleep(5)  # the auto-commit period
        recycle(mount, "purge", home / "purged", uid=ALICE.uid)
        recycle(mount, "restore", "--yes", home, uid=ALICE.uid)
        assert listed(mount, uid=ALICE.uid) == []
        for name in ("young", "ended"):
            assert (home / name).read_text() == name and (home / name).stat().st_nlink == 1
            expect_errno(errno.EROFS, (home / name).write_text, "changed")


def test_a_kept_file_grows_only_within_its_quota(box):
    for options, limit in (((), ("limit-usage", "/home")), (SHARDS, ("limit-user", str(ALICE.uid)))):
        volume, mount = with_bin(box, options=options)
        quota(volume, "enable")
        quota(volume, *limit, "6MB")
        wait_until_counted(volume)
        with ALICE.acting():
            (mount / "home/log").write_text("first line")
            with open(mount / "home/log", "ab", buffering=0) as log:
                (mount / "home/log").unlink()
                log.write(b"a program goes on writing")
                os.fsync(log.fileno())
            kept, = (mount / BIN / str(ALICE.uid)).glob("*/*.log")
            assert 4 * MIB <= fill(kept, 30 * MIB) <= 8 * MIB


# --- Expiry for space ---


@timeout(300)
def test_only_entries_on_the_short_subvolume_expire(box):
    volume, mount = on_small_disks(box, "distribute")
    (mount / "tree").mkdir()
    for number in range(40):
        (mount / f"tree/f{number:02}").write_bytes(bytes(MIB // 2))
    remove(mount, "tree", uid=0)
    short, roomy = volume.bricks
    before = {brick: kept_files(brick) for brick in volume.bricks}
    occupy(short, 88)
    wait_for("room", lambda: free_percent(short) >= 15, timeout_s=60)
    assert kept_files(roomy) == before[roomy]
    assert len(before[short]) - len(kept_files(short)) in (8, 9)  # 3 MiB, and the brick's reserve of 1 MiB
    assert listed(mount) == ["/tree/"]  # the others still have their paths


@timeout(300)
def test_shards_count_where_they_are(box):
    volume, mount = on_small_disks(box, "distribute", SHARDS)
    write_and_delete(mount, 8, 12 * MIB)
    short = volume.bricks[0]
    occupy(short, 92)
    wait_for("room", lambda: free_percent(short) >= 15, timeout_s=60)
    assert "/f07" in listed(mount) and len(listed(mount)) >= 2


@timeout(300)
def test_entries_stay_while_other_data_causes_the_shortage(box):
    volume, mount = on_small_disks(box, "disperse")
    write_and_delete(mount, 8, MIB // 2)  # 2% of each brick
    occupy(volume.bricks[0], 88)
    wait_for_log(volume, "not because of the recycle bin")
    assert len(listed(mount)) == 8 and texts(volume.node, "recycle", "warning") == ""
    occupy(volume.bricks[0], 98)
    wait_for("the entries to expire on an almost full brick", lambda: listed(mount) == [], timeout_s=60)


@timeout(300)
def test_an_arbiter_needs_inodes_but_no_bytes(box):
    volume, mount = on_small_disks(box, "arbiter", mount_options="size=100m,nr_inodes=4000")
    write_and_delete(mount, 99, 4096)
    arbiter = volume.bricks[2]
    occupy(arbiter, 97)
    for number in range(os.statvfs(arbiter).f_ffree - 580):  # 15% are 600
        (arbiter.parent / str(number)).touch()
    wait_for("free inodes", lambda: os.statvfs(arbiter).f_ffree >= 600, timeout_s=60)
    time.sleep(7)  # another pass of the daemon
    left = kept_files(volume.bricks[0])
    assert 70 <= len(left) < 99 and left[-1] == "f98", left


@timeout(300)
def test_expiry_stops_when_it_frees_nothing(box):
    volume, mount = on_small_disks(box, "single", (("features.recycle-min-free", "5%"),))
    write_and_delete(mount, 40, MIB // 2)
    # Open descriptors hold the blocks, as the reflinks of a snapshot would.
    holders = [open(path, "rb") for path in (volume.brick / BIN).glob("*/*/*")]
    occupy(volume.brick, 90)
    # The shortage begins only now. If it grew after the daemon's measurement, that could offset what the close frees.
    volume.set("features.recycle-min-free", "15%")
    wait_for_log(volume, "freed nothing")
    time.sleep(12)  # two more passes of the daemon
    assert len(kept_files(volume.brick)) >= 38
    for holder in holders:
        holder.close()
    wait_for("room", lambda: free_percent(volume.brick) >= 15, timeout_s=60)
    assert len(kept_files(volume.brick)) >= 28


def test_a_bin_without_its_option_is_reported_in_a_sentence(box):
    volume, mount = with_bin(box)
    write_and_delete(mount, 1, 1)
    volume.node.gluster("volume", "reset", volume.name, "features.recycle-days", "force")
    wait_for("the doctor's advice", lambda: "is not set" in texts(volume.node, "recycle"))
    assert os.strerror(errno.ENODATA) not in texts(volume.node, "recycle")


# --- Redundancy ---


def use_the_whole_bin(volume, mount):
    """Deletes, lists, restores and purges as a user who has no bin yet, and lets the rest expire."""
    top = mount / "shared/tree"
    with BOB.acting():
        top.mkdir()
        trees.make_tree(top, 30)
        (top / "big").write_bytes(os.urandom(5 * MIB))
        os.link(top / "big", top / "hard")
        os.setxattr(top, "user.note", b"kept")
    expected = trees.manifest(top)
    remove(mount, "shared/tree", uid=BOB.uid)
    assert listed(mount, uid=BOB.uid) == ["/shared/tree/"]
    recycle(mount, "restore", top, uid=BOB.uid)
    trees.assert_same(expected, trees.manifest(top))
    assert os.getxattr(top, "user.note") == b"kept"
    remove(mount, "shared/tree", uid=BOB.uid)
    recycle(mount, "purge", top / "big", uid=BOB.uid)
    assert "/shared/tree/big" not in listed(mount, "--all", uid=BOB.uid)
    brick = volume.bricks[1]
    assert kept_files(brick)
    volume.set("features.recycle-min-free", "100")
    wait_for("the entries to expire", lambda: not kept_files(brick), timeout_s=90)
    volume.set("features.recycle-days", "0")
    wait_for("the end of the bin", lambda: not (brick / BIN).exists(), timeout_s=90)


def make_shared(mount):
    (mount / "shared").mkdir()
    (mount / "shared").chmod(0o777)


@timeout(900)
def test_the_bin_works_with_a_brick_down(box):
    for form, options in (("arbiter", ()), ("disperse", SHARDS), ("2x3", SHARDS), ("striped-replica", ())):
        print(form)
        volume, mount = with_bin(box, form, options)
        make_shared(mount)
        volume.kill_brick(index=3 if form == "striped-replica" else 0)
        use_the_whole_bin(volume, mount)
        mount.unmount()
        volume.stop()


@timeout(600)
def test_the_bin_works_without_the_node_of_its_daemon(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    for key, value in ON:
        volume.set(key, value)
    mount = nodes[1].mount(nodes[1], volume.name, "acl")
    make_shared(mount)
    DiskVolume.wait_until_healed(DiskVolume(nodes[0], volume.name, *volume.bricks))
    kill_host(nodes[0])
    volume.node = nodes[1]
    use_the_whole_bin(volume, mount)
