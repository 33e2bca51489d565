"""The bricks agree on their trash after an outage, beside self-heal, and after a user has restored a directory."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from lib import snapshots
from lib.case import timeout
from lib.disks import SHARDS, DiskVolume
from lib.kinds import create, for_kinds
from lib.shell import run, wait_for

DATA = os.urandom(100_000)


def sizes_in_trash(brick):
    return {path.name: path.stat().st_size for path in brick.glob(".trashcan/*/*")}


@for_kinds("replica3", "arbiter", "disperse", is_slow=True)
def the_trash_is_healed_without_a_lookup(box, kind):
    node = box.node()
    volume = create(node, kind, [("features.trash", "on")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, 3)
    for name in ("old/early", "old/deleted", "new/deleted-too", "old/truncated"):
        (mount / name).parent.mkdir(exist_ok=True)
        (mount / name).write_bytes(DATA)
    (mount / "old/early").unlink()

    volume.kill_brick()
    (mount / "old/deleted").unlink()
    (mount / "new/deleted-too").unlink()
    os.truncate(mount / "old/truncated", 0)
    mount.unmount()
    kept = sizes_in_trash(volume.bricks[1])
    assert len(kept) == (3 if kind == "disperse" else 4)
    volume.restart_brick()
    wait_for("the trash on the first brick", lambda: sizes_in_trash(volume.brick) == kept, timeout_s=60, poll_s=0.3)
    wait_for("the end of the heal", poll_s=0.5,
             condition=lambda: node.gluster("volume", "heal", volume.name, "info").stdout.count("entries: 0") == 3)

    volume.kill_brick(index=1)
    trash = node.mount(node, volume.name) / ".trashcan"
    assert {path.name: path.read_bytes() == DATA for path in trash.glob("*/*")} == dict.fromkeys(kept, True)


@for_kinds("replica2", "replica3", "disperse", is_slow=True)
def the_trash_directory_keeps_its_attributes_when_disks_are_replaced(box, kind):
    node = box.node()
    volume = create(node, kind, [("features.trash", "on")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    (mount / "file").write_bytes(DATA)
    (mount / "file").unlink()
    (mount / ".trashcan").chmod(0o700)
    os.setxattr(mount / ".trashcan", "user.purge", b"weekly")
    mount.unmount()

    def attributes(top):
        trash = top / ".trashcan"
        return trash.stat().st_mode & 0o777, "user.purge" in os.listxattr(trash), len(os.listdir(trash))

    def replace_the_brick():
        old = volume.brick_name(0)
        volume.bricks[0] = volume.bricks[0].with_name("new")
        node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(0), "commit", "force")

    def empty_the_disk():
        volume.kill_brick()
        shutil.rmtree(volume.bricks[0])
        volume.bricks[0].mkdir()
        volume.restart_brick()

    for renew in (replace_the_brick, empty_the_disk):
        renew()
        wait_for("the brick", volume.is_brick_up)
        mount = node.mount(node, volume.name)
        assert attributes(mount) == (0o700, True, 1), renew.__name__
        mount.unmount()
        wait_for("the same trash on all bricks", timeout_s=60, poll_s=0.3,
                 condition=lambda: {attributes(brick) for brick in volume.bricks} == {(0o700, True, 1)})
        DiskVolume(node, volume.name, *volume.bricks).wait_until_healed()


@timeout(120)
def test_a_replica_with_a_failed_write_back_puts_no_wrong_copy_into_the_trash(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "replica3", options=[("features.trash", "on")])
    mount = node.mount(node, "vol")
    (mount / "d").mkdir()
    volume.sync()
    content = os.urandom(4 << 20)
    (mount / "d/file").write_bytes(content)
    volume.disks[0].fail_writeback()
    assert run(["sync", "-f", volume.disks[0].path], check=False).returncode != 0
    volume.disks[0].restore_writeback()
    volume.disks[0].drop_cached_data()
    os.truncate(mount / "d/file", 0)
    assert all(path.read_bytes() == content for path in volume.bricks[0].glob(".trashcan/d/*"))
    node.gluster("volume", "heal", "vol")
    wait_for("the right copy on all bricks", timeout_s=60, poll_s=0.3, condition=lambda: all(
        [path.read_bytes() == content for path in brick.glob(".trashcan/d/*")] == [True] for brick in volume.bricks))


@for_kinds("replica3", "disperse", "disperse6", is_slow=True)
def heal_keeps_a_deletion_that_only_some_bricks_have_made(box, kind):
    node = box.node()
    delays = [("debug.delay-gen", "locks"), ("delay-gen.enable", "unlink"), ("delay-gen.delay-percentage", "70"),
              ("delay-gen.delay-duration", "6000000")]
    volume = create(node, kind, [("features.trash", "on"), *delays])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    files = [mount / f"directory{number}" / "file" for number in range(12)]
    for path in files:
        path.parent.mkdir()
        path.write_bytes(DATA)

    with ThreadPoolExecutor(len(files)) as threads:
        removals = threads.map(os.unlink, files)
        wait_for("the first bricks' deletions", lambda: any(map(sizes_in_trash, volume.bricks)))
        node.gluster("volume", "heal", volume.name)
        assert len(list(removals)) == len(files)
    wait_for("the end of the heal", poll_s=0.5, timeout_s=60, condition=lambda: node.gluster(
        "volume", "heal", volume.name, "info").stdout.count("entries: 0") == len(volume.bricks))
    assert [len(list(brick.glob(".trashcan/*/*"))) for brick in volume.bricks] == [len(files)] * len(volume.bricks)
    trash = node.mount(node, volume.name) / ".trashcan"
    assert [path.read_bytes() == DATA for path in trash.glob("*/*")] == [True] * len(files)


@for_kinds("single", "distribute", "2x3", "disperse", is_slow=True)
def a_directory_that_left_the_trash_is_not_affected_by_later_deletions(box, kind):
    node = box.node()
    volume = create(node, kind, [("features.trash", "on")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    (mount / "work/sub").mkdir(parents=True)

    def delete_files(prefix):
        for number in range(8):
            (mount / f"work/sub/{prefix}{number}").write_bytes(DATA)
            (mount / f"work/sub/{prefix}{number}").unlink()

    def files_below(directory):
        return sorted(path.name.partition("_")[0] for path in directory.glob("sub/*") if path.read_bytes() == DATA)

    for prefix in ("first", "second"):
        delete_files(prefix)
        other = node.mount(node, volume.name)
        os.rename(other / ".trashcan/work", other / prefix)
    delete_files("third")
    other = node.mount(node, volume.name)
    for prefix, directory in (("first", "first"), ("second", "second"), ("third", ".trashcan/work")):
        assert files_below(other / directory) == [f"{prefix}{number}" for number in range(8)]


def names_below(directory):
    """The paths of all files, without the time that the trash has appended."""
    return sorted(str(path.relative_to(directory)).partition("_")[0] for path in directory.rglob("*") if path.is_file())


@for_kinds("distribute", "2x3", "2xdisperse", is_slow=True)
def a_lookup_merges_the_directories_that_subvolumes_have_created_with_different_gfids(box, kind):
    node = box.node()
    # A client that prefetches the trash would complete the first directory before the second is created.
    volume = create(node, kind, [("features.trash", "on"), ("performance.delegations", "off")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    names = sorted(f"{directory}file{number}" for directory in ("", "sub/", "sub/deep/") for number in range(10))
    (mount / "work/sub/deep").mkdir(parents=True)
    for name in (*names, "first"):
        (mount / "work" / name).write_bytes(DATA)
    early = [name for name in names if (volume.brick / "work" / name).exists()]
    (mount / "work/first").unlink()
    os.rename(mount / ".trashcan/work", mount / "restored")
    for name in early:
        (mount / "work" / name).unlink()
    shutil.rmtree(mount / "restored")
    for name in set(names) - set(early):
        (mount / "work" / name).unlink()

    def gfids():
        return {os.getxattr(brick / ".trashcan/work", "trusted.gfid") for brick in volume.bricks}

    assert len(gfids()) == 2
    trash = node.mount(node, volume.name) / ".trashcan"
    assert names_below(trash / "work") == names
    assert [path.read_bytes() == DATA for path in trash.rglob("file*")] == [True] * len(names)
    assert len(gfids()) == 1
    shutil.rmtree(trash / "work")
    assert {path.name for brick in volume.bricks for path in brick.glob(".trashcan/*")} == {"restored"}


@for_kinds("distribute", "2x3", "2xdisperse", "stripe", is_slow=True)
def all_subdirectories_of_the_trash_can_be_listed_restored_and_removed(box, kind):
    node = box.node()
    volume = create(node, kind, [("features.trash", "on")])
    mount, other = (node.mount(node, volume.name) for _ in range(2))
    volume.wait_for_bricks(mount, len(volume.bricks))
    names = sorted(f"d{number}/e{number}/file" for number in range(12))
    for top in ("listed", "restored", "removed"):
        for name in names:
            (mount / top / name).parent.mkdir(parents=True)
            (mount / top / name).write_bytes(b"data")
    for name in names[:6]:
        (mount / "listed" / name).unlink()
    assert names_below(other / ".trashcan/listed") == names[:6]
    for top in ("listed", "restored", "removed"):
        shutil.rmtree(mount / top)
    other = node.mount(node, volume.name)
    assert names_below(other / ".trashcan/listed") == names

    os.rename(other / ".trashcan/restored", other / "restored")
    fresh = node.mount(node, volume.name)
    stored = {path.relative_to(brick) for brick in volume.bricks for path in brick.glob("restored/*/*/*")}
    assert [(fresh / path).read_bytes() for path in stored] == [b"data"] * len(names), "found without a listing"
    assert names_below(fresh / "restored") == names

    shutil.rmtree(other / ".trashcan/removed")
    assert [path for brick in volume.bricks for path in brick.glob(".trashcan/removed")] == []


@for_kinds("replica3", "disperse", "disperse6", "2x3", is_slow=True)
def the_trash_is_emptied_filled_and_restored_during_an_outage(box, kind):
    node = box.node()
    created = create(node, kind, [("features.trash", "on")])
    volume = DiskVolume(node, created.name, *created.bricks)
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    trash, tops = mount / ".trashcan", ("refilled", "refilled-restored", "restored")
    for top in tops:
        (mount / top / "sub").mkdir(parents=True)
        for name in ("a", "b", "c"):
            (mount / top / "sub" / name).write_bytes(DATA)
        for name in ("a", "b"):
            (mount / top / "sub" / name).unlink()
    other = node.mount(node, volume.name)
    for top in tops:
        next((other / ".trashcan" / top).glob("sub/a_*")).unlink()
    other.unmount()

    volume.kill_brick()
    for top in tops[:2]:
        shutil.rmtree(trash / top)
    for top in tops:
        (mount / top / "sub/c").unlink()
    mount.unmount()
    other = node.mount(node, volume.name)
    for top in tops[1:]:
        os.rename(other / ".trashcan" / top, other / top / "back")
    other.unmount()
    volume.restart_brick()

    expected = {".trashcan/refilled": ["sub/c"], "refilled-restored/back": ["sub/c"],
                "restored/back": ["sub/b", "sub/c"]}
    for path, names in expected.items():
        wait_for(f"{path} on the first brick", timeout_s=60, poll_s=0.3,
                 condition=lambda: names_below(volume.brick / path) == names_below(volume.bricks[1] / path))
    volume.wait_until_healed()
    volume.kill_brick(index=1)
    fresh = node.mount(node, volume.name)
    for path, names in expected.items():
        assert names_below(fresh / path) == names, path
        assert [file.read_bytes() == DATA for file in (fresh / path).glob("sub/*")] == [True] * len(names), path


def names_in_trash(brick):
    return sorted(str(path.relative_to(brick / ".trashcan")) for path in (brick / ".trashcan").rglob("*"))


def test_an_arbiter_keeps_the_names_of_the_trash_while_a_data_brick_is_down(box):
    node = box.node()
    volume = create(node, "arbiter", [("features.trash-max-filesize", "200KB")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, 3)
    kept = ("early", "deleted", "open", "truncated", "overwritten")
    for name in (*kept, "large", "extended"):
        (mount / name / "sub").mkdir(parents=True)
        (mount / name / "sub/file").write_bytes(DATA * 3 if name == "large" else DATA)
    volume.set("features.trash", "on")
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, 3)
    (mount / "early/sub/file").unlink()

    volume.kill_brick()
    (mount / "deleted/sub/file").unlink()
    (mount / "large/sub/file").unlink()
    os.truncate(mount / "truncated/sub/file", 1)
    os.truncate(mount / "extended/sub/file", len(DATA) + 1)
    (mount / "overwritten/sub/file").write_bytes(b"new")
    with open(mount / "open/sub/file", "r+b", buffering=0) as file:
        (mount / "open/sub/file").unlink()
        file.write(DATA)
        os.fsync(file.fileno())
        os.fchmod(file.fileno(), 0o600)
    assert names_in_trash(volume.bricks[2]) == names_in_trash(volume.bricks[1])
    assert names_below(mount / ".trashcan") == sorted(f"{name}/sub/file" for name in kept)
    snapshots.take(volume, "outage")
    for name in kept:
        next((mount / ".trashcan" / name).glob("sub/*")).rename(mount / name / "restored")

    volume.restart_brick()
    DiskVolume(node, volume.name, *volume.bricks).wait_until_healed()
    volume.kill_brick(index=1)
    fresh = node.mount(node, volume.name)
    assert {name: (fresh / name / "restored").read_bytes() == DATA for name in kept} == dict.fromkeys(kept, True)


@for_kinds("single", "arbiter", is_slow=True)
def shards_and_removal_markers_do_not_go_to_the_trash(box, kind):
    node = box.node()
    volume = create(node, kind, [("features.trash", "on"), *SHARDS])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    data = DATA * 130
    for name in ("deleted", "truncated"):
        (mount / name).write_bytes(data)
    os.truncate(mount / "truncated", 5_000_000)
    (mount / "deleted").unlink()
    (kept,) = (mount / ".trashcan").iterdir()
    assert kept.read_bytes() == data
    kept.unlink()
    wait_for("the removal of the shards and the marker", timeout_s=60, condition=lambda: all(
        len(list(brick.glob(".shard/*-*"))) == 1 and not list(brick.glob(".shard/.remove_me/*"))
        for brick in volume.bricks))
    assert [names_in_trash(brick) for brick in volume.bricks] == [[]] * len(volume.bricks)


def test_a_file_that_is_older_than_the_trash_is_copied_before_a_truncation(box):
    node = box.node()
    volume = create(node, "single")
    mount = node.mount(node, volume.name)
    (mount / "file").write_bytes(DATA)
    volume.set("features.trash", "on")
    wait_for("the trash directory", (volume.brick / ".trashcan").is_dir)
    os.truncate(mount / "file", 0)
    assert [path.read_bytes() == DATA for path in (mount / ".trashcan").iterdir()] == [True]


def test_a_stale_replica_keeps_no_copy_of_a_truncated_file(box):
    node = box.node()
    options = [("features.trash", "on"), ("cluster.self-heal-daemon", "off"), ("cluster.data-self-heal", "off")]
    volume = create(node, "replica3", options)
    mount = node.mount(node, volume.name)
    (mount / "file").write_bytes(bytes(len(DATA)))
    volume.kill_brick()
    with open(mount / "file", "r+b") as file:
        file.write(DATA)
    volume.restart_brick()
    volume.wait_for_bricks(mount, 3)
    os.truncate(mount / "file", 0)
    node.gluster("volume", "heal", volume.name, "enable")
    wait_for("three good copies", lambda: [path.read_bytes() for brick in volume.bricks
                                           for path in brick.glob(".trashcan/file_*")] == [DATA] * 3)
