"""A former brick never changes what the names of a volume lead to (docs/guide/bricks.md)."""

import os

from e2e.good_copies_test import refusal
from e2e.last_copy_test import heal, replace_words
from lib.case import quick, timeout
from lib.kinds import create, for_kinds
from lib.rebalance import wait_until_done
from lib.shell import wait_for
from lib.volume import Volume

NAMES = [f"dir/{number}" for number in range(12)]


def filled(box, kind):
    volume = create(box.node(), kind)
    mount = volume.node.mount(volume.node, "vol")
    (mount / "dir").mkdir()
    for name in NAMES:
        (mount / name).write_text("old")
    return volume, mount


def names_of(volume, *indexes):
    return [volume.brick_name(index) for index in indexes]


def delete(volume, mount):
    mount.unmount()
    volume.stop()
    volume.node.gluster("volume", "delete", "vol")


@quick
def test_a_removed_set_does_not_return_with_its_files(box):
    volume, _ = filled(box, "distribute")
    volume.node.gluster("volume", "remove-brick", "vol", volume.brick_name(1), "force")
    assert "from its earlier use" in refusal(volume.node, "volume", "add-brick", "vol", volume.brick_name(1), "force")
    Volume.create(volume.node, "other", start=False)
    assert "from its earlier use" in refusal(volume.node, "volume", "add-brick", "other", volume.brick_name(1), "force")


def test_removed_replicas_do_not_return_as_a_set(box):
    volume, _ = filled(box, "2x3")
    freed = names_of(volume, 2, 5)
    volume.node.gluster("volume", "remove-brick", "vol", "replica", "2", *freed, "force")
    assert "from its earlier use" in refusal(volume.node, "volume", "add-brick", "vol", *freed, "force")


@for_kinds("distribute", "2x3", "2xdisperse")
def a_drained_set_returns_without_its_old_directories(box, kind):
    volume, mount = filled(box, kind)
    node, count = volume.node, len(volume.bricks)
    for name in ("removed", "renamed"):
        (mount / name).mkdir()
    leaving = names_of(volume, *range(count // 2, count))
    node.gluster("volume", "remove-brick", "vol", *leaving, "start")
    wait_until_done(volume, "remove-brick", "vol", *leaving)
    node.gluster("volume", "remove-brick", "vol", *leaving, "commit")
    (mount / "removed").rmdir()
    (mount / "renamed").rename(mount / "new")
    node.gluster("volume", "add-brick", "vol", *reversed(leaving), "force")
    assert sorted(os.listdir(node.mount(node, "vol").path)) == ["dir", "new"]
    node.gluster("volume", "rebalance", "vol", "start", "force")
    assert wait_until_done(volume, "rebalance", "vol")["failures"] == "0"
    other = node.mount(node, "vol")
    assert sorted(os.listdir(other.path)) == ["dir", "new"]
    assert [(other / name).read_text() for name in NAMES] == ["old"] * len(NAMES)


@for_kinds("2x3", "2xdisperse", "arbiter")
def a_new_volume_takes_former_bricks_only_in_their_old_sets(box, kind):
    volume, mount = filled(box, kind)
    node, order = volume.node, list(range(len(volume.bricks)))
    form = {"2x3": ("replica", "3"), "2xdisperse": ("disperse", "3"), "arbiter": ("replica", "3", "arbiter", "1")}[kind]
    delete(volume, mount)
    wrong = [(*form, *names_of(volume, *([0, 2, 1] if kind == "arbiter" else [0, 1, 3, 2, 4, 5]))),
             names_of(volume, 0, 1)]
    if kind == "2x3":
        wrong.append(("disperse", "3", *names_of(volume, 0, 1, 2)))
    for words in wrong:
        refusal(node, "volume", "create", "new", *words, "force")
    node.gluster("volume", "create", "new", *form, *names_of(volume, *order), "force")
    node.gluster("volume", "start", "new")
    mount = node.mount(node, "new")
    assert [(mount / name).read_text() for name in NAMES] == ["old"] * len(NAMES)


@timeout(120)
def test_an_outdated_replica_is_refused_and_an_empty_one_is_filled(box):
    volume, mount = filled(box, "replica3")
    node = volume.node
    node.gluster("volume", "remove-brick", "vol", "replica", "2", volume.brick_name(2), "force")
    (mount / NAMES[0]).write_text("newer")
    delete(volume, mount)
    create_new = ("volume", "create", "new", "replica", "3")
    assert "different files" in refusal(node, *create_new, *names_of(volume, 2, 0, 1), "force")
    new = Volume(node, "new", box.new_store(kind="dir") / "brick", *volume.bricks[:2])
    node.gluster(*create_new, *names_of(new, 0, 1, 2), "force")
    new.start()
    wait_for("the copy", (new.brick / NAMES[0]).exists)
    heal(new)
    assert (new.brick / NAMES[0]).read_text() == "newer"


@for_kinds("replica3", "disperse")
def a_replacement_delays_changes_for_the_leases_of_the_old_brick(box, kind):
    volume, mount = filled(box, kind)
    volume.node.gluster(*replace_words(volume))
    new = volume.brick.with_name(volume.brick.name + "-new")
    _, *leases, end = (new / ".glusterfs/leases").read_text().splitlines()
    assert leases[0].startswith("0 ") and end == "end", "a lease of any client"
    (mount / NAMES[0]).write_text("new")
