"""One brick of a set answers otherwise than the others, because it is behind or was changed by hand."""

import os
import time

from lib.case import timeout
from lib.gfapi_client import GfapiClient
from lib.rolling import healed
from lib.shell import run, wait_for
from lib.volume import Volume

UNCACHED = "attribute-timeout=0,entry-timeout=0"
DISPERSE = ("disperse", "3", "redundancy", "1")


def mounted(box, form, bricks, **more):
    volume = Volume.create(box.node(), form=form, bricks=bricks, **more)
    return volume, volume.node.mount(volume.node, "vol", UNCACHED)


def heal(volume, *words):
    def is_done():
        volume.node.gluster("volume", "heal", "vol", *words, check=False)
        return healed(volume)
    wait_for("the end of heal", is_done, timeout_s=60, poll_s=0.5)


def strip_xattrs(path):
    for name in os.listxattr(path):
        os.removexattr(path, name)


def check_strays_are_kept_aside(box, form, count):
    volume, mount = mounted(box, form, count)
    (mount / "d/tree").mkdir(parents=True)
    for name in ("copied", "stripped", "tree/inner"):
        (mount / "d" / name).write_text("right" * 1000)
    mount.unmount()
    brick = volume.bricks[1]
    run(["find", brick, "-samefile", brick / "d/copied", "-fprint", box.scratch / "links"])
    for link in (box.scratch / "links").read_text().split():
        os.unlink(link)
    (brick / "d/copied").write_text("put back by hand")
    strip_xattrs(brick / "d/stripped")
    if form != DISPERSE:
        strip_xattrs(brick / "d/tree")
        (brick / "d/tree/extra").write_text("only here")
    volume.kill_brick(index=1)
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    volume.restart_brick()
    mount = volume.node.mount(volume.node, "vol", UNCACHED)
    names = ("d/copied", "d/stripped", "d/tree/inner")
    for name in names:
        with open(mount / name, "a") as file:
            file.write("more")

    def is_repaired():
        heal(volume, "full")
        return all((brick / name).exists() and os.listxattr(brick / name) for name in names)
    wait_for("the new copies", is_repaired, timeout_s=60)
    heal(volume)
    volume.kill_brick(index=0)
    for name in names:
        assert (mount / name).read_text() == "right" * 1000 + "more", name
        assert (mount / name).stat().st_nlink == 1
    kept = {path.name: path.read_bytes() for path in (brick / ".glusterfs/lost+found").glob("*/*")}
    assert kept.pop("copied") == b"put back by hand" and kept.pop("stripped")
    assert kept == ({} if form == DISPERSE else {"extra": b"only here"})


def test_copies_without_a_gfid_are_healed_on_replica_3(box):
    check_strays_are_kept_aside(box, ("replica", "3"), 3)


def test_copies_without_a_gfid_are_healed_on_replica_2(box):
    check_strays_are_kept_aside(box, ("replica", "2"), 2)


def test_fragments_without_a_gfid_are_healed(box):
    check_strays_are_kept_aside(box, DISPERSE, 3)


def test_the_split_brain_command_names_what_keeps_a_directory_listed(box):
    volume, mount = mounted(box, ("replica", "2"), 2)
    volume.set("cluster.self-heal-daemon", "off")
    volume.set("cluster.quorum-type", "none")
    (mount / "d").mkdir()
    volume.kill_brick(index=0)
    (mount / "d/twin").mkdir()
    mount.unmount()
    volume.restart_brick()
    volume.kill_brick(index=1)
    (volume.node.mount(volume.node, "vol", UNCACHED) / "d/twin").touch()
    volume.restart_brick()
    volume.set("cluster.self-heal-daemon", "on")

    def resolve():
        words = ("volume", "heal", "vol", "split-brain", "source-brick", volume.brick_name(0), "/d")
        result = volume.node.gluster(*words, check=False)
        return "/d/twin" in result.stdout + result.stderr and result.stdout + result.stderr
    text = wait_for("an explanation", resolve, poll_s=0.5)
    assert volume.brick_name(0) in text and volume.brick_name(1) in text and "types differ" in text, text


@timeout(180)
def test_a_short_fragment_is_rebuilt_while_its_file_is_read_without_pause(box):
    volume, mount = mounted(box, DISPERSE, 3)
    data = os.urandom(2 << 20)
    with open(mount / "model", "wb") as file:
        file.write(data)
        os.fsync(file.fileno())
    mount.unmount()
    time.sleep(2)  # so that the next client gets a delegation, and sends no lookups
    mount = volume.node.mount(volume.node, "vol", UNCACHED + ",direct-io-mode=enable")
    for brick in volume.bricks:
        assert (mount / "model").read_bytes() == data
        fragment = (brick / "model").read_bytes()
        os.truncate(brick / "model", 0)

        def is_rebuilt(brick=brick, fragment=fragment):
            assert (mount / "model").read_bytes() == data
            return (brick / "model").read_bytes() == fragment
        wait_for("the fragment", is_rebuilt, timeout_s=45)
        wait_for("the end of heal", lambda: (mount / "model").read_bytes() and healed(volume))


def test_a_truncating_open_survives_the_refusal_of_any_one_replica(box):
    volume, mount = mounted(box, ("replica", "3"), 3, store=box.new_store(kind="xfs"))
    for index, brick in enumerate(volume.bricks):
        name = f"f{index}"
        (mount / name).write_text("old content")
        wait_for("the end of the change", lambda: healed(volume))
        run(["chattr", "+i", brick / name])
        try:
            (mount / name).write_text("new")
            assert (mount / name).read_text() == "new"
        finally:
            run(["chattr", "-i", brick / name])
        heal(volume)
        assert (brick / name).read_text() == "new"


def check_a_stale_mode_permits_nothing(box, form, count):
    volume, mount = mounted(box, form, count)
    volume.set("cluster.self-heal-daemon", "off")
    (mount / "d").mkdir()
    (mount / "d").chmod(0o777)
    for name in ("file", "d/name"):
        (mount / name).write_text("precious")
    (mount / "file").chmod(0o666)
    volume.kill_brick(index=1)
    (mount / "file").chmod(0o644)
    (mount / "d").chmod(0o755)
    mount.unmount()
    volume.restart_brick()
    with GfapiClient(box.node(glusterd=False), volume.node, "vol", uid=1000) as user:
        assert user.ask("truncate", "/file") == "EACCES"
        assert user.ask("unlink", "/d/name") == "EACCES"
    volume.set("cluster.self-heal-daemon", "on")
    heal(volume)
    for brick in volume.bricks[:2]:
        assert (brick / "file").read_text() == (brick / "d/name").read_text() == "precious"


def test_a_stale_mode_permits_nothing_on_replica_2(box):
    check_a_stale_mode_permits_nothing(box, ("replica", "2"), 2)


def test_a_stale_mode_permits_nothing_on_replica_3(box):
    check_a_stale_mode_permits_nothing(box, ("replica", "3"), 3)


def test_a_stray_file_does_not_block_the_heal_of_a_dispersed_directory(box):
    volume, mount = mounted(box, DISPERSE, 3)
    (mount / "d").mkdir()
    (volume.bricks[1] / "d/stray").write_text("by hand")
    volume.kill_brick(index=0)
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    (mount / "d/file").write_text("data")
    volume.start("force")
    heal(volume)
    assert [path.read_text() for path in volume.bricks[1].glob(".glusterfs/lost+found/*/stray")] == ["by hand"]
    assert os.listdir(mount / "d") == ["file"]


@timeout(180)
def test_two_wrong_fragments_of_six_never_show_their_attributes(box):
    no_heal = [("cluster.disperse-self-heal-daemon", "disable"), ("disperse.background-heals", "0")]
    volume, mount = mounted(box, ("disperse", "6", "redundancy", "2"), 6, options=no_heal)
    (mount / "d").mkdir()
    names = [f"d/{number}" for number in range(24)]
    for name in names:
        (mount / name).write_bytes(bytes(5000))
        (mount / name).chmod(0o644)
    mount.unmount()
    for number, name in enumerate(names):
        for brick in (volume.bricks[number % 6], volume.bricks[(number + 1) % 6]):
            (brick / name).chmod(0o777)
            os.chown(brick / name, 7, 7)
            os.truncate(brick / name, (1536, 9000)[number // 12])
    for delegations in ("read", "off"):
        volume.set("performance.delegations", delegations)
        for lists in (False, True):
            mount = volume.node.mount(volume.node, "vol", "attribute-timeout=60,entry-timeout=60")
            if lists:
                os.listdir(mount / "d")
            found = [os.stat(mount / name) for name in names]
            shown = {(one.st_mode & 0o777, one.st_uid, one.st_size) for one in found}
            assert shown == {(0o644, 0, 5000)}, (delegations, lists)
            mount.unmount()
