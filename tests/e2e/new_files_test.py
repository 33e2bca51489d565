"""A new file reaches each brick in few messages, and as one atomic PUT under a write delegation."""

import errno
import os
import re
import threading

from lib import bitrot, copies
from lib.brick_check import assert_sound
from lib.case import as_user, expect_errno, quick, timeout
from lib.disks import FORMS, DiskVolume
from lib.pairs.workload import sync
from lib.request_counts import RequestCounts
from lib.shell import wait_for
from lib.snapshots import mount_snapshot, take
from lib.tree_workloads import RSYNC, UNTAR, Tree

WRITE = (("performance.delegations", "write"),)


def start(box, form, options=WRITE):
    words, bricks = FORMS[form]
    volume, mount = box.mounted_volume(volume_options=options, form=words, bricks=bricks)
    volume.node.gluster("volume", "profile", volume.name, "start")
    return volume, mount


def puts(volume):
    """The number of PUTs on each brick that has had any."""
    profile = volume.node.gluster("volume", "profile", volume.name, "info", "cumulative").stdout
    return [int(count) for count in re.findall(r"(\d+) +PUT$", profile, re.M)]


def content(number):
    return b"%08d" % number * (number % 50 * 100)


def create(directory, numbers):
    for number in numbers:
        (directory / str(number)).write_bytes(content(number))


def assert_created(directory, numbers):
    assert [number for number in numbers if (directory / str(number)).read_bytes() != content(number)] == []


def new_mount(volume):
    return volume.node.mount(volume.node, volume.name)


@quick
def test_a_users_files_arrive_as_puts(box):
    volume, mount = start(box, "arbiter")
    (mount / "d").mkdir()
    (mount / "d").chmod(0o777)
    as_user(500, lambda: create(mount / "d", range(40)))
    sync(mount / "d")
    assert len(counts := puts(volume)) == 3 and min(counts) >= 20, counts
    other = new_mount(volume)
    assert_created(other / "d", range(40))
    assert (other / "d/39").stat().st_uid == 500
    copies.assert_equal(volume.bricks, arbiter=2)
    for brick in volume.bricks:
        assert_sound(brick)


@timeout(180)
def test_an_archive_stays_within_its_requests(box):
    volume, _ = start(box, "replica3", ())
    tree = Tree(box.local("tree"), 400)
    counts = {}
    for mode, rpcs_max in (("read", 10.5), ("write", 4.8)):
        volume.set("performance.delegations", mode)
        mount = new_mount(volume)
        (mount / mode).mkdir()
        with RequestCounts(volume, mount) as used:
            tree.run(UNTAR, mount / mode)
        counts[mode] = used.rpcs / tree.entries, used.fuse / tree.entries
        print(counts)
        # A slow machine adds renewals of locks and leases, and closes that miss the last message.
        assert counts[mode][0] <= rpcs_max + 1 and counts[mode][1] <= 10.5, counts
        tree.run(RSYNC, new_mount(volume) / mode)


@timeout(180)
def test_a_brick_that_is_killed_among_the_puts_is_healed(box):
    for form in ("replica3", "disperse"):
        volume = DiskVolume.on_disks(box.node(), form, options=WRITE)
        mount = new_mount(volume)
        (mount / "d").mkdir()
        create(mount / "d", range(100))
        writer = threading.Thread(target=create, args=(mount / "d", range(100, 600)))
        pid = volume.brick_pid(0)
        writer.start()
        wait_for("some files", (volume.bricks[0] / "d/150").exists, poll_s=0.001)
        os.kill(pid, 9)
        writer.join()
        sync(mount / "d")
        volume.restart_brick()
        volume.node.gluster("volume", "heal", volume.name)
        volume.wait_until_healed()
        volume.kill_brick(index=1)
        assert_created(new_mount(volume) / "d", range(600))


def test_a_full_brick_fails_the_next_sync_and_keeps_no_partial_file(box):
    volume = DiskVolume.on_disks(box.node(), "distribute", options=(*WRITE, ("cluster.min-free-disk", "0")))
    mount = new_mount(volume)
    (mount / "d").mkdir()
    create(mount / "d", range(10))
    sync(mount / "d")
    for disk in volume.disks:
        with open(disk.path / "ballast", "wb") as ballast:
            space = os.statvfs(disk.path)
            os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - (400 << 10))
    data = bytes(900 << 10)

    def write_and_sync():
        (mount / "d/large").write_bytes(data)
        sync(mount / "d")

    expect_errno(errno.ENOSPC, write_and_sync)
    for brick in volume.bricks:
        assert_sound(brick)
    assert_created(new_mount(volume) / "d", range(10))


@timeout(180)
def test_checksums_the_journal_and_snapshots_see_the_puts(box):
    volume, mount = start(box, "replica3")
    bitrot.enable(volume)
    volume.node.run(["glusterfind", "create", "nightly", volume.name])
    (mount / "d").mkdir()
    create(mount / "d", range(50))
    sync(mount / "d")
    assert min(puts(volume)) >= 25
    take(volume, "s", activate=True)
    assert_created(mount_snapshot(volume, "s") / "d", range(50))
    volume.node.run(["glusterfind", "pre", "nightly", volume.name, "/run/changes"])
    lines = volume.node.file("/run/changes").read_text().splitlines()
    assert sorted(lines) == sorted(["NEW d", *(f"NEW d/{number}" for number in range(50))]), lines
    bitrot.flip(volume.bricks[0] / "d/49", 35_000)
    bitrot.scrub(volume)
    wait_for("the repair", lambda: (volume.bricks[0] / "d/49").read_bytes() == content(49), timeout_s=60)
