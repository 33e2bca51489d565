"""A copy that is missing or has a wrong length on one brick (docs/guide/bitrot.md)."""

import errno
import os
import random
import signal

from e2e.bitrot_test import MIB, fresh_mount, pending_heals, start, write
from e2e.near_reads_test import near_reads
from lib import rebalance
from lib.bitrot import BLOCK, read_direct, scrub, total
from lib.case import expect_errno, only_ashlar, timeout
from lib.disks import FORMS, SHARDS
from lib.kinds import for_kinds
from lib.shell import wait_for
from lib.snapshots import mount_snapshot, snapshot, take


def remove_with_handle(path):
    brick = next(parent for parent in path.parents if (parent / ".glusterfs").is_dir())
    gfid = os.getxattr(path, "trusted.gfid").hex()
    next(brick.glob(f".glusterfs/{gfid[:2]}/{gfid[2:4]}/*{gfid[-12:]}")).unlink()
    path.unlink()


def lengthen(path):
    with open(path, "ab") as file:
        file.write(random.randbytes(5000))


DAMAGES = {
    "nameless": os.unlink,
    "gone": remove_with_handle,
    "empty": lambda path: os.truncate(path, 0),
    "short": lambda path: os.truncate(path, path.stat().st_size // 2),
    "long": lengthen,
}


def make_damage(volume, mount, bricks, kinds, sizes):
    """Damages other files on each brick. Returns the contents of the files, and of the damaged copies."""
    (mount / "d").mkdir()
    files, victims = {}, {}
    for number, brick in enumerate(bricks):
        for kind in kinds:
            for size in sizes:
                name = f"{kind}-{number}-{size}"
                files[name] = write(mount / "d" / name, size)
                victims[brick / "d" / name] = kind
    mount.unmount()
    for path in list(victims):
        gfid = os.getxattr(path, "trusted.gfid").hex()
        for shard in path.parents[1].glob(f".shard/*{gfid[-12:]}.1"):
            victims[shard] = victims[path]
    wait_for("clean bricks", lambda: pending_heals(volume) == 0, poll_s=0.5)
    copies = {path: path.read_bytes() for path in victims}
    for path, kind in victims.items():
        DAMAGES[kind](path)
    return files, copies


def check_files(volume, files, mount=None):
    folder = (mount or fresh_mount(volume)) / "d"
    assert {entry.name: entry.stat().st_size for entry in os.scandir(folder)} == {n: len(d) for n, d in files.items()}
    assert [name for name, data in files.items() if (folder / name).read_bytes() != data] == []


def wait_for_copies(copies):
    def are_right():
        if wrong := [str(path) for path, data in copies.items() if path.read_bytes() != data]:
            raise OSError(f"these differ: {wrong}")
        return True

    wait_for("the repair of all copies", are_right, timeout_s=30, poll_s=1)


def damaged_volume(box, form, options=()):
    volume, mount = start(box, form, options)
    bricks = volume.bricks[:2] if form == "arbiter" else volume.bricks
    return volume, *make_damage(volume, mount, bricks, DAMAGES, (4 * MIB + 50_000,) if options else (3000, 300_000))


def check_reads_then_heal(box, form, options=()):
    volume, files, copies = damaged_volume(box, form, options)
    check_files(volume, files)
    scrub(volume)
    volume.node.gluster("volume", "heal", volume.name, "full")
    wait_for_copies(copies)


def check_scrub(box, form):
    volume, files, copies = damaged_volume(box, form)
    scrub(volume)
    wait_for_copies(copies)
    wait_for("an empty list", lambda: total(volume, "errorCount") == 0, poll_s=1)
    assert total(volume, "repairedBlocks") >= len(copies)
    check_files(volume, files)


@for_kinds("replica3", "disperse", "sharded-replica3")
def a_snapshot_hides_damage_that_was_not_found_yet(box, kind):
    volume, files, _ = damaged_volume(box, kind.removeprefix("sharded-"), SHARDS if "sharded" in kind else ())
    take(volume, "damaged", activate=True)
    check_files(volume, files, mount_snapshot(volume, "damaged"))
    volume.stop()
    snapshot(volume.node, "restore", "damaged")
    volume.start()
    check_files(volume, files)


@timeout(240)
def test_no_client_sees_the_damage_of_a_replica(box):
    check_reads_then_heal(box, "replica3")


@timeout(240)
def test_no_client_sees_the_damage_beside_an_arbiter(box):
    check_reads_then_heal(box, "arbiter")


@timeout(240)
def test_no_client_sees_the_damage_of_a_fragment(box):
    check_reads_then_heal(box, "disperse")


@timeout(240)
def test_no_client_sees_the_damage_of_a_shard(box):
    check_reads_then_heal(box, "replica3", SHARDS)


@timeout(240)
def test_a_missing_shard_is_no_hole_while_another_brick_is_down(box):
    volume, mount = start(box, "replica3", SHARDS)
    data = write(mount / "file", 12 * MIB)
    mount.unmount()
    for shard in (volume.brick / ".shard").glob("*.[12]"):
        remove_with_handle(shard)
    volume.kill_brick(index=1)
    assert (fresh_mount(volume) / "file").read_bytes() == data


def check_loss_beside_a_new_disk(box, form):
    """The replaced disk had the last replica of a file and of a shard, or a fragment that they need."""
    volume, mount = start(box, form, SHARDS)
    write(mount / "small", 5000)
    write(mount / "large", 9 * MIB)
    intact = write(mount / "intact", 5000)
    mount.unmount()
    wait_for("clean bricks", lambda: pending_heals(volume) == 0, poll_s=0.5)
    for path in (volume.brick / "small", *(volume.brick / ".shard").glob("*.1")):
        remove_with_handle(path)
    old = volume.brick_name(1)
    volume.bricks = [volume.brick, volume.bricks[1].with_name("new"), *volume.bricks[2:]]
    volume.node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(1), "commit", "force")
    for daemon in ("disable", "enable"):
        volume.node.gluster("volume", "heal", volume.name, daemon)
        if daemon == "enable":
            wait_for("the heal", lambda: list(volume.bricks[1].glob(".shard/*.2")), poll_s=0.5)
        mount = fresh_mount(volume)
        assert (mount / "intact").read_bytes() == intact
        for name in ("small", "large"):
            expect_errno(errno.EIO, (mount / name).read_bytes)
    assert pending_heals(volume) > 0
    for name in ("small", "large"):
        (mount / name).unlink()
    wait_for("clean bricks", lambda: pending_heals(volume) == 0, poll_s=0.5)


def test_a_file_that_only_the_arbiter_has_kept_is_an_error(box):
    check_loss_beside_a_new_disk(box, "arbiter")


def test_a_file_that_has_kept_too_few_fragments_is_an_error(box):
    check_loss_beside_a_new_disk(box, "disperse")


@timeout(240)
def test_a_scrub_alone_counts_and_repairs_replicas(box):
    check_scrub(box, "replica3")


@timeout(240)
def test_a_scrub_alone_counts_and_repairs_fragments(box):
    check_scrub(box, "disperse")


@timeout(240)
def test_without_checksums_the_other_replicas_serve_and_a_full_heal_repairs(box):
    words, bricks = FORMS["replica3"]
    volume, mount = box.mounted_volume(form=words, bricks=bricks)
    only_ashlar(volume, "lists the names of one replica")
    files, copies = make_damage(volume, mount, volume.bricks, ("nameless", "gone", "empty", "short"), (3000, 300_000))
    check_files(volume, files)
    volume.node.gluster("volume", "heal", volume.name, "full")
    wait_for_copies(copies)


def test_a_short_circuit_read_does_not_end_early(box):
    volume, mount = start(box, "single")
    data = write(mount / "f", 64 * BLOCK)
    mount = fresh_mount(volume)
    fd = os.open(mount / "f", os.O_RDONLY | os.O_DIRECT)
    for _ in range(5):
        assert b"".join(read_direct(fd, at) for at in range(0, len(data), BLOCK)) == data
    os.truncate(volume.brick / "f", 32 * BLOCK)
    expect_errno(errno.EIO, read_direct, fd, 40 * BLOCK)
    assert near_reads(volume, mount) > 0
    os.close(fd)


def test_heal_does_not_copy_a_shortened_source(box):
    volume, mount = start(box, "replica2")
    old = write(mount / "f", 4 * MIB)
    volume.kill_brick(signal.SIGTERM, index=1)
    with open(mount / "f", "r+b") as file:
        file.write(b"new")
    os.truncate(volume.brick / "f", 2 * MIB)
    volume.restart_brick()
    behind = volume.bricks[1] / "f"
    wait_for("the heal of the rest", lambda: behind.read_bytes()[:3] == b"new", poll_s=0.5)
    assert behind.read_bytes() == b"new" + old[3:]
    assert pending_heals(volume) > 0


def test_rebalance_does_not_move_a_shortened_file(box):
    volume, mount = start(box, "distribute")
    for number in range(12):
        with open(mount / f"f{number}", "wb") as file:
            file.seek(2 * MIB)
            file.write(random.randbytes(100_000))
    damaged = next(volume.brick.glob("f*"))
    os.truncate(damaged, MIB)
    words = ("remove-brick", volume.name, volume.brick_name(0))
    volume.node.gluster("volume", *words, "start")
    assert int(rebalance.wait_until_done(volume, *words)["failures"]) > 0
    expect_errno(errno.EIO, (fresh_mount(volume) / damaged.name).read_bytes)
