"""A client of the previous release is the first to use the names after a rename between subvolumes was interrupted."""

import contextlib
import itertools
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from e2e.atomic_renames_test import Client, ports_of
from lib.case import timeout
from lib.pool import PoolVolume
from lib.rename_link import OPTIONS, UNLINK
from lib.shell import wait_for
from upgrade.previous import previous_release


class Folder:
    def __init__(self, volume, mount, name):
        self.volume, self.name, self.path = volume, name, mount / name
        self.numbers = itertools.count()
        self.path.mkdir()

    def free_name(self, hashed):
        for name in map(str, self.numbers):
            (self.path / name).touch()
            is_there = (self.volume.bricks[hashed] / self.name / name).exists()
            (self.path / name).unlink()
            if is_there:
                return name

    def make_file(self, hashed, cached, text):
        first, name = self.free_name(cached), self.free_name(hashed)
        (self.path / first).write_text(text)
        (self.path / first).rename(self.path / name)
        return name


def new_volume(box, bricks):
    """Returns a distributed volume, and a mount of the previous release."""
    node = box.node()
    volume = PoolVolume.across([node] * bricks)
    for option in OPTIONS:
        volume.set(*option)
    return volume, box.node(previous_release(), glusterd=False).mount(node, volume.name)


def rename_and_die(thread, client, source, target, withheld_from):
    link = client.links[withheld_from]
    link.share_withheld = 1
    call = thread.submit(os.rename, source, target)
    wait_for("the request", lambda: link.withheld)
    client.restart()
    client.withhold(0)
    assert call.exception()


def interrupted_renames(box, cases):
    """Yields the volume, the older mount, and the paths of a file on brick 0 whose new name hashes to brick 1.

    A case has the brick of the replaced file, and the brick that does not get its RENAME request.
    """
    volume, old = new_volume(box, 3)
    with ThreadPoolExecutor(1) as thread, contextlib.closing(Client(volume, ports_of(volume), 0)) as new:
        for number, (replaced_on, withheld_from) in enumerate(cases):
            folder = Folder(volume, new.mount, f"case{number}")
            source = folder.make_file(0, 0, "new")
            target = folder.free_name(1) if replaced_on is None else folder.make_file(1, replaced_on, "old")
            if withheld_from == 1 and replaced_on == 2:
                new.links[2].withheld_call, new.links[2].share_withheld = UNLINK, 1
            rename_and_die(thread, new, folder.path / source, folder.path / target, withheld_from)
            yield volume, old, f"{folder.name}/{source}", f"{folder.name}/{target}"


def contents(mount, *paths):
    return [(mount / path).read_text() if (mount / path).exists() else None for path in paths]


@timeout(180)
def test_the_file_has_one_of_its_names(box):
    undone, done = ["old", "new"], ["new", None]
    expected = {(None, 0): [None, "new"], (0, 0): undone, (1, 0): undone, (2, 0): undone, (0, 1): done, (1, 1): done}
    found = [contents(old, target, source) for _, old, source, target in interrupted_renames(box, expected)]
    assert found == list(expected.values()), found


@timeout(180)
def test_a_file_replaces_one_on_a_third_subvolume(box):
    for _, old, source, target in interrupted_renames(box, [(2, 1)]):
        os.listdir((old / target).parent)
        assert contents(old, target, source) == ["new", None]


@timeout(180)
def test_a_directory_that_replaces_another_has_one_of_its_names(box):
    volume, old = new_volume(box, 2)
    with ThreadPoolExecutor(1) as thread, contextlib.closing(Client(volume, ports_of(volume), 0)) as new:
        for withheld_from, expected in (0, [None, "new"]), (1, ["new", None]):
            folder = Folder(volume, new.mount, f"case{withheld_from}")
            source, target = (f"{folder.name}/{folder.free_name(hashed)}" for hashed in (0, 1))
            for path in source, target:
                (new.mount / path).mkdir()
            (new.mount / source / "file").write_text("new")
            rename_and_die(thread, new, new.mount / source, new.mount / target, withheld_from)
            assert contents(old, f"{source}/file", f"{target}/file") == expected
            assert old / target in (old / folder.name).iterdir()
            (old / target / "other").write_text("other")
            assert contents(new.mount, f"{target}/other") == ["other"]
            shutil.rmtree(old / folder.name)
