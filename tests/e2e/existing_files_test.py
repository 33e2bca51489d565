"""A directory with files becomes a brick only if the volume takes the files in."""

import shutil
import time

from e2e.good_copies_test import refusal
from e2e.last_copy_test import heal, replace_words
from lib.disks import FORMS
from lib.kinds import create, for_kinds
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import health
from lib.rebalance import wait_until_done
from lib.shell import run, wait_for
from lib.volume import Volume

FILES = [f"{directory}{number}" for directory in ("", "docs/", "docs/old/") for number in range(12)]


def directory_with_files(box):
    path = box.new_store(kind="dir") / "brick"
    (path / "docs/old").mkdir(parents=True)
    for name in FILES:
        (path / name).write_text(name)
    (path / "docs/link").symlink_to("0")
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    return path


def assert_has_files(path):
    assert [(path / name).read_text() for name in FILES] == FILES
    assert (path / "docs/link").read_text() == "docs/0"


def new_directories(box, count):
    """The last one has files."""
    return [box.new_store(kind="dir") / "brick" for _ in range(count - 1)] + [directory_with_files(box)]


@for_kinds("single", "replica2")
def a_rebalance_takes_in_the_files_of_a_new_subvolume(box, kind):
    node = box.node()
    form, count = FORMS[kind]
    volume = PoolVolume.across([node] * count, *form)
    paths = new_directories(box, count)
    added = node.gluster("volume", "add-brick", "vol", *(f"{node.address}:{path}" for path in paths), "force")
    node.gluster("volume", "rebalance", "vol", "start", "force")
    done = wait_until_done(volume, "rebalance", "vol")
    assert (done["statusStr"], done["failures"]) == ("completed", "0") and int(done["files"]) > 0, done
    assert "rebalance vol start" in added.stdout + added.stderr
    assert_has_files(node.mount(node, "vol").path)


@for_kinds("single", "distribute", "replica3", "2x3")
def a_new_volume_takes_in_the_files_of_its_last_brick(box, kind):
    node = box.node()
    form, count = FORMS[kind]
    volume = Volume(node, "vol", *new_directories(box, count))
    node.gluster("volume", "create", "vol", *form, *map(volume.brick_name, range(count)), "force")
    volume.start()
    if kind == "distribute":
        node.gluster("volume", "rebalance", "vol", "start")
        assert wait_until_done(volume, "rebalance", "vol")["failures"] == "0"
    if kind in ("replica3", "2x3"):
        node.gluster("volume", "heal", "vol", "full")
        wait_for("the copies", lambda: all((brick / FILES[-1]).exists() for brick in volume.bricks[-3:]))
        heal(volume)
        for brick in volume.bricks[-3:]:
            assert_has_files(brick)
    if kind == "2x3":
        node.gluster("volume", "rebalance", "vol", "start")
        assert wait_until_done(volume, "rebalance", "vol")["failures"] == "0"
    assert_has_files(node.mount(node, "vol").path)


def test_files_that_cannot_be_taken_in_are_refused_and_kept(box):
    first, second = make_pool(box, 2)
    plain = PoolVolume.across([first], name="plain")
    pair = PoolVolume.across([first, first], "replica", "2", name="pair")
    (first.mount(first, "plain") / "docs").mkdir()
    path = directory_with_files(box)
    full, other = f"{second.address}:{path}", f"{first.address}:{directory_with_files(box)}"
    empty = [f"{plain.brick_name()}{number}" for number in range(2)]
    for words in (("add-brick", "plain", "replica", "2", full), ("add-brick", "plain", full),
                  ("add-brick", "pair", "replica", "3", "arbiter", "1", full),
                  ("replace-brick", "pair", pair.brick_name(), full, "commit"),
                  ("create", "new", "disperse", "3", *empty, full), ("create", "new", "stripe", "2", empty[0], full),
                  ("create", "new", "replica", "3", "arbiter", "1", *empty, full),
                  ("create", "new", "replica", "2", other, full), ("create", "new", other, full)):
        assert "is not empty" in refusal(first, "volume", *words, "force"), words
    assert_has_files(path)
    shutil.rmtree(path)
    (path / "lost+found").mkdir(parents=True)
    first.gluster("volume", "add-brick", "plain", "replica", "2", full, "force")


def test_health_reports_files_that_heal_has_moved_aside(box):
    node = box.node()
    volume = create(node, "replica3")
    mount = node.mount(node, "vol")
    volume.kill_brick()
    (mount / "file").write_text("of the volume")
    (volume.brick / "file").write_text("put there by hand")
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    volume.start("force")
    wait_for("the report", lambda: "files-set-aside" in str(health(node)[1]), poll_s=1)
    assert "into a new directory on a mount" in str(health(node)[1]), "the volume has another file of that name"
    shutil.rmtree(volume.brick / ".glusterfs/lost+found")
    wait_for("its end", lambda: "files-set-aside" not in str(health(node)[1]), poll_s=1)


def healed_volume(box, kind):
    volume = create(box.node(), kind)
    mount = volume.node.mount(volume.node, volume.name)
    (mount / "file").write_bytes(bytes(range(251)) * 100)
    mount.unmount()
    heal(volume)
    return volume


@for_kinds("replica3", "disperse")
def a_former_brick_does_not_rejoin_a_set_with_its_old_files(box, kind):
    volume = healed_volume(box, kind)
    volume.node.gluster(*replace_words(volume, 0))
    heal(volume)
    commands = [("replace-brick", "vol", volume.brick_name(1), volume.brick_name(0), "commit")]
    if kind == "replica3":
        commands.append(("add-brick", "vol", "replica", "4", volume.brick_name(0)))
    for words in commands:
        assert "from its earlier use" in volume.node.gluster("volume", *words, "force", check=False).stderr


def test_dispersed_bricks_do_not_start_on_each_others_disks(box):
    volume = healed_volume(box, "disperse")
    first, second = volume.bricks[:2]

    def swap():
        for source, target in ((first, first.with_name("aside")), (second, first), (first.with_name("aside"), second)):
            source.rename(target)

    volume.stop()
    swap()
    assert "has the fragments of brick" in volume.node.gluster("volume", "start", "vol", check=False).stderr
    swap()
    volume.start("force")
    assert (volume.node.mount(volume.node, "vol") / "file").read_bytes() == bytes(range(251)) * 100


def test_no_option_hides_existing_files(box):
    volume = create(box.node(), "distribute")
    node, names = volume.node, [f"{number}.tmp" for number in range(30)]
    volume.set("cluster.rsync-hash-regex", "none")
    mount = node.mount(node, "vol")
    for name in names:
        (mount / name).write_text("data")
    mount.unmount()
    regex = ("cluster.extra-hash-regex", r"(.*)\.tmp$")
    for verb, *words in (("set", *regex), ("set", "cluster.dht-xattr-name", "trusted.other"), ("reset",)):
        assert "existing files" in node.gluster("volume", verb, "vol", *words, check=False).stderr
    volume.set("cluster.lookup-optimize", "off")
    volume.set(*regex)
    node.gluster("volume", "rebalance", "vol", "start")
    wait_until_done(volume, "rebalance", "vol")
    volume.reset("cluster.lookup-optimize")
    mount = node.mount(node, "vol")
    assert all((mount / name).read_text() == "data" for name in names)


def test_heal_keeps_a_file_that_it_cannot_move_aside(box):
    volume = create(box.node(), "replica3")
    mount = volume.node.mount(volume.node, "vol")
    volume.kill_brick()
    (mount / "file").touch()
    (mount / "file").rename(mount / "renamed")
    (volume.brick / "file").write_text("put there by hand")
    lost_found = volume.brick / ".glusterfs/lost+found"
    lost_found.touch()
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    volume.start("force")
    wait_for("an attempt to heal", (volume.brick / "renamed").exists)
    time.sleep(1)
    lost_found.unlink()
    volume.node.gluster("volume", "heal", "vol")
    heal(volume)
    assert [path.read_text() for path in lost_found.glob("*/file")] == ["put there by hand"]


@for_kinds("replica3", "disperse")
def no_refusal_advises_copying_a_former_brick_over_the_volume(box, kind):
    volume = healed_volume(box, kind)
    volume.node.gluster(*replace_words(volume, 0))
    heal(volume)
    words = ("volume", "replace-brick", "vol", volume.brick_name(1), volume.brick_name(0), "commit", "force")
    run(["setfattr", "-x", "trusted.glusterfs.volume-id", volume.brick])
    shutil.rmtree(volume.brick / ".glusterfs")
    said = refusal(volume.node, *words)
    assert "Do not copy the old files" in said and "peer replace" in said, said
    for path in (volume.brick, *volume.brick.iterdir()):
        run(["setfattr", "-x", "trusted.gfid", path], check=False)
    said = refusal(volume.node, *words)
    assert "into a new directory" in said and "must not replace the volume's files" in said, said
    spare = volume.node.gluster("volume", "spare", "vol", "add", volume.brick_name(0), "force", check=False).stderr
    assert "has files" in spare and "remove" not in spare, spare
