"""A brick leaves nothing unusable behind when its disk is full, or when it has only a part of a file."""

import errno
import os

from lib.case import expect_errno
from lib.disks import FORMS, SHARDS
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20


def test_a_directory_stays_usable_if_it_is_renamed_on_a_full_disk(box):
    store = box.new_store(size_mib=400, kind="xfs")
    volume = Volume.create(box.node(), store=store, options=[("storage.reserve", "0")])
    mount = volume.node.mount(volume.node, volume.name)
    (mount / "old").mkdir()
    (mount / "old/file").write_text("data")
    with open(store / "filler", "wb") as filler:
        for size in (16 * MIB, MIB, 64 << 10, 4096):
            while run(["fallocate", "-o", os.fstat(filler.fileno()).st_size, "-l", size, filler.name],
                      check=False).returncode == 0:
                pass
    expect_errno(errno.ENOSPC, os.rename, mount / "old", mount / "new")
    other = volume.node.mount(volume.node, volume.name)
    assert os.listdir(other.path) == ["old"] and (other / "old/file").read_text() == "data"
    assert not list((volume.brick / ".glusterfs/unlink").glob("*-*-*.*"))
    os.truncate(store / "filler", 0)
    os.rename(mount / "old", mount / "new")
    assert (mount / "new/file").read_text() == "data"


def test_a_link_reaches_a_directory_that_a_full_brick_lacks(box):
    node, stores = box.node(), [box.new_store(kind="dir") for _ in range(2)]
    run(["mount", "-t", "tmpfs", "-o", "nr_inodes=3000", "tmpfs", stores[0]])
    volume = Volume(node, "vol", *(store / "brick" for store in stores))
    node.gluster("volume", "create", "vol", *map(volume.brick_name, range(2)), "force")
    volume.start()
    mount = node.mount(node, "vol", "entry-timeout=600,attribute-timeout=600")
    volume.wait_for_bricks(mount, 2)
    for number in range(24):
        (mount / f"file{number}").write_text("data")
    file, name = (next(brick.glob("file*")).name for brick in volume.bricks)
    (mount / name).unlink()  # a directory of this name hashes to the second brick
    fillers = [stores[0] / str(number) for number in range(os.statvfs(stores[0]).f_ffree)]
    for filler in fillers:
        filler.touch()
    (mount / name).mkdir()
    assert not (volume.brick / name).exists()
    expect_errno(errno.ENOSPC, os.link, mount / file, mount / name / "link")
    for filler in fillers:
        filler.unlink()
    os.link(mount / file, mount / name / "link")
    assert (node.mount(node, "vol") / name / "link").read_text() == "data"


def test_the_trash_keeps_no_part_of_a_truncated_file(box):
    node = box.node()
    for form, options in (("stripe", ()), ("disperse", ()), ("single", SHARDS)):
        words, bricks = FORMS[form]
        Volume.create(node, form, form=words, bricks=bricks, options=(*options, ("features.trash", "on")))
        mount = node.mount(node, form)
        (mount / "file").write_bytes(os.urandom(4 * MIB + 1000))
        os.truncate(mount / "file", 100)
        assert not list((mount / ".trashcan").glob("file*")), form


def test_the_trash_keeps_a_striped_file_whole_or_not_at_all(box):
    """The limit on the size applies to each piece, and the pieces of these files lie on both sides of it."""
    node = box.node()
    options = (("features.trash", "on"), ("features.trash-max-filesize", "1152KB"))  # nine chunks
    for form, coalesce in (("stripe", "off"), ("striped-replica", "on")):  # if on, the first piece is the largest
        words, bricks = FORMS[form]
        volume = Volume.create(node, form, form=words, bricks=bricks,
                               options=(*options, ("cluster.stripe-coalesce", coalesce)))
        mount = node.mount(node, form)
        files = {f"file{kib}": os.urandom(kib << 10) for kib in (100, 1000, 1200, 2400, 4000)}
        for name, data in files.items():
            (mount / name).write_bytes(data)
            (mount / name).unlink()
        kept = list((node.mount(node, form) / ".trashcan").glob("file*"))
        assert 2 <= len(kept) < len(files), (form, kept)
        assert [path.name for path in kept if path.read_bytes() != files[path.name.split("_")[0]]] == [], form
        for brick in volume.bricks:
            assert len(list((brick / ".trashcan").glob("file*"))) == len(kept), brick


def test_the_trash_invents_no_piece_if_the_deleting_client_has_died(box):
    """The test removes a piece from the trash of one brick, as if that brick had not kept it."""
    node = box.node()
    words, bricks = FORMS["stripe"]
    volume = Volume.create(node, "stripe", form=words, bricks=bricks, options=[("features.trash", "on")])
    mount = node.mount(node, "stripe")
    (mount / "a/b").mkdir(parents=True)
    data = os.urandom(MIB)
    for name in ("whole", "incomplete"):
        (mount / "a/b" / name).write_bytes(data)
        (mount / "a/b" / name).unlink()
    piece, = (volume.bricks[1] / ".trashcan/a/b").glob("incomplete*")
    handle, = (path for path in volume.bricks[1].glob(".glusterfs/??/??/*")
               if path.lstat().st_ino == piece.stat().st_ino)
    piece.unlink()
    handle.unlink()
    folder = node.mount(node, "stripe") / ".trashcan/a/b"
    expect_errno(errno.ENOENT, (folder / piece.name).read_bytes)
    assert [path.read_bytes() == data for path in folder.iterdir()] == [True]
    for brick in volume.bricks:
        assert not list((brick / ".trashcan/a/b").glob("incomplete*")), brick
        in_salvage = list(brick.glob(f".glusterfs/salvage/**/*{handle.name}*"))
        assert bool(in_salvage) == (brick != volume.bricks[1]), brick


def test_a_brick_accepts_files_as_soon_as_space_beyond_its_reserve_is_free(box):
    store = box.new_store(size_mib=400, kind="xfs")
    volume = Volume.create(box.node(), store=store)
    mount = volume.node.mount(volume.node, volume.name)
    run(["fallocate", "-l", 200 * MIB, store / "filler"])
    volume.set("storage.reserve", "50")
    wait_for("a full brick", lambda: "only the reserve" in next(volume.node.logs.glob("bricks/*.log")).read_text())
    expect_errno(errno.ENOSPC, (mount / "file").write_text, "data")
    os.truncate(store / "filler", 0)
    (mount / "file").write_text("data")
